import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanFiles
import SuanpanGatewayModel
import SuanpanOversight
import SuanpanProducts
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct PaymentShow: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show a payment, its outcome, its refunds, and what to do next.",
        discussion: """
            Its debtor, instructing participant and creditor may look too (--as). Others find nothing. A day \
            that the cluster no longer keeps is read from the archive, for the regulator only.

            Exit codes: 0 accepted, 1 rejected, voided or not found, 2 unknown or awaiting authorisation.

            Examples:
              suanpan pay --id 17-1-$(TZ=UTC-8 date +%Y%m%d)-1 --creditor 2 --amount 52.00
              suanpan payment 17-1-$(TZ=UTC-8 date +%Y%m%d)-1
            """)
    @OptionGroup var lookUp: PaymentLookUp

    var isRepeated: Bool { true }

    func run() async throws { try await lookUp.run(void: false) }
}

struct PaymentVoid: PaymentRetry {
    static let configuration = CommandConfiguration(
        commandName: "void", abstract: "Void a payment that has no final outcome yet: it can never be paid.",
        discussion: """
            It uses the certificate of the instructing participant, and then shows the payment.

            Exit codes: 0 it was accepted before, 1 voided or rejected, 2 unknown.

            Example:
              suanpan payment void 17-1-$(TZ=UTC-8 date +%Y%m%d)-4 || echo "not paid"
            """)

    @OptionGroup var lookUp: PaymentLookUp

    var isRepeated: Bool { true }

    func run() async throws { try await lookUp.run(void: true) }
}

struct PaymentLookUp: ParsableArguments {
    @Argument(help: ArgumentHelp("\(PaymentID.form).", valueName: "id")) var payment: PaymentID
    @Option(name: .customLong("as"), help: "Look with this participant's certificate (default: the regulator's).")
    var viewer: ParticipantOption?
    @OptionGroup var options: PaymentOptions
    @OptionGroup var archive: ArchiveOption

    func run(void: Bool) async throws {
        let workspace = options.workspace
        var payment = payment
        let viewer = try await chosenViewer(of: payment.transaction, void: void)
        let client = try viewer.map(options.client) ?? options.regulator()
        defer { client.close() }
        // The sequence of a note is so large that a gateway takes it for a text.
        if !void, let note = TransactionID("\(payment)"), note.isNote, (try? await client.payment(note)) != nil {
            payment = PaymentID(note)
        }
        let id = payment.transaction
        // A void must not cancel another payment with the same sequence.
        if void, payment.check != nil { try await payment.require(client.send(FetchRequest(id)).payment) }
        var fetched: FetchReply?
        var result = try await RecordResult {
            let voided = void ? try await client.submit(.queryOrVoid(id)) : nil
            do { fetched = try await client.send(FetchRequest(id)) } catch  where voided != nil {
                // The outcome is known. So no error may hide it.
            }
            return voided ?? fetched!.decision
        }
        let isExpired = result == .expired
        if isExpired, viewer == nil, let line = await archived(id, client) {
            result = .decided(line.decision)
            fetched = FetchReply(line.decision, line.payment)
        }
        try payment.require(fetched?.payment)
        var report = await PaymentReport(
            payment, result, to: fetched?.payment?.creditor, isRepeated: true, in: workspace
        )
        .addingRepairURL(for: fetched?.payment, from: client)
        report.response = fetched?.payment?.act
        guard case .decided(let decision) = result, decision.status != .notFound else {
            if case .decided = result, let viewer, viewer != id.debtor, viewer != id.instructing {
                // The payment may be accepted, so the exit code must not be 1.
                Terminal.note("participant \(viewer) sees only its own payments, and this id does not name it")
                options.output.render(report, text: "\(payment)  \(report.headline)")
                throw ExitCode(ExitStatus.unknown)
            }
            return try options.finish(report)
        }
        var details = PaymentDetails(id, fetched?.payment, decision.outcome)
        // The record has only a check value of a text.
        if payment.check != nil, details.reference == payment.check { details.reference = nil }
        // The outcome is known. So no error may hide it.
        if decision.outcome?.repairedBy != nil {
            details.paidBy = try? await client.payment(insteadOf: id)?.description
        }
        if decision.outcome == .accepted { details.isSettled = try? await client.windows().settled >= decision.window }
        var refunds: RefundList?
        if let record = fetched?.payment {
            refunds = await RefundList.of(PaymentNotification(decision, record), seenBy: viewer, client)
        }
        if isExpired, refunds != nil { await refunds?.add(archivedRefunds(of: id, client)) }
        if let refunds { details.add(refunds) }
        let names = await ParticipantNames(of: options.output.json ? [] : details.parties, in: workspace)
        // Not every payment has money: a signing may only make an agreement. So this is about the window.
        let window = details.isSettled.map { "window \(decision.window) is \($0 ? "settled" : "not settled yet")" }
        let last = details.paidBy.map { "paid instead by \($0)" } ?? report.advice ?? window
        let lines = ["\(payment)  \(report.headline)", details.text(names, adding: refunds?.facts ?? []), last]
            .compactMap { $0 }
        try options.finish(report, adding: details, text: lines.joined(separator: "\n"))
    }

