import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Text

struct ExchangePay: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Pay in one currency, and let the payee get another one.",
        discussion: """
            The FX provider authorises the source leg, after it has reserved the destination leg for the payee. While \
            no provider runs, nobody pays. The command prints the outcomes of both legs.

            A payment has only one authoriser, so the payer's bank gets no authorisation request. If the bank must \
            approve, it submits the payment itself: --instructing is the debtor.

            Exit codes: 0 both legs are accepted, 1 the payee gets nothing, 2 unknown. After 2 or Ctrl-C, run the \
            command again with --id and the id that it has shown first. So nobody pays twice.

            \(ExchangeCommand.examples("timeout 10s suanpan simulate fx-provider &"))
              suanpan exchange pay --debtor 17 --source-amount 77.50 \\
                --source-currency CNY --creditor 5003 --amount 10.00 --currency EUR
            """)
    @Option(help: "Who pays: an id, name, BIC or member id.") var debtor: ParticipantOption
    @Option(help: "Who submits the payment: a participant with a certificate in the workspace.")
    var instructing = ParticipantOption.first
    @Option(help: "What the payer pays, as in 77.50.") var sourceAmount: MoneyOption
    @Option(help: "Its ISO 4217 code, as in CNY (default: the debtor's currency).") var sourceCurrency: CurrencyOption?
    @Option(help: "Who is paid: a participant with another currency.") var creditor: ParticipantOption
    @Option(help: "What the payee gets, as in 10.00.") var amount: MoneyOption
    @Option(help: "Its ISO 4217 code, as in EUR (default: the creditor's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the source leg, as the first try has shown it.") var id: TransactionID?
    @Option(
        in: DurationOption.responseTimeouts,
        help: "How long the provider may take, as in 30s. Its own response timeout applies if that is longer.")
    var responseTimeout = DurationOption(seconds: 10)
    @OptionGroup var options: PaymentOptions

    var isRepeated: Bool { id != nil }
    private var workspace: Workspace { options.workspace }

    func run() async throws {
        let debtor = try await debtor.id(in: workspace, flag: "--debtor")
        let creditor = try await creditor.id(in: workspace, flag: "--creditor")
        let institution = try await instructing.id(in: workspace, flag: "--instructing")
        let reader = try options.regulator()
        defer { reader.close() }
        let (receiver, order, delivered) = try parties(from: debtor, to: creditor, await reader.allParticipants())
        let paid = try sourceAmount.minorUnits(in: receiver.currency, flag: "--source-amount")
        let client = try options.client(of: institution)
        defer { client.close() }
        let payment = Instruction.sourceLeg(
            try await client.id(given: id, debtor: debtor, instructing: institution), paying: paid,
            currency: receiver.currency, to: receiver.id, for: order, timeout: responseTimeout.duration)
        // After the timeout, the shard may need a moment to end the payment.
        let wait = max(responseTimeout.duration, .tenths(receiver.responseTimeout)) + .seconds(5)
        let plan = await "submitting \(payment.money) for \(delivered), \(options.route(from: debtor, to: creditor))"
        let source = try await options.payOnce(
            payment, plan, with: client, isRepeated: isRepeated, wait: wait,
            hint: "Ctrl-C ends the wait, not the exchange: see 'suanpan exchange list\(workspace.flag)'")
        if source.outcome == .authorisationRequired {
            // The usual advice is to confirm the payment. But the provider is its only authoriser.
            Terminal.note(
                "nothing was paid: participant \(debtor) must send the payment itself, with --instructing \(debtor)")
            return try options.finish(source, text: "\(source.id)  \(source.headline)")
        }
        if source.exitStatus == ExitStatus.failed { Terminal.note("nothing was paid") }
        try options.finish(source)

        let leg = payment.id.destinationLeg(by: order.provider)
        let end = try? await reader.finalOutcome(of: leg, within: wait)
        if end?.outcome != .accepted {
            Terminal.note(
                "participant \(creditor) is not paid yet. 'suanpan exchange list\(workspace.flag)' says who owes money "
                    + "now. If participant \(receiver.id) does, 'suanpan simulate fx-provider\(workspace.flag)' pays "
                    + "participant \(creditor), or refunds the source leg")
        }
        let destination = PaymentReport(leg, end.map { .decided($0) } ?? .unknown, isRepeated: true, in: workspace)
        // The payer can do nothing about the destination leg, so it gets no advice.
        try options.finish(destination, text: "\(leg)  \(destination.headline)")
    }

    /// Which participant of the FX provider gets the source leg, and what the payee gets from whom.
    private func parties(
        from debtor: ParticipantID, to creditor: ParticipantID, _ all: [Participant]
    ) throws -> (receiver: Participant, order: ExchangeOrder, delivered: Money) {
        func participant(_ id: ParticipantID) throws -> Participant {
            if let known = all.first(where: { $0.id == id }) { return known }
            throw LaunchError.unknownParticipant(id, in: workspace)
        }
        func provider(of currency: UInt16) throws -> Participant {
            let known = all.first { $0.kind == .fxProvider && $0.currency == currency && $0.status == .active }
            guard let known else { throw LaunchError.noExchangeProvider(of: currency, in: workspace) }
            return known
        }
        let (payer, payee) = (try participant(debtor), try participant(creditor))
        guard payer.currency != payee.currency else {
            throw LaunchError.failed(
                "participants \(payer.id) and \(payee.id) have the same currency, \(Money.letters(payer.currency)): "
                    + "use 'suanpan pay\(workspace.flag)'")
        }
        try sourceCurrency?.require(payer.currency, of: "debtor \(payer.id)", flag: "--source-currency")
        try currency?.require(payee.currency, of: "creditor \(payee.id)")
        let order = ExchangeOrder(
            amount: try amount.minorUnits(in: payee.currency), payee: payee.id,
            provider: try provider(of: payee.currency).id)
        return (try provider(of: payer.currency), order, Money(order.amount, currency: payee.currency))
    }
}
