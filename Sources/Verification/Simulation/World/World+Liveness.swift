import SuanpanClearingModel
import SuanpanEngine
import SuanpanRaft

/// The phase in which faults stay. The world knows what it has injected, so it knows which shards can work, and how
/// fast. It asks the engines only who leads, and how long their logs are.
extension World {
    /// Requests in a second that fill a narrow link or a busy node.
    static let heavyLoad: UInt64 = 200
    /// The time between two judgements, in microseconds.
    private static let judgingInterval: UInt64 = 100_000

    /// Voters of a shard that are a quorum, run, can write, have right clocks, and all reach each other.
    private struct Majority {
        var voters: [Machine]
        /// The longest injected round trip between two of them, plus their longest injected sync. In microseconds.
        var pace: UInt64
        /// Of their narrowest link, in bytes per second.
        var bandwidth: UInt64?

        func joined(with other: Majority) -> Majority {
            Majority(
                voters: voters + other.voters, pace: max(pace, other.pace),
                bandwidth: [bandwidth, other.bandwidth].compactMap { $0 }.min())
        }
    }

    /// The requests of all payers in a second.
    var load: UInt64 { UInt64(parameters.rate) * clients[0].workload.surge }

    /// Injects the lasting faults into a cluster that has recovered from all others, and judges it. Then ends them:
    /// however long a shard has had no majority, it must commit as soon as after any failover.
    func servesWhileFaultsStay() -> Bool {
        trace.add(.phase, at: now, node: 0, 0, "lasting faults")
        let faults = plan.indices.filter { plan[$0].isOfLastingPhase }
        let limitsCapacity = faults.contains { [.narrowLinks, .busyNodes].contains(plan[$0].kind) }
        let wanted = limitsCapacity ? Self.heavyLoad : UInt64(5 * parameters.shards)
        for client in clients where client.role == .payer {
            client.workload.surge = (wanted - 1) / UInt64(parameters.rate) + 1
            // Short fingerprints would run out.
            client.workload.isPaying = parameters.fingerprintMask == .max
        }
        for place in faults { queue.push(.fault(place), at: now + plan[place].at) }
        service.disturb(at: now)
        mapAtRest = map
        judge(atLeastUntil: now + 7_000_000, thenFor: parameters.draws.pick("lasting time", [5, 5, 15]) * 1_000_000)
        guard violation == nil else { return false }
        trace.add(.phase, at: now, node: 0, 0, "the lasting faults end")
        // A sync or an iteration that has begun still takes its time.
        let rest = machines.map { max($0.logSyncDelay, max($0.work.endsAt, now) - now) }.max() ?? 0
        endFaults()
        service.disturb(at: now, delay: rest)
        judge(atLeastUntil: service.disturbedAt + 2 * Self.judgingInterval, thenFor: Self.judgingInterval)
        paymentTimes = [:]
        return violation == nil
    }

    /// Judges until every shard with a working majority has been settled for `span` microseconds.
    private func judge(atLeastUntil start: UInt64, thenFor span: UInt64) {
        let shards = topology.placements.map(\.shard)
        var (start, end) = (start, start)
        while now < end, violation == nil {
            _ = run(until: now + Self.judgingInterval)
            for shard in shards { judge(shard) }
            judgeQueues()
            let prompt = shards.filter { paymentTimes[$0] == ServedDuringFaults.limit && !$0.isDirectory }
            service.expectCredits(among: canDeliverCredits ? prompt : [], at: now, checker.replay)
            checker.report(ServedDuringFaults.self, service.judge(at: now, checker.replay))
            start = max(start, service.disturbedAt + 2 * Self.judgingInterval)
            // Moving replicas may change the majorities for ever, so the end is set once.
            if now <= start {
                end = max(start, (shards.compactMap(checker.majorityCommits.settlesAt).max() ?? 0) + span)
            }
        }
    }

    private func judge(_ shard: ShardID) {
        let memberships =
            [checker.members[shard.position]] + checker.proposedMemberships[shard.position].map(\.membership)
        let majorities = memberships.compactMap(bestMajority)
        let canWork = majorities.count == memberships.count && !(parameters.isBeyondBudget && lack(of: shard) != nil)
        // While the membership changes, a commit needs all of these majorities.
        let majority = canWork ? majorities.dropFirst().reduce(majorities[0]) { $0.joined(with: $1) } : nil
        let details = checker.majorityCommits.judge(
            shard, majority.map { sample(of: shard, $0) }, disturbedAt: service.disturbedAt, at: now)
        checker.report(MajorityCommits.self, details)
        let isSettled = checker.majorityCommits.settlesAt(shard).map { now >= $0 } ?? false
        var time = isSettled ? majority.flatMap(paymentTime) : nil
        // A new leader that cannot reach the directory's leader first waits for it (`RulesWatch.patience`).
        if let one = leader(of: shard), let other = leader(of: .directory), network.isPartitioned(one, other),
            let pace = majority?.pace, pace > 100_000
        {
            time = time.map { $0 + 2_000_000 + 8 * pace }
        }
        // After a recovery, a shard pays only when it has the directory of the new epoch, however far away that is.
        if map.epoch != mapAtRest?.epoch, let one = leader(of: shard),
            leader(of: .directory).map({ isClear(one, $0) }) != true
        {
            time = nil
        }
        // A node that falls silent for a moment may cause an election. `MajorityCommits` limits how long that takes.
        let isElecting = leader(of: shard) == nil && now < stalledAt + ServedDuringFaults.limit
        let isSlowElection = isElecting && time ?? 0 > ServedDuringFaults.limit
        if time != paymentTimes[shard] || isSlowElection { service.excuse(shard) }
        paymentTimes[shard] = time
    }

