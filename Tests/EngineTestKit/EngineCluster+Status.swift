import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// What the engines of a cluster say of themselves.
extension EngineCluster {
    /// The node that leads a group and says so, if there is one.
    package func leader(of shard: ShardID) -> NodeID? {
        machines.first { machine in
            machine.engine?.groupStatuses().contains { $0.shard == shard && $0.part == .leader } == true
        }?.node
    }

    package var allGroupsAreLed: Bool { topology.placements.allSatisfy { leader(of: $0.shard) != nil } }

    /// The census of the directory's leader, if there is one.
    package var census: Census? { leader(of: .directory).flatMap { machine($0).engine?.census } }

    package var running: [Machine] { machines.filter { $0.engine?.isRunning == true } }

    /// Whether every replica has so many changes of the directory. The secret, which is the first one, does not count.
    package func directoryReached(_ changes: UInt64) -> Bool {
        running.allSatisfy { machine in
            machine.engine!.groupStatuses().allSatisfy { $0.part == .none || $0.directoryVersion.rawValue > changes }
        }
    }

    /// What keeps money from moving, as the leaders say.
    package var blockers: Set<Blocker.Kind> {
        let shards = topology.placements.map(\.shard)
        return Set(running.flatMap { shards.flatMap($0.engine!.blockers) }.map(\.kind))
    }

    package var daysAreOpen: Bool { daysAre { _ in true } }

    /// Whether the open days of every running clearing replica are like this.
    package func daysAre(_ wanted: (ClosedRange<BusinessDay>) -> Bool) -> Bool {
        running.allSatisfy { machine in
            machine.engine!.groupStatuses().allSatisfy {
                $0.shard.isDirectory || $0.part == .none || $0.openDays.map(wanted) ?? false
            }
        }
    }

    /// Whether the settlement windows of every running clearing replica are like this.
    package func windowsAre(_ wanted: (NodeStatus.Windows) -> Bool) -> Bool {
        running.allSatisfy { machine in
            topology.placements.allSatisfy { machine.engine!.windowStatus(of: $0.shard).map(wanted) ?? true }
        }
    }

    /// Entries in the logs of all clearing shards.
    package var entries: UInt64 {
        topology.placements.filter { !$0.shard.isDirectory }.reduce(0) { sum, placement in
            let applied = running.flatMap { $0.engine!.groupStatuses() }.filter { $0.shard == placement.shard }.map(
                \.applied)
            return sum + (applied.max()?.rawValue ?? 0)
        }
    }

    /// Credit batches of a stream that its destination's leader has posted.
    package func appliedBatches(from source: ShardID, to destination: ShardID) -> UInt64 {
        stream(of: destination, with: source).applied.number.rawValue
    }

    /// Credit batches of a stream whose confirmation its source's leader has applied.
    package func confirmedBatches(from source: ShardID, to destination: ShardID) -> UInt64 {
        stream(of: source, with: destination).confirmed.rawValue
    }

    private func stream(of shard: ShardID, with wanted: ShardID) -> StreamInspection {
        var found = StreamInspection()
        if let leader = leader(of: shard) {
            machine(leader).engine?.forEachStream(of: shard) { other, stream in if other == wanted { found = stream } }
        }
        return found
    }

    package func isVoter(_ replica: ReplicaID, of shard: ShardID) -> Bool {
        guard let leader = leader(of: shard), let engine = machine(leader).engine else { return false }
        return engine.groupStatuses().contains { status in
            status.shard == shard && status.replicas.contains { $0.replica == replica && $0.part == .voter }
        }
    }

    /// Replicas that applied the same index of a group hold the same state.
    package var hashesAgree: Bool {
        let all = Set(running.flatMap { $0.engine!.stateHashes() })
        let positions = Set(all.map { [UInt64($0.shard.rawValue), $0.index.rawValue] })
        return all.count == positions.count
    }

    /// Every replica of every group has applied the same index.
    package var isLevel: Bool {
        let all = running.flatMap { $0.engine!.groupStatuses() }.filter { $0.part != .none }
        return topology.placements.allSatisfy { placement in
            Set(all.filter { $0.shard == placement.shard }.map(\.applied)).count == 1
        }
    }
}
