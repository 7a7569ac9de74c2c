import SuanpanClearingModel
import SuanpanClient
import SuanpanWire

// A text reference is the same order on every day that the nodes keep
// (docs/concepts/gateway.md#the-same-order-under-another-date).

extension ClusterTopology {
    /// The days that a shard keeps, or may open, while it takes payments of this day.
    package func days(keptBeside day: BusinessDay, at now: WallTime) -> ClosedRange<BusinessDay> {
        let isFirstOpen = calendar.openDays(at: now).lowerBound == day
        let isOver = day < calendar.day(at: now)
        return day.before(UInt16(retainedDays) + (isFirstOpen ? 0 : 1))...(isOver ? day.next.next : day.next)
    }
}

extension Instruction {
    /// Whether this record and a new payment with its reference may stand for one order.
    package func isSameOrder(as new: Instruction) -> Bool {
        kind?.isPayment == true && kind != .refund && creditor == new.creditor && amount == new.amount
    }
}

extension SuanpanClient {
    /// Those of the ids that have paid, or may still pay. The others are rejected, void, absent from a closed day, or
    /// of a day that the nodes no longer keep.
    ///
    /// - Parameter ids: of one shard.
    /// - Returns: `nil` for an id that has no outcome yet.
    package func standing(among ids: [TransactionID]) async throws -> [TransactionID: PaymentStatus?] {
        guard let first = ids.first else { return [:] }
        // The days come first: an id may be accepted between its look-up and the end of its day.
        let firstOpen = try await openDays(of: topology.slots.route(first))?.lowerBound ?? .none
        var standing: [TransactionID: PaymentStatus?] = [:]
        for start in stride(from: 0, to: ids.count, by: 100) {
            let part = ids[start...].prefix(100)
            for (id, result) in zip(part, await send(all: part.map { FetchRequest($0) })) {
                let reply = try result.get()
                if reply.decision.status == .notFound, id.day >= firstOpen { standing[id] = .some(nil) }
                guard reply.decision.status == .decided, reply.decision.outcome == .accepted || !reply.decision.isFinal
                else { continue }
                standing[id] = PaymentStatus(decision: reply.decision, instruction: reply.payment)
            }
        }
        return standing
    }
}
