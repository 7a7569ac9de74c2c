import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanGatewayModel
import SuanpanSupervisor
import SuanpanWorkspace

/// What all commands that pay have in common: their options, and how they submit, wait and report.
struct PaymentOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Option(
        name: .customLong("timeout"), in: DurationOption.timeouts,
        help: "How long to wait for a reply, and for a payment's outcome (usually 10s).")
    var givenTimeout: DurationOption?
    @OptionGroup var output: OutputOptions

    var workspace: Workspace { location.workspace }
    var timeout: DurationOption { givenTimeout ?? DurationOption(seconds: 10) }

    func client(of participant: ParticipantID) throws -> SuanpanClient {
        try workspace.admin.asParticipant(participant, timeout: timeout.duration)
    }

    func regulator() throws -> SuanpanClient { try workspace.admin.asRegulator(timeout: timeout.duration) }

    func anybody() throws -> SuanpanClient { try workspace.admin.asAnybody(timeout: timeout.duration) }

    /// The currency of a payment without `--currency`: that of the debtor. If the cluster replies and does not tell
    /// it, the option is required.
    func currency(_ given: CurrencyOption?, of debtor: ParticipantID) async throws(Failure) -> UInt16 {
        if let given { return given.number }
        do {
            let client = try regulator()
            defer { client.close() }
            return try await client.currency(of: debtor)
        } catch let error as ClientError where error.isTransient {
            throw .unanswered("the currency of debtor \(debtor) cannot be read", error)
        } catch let failure as Failure where failure.code == .unknownParticipant {
            throw Failure.usage("the debtor is unknown: \(failure)")
        } catch {
            throw Failure.usage("give --currency, because that of debtor \(debtor) cannot be read: \(error)")
        }
    }

    /// `17 → 2`, with names for people.
    func route(from debtor: ParticipantID, to creditor: ParticipantID) async -> String {
        let names = await ParticipantNames(of: output.json ? [] : [debtor, creditor], in: workspace)
        return "\(names.label(debtor)) → \(names.label(creditor))"
    }

    /// Submits a payment. If it needs authorisation, waits for the response.
    ///
    /// - Parameters:
    ///   - given: the id that the user has given, if any.
    ///   - isRepeated: whether this id may have been sent before.
    ///   - wait: how long to wait for the response. After that the payment is still `reserved`.
    func pay(
        _ payment: Instruction, as given: PaymentID?, with client: SuanpanClient, isRepeated: Bool, wait: Duration
    ) async throws -> PaymentReport {
        let id = given ?? PaymentID(payment.id)
        let payment = id.naming(payment)
        let result = try await RecordResult {
            let first = try await client.submit(payment)
            guard first.outcome == .reserved, let authoriser = payment.authoriser else { return first }
            Terminal.note("\(id)  awaiting authorisation by participant \(authoriser); \(Self.usualHint)")
            return (try? await client.finalOutcome(of: payment.id, within: wait)) ?? first
        }
        var report = await PaymentReport(id, result, to: payment.creditor, isRepeated: isRepeated, in: workspace)
            .addingRepairURL(for: payment, from: client)
        if report.outcome == .dayNotOpen, (try? await workspace.nodesBehindClock())?.isEmpty == false {
            report.remark = "this machine's clock has jumped: if it is right, run 'suanpan cluster up'"
        }
        // After an earlier try, the purchase may have been resumed and paid, although this id stays rejected.
        if report.outcome == .authorisationRequired, payment.authoriser == nil, !isRepeated {
            report.remark = "or pay under a new id with --authorise, which asks the bank"
        }
        if result == .expired {
            report.remark =
                "if this is your first try, give the id today's date. "
                + "If you have sent it before, a new date may pay twice"
        }
        return report
    }

    /// Prints the report. Unless the payment is accepted, ends the command with its exit code.
    ///
    /// - Parameters:
    ///   - more: further fields of the JSON object.
    ///   - text: what people read in place of the report's own text.
    func finish(_ report: PaymentReport, adding more: some Encodable = [String: Int](), text: String? = nil) throws {
        output.render(Joined(first: report, second: more), text: text ?? report.text)
        if report.exitStatus != ExitStatus.ok { throw ExitCode(report.exitStatus) }
    }

    static let usualHint = "Ctrl-C ends the wait, not the payment"
}

/// One JSON object with the fields of two.
private struct Joined<Second: Encodable>: Encodable {
    let first: PaymentReport
    let second: Second

    func encode(to encoder: any Encoder) throws {
        try first.encode(to: encoder)
        try second.encode(to: encoder)
    }
}

extension SuanpanClient {
    /// The id of a payment that the user can type again with `--id`. Then it is paid only once.
    ///
    /// - Parameter given: the id of the first try; `nil` = this is the first try, so it gets a new id.
    func id(given: PaymentID?, debtor: ParticipantID, instructing: ParticipantID) async throws -> TransactionID {
        guard let given else { return try await newID(debtor: debtor, instructing: instructing) }
        try given.require(debtor: debtor, instructing: instructing)
        return given.transaction
    }
}

extension PaymentID {
    /// Checks the `--id` of a retry.
    func require(debtor: ParticipantID, instructing: ParticipantID) throws {
        if transaction.debtor == debtor, transaction.instructing == instructing { return }
        throw Failure.usage("--id \(self): the id that the first try has shown begins with \(debtor)-\(instructing)-")
    }
}

extension PaymentReport {
    /// A report that shows the id as the user has written it.
    init(
        _ id: PaymentID, _ result: RecordResult, to creditor: ParticipantID? = nil, isRepeated: Bool,
        in workspace: Workspace
    ) {
        self.init(id.transaction, result, to: creditor, isRepeated: isRepeated, in: workspace)
        name = id.description
    }
}
