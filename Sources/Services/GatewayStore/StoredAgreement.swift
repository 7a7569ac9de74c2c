import SuanpanClearingModel
import SuanpanSQL
import SuanpanWire

/// An agreement in the store that all gateways share. It consists of two lines of the cluster's feeds, has no name or
/// account number, and never expires.
///
/// Every gateway writes the lines that it sees, in any order and any number of times. The first signing and the first
/// end of a number stay. The two come from different shards, so an end may be stored before its signing.
package struct StoredAgreement: Sendable {
    /// The bank's accepted approval.
    package let signing: PaymentNotification
    /// The notice that has ended the agreement.
    package let end: PaymentNotification?

    package var id: AgreementID { AgreementID(signing.payment.agreement, of: signing.payment.id) }

    static let tables = [
        """
        CREATE TABLE IF NOT EXISTS agreements (
            id BYTEA PRIMARY KEY, bank BIGINT NOT NULL, institution BIGINT NOT NULL, day INTEGER NOT NULL,
            signing BYTEA, ending BYTEA)
        """,
        "CREATE INDEX IF NOT EXISTS bank_agreements ON agreements (bank, id) WHERE signing IS NOT NULL",
        "CREATE INDEX IF NOT EXISTS institution_agreements ON agreements (institution, id) WHERE signing IS NOT NULL",
        "CREATE INDEX IF NOT EXISTS unsigned_agreements ON agreements (day) WHERE signing IS NULL",
    ]

    fileprivate init(_ columns: [Value]) throws {
        signing = try InboxFile.line(columns[0])
        end = columns[1].bytes.isEmpty ? nil : try InboxFile.line(columns[1])
    }
}

extension MessageStore {
    /// Returns when the signings and ends among these lines are durable. Without any, it does not touch the store.
    package func keepAgreements(in lines: [PaymentNotification]) async throws {
        var signings: [AgreementID: PaymentNotification] = [:]
        var ends: [AgreementID: PaymentNotification] = [:]
        for line in lines.reversed() {
            if let id = line.signedAgreement {
                signings[id] = line
            } else if line.decision.outcome == .noted, let id = line.payment.endedAgreement {
                ends[id] = line
            }
        }
        try await fill("ending", with: ends)
        try await fill("signing", with: signings)
    }

    private func fill(_ column: String, with lines: [AgreementID: PaymentNotification]) async throws {
        // Gateways that lock rows in one order cannot deadlock.
        for part in lines.sorted(by: { $0.key.precedes($1.key) }).parts(of: Self.rowsOfStatement) {
            let rows = (0..<part.count).map { "(\(Self.list(5, from: 1 + 5 * $0)))" }
            let statement = """
                INSERT INTO agreements (id, bank, institution, day, \(column)) VALUES \(rows.joined(separator: ", "))
                ON CONFLICT (id) DO UPDATE SET \(column) = excluded.\(column) WHERE agreements.\(column) IS NULL
                """
            let values = part.flatMap { id, line -> [Value] in
                [
                    id.key, Value(id.bank.rawValue), Value(id.institution.rawValue),
                    Value(line.payment.id.day.rawValue), .bytes(withUnsafeBytes(of: line) { Array($0) }),
                ]
            }
            _ = try await writer.run { try $0.shared.run(statement, values) }
        }
    }

    package func agreement(_ id: AgreementID) async throws -> StoredAgreement? {
        try await select("signing, ending", where: "id = $1 AND signing IS NOT NULL", [id.key]).first
            .map(StoredAgreement.init)
    }

    /// The agreements in which a participant is the bank or the institution, in the order of their ids.
    package func agreements(of party: ParticipantID, after last: AgreementID?, limit: Int) async throws
        -> [StoredAgreement]
    {
        var rows: [[Value]] = []
        for side in ["bank", "institution"] {
            rows += try await select(
                "signing, ending", where: "\(side) = $1 AND signing IS NOT NULL AND id > $2 ORDER BY id LIMIT $3",
                [Value(party.rawValue), last?.key ?? .bytes([0]), Value(limit)])
        }
        return Array(try rows.map(StoredAgreement.init).sorted { $0.id.precedes($1.id) }.prefix(limit))
    }

    /// Those of the agreements that have ended. Without any ids, it does not touch the store.
    package func ended(among ids: [AgreementID]) async throws -> Set<AgreementID> {
        Set(try await lines("ending", of: ids).keys)
    }

    /// The accepted signings of those agreements that are stored. Without any ids, it does not touch the store.
    package func signings(of ids: [AgreementID]) async throws -> [AgreementID: Instruction] {
        try await lines("signing", of: ids).mapValues(\.payment)
    }

    private func lines(_ column: String, of ids: [AgreementID]) async throws -> [AgreementID: PaymentNotification] {
        var found: [[UInt8]: PaymentNotification] = [:]
        for part in Array(Set(ids)).parts(of: Self.rowsOfStatement) {
            let condition = "\(column) IS NOT NULL AND id IN (\(Self.list(part.count, from: 1)))"
            for row in try await select("id, \(column)", where: condition, part.map(\.key)) {
                found[row[0].bytes] = try InboxFile.line(row[1])
            }
        }
        return ids.reduce(into: [:]) { $0[$1] = found[$1.key.bytes] }
    }

    private func select(_ columns: String, where condition: String, _ values: [Value]) async throws -> [[Value]] {
        try await reader.run { databases in
            guard try databases.mayHave(.none) else { return [] }
            return try databases.shared.run("SELECT \(columns) FROM agreements WHERE \(condition)", values)
        }
    }
}

extension PaymentNotification {
    /// The agreement that this line makes. It takes two participants, so that nobody can fill the store alone.
    package var signedAgreement: AgreementID? {
        guard payment.kind == .sign, decision.outcome == .accepted, payment.id.debtor != payment.id.instructing else {
            return nil
        }
        return AgreementID(payment.agreement, of: payment.id)
    }
}

extension AgreementID {
    /// The bytes are big-endian, so the store sorts them as ``precedes(_:)`` does.
    fileprivate var key: Value {
        let words = (bank.rawValue.bigEndian, institution.rawValue.bigEndian, number.bigEndian)
        return .bytes(withUnsafeBytes(of: words) { Array($0) })
    }

    fileprivate func precedes(_ other: AgreementID) -> Bool {
        (bank, institution, number) < (other.bank, other.institution, other.number)
    }
}
