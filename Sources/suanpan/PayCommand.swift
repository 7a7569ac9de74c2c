import ArgumentParser
import ClearingModel
import Client
import ClientConnection
import CommandSupport
import LocalCluster
import Text
import Wire
import Workload

struct PayCommand: ParsableCommand {
    private static let example = """
        In a new cluster, this pays 52.00 from bank 17 to institution 2:
          suanpan pay --debtor 17 --instructing 1 --creditor 2 --amount 5200
        """
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Submit one payment, and show its outcome.",
        usage: """
            suanpan pay --debtor N --instructing N --creditor N --amount N
            suanpan pay --id ID --creditor N --amount N
            """,
        discussion: """
            \(example)

            With --ask --wait 5s as well, the payment asks bank 17 first, and the command waits for the outcome. A \
            simulated bank answers. If the cluster has none, 'suanpan simulate bank' starts some.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown, or nobody has answered yet. The same --id again \
            gets the same answer. If the cluster cannot decide a payment with --id now, the exit code is 2, because \
            an earlier try may have been accepted.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "Who pays: a participant's number.") var debtor: UInt32?
    @Option(help: "Who sends the payment: a participant with a certificate in the cluster's directory.")
    var instructing: UInt32?
    @Option(help: "Who is paid: a participant's number.") var creditor: UInt32?
    @Option(help: "A whole number of minor units: 5200 is 52.00.") var amount: UInt64?
    @Option(help: "The currency's ISO 4217 number.") var currency: UInt16 = 156
    @Option(
        help: """
            agreementDebit, gatewayPayment, payout, qrMerchantPresented or qrConsumerPresented (default: \
            agreementDebit with --agreement, otherwise gatewayPayment).
            """,
        completion: .list(PayCommand.kinds))
    var kind: String?
    @Option(help: "For an agreementDebit: the number of the agreement. The bank checks it if it is asked.")
    var agreement: UInt64?
    @Option(help: "Instead of --debtor and --instructing, the whole id: DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE.")
    var id: String?
    @Flag(help: "Ask the debtor's bank. The payment is accepted only if the bank says yes.") var ask = false
    @Flag(help: "Ask the creditor's side instead.") var authoriseCreditor = false
    @Option(help: "How long the asked side may take, as in 3s. Its own answer time counts if that is longer.")
    var responseTimeout: String?
    @Option(help: "If somebody is asked: how long to wait for the outcome, as in 5s (default: not at all).")
    var wait: String?
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    private static let kinds = InstructionKind.allCases.filter(\.isPlain).map { "\($0)" }

    func run() throws {
        let directory = location.directory
        let given = try givenID()
        let kind = try checkedKind()
        try checkNumbers()
        let question = try question()
        let maximumWait = try wait.map { try parseWait($0) } ?? 0
        guard let debtor = given?.debtor ?? self.debtor.map({ ParticipantID($0) }),
            let instructing = given?.instructing ?? self.instructing.map({ ParticipantID($0) }),
            let creditor = self.creditor, let amount = self.amount
        else { throw FlagError("missing: \(missing.joined(separator: ", "))\n\(Self.example)\(directory.flag)") }
        let client = try Access.asParticipant(instructing, directory, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let id = try given ?? client.newID(debtor: debtor, instructing: instructing)
        var payment = Instruction(
            id: id, kind: kind, amount: amount, currency: currency, creditor: ParticipantID(creditor))
        payment.agreement = agreement ?? 0
        payment.flags = question.flags
        payment.timeoutOrReason = question.time
        // If Ctrl-C ends the command early, the user can type it again with this id, and nobody is paid twice.
        if given == nil { Terminal.note("\(id)  wants to pay \(amount) to participant \(creditor)") }
        let result = try client.pay(payment, maximumWait: maximumWait)
        try PaymentText.report(id, result, isRepeated: given != nil, json: json, in: directory)
    }

    /// The id from the command line, or `nil` if the user gives the debtor and the instructing participant instead.
    private func givenID() throws(FlagError) -> TransactionID? {
        guard let id else { return nil }
        guard debtor == nil, instructing == nil else {
            throw FlagError("--id says debtor and instructing participant itself: leave those flags out")
        }
        return try parseID(id)
    }

    private func checkedKind() throws(FlagError) -> InstructionKind {
        // A bank refuses an agreement debit that names no agreement.
        guard let kind else { return agreement == nil ? .gatewayPayment : .agreementDebit }
        guard let known = InstructionKind.allCases.first(where: { "\($0)" == kind && $0.isPlain }) else {
            throw FlagError("--kind '\(kind)': choose one of \(Self.kinds.joined(separator: ", "))")
        }
        if agreement != nil, known != .agreementDebit { throw FlagError("--agreement goes with --kind agreementDebit") }
        return known
    }

    private func checkNumbers() throws(FlagError) {
        for (flag, id) in [("debtor", debtor), ("instructing", instructing), ("creditor", creditor)] where id == 0 {
            throw FlagError("--\(flag) 0: participants are numbered from 1")
        }
        try checkAmount(amount)
        guard (1...999).contains(currency) else {
            throw FlagError("--currency \(currency): give the number from ISO 4217, as in 156")
        }
    }

    /// Who is asked, and how long it may take: the payment's flags and its time for the answer.
    private func question() throws(FlagError) -> (flags: UInt8, time: UInt16) {
        if ask, authoriseCreditor { throw FlagError("give --ask or --ask-creditor, not both") }
        guard ask || authoriseCreditor else {
            if responseTimeout != nil { throw FlagError("--answer-time goes with --ask or --ask-creditor") }
            return (0, 0)
        }
        let flags = ask ? Instruction.debtorAuthorises : Instruction.creditorAuthorises
        // With the shortest time, the participant's own answer time counts.
        guard let responseTimeout else { return (flags, 1) }
        return (flags, try parseResponseTimeout(responseTimeout))
    }

    /// The flags that the payment still needs.
    private var missing: [String] {
        let flags = [
            ("--debtor", debtor == nil && id == nil), ("--instructing", instructing == nil && id == nil),
            ("--creditor", creditor == nil), ("--amount", amount == nil),
        ]
        return flags.filter { $0.1 }.map { $0.0 }
    }
}

func parseID(_ text: String) throws(FlagError) -> TransactionID {
    guard let id = TransactionID(text) else {
        throw FlagError("'\(text)' is no transaction id: DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE, as in 104-7-20261123-42")
    }
    return id
}

/// Throws an error if no payment can have this amount. `nil` = the user has not given the flag.
func checkAmount(_ amount: UInt64?, flag: String = "amount") throws(FlagError) {
    guard let amount, !(1...Limits.maximumAmount).contains(amount) else { return }
    throw FlagError("--\(flag) \(amount): give 1 to \(Limits.maximumAmount), in minor units")
}

/// Reads a time for an answer. Returns it in units of 100 ms.
func parseResponseTimeout(_ text: String) throws(FlagError) -> UInt16 {
    let units = ((LoadPlan.seconds(text) ?? 0) * 10).rounded()
    guard (1...Double(Limits.longestTimeout)).contains(units) else {
        throw FlagError("--answer-time '\(text)': give 100ms to 10m, as in 2s")
    }
    return UInt16(units)
}

/// Reads how long to wait for an answer. Returns seconds.
func parseWait(_ text: String) throws(FlagError) -> Double {
    guard let seconds = LoadPlan.seconds(text), seconds <= 86_400 else {
        throw FlagError("--wait '\(text)': give a time up to 24h, as in 500ms, 5s or 1m")
    }
    return seconds
}

extension Instruction {
    /// Lets the payment ask the debtor's bank. With the shortest time, the bank's own answer time counts.
    mutating func askBank() { (flags, timeoutOrReason) = (Self.debtorAuthorises, 1) }
}

extension SuanpanClient {
    /// An id for a new payment, with the present business day.
    func newID(debtor: ParticipantID, instructing: ParticipantID) throws -> TransactionID {
        let day = try payableDay(of: topology.slots.home(of: debtor))
        // The microseconds since midnight UTC. So two commands practically never use the same id.
        let sequence = Clocks.wall().rawValue % 86_400_000_000
        return TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: sequence)
    }

    /// The id of a payment that the user can type again with `--id`. Then it is paid only once.
    ///
    /// - Parameter given: the id of the first try; `nil` = this is the first try, so it gets a new id.
    func id(given: TransactionID?, debtor: ParticipantID, instructing: ParticipantID) throws -> TransactionID {
        guard let given else { return try newID(debtor: debtor, instructing: instructing) }
        guard given.debtor == debtor, given.instructing == instructing else {
            throw FlagError("--id \(given): the id that the first try has shown begins with \(debtor)-\(instructing)-")
        }
        return given
    }

    /// Submits a payment. If it asks somebody, waits for the answer.
    ///
    /// - Parameters:
    ///   - maximumWait: how many seconds to wait. After that the payment is still `reserved`.
    ///   - hint: what Ctrl-C does meanwhile.
    func pay(
        _ payment: Instruction, maximumWait: Double = 0, hint: String = "Ctrl-C ends the wait, not the payment"
    ) throws -> RecordResult {
        let result = try submit([payment])[0].result
        guard case .decided(let decision) = result, decision.outcome == .reserved, let asked = payment.authoriser else {
            return result
        }
        Terminal.note("\(payment.id)  waits for the answer of participant \(asked)" + (maximumWait > 0 ? "; \(hint)" : ""))
        return outcome(of: payment.id, within: maximumWait).map { RecordResult.decided($0) } ?? result
    }

    /// Asks again and again, until the payment has a final outcome. `nil` = it still had none when the time was over.
    func outcome(of id: TransactionID, within seconds: Double) -> Decision? {
        let end = Deadline.now() + UInt64(seconds * 1e9)
        while true {
            let now = Deadline.now()
            guard now < end else { return nil }
            // Without a reply, the next question may get one.
            let decision = try? query([id], within: Double(end - now) / 1e9)[0]
            if let decision, decision.status == .decided, decision.outcome != .reserved { return decision }
            Deadline.pause(milliseconds: 20)
        }
    }

    /// What the cluster knows of a payment now.
    func result(of id: TransactionID) throws -> RecordResult {
        do {
            let decision = try query([id])[0]
            // An expired payment may have been accepted, so its outcome is unknown.
            return decision.status == .expired ? .expired : .decided(decision)
        } catch let error as ClientError {
            // The cluster has not answered the question. That says nothing about the payment.
            if case .refused(let refusal) = error { return .refused(refusal.code) }
            return .unknown
        }
    }
}

/// Sends a payment that the user can type again with `--id`. Then it is paid only once.
///
/// - Parameters:
///   - plan: what the payment does, as in `wants to pay 5200 to participant 2`.
///   - conflict: what to say if another payment has this id.
func payOnce(
    _ id: TransactionID, _ plan: String, in directory: Workspace,
    conflict: String = "the first payment with this id was different", _ send: () throws -> RecordResult
) throws -> RecordResult {
    // Ctrl-C may end the command at any time, so the user must know the id before the payment is sent.
    Terminal.note("\(id)  \(plan); if no answer comes, type the command again with this --id")
    let result = try send()
    switch result {
    case .conflict:
        throw LaunchError.failed("\(conflict): 'suanpan payment \(id)\(directory.flag)' says what became of it")
    case .unknown:
        Terminal.note("no answer in time: type the command again with --id \(id), and nobody is paid twice")
    default: break
    }
    return result
}

struct PaymentShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "What became of one id, and what the payer can do next.",
        discussion: """
            When the window is closed, 'suanpan window statement' also has the amount and the creditor.

