import SuanpanClearingModel

/// The scripts in which a disaster recovery finds damaged or incomplete copies.
extension World {
    private func recover() throws(MissedEvent) {
        callOperators(isForced: false)
        try wait("the recovery is done") { !disaster.wantsRecovery }
    }

    func loseDisksDuringRefill() throws(MissedEvent) {
        try compactLogs()
        // The subscriber and the repair of the deposits will both need the sorted runs.
        for client in clients where client.role == .subscriber {
            for node in machines.indices { network.block(node, machines.count + client.number, by: 1) }
        }
        let client = clients[clients.count - 1]
        for owner in client.agent!.depositors.owners {
            client.agent!.order(50_000, of: owner, isWithdrawal: false, in: self)
        }
        try waitForDecisions(400)
        let survivor = machines[2]
        for one in machines.dropFirst() { wipe(one, downFor: 100_000) }
        survivor.diskSlowness = 30
        callOperators(isForced: false)
        try wait("a new replica has its snapshots, and lacks sorted runs") {
            raft(on: survivor, of: .directory)?.commit ?? .zero > .zero
                && survivor.engine!.missingRunRecords(of: ShardID(1)) > 0
        }
        for one in machines.prefix(2) { wipe(one, downFor: 100_000) }
        survivor.diskSlowness = 1
        try recover()
        try wait("the runs are given up") { checker.oneHistory.givenUpThrough[ShardID(1)] != nil }
        reconnect()
    }

    func damageOnlySurvivor() throws(MissedEvent) {
        let shard = ShardID(1)
        let survivor = machines[2]
        var victim: Instruction?
        let middle = checker.replay.nextOrdinal(of: shard)
        try wait("the shard decides a payment") {
            let end = checker.replay.nextOrdinal(of: shard)
            if end > middle { victim = checker.replay.decided(Ordinal(end.rawValue - 1), in: shard)?.0 }
            return victim != nil
        }
        awaitBackup()
        // This stops the backup's process.
        disaster.usesBackup = backup != nil
        try waitForDecisions(200)
        let committed = min(raft(on: survivor)!.commit, raft(on: survivor)!.durableIndex)
        for one in machines.prefix(2) { wipe(one, downFor: 100_000) }
        crash(survivor, power: false, downFor: 1_000)
        survivor.disk.damage(first: withUnsafeBytes(of: victim!) { Array($0) }, of: .segment(1))
        noteDamage(of: survivor, .damage, "a bit flipped in a payment")
        try wait("the survivor has a hole") { raft(on: survivor)?.hole != nil }
        let expected = backup == nil ? raft(on: survivor)!.hole!.previous : committed
        try recover()
        let log = checker.references[shard.position]
        if log.committed < expected || log[expected].term.epoch > .zero {
            checker.report(OneHistory.self, "entry \(expected) of shard \(shard) is lost, although it could be kept")
        }
    }

    func goOnWithoutShard() throws(MissedEvent) {
        let (lost, other) = (ShardID(1), ShardID(2))
        awaitBackup()
        wipe(machine(map.wanted(lost)[0]), downFor: 100_000)
        try recover()
        guard leader(of: lost) == nil else { return checker.report(OneHistory.self, "shard \(lost) has begun empty") }
        let goal = checker.replay.nextOrdinal(of: other) + 20
        try wait("the other shard goes on paying") { checker.replay.nextOrdinal(of: other) >= goal }
        try wait("the backup has the new map") { backup?.files.names().count { $0.hasPrefix("map") } ?? 0 > 1 }
        disaster.usesBackup = true
        try recover()
    }
}
