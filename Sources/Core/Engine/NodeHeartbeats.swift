import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft

/// Writes this node's `NodeHeartbeat` from the state of its owners, and hands the heartbeats of peers to the owners.
final class NodeHeartbeats: NodePart {
    let context: NodeContext
    private let links: Links
    private let replicas: Replicas
    private let payments: Payments
    /// `nil` before the first heartbeats.
    private var sentAt: MonotonicTime?

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas, _ payments: Payments) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.payments = payments
    }

    /// Node heartbeats leave at multiples of the interval, together with those of Raft.
    func isDue(_ now: MonotonicTime) -> Bool {
        sentAt.map { now >= $0.next(multipleOf: Limits.heartbeatInterval) } ?? true
    }

    /// Sends the heartbeats that are due.
    func beat() {
        sentAt = now
        broadcast()
    }

    /// Sends a heartbeat to every connected peer.
    func broadcast() {
        for shard in replicas.groups.clearing { shard.availability.start(now: now) }
        let heartbeat = heartbeat
        for lead in heartbeat.leads { measure(against: lead) }
        for peer in links.peers where peer.isConnected { address(heartbeat, to: peer) }
    }

    /// Notes what a leader says about its group. The leader may be this node.
    private func measure(against lead: NodeHeartbeat.Leadership) {
        if lead.canDecide { context.isClusterLive = true }
        guard let commit = lead.commit, let group = replicas.groups[lead.shard], group.raft.term == lead.term else {
            return
        }
        group.catchUp.heard(commit: commit, applied: group.applied, now: now)
        guard lead.canDecide else { return }
        let delay = group.raft.leader.map { links.delay(to: $0.node) } ?? .zero
        group.clearing?.availability.heardLeader(of: lead.term, delay: delay, now: now)
    }

    private var heartbeat: NodeHeartbeat {
        NodeHeartbeat(
            isUntried: links.clientReach.isUntried(now: now),
            hasLeftClients: links.clientReach.hasRetreated(now: now)
                && !replicas.groups.clearing.contains(where: \.group.isLeader),
            directoryVersion: replicas.servedDirectory?.version ?? .zero, windows: payments.windows, sentAt: now,
            syncAge: replicas.persists.age(now: now), longestSync: replicas.persists.longest.wait,
            leads: replicas.groups.all.filter { $0.isLeader }.map {
                .init(
                    shard: $0.shard, term: $0.raft.term, commit: $0.raft.hasCommittedInTerm ? $0.commit : nil,
                    isReady: $0.isReady,
                    canDecide: $0.clearing.map(payments.canDecide) ?? ($0.isReady && $0.isCurrent(in: context)),
                    hasRules: $0.isReady && now < $0.clearing?.rules.paysUntil ?? now)
            },
            hashes: replicas.groups.all.flatMap(\.stateHashes),
            links: links.peers.filter(\.isConnected).map(\.node),
            lackingRuns: replicas.groups.clearing.filter(\.lacksRuns).map(\.shard),
            summaries: phase == .starting ? [] : replicas.groups.all.compactMap(replicas.summary),
            disputes: replicas.groups.all.flatMap { $0.comparison.others.compactMap(\.found) }, forks: replicas.ownForks
        )
    }

    /// Sends a peer that has just connected its first heartbeat.
    func introduce(to peer: Peer) { address(heartbeat, to: peer) }

    /// Adds what concerns only this peer, and sends the heartbeat.
    private func address(_ heartbeat: NodeHeartbeat, to peer: Peer) {
        var heartbeat = heartbeat
        heartbeat.echo = peer.roundTrip.echo(now: now)
        heartbeat.delay = peer.ownDelay
        heartbeat.lag = peer.quality.ownLag
        heartbeat.mark = replicas.diskMark(for: peer)
        heartbeat.receiverMark = peer.mark
        heartbeat.redirected = peer.redirects.lasting
        peer.writeHeartbeat { links.sendFrame(.nodeHeartbeat, to: peer.node) { heartbeat.encode(into: &$0) } }
    }

    func receive(_ heartbeat: NodeHeartbeat, from node: NodeID, _ connection: Connection) {
        guard let peer = links.peer(node) else { return }
        peer.processes.heard(connection.process, in: context.map.lineage, now: now)
        payments.learn(heartbeat.windows)
        for lead in heartbeat.leads {
            let before = links.leaders[lead.shard]
            links.leaders.learn(node, leads: lead.shard, in: lead.term)
            if before?.node != node { payments.resendCredits(toShard: lead.shard) }
            measure(against: lead)
            if lead.hasRules, let sentAt = heartbeat.echo, let shard = replicas.groups[lead.shard]?.clearing,
                !shard.isReady
            {
                shard.rules.paysUntil = sentAt + RulesWatch.absence
            }
        }
        if heartbeat.hasLeftClients, peer.heartbeat?.hasLeftClients == false {
            links.warnClients(of: peer, isLate: true)
        }
        let hasNewHashes = peer.heard(heartbeat, now: now)
        if heartbeat.receiverMark.boot != replicas.bootNumber { replicas.checkDiskMarks() }
        replicas.compareReplicas(with: peer)
        if hasNewHashes { for group in replicas.groups.all { replicas.compareCheckpoints(of: group) } }
    }
}
