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
        /// Whether merchants are followed and listed for a block, like other accounts.
        package var suspectsMerchants: Bool

        package init(hops: Int, seconds: Double, minimum: Int64, payments: Int, suspectsMerchants: Bool) {
            self.hops = hops
            self.seconds = seconds
            self.minimum = minimum
            self.payments = payments
            self.suspectsMerchants = suspectsMerchants
        }
    }

    /// An account's token, as 0x and 16 hexadecimal digits.
    package struct Token: RawRepresentable, Hashable, Codable, Sendable, CustomStringConvertible {
        package let rawValue: String

        package init(rawValue: String) { self.rawValue = rawValue }

        /// The participant itself has the money.
        package static let none = Token(rawValue: UInt64.zero.tokenText)

        package var description: String { self == .none ? "no account" : rawValue }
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
        /// The traced payment that it refunds, back to the account that has paid.
        package let refundOf: String?
        /// Whether that payment is a stolen one.
        package let isReturn: Bool
        /// The payee's name, if the directory has its account as a merchant's.
        let merchant: String?
        let shard, logIndex, slot: Int64

        var payer: Place { Place(participant: debtor, account: debtorAccount) }
        var payee: Place { Place(participant: creditor, account: creditorAccount) }
    }

    struct Place: Hashable {
        let participant: ParticipantID
        let account: Token
    }

    package enum Role: String, Encodable, Sendable {
        /// It has passed money on. A refund to the account that has paid does not count.
        case relay
        case holder
        /// The directory has the account as a merchant's.
        case merchant
    }

    /// An account that the money has reached.
    package struct Account: Encodable, Sendable {
        package let participant: ParticipantID
        package let account: Token
        package let hop: Int
        package let merchant: String?
        package var role: Role
        /// Refunds of traced payments count neither here nor in `passedOn`.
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
    package let readUntil: WallTime
    package let silentShards: [ShardID]
    private let firstProvisional: WallTime?
    /// The traced payments, in the order of their first hop.
    package private(set) var payments: [Step]
    /// The accounts that the money has reached, in the order of their first hop.
    package private(set) var accounts: [Account] = []
    package private(set) var refunded: Int64 = 0
    /// Whether the trace has ended because it has the most payments that it may have.
    package private(set) var isCutShort = false
    /// Whether the archive ends before the time that the trace should cover.
    package private(set) var endsEarly = false
    /// Whether the trace reaches into a window that is not complete.
    package private(set) var isProvisional = false
    package private(set) var suspectsMerchants = false

    package var stolen: [Step] { payments.filter { $0.hop == 0 } }

    package func money(_ minorUnits: Int64) -> Money {
        Money(minorUnits, currency: CurrencyCode(text: currency)?.number ?? 0)
    }

    /// A trace that has only the stolen payments. They are stolen in full.
    package init(_ ids: [TransactionID], in archive: Archive) async throws {
        let source = "SELECT *, amount AS part \(Archive.rows(of: "payments", with: ids))"
        let found: [Step] = try await archive.query(Self.stepsTable + Self.select(from: source, hop: 0))
        for id in ids where !found.contains(where: { $0.id == "\(id)" }) {
            throw Failure(
                .notFound,
                "the archive has no accepted payment \(id): see 'suanpan payment \(id)', or run "
                    + "'suanpan oversight export --once'")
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
        let extent = try await archive.extent()
        readUntil = extent.last ?? .zero
        silentShards = extent.silentShards
        firstProvisional = extent.firstProvisional
        self.currency = currency
        amount = found.reduce(0) { $0 + $1.amount }
        gaps = archive.gaps
        payments = found
    }

    /// Call it once.
    package mutating func follow(within bounds: Bounds, in archive: Archive) async throws {
        let deadline = (stolen.map(\.time.rawValue).max() ?? 0) + UInt64(bounds.seconds * 1e6)
        endsEarly = readUntil.rawValue < deadline
        isProvisional = firstProvisional.map { $0.rawValue <= deadline } ?? false
        suspectsMerchants = bounds.suspectsMerchants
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
            let next = Self.select(from: Embedded.text("oversight/trace.sql"), hop: hop)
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
            let forward = step.refundOf == nil ? step.traced : 0
            if step.hop > 0, let payer = indices[step.payer] {
                accounts[payer].passedOn += forward
                accounts[payer].mayBeLeft -= step.traced
                if forward > 0, accounts[payer].role == .holder { accounts[payer].role = .relay }
            }
            if step.isReturn {
                refunded += step.traced
                continue
            }
            let payee = indices[step.payee] ?? accounts.count
            if indices.updateValue(payee, forKey: step.payee) == nil {
                accounts.append(
                    Account(
                        participant: step.creditor, account: step.creditorAccount, hop: step.hop,
                        merchant: step.merchant, role: step.merchant == nil ? .holder : .merchant))
            }
            accounts[payee].received += forward
            accounts[payee].mayBeLeft += step.traced
        }
        for (place, index) in indices {
            accounts[index].isFollowed = accounts[index].mayBeLeft == 0 || !unfollowed.contains(place)
        }
    }

    private static let stepsTable = """
        CREATE TABLE steps (id VARCHAR, hop INTEGER, time TIMESTAMP, shard INTEGER, log_index BIGINT, slot INTEGER,
            creditor BIGINT, creditor_account BIGINT, traced BIGINT, arrived BIGINT);

        """

    /// What `trace.sql` reads.
    private func tables(_ arrived: [String: Int64], deadline: UInt64) -> String {
        let rows = payments.map {
            """
            (\(DuckDB.literal($0.id)), \($0.hop), make_timestamp(\($0.time)::BIGINT), \($0.shard), \($0.logIndex), \
            \($0.slot), \($0.creditor), token('\($0.creditorAccount.rawValue)'), \($0.traced), \(arrived[$0.id] ?? 0))
            """
        }
        return """
            CREATE TABLE limits AS
            SELECT make_timestamp(\(deadline)::BIGINT) AS deadline, \(suspectsMerchants) AS suspects_merchants;
            \(Self.stepsTable)INSERT INTO steps VALUES \(rows.joined(separator: ",\n"));

            """
    }

    /// Makes steps of payments that have a column `part`. A source leg pays the FX provider itself, although it names
    /// the payee's account. Any sender can call a payment a refund, or a source leg, so both are verified.
    private static func select(from source: String, hop: Int) -> String {
        """
        SELECT p.id, kind, currency, epoch_us(p.time) AS time, p.debtor, p.creditor,
            token_text(p.debtor_account) AS debtorAccount, token_text(payee) AS creditorAccount, amount, \(hop) AS hop,
            part::BIGINT AS traced, p.shard, p.log_index AS logIndex, p.slot, o.id AS refundOf,
            coalesce(o.hop = 0, false) AS isReturn, if(m.account IS NULL, NULL, coalesce(m.name, '')) AS merchant
        FROM (SELECT *, id IN (SELECT id FROM refunds WHERE is_verified) AS is_verified,
                if(order_provider IS NOT NULL AND creditor IN (SELECT id FROM participants WHERE kind = 'fxProvider'),
                    0, creditor_account) AS payee
            FROM (\(source))) p
        LEFT JOIN merchant_accounts m ON m.participant = p.creditor AND m.account = payee
        LEFT JOIN steps o ON is_verified AND o.id = related_id
        ORDER BY p.time, p.shard, p.log_index, p.slot
        """
    }
}
