import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

extension SuanpanClient {
    /// Where a shard has parted from an older epoch. A cursor at the very end of that epoch goes back to this point.
    package func fork(of shard: ShardID, from old: EpochID) async throws -> Fork {
        var cursor = FeedCursor.now(of: topology)
        cursor.set(shard, to: Ordinal(Ordinal.count), in: old)
        return try await withThrowingTaskGroup(of: Fork?.self) { [cursor] group in
            group.addTask {
                let batch = try await self.events(filter: .authorisations, from: cursor).first { $0.shard == shard }
                guard let batch, let time = batch.lostAfter else { return nil }
                return Fork(of: shard, in: batch.cursor.epochID(of: shard), time: time, next: batch.cursor[shard])
            }
            group.addTask {
                try await Task.sleep(for: self.timeout)
                return nil
            }
            defer { group.cancelAll() }
            if let fork = try await group.next() ?? nil { return fork }
            throw ClientError.outcomeUnknown(.noReply("shard \(shard) has not said what it has lost"))
        }
    }

    /// Whether the cluster lacks a payment that it had accepted. A creditor may ask too.
    package func hasLost(_ id: TransactionID) async throws(ClientError) -> Bool {
        let decision = try await send(FetchRequest(id)).decision
        return decision.status != .expired && (decision.status != .decided || decision.outcome != .accepted)
    }
}
