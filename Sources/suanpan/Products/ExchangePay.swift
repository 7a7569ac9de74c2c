import ArgumentParser
import ClearingModel
import Client
import ClientConnection
import CommandSupport
import LocalCluster

struct ExchangePay: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Pay in one currency, and let the payee get another one.",
        discussion: """
            Here bank 17 pays 77.50 in its currency, and bank 5003 gets 10.00 in its own:
              suanpan exchange pay --debtor 17 --instructing 1 --price 7750 --creditor 5003 --amount 1000

            The payment of the price asks the FX provider. This one reserves the amount for the payee, says yes, and \
            then pays the payee. 'suanpan simulate fx-provider' simulates it. While no provider runs, nobody pays.

            A payment asks only one side, so nobody asks the payer's bank. If the bank must agree, it sends the \
            payment itself: --debtor and --instructing have the same number.

            The command prints the outcome of the price, and then of the payment to the payee.

            Exit codes: 0 both are accepted, 1 the payee gets nothing, 2 unknown. After 2 or Ctrl-C, type the command \
            again with --id and the id that it has shown first. So nobody pays twice.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "Who pays: a participant's number.") var debtor: UInt32
    @Option(help: "Who sends the payment: a participant with a certificate in the cluster's directory.")
    var instructing: UInt32
    @Option(help: "What the payer pays: a whole number of minor units.") var sourceLeg: UInt64
    @Option(help: "Who is paid: a participant with another currency.") var creditor: UInt32
    @Option(help: "What the payee gets: a whole number of minor units of its own currency.") var amount: UInt64
    @Option(help: "To try again: the id of the price, as the first try has shown it.") var id: String?
    @Option(help: "How long the provider may take, as in 30s. Its own answer time counts if that is longer.")
    var responseTimeout = "10s"
    @Option(help: "How long to wait for each reply of the cluster.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print a line of JSON for each payment.") var json = false

    func run() throws {
        let given = try id.map { try parseID($0) }
        try checkAmount(sourceLeg, flag: "price")
        try checkAmount(amount)
        let time = try parseResponseTimeout(responseTimeout)
        let directory = location.directory
        let reader = try Access.asRegulator(directory, timeoutSeconds: timeout.seconds)
        defer { reader.close() }
        let (receiver, order) = try parties(DirectoryContents(reader))
        let institution = ParticipantID(instructing)
        let client = try Access.asParticipant(institution, directory, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let payment = Instruction.sourceLeg(
            try client.id(given: given, debtor: ParticipantID(debtor), instructing: institution), paying: sourceLeg,
            currency: receiver.currency, to: receiver.id, for: order, timeout: time)
        // When the time is over, the shard may need a moment to end the payment.
        let maximumWait = Double(max(time, receiver.responseTimeout)) / 10 + 5
        let plan = "wants to pay \(sourceLeg), so that participant \(creditor) gets \(amount)"
        let result = try payOnce(payment.id, plan, in: directory) {
            try client.pay(
                payment, maximumWait: maximumWait,
                hint: "Ctrl-C ends the wait, not the exchange: see 'suanpan exchange list\(directory.flag)'")
        }
        if case .decided(let decision) = result, decision.outcome == .confirmationRequired {
            // The usual advice is to confirm the payment. But it asks the provider, so it cannot ask the bank too.
            Terminal.note(
                "nothing was paid: participant \(debtor) must send the payment itself, with --instructing \(debtor)")
            return try report(payment.id, result)
        }
        let isRepeated = given != nil
        if PaymentText.exitStatus(result, isRepeated: isRepeated) == ExitStatus.failed {
            Terminal.note("nothing was paid")
        }
        try PaymentText.report(payment.id, result, isRepeated: isRepeated, json: json, in: directory)

        let destinationLeg = payment.id.destinationLeg(by: order.provider)
        let end = reader.outcome(of: destinationLeg, within: maximumWait)
        if end?.outcome != .accepted {
            Terminal.note(
                "participant \(creditor) is not paid yet. 'suanpan exchange list\(directory.flag)' says who owes money "
                    + "now. If participant \(receiver.id) does, 'suanpan simulate fx-provider\(directory.flag)' pays "
                    + "participant \(creditor), or gives the price back")
        }
        try report(destinationLeg, end.map { RecordResult.decided($0) } ?? .unknown)
    }

    /// Which participant of the FX provider gets the price, and what the payee gets from whom.
    private func parties(_ contents: DirectoryContents) throws -> (receiver: Participant, order: ExchangeOrder) {
        let directory = location.directory
        func participant(_ number: UInt32) throws -> Participant {
            if let known = contents.participants.first(where: { $0.id.rawValue == number }) { return known }
            throw LaunchError.failed(
                "there is no participant \(number): 'suanpan participants list\(directory.flag)' shows all of them")
        }
        func provider(of currency: UInt16) throws -> Participant {
            let known = contents.exchangeProviders.first { $0.currency == currency && $0.status == .active }
            guard let known else { throw LaunchError.noExchangeProvider(of: currency, in: directory) }
            return known
        }
        let (payer, payee) = (try participant(debtor), try participant(creditor))
        guard payer.currency != payee.currency else {
            throw LaunchError.failed(
                "participants \(payer.id) and \(payee.id) have the same currency, \(payer.currency): use "
                    + "'suanpan pay\(directory.flag)'")
        }
        let order = ExchangeOrder(amount: amount, payee: payee.id, provider: try provider(of: payee.currency).id)
        return (try provider(of: payer.currency), order)
    }

    /// Prints what became of a payment, without the usual advice. For example, the payer can do nothing about the
    /// payment to the payee.
    private func report(_ id: TransactionID, _ result: RecordResult) throws {
        let directory = location.directory
        if json { return try PaymentText.report(id, result, isRepeated: true, json: true, in: directory) }
        Terminal.out("\(id)  \(PaymentText.describe(id, result, isRepeated: true, in: directory))")
        let status = PaymentText.exitStatus(result, isRepeated: true)
        if status != ExitStatus.ok { throw ExitCode(status) }
    }
}
