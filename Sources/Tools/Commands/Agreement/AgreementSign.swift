import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import Participants
import SuanpanClient
import Synchronization
import Text
import Wire
import Workload

struct AgreementSign: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "sign", abstract: "Sign an agreement and make its first payment, atomically.",
        discussion: """
            The bank responds with the number of the agreement. 'suanpan pay --agreement NUMBER --authorise' debits \
            the payer under it.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. After 2 or Ctrl-C, run \
            the command again with --id and the id that it has shown. So nobody signs or pays twice.

            Example:
              suanpan agreement sign --debtor 17 --amount 25.00 --maximum 500.00
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "The payer's bank: an id, name, BIC or member id.") var debtor: ParticipantOption
    @Option(help: "The payer's account at this bank. 'suanpan pay' debits account 0.") var account: UInt64 = 0
    @Option(help: "The institution that may debit: a participant with a certificate in the workspace.")
    var instructing = ParticipantOption.first
    @Option(help: "Who gets the first payment (default: the institution).")
    var creditor: ParticipantOption?
    @Option(help: "The first payment, as in 25.00 (default: only sign).") var amount: MoneyOption?
    @Option(help: "The largest amount of a later payment, as in 500.00 (default: no limit).") var maximum: MoneyOption?
    @Option(help: "The last day of the agreement, as in 20271231 (default: it has no end).") var until: String?
    @Option(help: "The ISO 4217 code, as in CNY (default: the debtor's currency).") var currency: CurrencyOption?
    @Option(help: "To try again: the id of the signing, as the first try has shown it.") var id: String?
    @Option(help: "How long to wait for the bank's response, as in 5s.") var wait = "10s"
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let workspace = location.workspace
        let given = try self.id.map { try parseID($0) }
        let validUntil = try validUntil()
        let maximumWait = try parseWait(wait)
        let debtor = try debtor.id(in: workspace, flag: "--debtor")
        let institution = try instructing.id(in: workspace, flag: "--instructing")
        let creditor = try creditor?.id(in: workspace, flag: "--creditor") ?? institution
        let client = try Access.asParticipant(institution, workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let currency =
            try currency?.number
            ?? Access.currency(of: debtor, workspace, timeoutSeconds: timeout.seconds)
        let amount = try amount?.minorUnits(in: currency) ?? 0
        let maximum = try maximum?.minorUnits(in: currency, flag: "--maximum") ?? 0
        let id = try client.id(given: given, debtor: debtor, instructing: institution)
        guard validUntil == .none || validUntil >= id.day else {
            throw FlagError("--until \(validUntil.compactText): this day is over")
        }
        var signing = Instruction.sign(
            id, paying: amount, currency: currency, to: creditor,
            maximumAmount: maximum, validUntil: validUntil, timeout: .tenths(LoadAuthorisations.usualTimeout))
        signing.debtorAccount = account
        let listener = SigningListener(id, client)
        try listener.awaitBeginning(within: timeout.seconds)
        let plan = "signing an agreement" + (amount == 0 ? "" : ", and paying \(signing.money)")
        var result = try payOnce(id, plan, in: workspace) { try client.submit([signing])[0].result }
        var agreement: UInt64?
        if given != nil, case .decided(let decision) = result, decision.outcome == .accepted {
            // The first try may have been accepted long ago, so no notification comes. The bank knows the number.
            agreement = try? AgreementBook(in: workspace).all().first { $0.signing == id }?.number
        } else if case .decided(let decision) = result,
            decision.outcome == .reserved || decision.outcome == .accepted
        {
            // The reply may be `accepted` if the client had to send the signing twice. But no reply has the number.
            Terminal.note(
                "\(id)  awaiting authorisation by participant \(debtor); Ctrl-C ends the wait, not the signing")
            if let end = listener.end(within: maximumWait) {
                result = .decided(end.decision)
                if end.decision.outcome == .accepted { agreement = end.payment.agreement }
            }
        }
        report(id, result, agreement)
        let status = PaymentText.exitStatus(result, isRepeated: given != nil)
        if status != ExitStatus.ok { throw ExitCode(status) }
    }

    private func validUntil() throws(FlagError) -> BusinessDay {
        guard let until else { return .none }
        guard let day = BusinessDay(compactText: until) else {
            throw FlagError("--until '\(until)': give a day, as in 20271231")
        }
        return day
    }

    private func report(_ id: TransactionID, _ result: RecordResult, _ agreement: UInt64?) {
        let isRepeated = self.id != nil
        if json {
            let fields = PaymentText.object(id, result, isRepeated: isRepeated, in: location.workspace)
            return Terminal.out((fields + ["agreement": agreement]).json)
        }
        Terminal.out(PaymentText.text(id, result, isRepeated: isRepeated, in: location.workspace))
        if let agreement { Terminal.out("agreement \(agreement) is signed") }
    }
}

/// Subscribes to the outcome of a signing. The replies to requests have the outcome, but only the record of the bank's
/// approval has the number of the agreement. `findRecord` would read all earlier payments to find it.
private final class SigningListener: Sendable {
    private struct State {
        var hasBegun = false
        var end: FeedLine?
        var refusal: Refusal?
    }

    private let state = Mutex(State())
    private let id: TransactionID
    private let shard: ShardID

    init(_ id: TransactionID, _ client: SuanpanClient) {
        self.id = id
        shard = client.topology.slots.route(id)
        let cursor = FeedCursor(client.topology, from: Subscribe.now)
        client.subscribe(to: id.instructing, filter: .instructed, from: cursor) { [self] event in receive(event) }
    }

    private func receive(_ event: FeedEvent) {
        state.withLock { state in
            switch event {
            case .refused(let refusal): state.refusal = refusal
            case .received(let part):
                if part.shard == shard { state.hasBegun = true }
                if let end = part.lines.first(where: { $0.payment.id == id }) { state.end = end }
            }
        }
    }

    /// Waits until the subscription to the shard is active.
    func awaitBeginning(within seconds: Double) throws {
        let deadline = Deadline(seconds: Int(seconds.rounded(.up)))
        let hasBegun = try deadline.await(every: 5) { () throws -> Bool? in
            let now = state.withLock { $0 }
            if let refusal = now.refusal { throw ClientError.refused(refusal) }
            return now.hasBegun ? true : nil
        }
        guard hasBegun == nil else { return }
        throw LaunchError.timeout(
            waitingFor: "a subscription to shard \(shard)", seconds: deadline.seconds,
            state: "this try has sent nothing")
    }

    /// `nil` = the bank has not responded in time. There is no error, because the payment may already be accepted.
    func end(within seconds: Double) -> FeedLine? {
        Deadline(seconds: Int(seconds.rounded(.up))).await(every: 5) { state.withLock { $0.end } }
    }
}
