import ArgumentParser

struct PaymentCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "payment", abstract: "Show, void, refund, resume or subscribe to payments.",
        discussion: """
            'suanpan payment ID' shows one payment. 'suanpan pay' submits a new one.

            Example:
              suanpan payment subscribe 17 --from start
            """,
        subcommands: [
            PaymentShow.self, PaymentVoid.self, RefundCommand.self, ResumeCommand.self, SubscribeCommand.self,
        ], defaultSubcommand: PaymentShow.self)
}
