import ArgumentParser

struct PaymentCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "payment", abstract: "Show, refund, resume or subscribe to payments.",
        discussion: """
            'suanpan payment ID' shows one payment. 'suanpan pay' submits a new one.

            Example:
              suanpan payment statistics
            """,
        subcommands: [
            PaymentShow.self, RefundCommand.self, ResumeCommand.self, SubscribeCommand.self, StatisticsCommand.self,
        ], defaultSubcommand: PaymentShow.self)
}
