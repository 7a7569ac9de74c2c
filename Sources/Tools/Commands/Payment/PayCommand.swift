import ArgumentParser
import ClearingModel
import Client
import CommandSupport
import LocalCluster
import SuanpanClient
import Text
import Wire
import Workload

struct PayCommand: ParsableCommand {
    private static let example = """
        Example:
          suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
        """
    static let configuration = CommandConfiguration(
        commandName: "pay", abstract: "Submit one payment, and show its outcome.",
        usage: """
            suanpan pay --debtor WHO --creditor WHO --amount AMOUNT [<options>]
            suanpan pay --id ID --creditor WHO --amount AMOUNT [<options>]
            """,
        discussion: """
            With --authorise --wait 5s, the debtor's bank must approve the payment, and the command waits for the \
            outcome. If the cluster has no simulated banks, 'suanpan simulate bank' starts some.

            The id is the idempotency key: the same --id gets the same outcome, and pays once.

            Exit codes: 0 accepted, 1 rejected or refused, 2 unknown or awaiting authorisation. A refusal with --id is \
            2, because an earlier try may have been accepted.

            \(example)
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "Who pays: an id, name, BIC or member id.") var debtor: ParticipantOption?
    @Option(help: "Who submits the payment: a participant with a certificate in the workspace (default: 1).")
    var instructing: ParticipantOption?
    @Option(help: "Who is paid: an id, name, BIC or member id.") var creditor: ParticipantOption?
    @Option(help: "The amount, with all decimals of its currency, as in 52.00.") var amount: MoneyOption?
    @Option(help: "The ISO 4217 code, as in CNY (default: the debtor's currency).") var currency: CurrencyOption?
    @Option(
        help: """
            agreementDebit, gatewayPayment, payout, qrMerchantPresented or qrConsumerPresented (default: \
            agreementDebit with --agreement, otherwise gatewayPayment).
            """,
        completion: .list(PayCommand.kinds))
    var kind: String?
    @Option(help: "For an agreementDebit: the number of the agreement. The bank checks it with --authorise.")
    var agreement: UInt64?
    @Option(help: "Instead of --debtor and --instructing, the whole id: DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE.")
    var id: String?
    @Flag(help: "Request authorisation from the debtor's bank.") var authorise = false
    @Flag(help: "Request authorisation from the creditor's side instead.") var authoriseCreditor = false
    @Option(help: "How long the authoriser may take, as in 3s. Its own response timeout applies if that is longer.")
    var responseTimeout: String?
    @Option(help: "How long to wait for the outcome of an authorisation, as in 5s (default: not at all).")
    var wait: String?
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    private static let kinds = InstructionKind.allCases.filter(\.isPlain).map { "\($0)" }

    func run() throws {
        let workspace = location.workspace
        let given = try givenID()
        let kind = try checkedKind()
        if let currency { _ = try amount?.minorUnits(in: currency.number) }
        let authorisation = try authorisation()
        let maximumWait = try wait.map { try parseWait($0) } ?? 0
        let creditor = try creditor?.id(in: workspace, flag: "--creditor")
        guard let debtor = try given?.debtor ?? self.debtor?.id(in: workspace, flag: "--debtor"), let creditor,
            let amount
        else { throw FlagError("missing: \(missing.joined(separator: ", "))\n\(Self.example)\(workspace.flag)") }
        let instructing =
            try given?.instructing ?? (self.instructing ?? .first).id(in: workspace, flag: "--instructing")
        let client = try Access.asParticipant(instructing, workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let currency = try currency?.number ?? Access.currency(of: debtor, workspace, timeoutSeconds: timeout.seconds)
        let minorUnits = try amount.minorUnits(in: currency)
        let id = try given ?? client.newID(debtor: debtor, instructing: instructing)
        var payment = Instruction(
            id: id, kind: kind, amount: minorUnits, currency: currency, creditor: creditor)
        payment.agreement = agreement ?? 0
        payment.requestAuthorisation(by: authorisation.side, timeout: authorisation.timeout)
        // If Ctrl-C ends the command early, the user can type it again with this id, and nobody is paid twice.
        // A name may have moved since an earlier try, so a retry shows who it is.
        if given == nil || self.creditor?.text != "\(creditor)" {
            let names = ParticipantNames(of: json ? [] : [debtor, creditor], in: workspace)
            Terminal.note("\(id)  submitting \(payment.money), \(names.label(debtor)) → \(names.label(creditor))")
        }
        let result = try client.pay(payment, maximumWait: maximumWait)
        try PaymentText.report(id, result, to: payment.creditor, isRepeated: given != nil, json: json, in: workspace)
    }

    /// The id from the command line, or `nil` if the user gives the debtor and the instructing participant instead.
    private func givenID() throws(FlagError) -> TransactionID? {
        guard let id else { return nil }
        guard debtor == nil, instructing == nil else {
            throw FlagError(
                "--id names the debtor and the instructing participant: leave out --debtor and --instructing")
        }
        return try parseID(id)
    }

    private func checkedKind() throws(FlagError) -> InstructionKind {
        // A bank declines an agreement debit that names no agreement.
        guard let kind else { return agreement == nil ? .gatewayPayment : .agreementDebit }
        guard let known = InstructionKind.allCases.first(where: { "\($0)" == kind && $0.isPlain }) else {
            throw FlagError("--kind '\(kind)': choose one of \(Self.kinds.joined(separator: ", "))")
        }
        if agreement != nil, known != .agreementDebit { throw FlagError("--agreement goes with --kind agreementDebit") }
        return known
    }

    /// Who authorises, and how long it may take.
    private func authorisation() throws(FlagError) -> (side: AuthorisingSide, timeout: Duration) {
        if authorise, authoriseCreditor { throw FlagError("give --authorise or --authorise-creditor, not both") }
        guard authorise || authoriseCreditor else {
            if responseTimeout != nil {
                throw FlagError("--response-timeout goes with --authorise or --authorise-creditor")
            }
            return (.nobody, .zero)
        }
        let side: AuthorisingSide = authorise ? .debtor : .creditor
        // With the shortest timeout, the participant's own one applies.
        guard let responseTimeout else { return (side, .zero) }
        return (side, .tenths(try parseResponseTimeout(responseTimeout)))
    }

    /// The flags that the payment still needs.
    private var missing: [String] {
        let flags = [
            ("--debtor", debtor == nil && id == nil),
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

/// Reads a response timeout. Returns it in units of 100 ms.
func parseResponseTimeout(_ text: String) throws(FlagError) -> UInt16 {
    let units = ((LoadPlan.seconds(text) ?? 0) * 10).rounded()
    guard (1...Double(Limits.longestTimeout)).contains(units) else {
        throw FlagError("--response-timeout '\(text)': give 100ms to 10m, as in 2s")
    }
    return UInt16(units)
}

/// Reads how long to wait for an outcome. Returns seconds.
func parseWait(_ text: String) throws(FlagError) -> Double {
    guard let seconds = LoadPlan.seconds(text), seconds <= 86_400 else {
        throw FlagError("--wait '\(text)': give a time up to 24h, as in 500ms, 5s or 1m")
    }
    return seconds
}

extension SuanpanClient {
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

    /// Submits a payment. If it needs authorisation, waits for the response.
    ///
    /// - Parameters:
    ///   - maximumWait: how many seconds to wait. After that the payment is still `reserved`.
    ///   - hint: what Ctrl-C does meanwhile.
    func pay(
        _ payment: Instruction, maximumWait: Double = 0, hint: String = "Ctrl-C ends the wait, not the payment"
    ) throws -> RecordResult {
        let result = try submit([payment])[0].result
        guard case .decided(let decision) = result, decision.outcome == .reserved, let authoriser = payment.authoriser
        else {
            return result
        }
        Terminal.note(
            "\(payment.id)  awaiting authorisation by participant \(authoriser)" + (maximumWait > 0 ? "; \(hint)" : ""))
        return outcome(of: payment.id, within: maximumWait).map { RecordResult.decided($0) } ?? result
    }

    /// Polls until the payment has a final outcome. `nil` = it still had none when the time was over.
    func outcome(of id: TransactionID, within seconds: Double) -> Decision? {
        let end = Deadline.now() + UInt64(seconds * 1e9)
        while true {
            let now = Deadline.now()
            guard now < end else { return nil }
            // Without a reply, the next query may get one.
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
            if case .misconfigured = error { throw error }
            // The cluster has not replied to the query. That says nothing about the payment.
            if case .refused(let refusal) = error { return .refused(refusal.code) }
            return .unknown
        }
    }
}

/// Sends a payment that the user can type again with `--id`. Then it is paid only once.
///
/// - Parameters:
///   - plan: what the payment does, as in `submitting CNY 52.00, 17 → 2`.
///   - conflict: what to say if another payment has this id.
func payOnce(
    _ id: TransactionID, _ plan: String, in workspace: Workspace,
    conflict: String = "the first payment with this id was different", _ send: () throws -> RecordResult
) throws -> RecordResult {
    // Ctrl-C may end the command at any time, so the user must know the id before the payment is sent.
    Terminal.note("\(id)  \(plan); to retry, give this --id")
    let result = try send()
    switch result {
    case .conflict:
        throw LaunchError.failed("\(conflict): 'suanpan payment \(id)\(workspace.flag)' shows its outcome")
    case .unknown:
        Terminal.note("no reply in time: run the command again with --id \(id), and nobody is paid twice")
    default: break
    }
    return result
}

struct PaymentShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show a payment's outcome, and what to do next.",
        discussion: """
            When the window is closed, 'suanpan window statement' also has the amount and the creditor.

            Exit codes: 0 accepted, 1 rejected, voided or not found, 2 unknown or awaiting authorisation.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-1 --creditor 2 --amount 52.00
              suanpan payment 17-1-$(TZ=UTC-8 date +%Y%m%d)-1
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE") var id: String
    @Flag(help: "If it has no final outcome yet, void it: it can never be paid.") var void = false
    @Option(help: "How long to wait for the cluster's reply.") var timeout = DurationOption(seconds: 10)
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let id = try parseID(id)
        let workspace = location.workspace
        let client =
            try void
            ? Access.asParticipant(id.instructing, workspace, timeoutSeconds: timeout.seconds)
            : Access.asRegulator(workspace, timeoutSeconds: timeout.seconds)
        defer { client.close() }
        let result = try void ? client.submit([.queryOrVoid(id)])[0].result : client.result(of: id)
        if !json, case .decided = result {
            let names = ParticipantNames(of: [id.debtor, id.instructing], in: workspace)
            Terminal.note("debtor \(names.label(id.debtor)), instructed by \(names.label(id.instructing))")
        }
        // The outcome is known. So no error may hide it.
        if case .decided(let decision) = result, decision.outcome?.repairedBy != nil,
            let other = try? client.payment(insteadOf: id, in: workspace)
        {
            let fields = PaymentText.object(id, result, isRepeated: true, in: workspace) + ["paidBy": "\(other)"]
            Terminal.out(json ? fields.json : "\(id)  \(PaymentText.describe(decision))\npaid instead by \(other)")
            throw ExitCode(ExitStatus.failed)
        }
        try PaymentText.report(id, result, isRepeated: true, json: json, in: workspace)
        // The outcome is known. So no error may follow it.
        guard !json, case .decided(let decision) = result, let windows = try? client.windows().windows else { return }
        // Not every payment has money: a signing may only make an agreement. So this is about the window.
        Terminal.out(
            "window \(decision.window) is \(windows.settled >= decision.window ? "settled" : "not settled yet")")
    }
}
