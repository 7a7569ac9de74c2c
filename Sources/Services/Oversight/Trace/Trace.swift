import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanEmbedded
import SuanpanText

/// Follows stolen money first in, first out: it is in the next payments that leave an account, until they add up to it.
///
/// Each hop is one query, `cluster/oversight/trace.sql`. What the accounts may have left and what was refunded add up
/// to `amount`.
package struct Trace: Encodable, Sendable {
    package struct Bounds: Sendable {
        /// How many payments in a row are followed after the stolen ones.
        package var hops: Int
        /// How long the money is followed, counted from the last stolen payment.
        package var seconds: Double
        /// The smallest part of a payment that is followed further, in minor units.
        package var minimum: Int64
        /// The most payments in the trace.
        package var payments: Int

        package init(hops: Int, seconds: Double, minimum: Int64, payments: Int) {
            self.hops = hops
            self.seconds = seconds
            self.minimum = minimum
            self.payments = payments
        }
    }

    /// An account's token, signed as in SQL. JSON has it as a string, because many readers round 64 bits.
    package struct Token: RawRepresentable, Hashable, Codable, Sendable, CustomStringConvertible {
        package let rawValue: String

        package init(rawValue: String) { self.rawValue = rawValue }

        /// The participant itself has the money.
        package static let none = Token(rawValue: "0")

        package var description: String { self == .none ? "no account" : rawValue }
        /// For CSV files. A spreadsheet would round a token that looks like a number.
        var hexadecimal: String { "0x" + UInt64(bitPattern: Int64(rawValue) ?? 0).zeroPadded(16, radix: 16) }
    }

    /// A payment with stolen money in it.
    package struct Step: Codable, Sendable {
        package let id, kind, currency: String
        package let time: WallTime
        package let debtor, creditor: ParticipantID
        package let debtorAccount, creditorAccount: Token
        package let amount: Int64
        /// The first hop that reaches it. A stolen payment has 0.
        package let hop: Int
        /// The stolen part of `amount`.
        package var traced: Int64
        /// Whether it refunds a stolen payment.
        package let isReturn: Bool
        let shard, logIndex, slot: Int64

        var payer: Place { Place(participant: debtor, account: debtorAccount) }
        var payee: Place { Place(participant: creditor, account: creditorAccount) }
    }

    struct Place: Hashable {
        let participant: ParticipantID
        let account: Token
    }

    /// An account that the money has reached.
    package struct Holder: Encodable, Sendable {
        package let participant: ParticipantID
        package let account: Token
        package let hop: Int
        package var received: Int64 = 0
        package var passedOn: Int64 = 0
        package var mayBeLeft: Int64 = 0
        /// Otherwise money may have left in payments that the trace does not have.
        package var isFollowed = true

        var place: Place { Place(participant: participant, account: account) }
    }

    package let currency: String
    package let amount: Int64
    package let gaps: [Gap]
    /// The archive's end, in ledger time.
    package let completeUntil: WallTime
    /// The traced payments, in the order of their first hop.
    package private(set) var payments: [Step]
    /// The accounts that the money has reached, in the order of their first hop.
    package private(set) var accounts: [Holder] = []
    package private(set) var refunded: Int64 = 0
    /// Whether the trace has ended because it has the most payments that it may have.
    package private(set) var isCutShort = false
    /// Whether the archive ends before the time that the trace should cover.
    package private(set) var endsEarly = false

    package var stolen: [Step] { payments.filter { $0.hop == 0 } }

    package func money(_ minorUnits: Int64) -> Money {
        Money(minorUnits, currency: CurrencyCode(text: currency)?.number ?? 0)
    }

    /// A trace that has only the stolen payments. They are stolen in full.
    package init(_ ids: [TransactionID], in archive: Archive) async throws {
        let conditions = ids.map {
            "(debtor = \($0.debtor) AND instructing = \($0.instructing) AND sequence = \($0.sequence) "
                + "AND day = DATE '1970-01-01' + \($0.day.rawValue))"
        }
        let source = "SELECT *, amount AS part FROM payments WHERE \(conditions.joined(separator: " OR "))"
        let found: [Step] = try await archive.query(Self.select(from: source, hop: 0, stolen: []))
        for id in ids where !found.contains(where: { $0.id == "\(id)" }) {
            throw Failure(
                .notFound,
                "no complete window of the archive has an accepted payment \(id): see 'suanpan payment \(id)', or cut "
                    + "off its window and export it")
        }
        guard let currency = found.first?.currency, found.allSatisfy({ $0.currency == currency }) else {
            throw Failure(.notAllowed, "the payments have different currencies: trace each currency by itself")
        }
        var paid: [Place: String] = [:]
        for step in found {
            if step.debtorAccount != .none, let earlier = paid[step.payer] {
                throw Failure(
                    .notAllowed,
                    "\(step.id) leaves the account that \(earlier) has paid, so its money would count twice: "
                        + "leave it out")
            }
            paid[step.payee] = step.id
        }
        completeUntil = try await archive.completeUntil() ?? .zero
        self.currency = currency
        amount = found.reduce(0) { $0 + $1.amount }
        gaps = archive.gaps
        payments = found
    }

    /// Call it once.
    package mutating func follow(within bounds: Bounds, in archive: Archive) async throws {
        let deadline = (stolen.map(\.time.rawValue).max() ?? 0) + UInt64(bounds.seconds * 1e6)
        endsEarly = completeUntil.rawValue < deadline
        var newest = payments
        var hop = 0
        var unfollowed: Set<Place> = []
        while !newest.isEmpty {
            var arrived: [String: Int64] = [:]
            for step in newest where !step.isReturn {
                if hop < bounds.hops, step.traced >= bounds.minimum, step.creditorAccount != .none, !isCutShort {
                    arrived[step.id] = step.traced
                } else {
                    unfollowed.insert(step.payee)
                }
            }
            guard !arrived.isEmpty else { break }
            hop += 1
            let room = max(bounds.payments - payments.count, 0)
            let next = Self.select(from: Embedded.text("oversight/trace.sql"), hop: hop, stolen: stolen.map(\.id))
            newest = try await archive.query(tables(arrived, deadline: deadline) + next + " LIMIT \(room + 1)")
            if newest.count > room {
                isCutShort = true
                newest.removeLast()
                unfollowed.formUnion(payments.filter { arrived[$0.id] != nil }.map(\.payee))
            }
            add(newest)
        }
        balance(unfollowed)
    }

    /// A later hop may add to a payment that had room left.
    private mutating func add(_ steps: [Step]) {
        let known = Dictionary(uniqueKeysWithValues: zip(payments.map(\.id), payments.indices))
        for step in steps {
            if let index = known[step.id] { payments[index].traced += step.traced } else { payments.append(step) }
        }
    }

    private mutating func balance(_ unfollowed: Set<Place>) {
        var indices: [Place: Int] = [:]
        for step in payments {
            if step.hop > 0, let payer = indices[step.payer] { accounts[payer].passedOn += step.traced }
            if step.isReturn {
                refunded += step.traced
                continue
            }
            let payee = indices[step.payee] ?? accounts.count
            if indices.updateValue(payee, forKey: step.payee) == nil {
                accounts.append(Holder(participant: step.creditor, account: step.creditorAccount, hop: step.hop))
            }
            accounts[payee].received += step.traced
        }
        for (place, index) in indices {
            accounts[index].mayBeLeft = accounts[index].received - accounts[index].passedOn
            accounts[index].isFollowed = accounts[index].mayBeLeft == 0 || !unfollowed.contains(place)
        }
    }

    /// What `trace.sql` reads.
    private func tables(_ arrived: [String: Int64], deadline: UInt64) -> String {
        let rows = payments.map {
            "(\(DuckDB.literal($0.id)), make_timestamp(\($0.time)::BIGINT), \($0.shard), \($0.logIndex), \($0.slot), "
                + "\($0.creditor), \($0.creditorAccount.rawValue), \($0.traced), \(arrived[$0.id] ?? 0))"
        }
        return """
            CREATE TABLE limits AS SELECT make_timestamp(\(deadline)::BIGINT) AS deadline;
            CREATE TABLE steps (id VARCHAR, time TIMESTAMP, shard INTEGER, log_index BIGINT, slot INTEGER,
                creditor BIGINT, creditor_account BIGINT, traced BIGINT, arrived BIGINT);
            INSERT INTO steps VALUES \(rows.joined(separator: ",\n"));

            """
    }

    /// Makes steps of payments that have a column `part`. A source leg pays the FX provider itself, although it names
    /// the payee's account.
    private static func select(from source: String, hop: Int, stolen: [String]) -> String {
        """
        SELECT id, kind, currency, epoch_us(time) AS time, debtor, creditor, debtor_account::VARCHAR AS debtorAccount,
            if(order_provider IS NULL, creditor_account, 0)::VARCHAR AS creditorAccount, amount, \(hop) AS hop,
            part::BIGINT AS traced, shard, log_index AS logIndex, slot,
            kind = 'refund' AND related_id IN [\(stolen.map(DuckDB.literal).joined(separator: ", "))] AS isReturn
        FROM (\(source)) ORDER BY time, shard, log_index, slot
        """
    }
}
