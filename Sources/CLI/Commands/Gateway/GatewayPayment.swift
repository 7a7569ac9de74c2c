import ArgumentParser
import NIOHTTP1
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFX
import SuanpanGatewayModel
import SuanpanText

/// The body of a request that pays, refunds or signs. docs/reference/openapi.yaml says which fields go together.
struct GatewayOrder: Encodable {
    let amount, currency: String
    var debtor, creditor: Party?
    var text, code, payerCode, merchant, authorisedBy, agreement, maximumAmount, validUntil: String?
    var resumes, original, originalAmount: String?
    var confirmUnverified: Bool?

    init(_ amount: UInt64, currency: UInt16) {
        self.amount = "\(amount)"
        self.currency = Money.letters(currency)
    }
}

/// A payment as a gateway shows it.
struct GatewayPayment {
    struct Side: Decodable, Equatable {
        let participant: ParticipantID
        let account, accountToken, name, agent: String?
    }

    /// A cancelled id has only the fields of its outcome.
    struct Facts: Decodable {
        let id, status: String
        let outcome, repairUrl, resumableUntil: String?
        let kind, amount, currency, text, authorisedBy, merchant, bill, agreement, maximumAmount, validUntil: String?
        let original, sourceLeg, endToEndId: String?
        let debtor, creditor: Side?
        let messageMissing: Bool?
    }

    let facts: Facts
    private let json: [UInt8]

    init(_ json: [UInt8]) throws {
        self.json = json
        facts = try JSON.decode(Facts.self, from: json)
    }

    var isAccepted: Bool { facts.status == "accepted" }
    var isRejected: Bool { facts.status == "rejected" }
    var isFinal: Bool { isAccepted || isRejected }
    var outcome: Outcome? { Outcome.allCases.first { $0.name == facts.outcome } }
    var kind: InstructionKind? { InstructionKind.allCases.first { "\($0)" == facts.kind } }
    /// In minor units.
    var amount: UInt64 { facts.amount.flatMap { UInt64($0) } ?? 0 }
    var currency: UInt16 { facts.currency.flatMap { CurrencyCode(letters: $0) }?.number ?? 0 }

    /// Prints the outcome, and what to do next. Unless the payment is accepted, ends the command with its exit code.
    ///
    /// - Parameter advice: in place of the usual advice on a rejection.
    func finish(_ output: OutputOptions, advice: String? = nil) throws {
        let lines = [
            "\(facts.id)  \(facts.outcome ?? facts.status)", advice ?? guidance,
            facts.repairUrl.map { "the payer's bank helps at \($0)" },
            isAccepted && kind == .sign ? facts.agreement.map { "agreement \($0) is signed" } : nil,
        ]
        Terminal.out(lines: output.json ? json : Array(lines.compactMap { $0 }.map { $0 + "\n" }.joined().utf8))
        if !isAccepted { throw ExitCode(isRejected ? ExitStatus.failed : ExitStatus.unknown) }
    }

    private var guidance: String? {
        guard isRejected, let outcome, let id = PaymentID(facts.id) else { return nil }
        // A new agreement has a number of its own.
        let agreement = outcome.row.guidance == .sign ? " --agreement NUMBER" : ""
        let command =
            facts.bill == nil
            ? "suanpan payment resume \(facts.id.shellWord)\(agreement)" : "suanpan qr pay CODE --from BANK:ACCOUNT"
        // The text has milliseconds.
        let end = kind == .refund ? nil : facts.resumableUntil.flatMap { WallTime(utc: "\($0.prefix(19))Z") }
        return outcome.advice(on: id.transaction, to: facts.creditor?.participant, resuming: command, until: end)
    }
}

extension GatewayClient {
    /// Looks up a payment of the caller. `nil` = there is none yet.
    ///
    /// - Parameter end: until then, it waits for a final outcome.
    func payment(_ id: String, until end: ContinuousClock.Instant = .now) async throws -> GatewayPayment? {
        while true {
            let payment = try await find("/v1/payments/\(id.percentEncoded)").map(GatewayPayment.init)
            if payment?.isFinal == true || .now >= end { return payment }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    /// Sends an order once, and waits for its outcome.
    ///
    /// - Parameters:
    ///   - route: `payments`, `refunds` or `agreements`.
    ///   - retry: how the user tries again without paying twice; `nil` = with `--id`.
    /// - Throws: a ``Refusal`` if this try has paid nothing; otherwise `outcomeUnknown`.
    func submit(_ order: GatewayOrder, to route: String, as id: String, wait: Duration, retry: String? = nil)
        async throws -> GatewayPayment
    {
        let advice = (retry ?? "run the command again with --id \(id.shellWord)") + ", and nobody is paid twice"
        let end = ContinuousClock.now + wait
        var result: GatewayPayment
        do {
            result = try await GatewayPayment(send(.PUT, "/v1/\(route)/\(id.percentEncoded)", order, wait: wait))
        } catch let refusal as Refusal {
            guard refusal.kind == .idConflict else { throw refusal }
            throw Failure(
                .idConflict,
                "the first payment with this id was different: 'suanpan payment \(id.shellWord)' shows its outcome")
        } catch {
            throw Failure(.outcomeUnknown, "\(error)\n\(advice)")
        }
        if result.outcome == .reserved, .now < end { result = (try? await payment(id, until: end)) ?? result }
        if !result.isFinal { Terminal.note("no final outcome yet: \(advice)") }
        return result
    }
}