            Exit codes: 0 accepted, 1 rejected, voided or not found, 2 unknown, or nobody has answered yet.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE") var id: String
    @Flag(help: "If it has no final outcome yet, make it void: it can never be paid.") var void = false
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let id = try parseID(id)
        let directory = location.directory
        let client =
            try void
            ? Access.asParticipant(id.instructing, directory, timeoutSeconds: timeout.seconds)
            : Access.asRegulator(directory, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let result = try void ? client.submit([.queryOrVoid(id)])[0].result : client.result(of: id)
        // The outcome is known. So no error may hide it.
        if case .decided(let decision) = result, decision.outcome?.repairedBy != nil,
            let other = try? client.payment(insteadOf: id, in: directory)
        {
            let fields = PaymentText.object(id, result, isRepeated: true, in: directory) + ["paidBy": "\(other)"]
            Terminal.out(json ? fields.json : "\(id)  \(PaymentText.describe(decision))\nPaid by \(other)")
            throw ExitCode(ExitStatus.failed)
        }
        try PaymentText.report(id, result, isRepeated: true, json: json, in: directory)
        // The outcome is known. So no error may follow it.
        guard !json, case .decided(let decision) = result, let windows = try? client.windows().windows else { return }
        // Not every payment has money: a signing may only make an agreement. So this is about the window.
        Terminal.out(
            "The money of window \(decision.window) "
                + (windows.settled >= decision.window ? "has moved" : "moves when the window is settled"))
    }
}
