import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSettlement
import SuanpanWire
import SuanpanWorkspace

/// Ends the wait of recovered shards (docs/internals/recovery.md#epochs). Both ways are harmless to repeat.
extension Admin {
    /// Gives the recovered shards back the deposits and withdrawals that they have lost, and tells them so.
    package func returnLostTransfers() async throws {
        let client = try asOperator()
        defer { client.close() }
        let map = try await querying { try await client.send(CensusRequest()).map }
        let shards = map.topology.placements.map(\.shard).filter { map.lostTransfersIn($0) > .zero && !map.isDown($0) }
        guard !shards.isEmpty else { return }
        // Only the books can show that nothing was paid out, because the settlement agent may be lost too. If this
        // workspace lacks them, this throws an error that says so.
        let books = try workspace.centralBank()
        let hasAgent = try await client.allParticipants().contains { $0.kind == .settlementAgent }
        guard hasAgent || !books.transfers.isEmpty else {
            return try await reopen(shards, .transfersAreBack, in: map.epoch, client)
        }
        try await Settler(self).repair(shards)
    }

    /// Ends a wait, although the shards lack what they wait for.
    package func reopen(_ shards: [ShardID], _ reason: ReopenReason) async throws {
        let client = try asOperator()
        defer { client.close() }
        let map = try await querying { try await client.send(CensusRequest(to: .anyNode)).map }
        try await reopen(shards, reason, in: map.epoch, client)
    }

    private func reopen(
        _ shards: [ShardID], _ reason: ReopenReason, in epoch: Epoch, _ client: SuanpanClient
    ) async throws {
        for shard in shards {
            let request = OperateRequest(.reopen(shard: shard, epoch: epoch, reason))
            let isDone = try await waitUntil(for: .seconds(10)) {
                let reply = try await querying { try await client.send(request) }
                if reply.result == .notNow { throw Failure.unavailable(reply.message) }
                return reply.result == .done
            }
            guard isDone else { throw Failure.unavailable("shard \(shard) has not logged the end of its wait") }
        }
    }
}
