import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanText
import SuanpanWire

/// The accepted refunds of a payment, the oldest first.
///
/// The ledger keeps only their sum. So they are read from the notifications of the payee's shard, which decides them.
package struct RefundList: Sendable {
    /// A look-up must neither keep a busy node reading its log, nor hold back the outcome, for long.
    private static let longestSearch = Duration.milliseconds(1_500)
    /// In microseconds: more than the ledger times of two shards differ.
    private static let clockMargin: UInt64 = 1_000_000

    private let original: PaymentNotification
    package private(set) var refunds: [PaymentNotification] = []
    /// False if the shard has not replied, or has logged too much since the payment. Then there may be more refunds.
    package private(set) var isComplete = false

    /// Searches for 1.5 s at most.
    ///
    /// - Parameter viewer: whose certificate the client has; `nil` = a regulator's.
    /// - Returns: `nil` if the payment can have no refunds, or if the viewer is no party to them.
    package static func of(_ original: PaymentNotification, seenBy viewer: ParticipantID?, _ client: SuanpanClient)
        async -> RefundList?
    {
        let payment = original.payment
        let party = viewer ?? payment.creditor
        guard original.decision.outcome == .accepted, payment.kind?.isPayment == true, payment.kind != .refund,
            payment.amount > 0, party == payment.creditor || party == payment.id.debtor
        else { return nil }
        let search = Task {
            var list = RefundList(original: original)
            try? await list.search(as: party, client)
            return list
        }
        let timer = Task {
            try await Task.sleep(for: longestSearch)
            search.cancel()
        }
        defer { timer.cancel() }
        return await search.value
    }

    /// Reads the log in growing parts from its end back to the time of the payment, so a recent payment costs little.
    private mutating func search(as party: ParticipantID, _ client: SuanpanClient) async throws {
        let shard = client.topology.slots.home(of: original.payment.creditor)
        let leader = try await client.report(of: shard, window: .zero)
        var end = leader.next
        if end == .zero {
            // The leader tells only overseers where its log ends. Others learn it from a subscription's first batch.
            guard let batch = try await client.events(of: party).first(where: { $0.shard == shard }) else { return }
            end = batch.cursor[shard]
        }
        var length: UInt64 = 16_384
        var hasPassedPayment = false
        while end > .zero, !hasPassedPayment {
            var cursor = FeedCursor.now(of: client.topology)
            cursor.set(shard, to: Ordinal(end.rawValue - min(length, end.rawValue)), in: leader.epoch)
            var reached = cursor[shard]
            for try await batch in client.events(of: party, from: cursor) where batch.shard == shard {
                add(batch.events)
                if batch.mayHaveGaps || batch.events.first.map(precedesPayment) == true { hasPassedPayment = true }
                reached = batch.cursor[shard]
                if reached >= end { break }
            }
            guard reached >= end else { return }
            end = cursor[shard]
            length *= 4
        }
        isComplete = true
    }

    private func precedesPayment(_ line: PaymentNotification) -> Bool {
        line.decision.ledgerTime.rawValue + Self.clockMargin < original.decision.ledgerTime.rawValue
    }

    /// Takes those of the lines that refund the payment. Anybody can name it in a refund, but only its payee counts.
    package mutating func add(_ lines: [PaymentNotification]) {
        for line in lines where line.payment.refund?.original == original.payment.id {
            guard line.decision.outcome == .accepted, line.payment.id.debtor == original.payment.creditor,
                !refunds.contains(where: { $0.payment.id == line.payment.id })
            else { continue }
            refunds.append(line)
        }
        refunds.sort { $0.decision.ledgerTime < $1.decision.ledgerTime }
    }

    /// In minor units.
    package var total: UInt64 { refunds.reduce(0) { $0 + $1.payment.amount } }

    /// For people: each refund, and the total. Empty if it is certain that there is none.
    package var facts: [(name: String, text: String)] {
        func money(_ amount: UInt64) -> Money { Money(amount, currency: original.payment.currency) }
        var facts = refunds.map { (name: "refund", text: "\(money($0.payment.amount))  \($0.payment.id)") }
        if !refunds.isEmpty { facts.append(("refunded", "\(money(total)) of \(money(original.payment.amount))")) }
        if !isComplete { facts.append(("refunds", "some may be missing: the payee's statements have all")) }
        return facts
    }
}
