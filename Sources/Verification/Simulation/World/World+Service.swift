import SuanpanClearingModel
import SuanpanEngine
import SuanpanRaft

/// Tells `ServedDuringFaults` when its rule applies.
extension World {
    var service: ServedDuringFaults {
        _read { yield checker.servedDuringFaults }
        _modify { yield &checker.servedDuringFaults }
    }

    /// - Parameter timeout: how long the client waits, in microseconds.
    func expectService(of payment: Instruction, within timeout: UInt64) {
        guard payment.act == .payment, checker.refusalIsFinal.attempts(payment.id) == 1 else { return }
        // Once a payment of a later day is in doubt, the client rightly takes `dayNotOpen` for no decision.
        guard payment.id.day <= day else { return }
        // A payment with an `acceptBy` may leave its bank hardly any time.
        let hasPromptBank = parameters.hasPromptBanks && payment.acceptBy == 0
        let shard = topology.slots.route(payment.id)
        guard isHealing else { return service.sent(payment.id, to: shard, hasPromptBank: hasPromptBank, at: now) }
        // While faults stay, each shard has a time of its own. A bank's timeout may be too short for it.
        guard let time = paymentTimes[shard], time <= timeout else { return }
        service.sent(payment.id, to: shard, hasPromptBank: false, at: now, time: time)
    }

    /// Runs once in a simulated second.
    func checkService() {
        guard !isHealing else { return }
        guard parameters.script == nil, canServe, !waitsForRuns else { return service.disturb(at: now) }
        let shards = canDeliverCredits ? topology.placements.map(\.shard).filter { !$0.isDirectory } : []
        service.expectCredits(among: shards, at: now, checker.replay)
        let details = service.judge(at: now, checker.replay) ?? service.judge(slowLeaderOf: slowlyLedShard, at: now)
        checker.report(ServedDuringFaults.self, details)
    }

    /// The sorted runs of a world are tiny, so the backlog of a long outage may keep the disks busy for long.
    private var waitsForRuns: Bool {
        topology.placements.map(\.shard).contains { shard in
            leader(of: shard).flatMap { machines[$0].engine }?.blockers(of: shard).contains { $0.kind == .runsBehind }
                ?? false
        }
    }

    func isClear(_ a: Int, _ b: Int) -> Bool {
        !network.isPartitioned(a, b)
            && [network[a, b], network[b, a]].allSatisfy { $0.injected <= 20_000 && $0.bandwidth == nil }
    }

    /// The fault's delay is within `Limits.cityDistance`, so a node that starts meanwhile takes it for a distance.
    /// Therefore only a world's first fault counts, and only until a node restarts, as it does for an upgrade.
    private var slowlyLedShard: ShardID? {
        guard begunFaults == 1, injected[.slowLinks] == 1, machines.allSatisfy({ $0.life == 1 }) else { return nil }
        return topology.placements.map(\.shard).first { shard in
            guard let leader = leader(of: shard), machines[leader].engine?.membership(of: shard).voters.count ?? 0 >= 3
            else { return false }
            return machines.indices.allSatisfy { $0 == leader || !isClear(leader, $0) }
        }
    }

    /// Whether any two running nodes have a clear link, or a common peer. A credit may also need a change of the
    /// directory, so each node must reach a replica that gets those.
    var canDeliverCredits: Bool {
        let running = machines.filter { $0.engine?.isDropped == false && $0.pausedUntil <= now }.map(\.position)
        let source = leader(of: .directory)
        let directories = running.filter { place in
            checker.members[ShardID.directory.position].voters.contains { $0.node == machines[place].node }
                && source.map { isClear(place, $0) } ?? true
        }
        return running.allSatisfy { a in
            directories.contains { isClear(a, $0) }
                && running.allSatisfy { b in running.contains { isClear(a, $0) && isClear($0, b) } }
        }
    }

    private var canServe: Bool {
        let clientsReachAll = (machines.count..<network.ends).allSatisfy { client in
            !network.isDeaf(client) && machines.allSatisfy { !$0.isUp || isClear(client, $0.position) }
        }
        guard clientsReachAll, !disaster.isOpen, clocksError == 0, startError == 0 else { return false }
        // With short fingerprints, most payments need reads of old entries. A slow disk has no capacity for those.
        if parameters.fingerprintMask != .max, machines.contains(where: { $0.diskSlowness > 1 }) { return false }
        let sound = machines.filter { one in
            max(one.pausedUntil, one.diskStalledUntil) <= now && one.diskSlowness == 1 && one.slowness == 1
                && one.syncDelay + one.logSyncDelay + one.readDelay + one.recordTime == 0 && !one.disk.isFull
                && one.wallOffset == 0 && one.leap == 0 && isHealthyVoter(one) && one.engine?.shardsAwaitingDate == []
        }
        return checker.members.allSatisfy { members in
            let voters = sound.filter { $0.replica.map(members.isVoter) == true }
            return voters.contains { leader in voters.count { isClear(leader.position, $0.position) } >= members.quorum
            }
        }
    }
}
