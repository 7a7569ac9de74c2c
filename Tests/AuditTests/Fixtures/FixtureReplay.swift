import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanTestKit
import SuanpanWire
import Testing

/// Recovers the log of a data directory, and applies all its entries to empty ledgers. It uses no checkpoint.
struct FixtureReplay {
    let topology: ClusterTopology
    /// For each entry: the hashes after it, and its decisions.
    private(set) var lines: [String] = []
    private(set) var decided: [(record: Instruction, decision: Decision, version: ClusterVersion)] = []

    init(_ disk: MemoryDisk) throws {
        let map = try #require(disk.map)
        topology = map.topology
        let node = LogHarness(
            cluster: map.topology.cluster, me: ReplicaID(1), shards: map.topology.placements.map(\.shard),
            disk: disk.copy())
        let logs = try #require(node.recover(), "\(node.events)")
        for log in logs {
            let all = try #require(node.readAll(log.shard, from: LogIndex(1), through: log.raft.lastIndex))
            let entries = all.filter { $0.kind == .data }
            if log.shard.isDirectory { applyToDirectory(entries) } else { apply(entries, to: log.shard) }
            withExtendedLifetime(all) {}
        }
    }

    private mutating func applyToDirectory(_ entries: [RaftEntry]) {
        let ledger = DirectoryLedger(cluster: topology.cluster, maximumParticipants: topology.maximumParticipants)
        for entry in entries {
            var replies: [DirectoryReply] = []
            ledger.apply(entry.payload.bytes, index: entry.index, term: entry.term, replies: &replies)
            lines.append("directory, entry \(entry.index.rawValue): state \(ledger.stateHash)")
        }
    }

    private mutating func apply(_ entries: [RaftEntry], to shard: ShardID) {
        let ledger = AuditedCluster.newLedger(shard, topology)
        for entry in entries {
            var decisions: [Decision] = []
            ledger.apply(entry.payload, index: entry.index, term: entry.term, decisions: &decisions)
            let place = "shard \(shard.rawValue), entry \(entry.index.rawValue)"
            for (slot, decision) in decisions.enumerated() {
                let record = entry.payload.bytes.loadUnaligned(
                    fromByteOffset: EntryHeader.recordOffset(slot), as: Instruction.self)
                decided.append((record, decision, ledger.clusterVersion))
                let outcome = Outcome.name(of: decision.outcomeCode)
                lines.append("\(place): \(record.id) \(outcome), status \(decision.statusCode) at \(decision.index)")
            }
            lines.append("\(place): state \(ledger.stateHash), running hash \(ledger.runningHash)")
        }
    }
}