    /// Looks a payment up in the archive. Never throws: an error's exit code would say that the payment was rejected.
    private func archived(_ id: TransactionID, _ client: SuanpanClient) async -> PaymentNotification? {
        do {
            guard let archive = try archive.fallback(for: client, in: options.workspace) else { return nil }
            let line = try await archive.outcome(of: id)
            let place = line == nil ? "in no complete window of" : "read from"
            Terminal.note("the cluster no longer keeps this day; the payment is \(place) the archive \(archive.folder)")
            return line
        } catch {
            Terminal.note("the cluster no longer keeps this day, and the archive cannot be read: \(error)")
            return nil
        }
    }

    private func archivedRefunds(of id: TransactionID, _ client: SuanpanClient) async -> [PaymentNotification] {
        var lines: [PaymentNotification] = []
        do {
            try await archive.fallback(for: client, in: options.workspace)?
                .outcomes(where: "related_id = '\(id)'") { lines += $0 }
        } catch {
            Terminal.note("old refunds may be missing, because the archive cannot be read: \(error)")
        }
        return lines
    }

    /// Whose certificate to use; `nil` = the regulator's. A participant's own workspace has only its own certificate.
    private func chosenViewer(of id: TransactionID, void: Bool) async throws -> ParticipantID? {
        let certificates = options.workspace.certificates
        if let viewer { return try await viewer.id(in: options.workspace, flag: "--as") }
        if void { return id.instructing }
        if FileStore.exists(certificates.certificate("regulator")) { return nil }
        let own = certificates.participants
        return [id.instructing, id.debtor].first(where: own.contains) ?? own.first
    }
}

/// What `suanpan payment` shows besides the outcome. A voided id has no body, and a creditor may not see every one.
private struct PaymentDetails: Encodable {
    struct Refund: Encodable {
        let id: String
        /// In minor units.
        let amount: UInt64
    }

    let debtor, instructing: ParticipantID
    var creditor, authoriser: ParticipantID?
    /// In minor units.
    var amount: UInt64?
    var currency: UInt16?
    var kind: String?
    var reference, merchant, agreement: UInt64?
    /// The payment that this one refunds, or that a note names.
    var related: String?
    /// What has become of the authorisation request.
    var authorisation: String?
    /// True if the response was recorded after the deadline; otherwise `nil`.
    var isResponseLate: Bool?
    var isSettled: Bool?
    /// The payment that has paid for the purchase after this one had failed.
    var paidBy: String?
    var refunds: [Refund]?
    /// The sum of `refunds`.
    var refunded: UInt64?
    var areRefundsComplete: Bool?

    init(_ id: TransactionID, _ record: Instruction?, _ outcome: Outcome?) {
        debtor = id.debtor
        instructing = id.instructing
        guard let record, record.kind != .queryOrVoid else { return }
        func given(_ number: UInt64) -> UInt64? { number == 0 ? nil : number }
        kind = record.kind.map { "\($0)" }
        related = record.relatedPayment?.description
        if record.kind != .note {
            amount = record.amount
            currency = record.currency
        }
        creditor = record.creditor == .none ? nil : record.creditor
        reference = given(record.reference)
        // Refunds and exchanges keep other things in these fields.
        if record.product == .payment || record.kind == .sign {
            merchant = given(record.merchant)
            agreement = given(record.agreement)
        }
        authoriser = record.authoriser
        if outcome?.lateness(of: record.act) != nil { isResponseLate = true }
        authorisation =
            switch record.act {
            case .accept: "approved"
            case .reject: "declined"
            case .cancel: "cancelled"
            case .expire: "timed out"
            default: authoriser == nil ? nil : outcome == .reserved ? "pending" : "not requested"
            }
    }

    mutating func add(_ list: RefundList) {
        refunds = list.refunds.map { Refund(id: "\($0.payment.id)", amount: $0.payment.amount) }
        refunded = list.total
        areRefundsComplete = list.isComplete
    }

    var parties: [ParticipantID] { [debtor, instructing] + [creditor].compactMap { $0 } }

    func text(_ names: ParticipantNames, adding facts: [(name: String, text: String)]) -> String {
        let late: String = isResponseLate == true ? ", but recorded after the deadline" : ""
        let response = authoriser.map { "\(authorisation ?? "")\(late); authoriser \(names.label($0))" }
        var rows: [(String, String?)] = [
            ("amount", amount.map { "\(Money($0, currency: currency ?? 0))" }), ("debtor", names.label(debtor)),
            ("creditor", creditor.map { names.label($0) }), ("instructed by", names.label(instructing)), ("kind", kind),
            ("reference", reference?.description), ("merchant", merchant?.description),
            ("agreement", agreement?.description), ("related to", related),
            ("authorisation", response ?? (amount == nil ? nil : "none")),
        ]
        for fact in facts { rows.append((fact.name, fact.text)) }
        return rows.compactMap { name, value in
            value.map { "  " + name + String(repeating: " ", count: 15 - name.count) + $0 }
        }.joined(separator: "\n")
    }
}