    private func judgeQueues() {
        for case let wire? in wires where wire.sides.allSatisfy({ $0.isOpen && $0.place < machines.count }) {
            for (from, to) in zip(wire.sides, wire.sides.reversed()) where to.lineIsFree > now {
                let details = checker.shortQueues.holds(
                    wait: to.lineIsFree - now, largestFrame: to.largestFrame.leaves > now ? to.largestFrame.time : 0,
                    from: machines[from.place].node, to: machines[to.place].node)
                checker.report(ShortQueues.self, details)
            }
        }
    }

    // MARK: The world's facts

    private func bestMajority(of members: Membership) -> Majority? {
        let able = members.voters.map { (voter: $0, machine: machine($0.node)) }.filter { voter, machine in
            machine.engine != nil && machine.replica == voter && machine.diskStalledUntil <= now
                && machine.wallOffset.magnitude <= Limits.clockTolerance / 2
        }.map(\.machine)
        let subsets = (0..<1 << able.count).filter { $0.nonzeroBitCount == members.quorum }
        return subsets.compactMap { bits in majority(of: able.indices.filter { bits >> $0 & 1 == 1 }.map { able[$0] }) }
            .min { $0.pace < $1.pace }
    }

    private func majority(of voters: [Machine]) -> Majority? {
        let places = voters.map(\.position)
        let ways = places.flatMap { from in places.filter { $0 != from }.map { (from, $0) } }
        guard !ways.contains(where: network.isBlocked) else { return nil }
        // A busy process may apply all the requests that the clients have open, before it reads the next message.
        let roundTrip = (ways.map(network.roundTrip).max() ?? 0) + (voters.map(\.recordTime).max() ?? 0) * 100
        return Majority(
            voters: voters, pace: roundTrip + (voters.map(\.logSyncDelay).max() ?? 0),
            bandwidth: ways.compactMap { network[$0, $1].bandwidth }.min())
    }

    private func sample(of shard: ShardID, _ majority: Majority) -> MajorityCommits.Sample {
        let index = checker.references[shard.position].committed
        let term = checker.references[shard.position][index].term
        let leader = machines.first { $0.raft(of: shard).map { $0.role == .leader && $0.term == term } ?? false }
        let shortest = majority.voters.compactMap { $0.raft(of: shard)?.lastIndex }.min() ?? index
        let places = checker.members[shard.position].voters.map { machine($0.node).position }
        let ways = places.flatMap { from in places.map { network[from, $0] } }
        let movesReplicas = map.wanted(shard) != mapAtRest?.wanted(shard)
        // A leader gives way if clients keep asking its followers for it (`ClientReach`).
        let hasNearClients = clientRoundTrip.map { $0 < 2_000_000 } ?? false
        return MajorityCommits.Sample(
            pace: majority.pace, committed: (index, term), isIdle: leader?.raft(of: shard)?.lastIndex == index,
            catchesUpAt: majority.bandwidth != nil && shortest < index ? shortest : nil,
            leader: leader?.node, preferred: map.wanted(shard).first, mayMove: movesReplicas || !hasNearClients,
            hasSlowClient: (machines.count..<network.ends).contains { client in
                leader.map { network[$0.position, client].injected > 0 } ?? false
            },
            hasNarrowOrLossyLink: ways.contains {
                $0.bandwidth != nil || $0.lossInterval < SimulatedNetwork.Way.usualLossInterval
            },
            hasSlowDisk: places.contains { machines[$0].logSyncDelay > 0 || machines[$0].diskStalledUntil > now },
            hasStalledLeader: leader?.diskStalledUntil ?? 0 > now, stalledAt: stalledAt)
    }

    /// The longest injected round trip between a client and a running node; `nil` if one of these links is cut.
    private var clientRoundTrip: UInt64? {
        let links = (machines.count..<network.ends).flatMap { client in
            machines.filter(\.isUp).map { (client, $0.position) }
        }
        return links.contains(where: network.isPartitioned) ? nil : links.map(network.roundTrip).max()
    }

    /// How long a payment may take with this majority; `nil` if the load leaves it no spare capacity.
    private func paymentTime(_ majority: Majority) -> UInt64? {
        guard let clientRoundTrip else { return nil }
        let pace = majority.pace + clientRoundTrip
        let clientLinks = (machines.count..<network.ends).flatMap { client in
            machines.map { network[$0.position, client] }
        }
        // A request causes up to about 500 bytes on a link, and heartbeats need up to 30 KB in a second.
        let bandwidth = ([majority.bandwidth] + clientLinks.map(\.bandwidth)).compactMap { $0 }.min()
        let hasBandwidth = bandwidth.map { $0 >= 30_000 + 500 * load } ?? true
        let hasTime = majority.voters.allSatisfy { $0.recordTime * load <= 500_000 }
        // A sorted run costs up to eight syncs, and those of a world are tiny.
        let hasDisk = load * 8 * parameters.syncLatency / UInt64(parameters.runRecords) <= 500_000
        // One shard may get most of the load. Its pipeline holds two entries, and a client gets half of its queue.
        // A leader whose links lag by less than `Lag.harmless` does not give way to this majority.
        let hasSlowLink = machines.indices.contains { a in machines.indices.contains { network[a, $0].injected > 0 } }
        let underWay = load * 2 * (pace + (hasSlowLink ? Lag.harmless.nanoseconds / 1_000 : 0)) / 1_000_000
        let hasRoom = underWay < min(parameters.entryRecords, parameters.shardQueueRecords / 4)
        return hasBandwidth && hasTime && hasDisk && hasRoom ? max(ServedDuringFaults.limit, 2_000_000 + 6 * pace) : nil
    }
}
