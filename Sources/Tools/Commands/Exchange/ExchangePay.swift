import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import SuanpanClient
import Text

struct ExchangePay: ParsableCommand {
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
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "Who pays: an id, name, BIC or member id.") var debtor: ParticipantOption
    @Option(help: "Who submits the payment: a participant with a certificate in the workspace.")
    var instructing = ParticipantOption.first
    @Option(help: "What the payer pays, as in 77.50.") var sourceAmount: MoneyOption
    @Option(help: "Its ISO 4217 code, as in CNY (default: the debtor's currency).") var sourceCurrency: CurrencyOption?
    @Option(help: "Who is paid: a participant with another currency.") var creditor: ParticipantOption
    @Option(help: "What the payee gets, as in 10.00.") var amount: MoneyOption
    @Option(help: "Its ISO 4217 code, as in EUR (default: the creditor's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the source leg, as the first try has shown it.") var id: String?
    @Option(help: "How long the provider may take, as in 30s. Its own response timeout applies if that is longer.")
    var responseTimeout = "10s"
    @Option(help: "How long to wait for each reply of the cluster.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print a line of JSON for each leg.") var json = false

    func run() throws {
        let given = try id.map { try parseID($0) }
        let time = try parseResponseTimeout(responseTimeout)
        let workspace = location.workspace
        let debtor = try debtor.id(in: workspace, flag: "--debtor")
        let creditor = try creditor.id(in: workspace, flag: "--creditor")
        let institution = try instructing.id(in: workspace, flag: "--instructing")
        let reader = try Access.asRegulator(workspace, timeoutSeconds: timeout.seconds)
        defer { reader.close() }
        let (receiver, order, delivered) = try parties(from: debtor, to: creditor, DirectoryContents(reader))
        let paid = try sourceAmount.minorUnits(in: receiver.currency, flag: "--source-amount")
        let client = try Access.asParticipant(institution, workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let payment = Instruction.sourceLeg(
            try client.id(given: given, debtor: debtor, instructing: institution), paying: paid,
            currency: receiver.currency, to: receiver.id, for: order, timeout: .tenths(time))
        // After the timeout, the shard may need a moment to end the payment.
        let maximumWait = Double(max(time, receiver.responseTimeout)) / 10 + 5
        let names = ParticipantNames(of: json ? [] : [debtor, creditor], in: workspace)
        let plan = "submitting \(payment.money) for \(delivered), \(names.label(debtor)) → \(names.label(creditor))"
        let result = try payOnce(payment.id, plan, in: workspace) {
            try client.pay(
                payment, maximumWait: maximumWait,
                hint: "Ctrl-C ends the wait, not the exchange: see 'suanpan exchange list\(workspace.flag)'")
        }
        if case .decided(let decision) = result, decision.outcome == .authorisationRequired {
            // The usual advice is to confirm the payment. But the provider is its only authoriser.
            Terminal.note(
                "nothing was paid: participant \(debtor) must send the payment itself, with --instructing \(debtor)")
            return try report(payment.id, result)
        }
        let isRepeated = given != nil
        if PaymentText.exitStatus(result, isRepeated: isRepeated) == ExitStatus.failed {
            Terminal.note("nothing was paid")
        }
        try PaymentText.report(payment.id, result, isRepeated: isRepeated, json: json, in: workspace)

        let destinationLeg = payment.id.destinationLeg(by: order.provider)
        let end = reader.outcome(of: destinationLeg, within: maximumWait)
        if end?.outcome != .accepted {
            Terminal.note(
                "participant \(creditor) is not paid yet. 'suanpan exchange list\(workspace.flag)' says who owes money "
                    + "now. If participant \(receiver.id) does, 'suanpan simulate fx-provider\(workspace.flag)' pays "
                    + "participant \(creditor), or refunds the source leg")
        }
        try report(destinationLeg, end.map { RecordResult.decided($0) } ?? .unknown)
    }

    /// Which participant of the FX provider gets the source leg, and what the payee gets from whom.
    private func parties(from debtor: ParticipantID, to creditor: ParticipantID, _ contents: DirectoryContents) throws
        -> (
            receiver: Participant, order: ExchangeOrder, delivered: Money
        )
    {
        let workspace = location.workspace
        func participant(_ id: ParticipantID) throws -> Participant {
            if let known = contents.participants.first(where: { $0.id == id }) { return known }
            throw LaunchError.unknownParticipant(id, in: workspace)
        }
        func provider(of currency: UInt16) throws -> Participant {
            let known = contents.exchangeProviders.first { $0.currency == currency && $0.status == .active }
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

    /// Prints the outcome of a leg, without the usual guidance. For example, the payer can do nothing about the
    /// destination leg.
    private func report(_ id: TransactionID, _ result: RecordResult) throws {
        let workspace = location.workspace
        if json { return try PaymentText.report(id, result, isRepeated: true, json: true, in: workspace) }
        Terminal.out("\(id)  \(PaymentText.describe(id, result, isRepeated: true, in: workspace))")
        let status = PaymentText.exitStatus(result, isRepeated: true)
        if status != ExitStatus.ok { throw ExitCode(status) }
    }
}
