import SuanpanClearingModel
import SuanpanRaft

/// A race that drawn faults hit too rarely. A script waits for each event, and then causes the next fault. So it
/// reaches its race with any seed. The usual liveness phase follows it.
package enum WorldScript: String, CaseIterable, Sendable {
    /// A leader crashes while only its own log has its removal. Nobody else can win the next election.
    case leaderRemovesItself
    /// A reservation keeps yesterday open while today is settled and closed.
    case daysCloseOutOfOrder
    /// A removed replica is added again, under a leader that remembers what it had acknowledged.
    case replicaReturnsAtOnce
}

extension WorldParameters {
    package init(seed: UInt64, script: WorldScript) {
        self.init(seed: seed)
        self.script = script
        faultGroups = []
        mayLoseNodes = false
        seconds = 1
        shards = 1
        rate = 50
        switch script {
        case .leaderRemovesItself:
            nodes = 1
            replicas = 1
            spares = 1
        case .daysCloseOutOfOrder:
            // At 01:00, yesterday is still open.
            startSecond = 3_600
            retainedClosedDays = 0
            poorParticipants = 0
            hasSettlement = true
            schedule = 1
        case .replicaReturnsAtOnce:
            shards = 3
            spares = 1
        }
        sites = (1...machines).map { (city: "city-0", dataCentre: "dc-\($0)") }
    }
}

extension World {
    private struct MissedEvent: Error { let event: String }

    func play(_ script: WorldScript) {
        // The operators and the settlement agent cause no faults of their own.
        simulatedOperator.isChanging = false
        clients.last?.agent?.beginLiveness()
        do throws(MissedEvent) {
            try wait("payments are decided") { latencies.count >= 20 }
            switch script {
            case .leaderRemovesItself: try crashLeavingLeader()
            case .daysCloseOutOfOrder: try closeDaysOutOfOrder()
            case .replicaReturnsAtOnce: try takeReplicaBack()
            }
        } catch {
            if violation == nil { fail("Script", "each event of a script comes within 60 s", "missed: \(error.event)") }
        }
    }

    /// Runs the world up to the first step after which the event has happened.
    private func wait(_ event: String, _ hasHappened: () -> Bool) throws(MissedEvent) {
        guard run(until: now + 60_000_000, pause: 0, hasHappened) else { throw MissedEvent(event: event) }
        trace.add(.notice, at: now, node: 0, 0, "script: \(event)")
    }

    /// What the checker has last seen of a node's replica.
    private func raft(of shard: ShardID, on machine: Machine) -> RaftInspection? {
        checker.track(machine.node)?.last[shard.position]?.raft
    }

    private func crashLeavingLeader() throws(MissedEvent) {
        let shard = ShardID(1)
        let leader = machines[0]
        let successor = machines[1]
        add([successor], after: 1_000, rebalance: false)
        mapEditor.append(.decommission([leader.node]), as: .decommission)
        try wait("the successor votes") { votes(successor, in: shard) }
        // The successor falls behind, so the leader cannot hand over.
        successor.diskStalledUntil = .max
        try wait("the leader has logged its removal") {
            guard let raft = raft(of: shard, on: leader) else { return false }
            return raft.role == .leader && raft.durableIndex >= raft.membershipIndex
                && leader.engine?.membership(of: shard).voters.count == 1
        }
        for machine in machines { crash(machine, power: true, downFor: 100_000) }
        successor.diskStalledUntil = 0
    }

    private func closeDaysOutOfOrder() throws(MissedEvent) {
        let shard = ShardID(1)
        let today = day
        for client in clients { client.workload.surge = 0 }
        // The last payments may be in the open window or in the next one.
        let lastWindow = machines[0].engine!.closedThrough(in: shard).rawValue + 3
        try wait("the payments of today are settled") { clients.last!.agent!.settled.rawValue > lastWindow }
        let debtor = ParticipantID(3)
        let id = clients[0].workload.newID(debtor: debtor, instructing: debtor, day: BusinessDay(today.rawValue - 1))
        var payment = Instruction(id: id, kind: .payout, amount: 1, currency: 156, creditor: ParticipantID(7))
        // This world has no bank that could respond.
        payment.authorisedBy = .creditor
        payment.timeoutOrReason = 30
        clients[0].workload.companions.append(payment)
        try wait("a payment of yesterday is reserved") { checker.replay.reservations(of: shard) > 0 }
        sleep(days: 2)
        try wait("both days are closed") {
            machines[0].engine!.groupStatuses()[shard.position].openDays?.lowerBound ?? today > today
        }
    }

    private func takeReplicaBack() throws(MissedEvent) {
        let leaver = machines[2]
        let spare = machines[3]
        let shards = topology.placements.map(\.shard)
        add([spare], after: 1_000, rebalance: false)
        mapEditor.append(.decommission([leaver.node]), as: .decommission)
        try wait("a replica is removed") { leaver.engine!.inspectedGroups < shards.count }
        mapEditor.append(.keep([leaver.node]), as: .cancel)
        mapEditor.append(.decommission([spare.node]), as: .decommission)
        try wait("the replica votes again") { shards.allSatisfy { votes(leaver, in: $0) } }
    }
}
