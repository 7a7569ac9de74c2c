import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanText

/// A labelled data set, as payments of a cluster. docs/reference/rules.md describes its file.
package struct Replay: Sendable {
    package static let columns = [
        "time", "payer", "payee", "amount", "merchant", "pattern", "payer_attempt", "payee_attempt",
    ]

    /// The payments to replay. Each `reference` is the time in the data set, in microseconds since 1970.
    package private(set) var payments: [Instruction] = []
    /// The key file.
    package private(set) var key = CSVWriter(Label.columns)
    private var labelled: Set<[String]> = []

    /// Reads a file. Throws a `FileError`.
    ///
    /// - Parameters:
    ///   - banks: the name of an account decides which of them keeps it.
    ///   - first: it has the instructing participant, the day and the first sequence number for all ids.
    package init(_ bytes: [UInt8], banks: [ParticipantID], currency: CurrencyCode, first: TransactionID) throws {
        func bank(of token: UInt64) -> ParticipantID { banks[Int(token % UInt64(banks.count))] }
        try CSVLines.read(bytes) { lines in
            let header = try lines.readHeader(known: Self.columns)
            let at = try header.indices(of: Self.columns)
            while lines.advance() {
                if let error = lines.error { throw error }
                let row = at.map(lines.text)
                let line = lines.number
                guard let seconds = UInt32(row[0]) else {
                    throw FileError(line: line, field: "time", reason: "give whole seconds since 1970")
                }
                let amount: UInt64
                do {
                    amount = try header.minorUnits(row[3], in: currency)
                } catch {
                    throw FileError(line: line, field: "amount", reason: "\(error)")
                }
                let payer = Self.token(row[1])
                let payee = Self.token(row[2])
                let id = TransactionID(
                    debtor: bank(of: payer), instructing: first.instructing, day: first.day,
                    sequence: first.sequence + UInt64(payments.count))
                var payment = Instruction(
                    id: id, kind: .gatewayPayment, amount: amount, currency: currency.number,
                    creditor: bank(of: payee))
                payment.debtorAccount = payer
                payment.creditorAccount = payee
                payment.merchant = Self.token(row[4])
                payment.reference = UInt64(seconds) * 1_000_000
                payments.append(payment)
                label(payer, at: id.debtor, attempt: row[6], pattern: row[5], payment: id)
                label(payee, at: payment.creditor, attempt: row[7], pattern: row[5], payment: id)
            }
        }
    }

    /// FNV-1a, so that a name is the same account in every file. No name gives 0.
    private static func token(_ name: String) -> UInt64 {
        name.isEmpty ? 0 : name.utf8.reduce(0xCBF2_9CE4_8422_2325) { ($0 ^ UInt64($1)) &* 0x100_0000_01B3 }
    }

    private mutating func label(
        _ token: UInt64, at bank: ParticipantID, attempt: String, pattern: String, payment: TransactionID
    ) {
        guard !attempt.isEmpty else { return }
        // A data set without patterns labels only accounts.
        let row = [attempt, pattern, "\(bank)", token.tokenText, pattern.isEmpty ? "" : "\(payment)"]
        if labelled.insert(row).inserted { key.append(row) }
    }

    /// Sends all payments, and returns how many have each outcome.
    package func send(with client: SuanpanClient) async throws -> [String: Int] {
        var counts: [String: Int] = [:]
        for start in stride(from: 0, to: payments.count, by: Limits.maximumRecords) {
            let batch = Array(payments[start...].prefix(Limits.maximumRecords))
            for completion in try await client.submit(batch, within: .seconds(60)) {
                guard case .decided(let decision) = completion.result, let outcome = decision.outcome else {
                    throw Failure(
                        .unavailable,
                        "payment \(completion.id) has no outcome: replay the file in a new cluster")
                }
                counts["\(outcome)", default: 0] += 1
            }
        }
        return counts
    }
}
