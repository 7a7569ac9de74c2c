import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import Participants
import Text

struct FXProviderCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "fx-provider", abstract: "Simulate the FX providers of a cluster, until Ctrl-C.",
        discussion: """
            An FX provider reserves the destination leg, approves the source leg, and then pays the payee. If the \
            payee cannot be paid, it declines. If the payee refunds everything later, so does the provider. This \
            provider accepts every rate.

            This command simulates all participants of the kind fxProvider. It may end at any moment: the next one \
            learns from the cluster what is left to do. For that, the nodes scan all retained payments. So start the \
            next one before their business days expire.

            Exit codes: 1 failed, 130 interrupted.

            \(ExchangeCommand.examples("suanpan simulate fx-provider"))
            """)
    @OptionGroup var location: WorkspaceOptions

    func run() async throws {
        try await untilInterrupted { try await ExchangeWatch.run(in: location.workspace, serve) }
    }

    @Sendable private func serve(_ watch: ExchangeWatch) async throws {
        Terminal.note("the FX providers exchange money now")
        while true {
            var records: [Instruction] = []
            for step in watch.takeSteps() { if let record = await record(of: step, watch) { records.append(record) } }
            for (record, completion) in zip(records, try await watch.client.submit(records)) {
                watch.receive(completion.result, of: record)
                report(record, completion.result)
            }
            // Steps become due with time too, not only with events.
            if records.isEmpty { try await Task.sleep(for: .milliseconds(10)) }
        }
    }

    /// `nil` if there is no id for a refund, because its shard has no leader now. Then the step comes again.
    private func record(of step: ExchangeBook.Step, _ watch: ExchangeWatch) async -> Instruction? {
        switch step {
        case .send(let record): return record
        case .refund(let amount, let payment):
            let provider = payment.creditor
            guard let id = try? await watch.client.newID(debtor: provider, instructing: provider) else { return nil }
            return Instruction.refund(amount, of: payment, id: id)
        }
    }

    private func report(_ record: Instruction, _ result: RecordResult) {
        let action =
            switch record.act {
            case .accept: "approval of"
            case .reject: "decline of"
            default: record.kind == .refund ? "refund" : "destination leg"
            }
        let outcome = PaymentReport(record.id, result, isRepeated: true, in: location.workspace).headline
        Terminal.out("\(action) \(record.id), \(record.money) to \(record.creditor): \(outcome)")
    }
}
