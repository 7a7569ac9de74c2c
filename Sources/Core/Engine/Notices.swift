import SuanpanClearingModel
import SuanpanLedger

/// Writes this node's `NodeNotice` from the state of its owners, and hands the notices of peers to the owners.
final class Notices: NodePart {
    let context: NodeContext
    private let links: Links
    private let replicas: Replicas
    private let payments: Payments

    init(_ context: NodeContext, _ links: Links, _ replicas: Replicas, _ payments: Payments) {
        self.context = context
        self.links = links
        self.replicas = replicas
        self.payments = payments
    }

    /// Sends a notice to every connected peer.
    func broadcast() {
        links.linkWatch.noticesSent(now)
        for shard in replicas.groups.clearing { shard.availability.start(now: now) }
        let notice = notice
        for lead in notice.leads { measure(against: lead) }
        for peer in links.peers where peer.isConnected { address(notice, to: peer) }
    }

    /// Notes what a leader says about its group. The leader may be this node.
    private func measure(against lead: NodeNotice.Leadership) {
        guard let commit = lead.commit, let group = replicas.groups[lead.shard], group.raft.term == lead.term else {
            return
        }
        group.catchUp.heard(commit: commit, applied: group.applied, now: now)
        if lead.canDecide { group.clearing?.availability.heardLeader(of: lead.term, now: now) }
    }

    private var notice: NodeNotice {
        NodeNotice(
            isDiskFull: replicas.isDiskFull, isUnreached: links.clientReach.isUnreached,
            isUntried: links.clientReach.isUntried(now: now),
            directoryVersion: replicas.servedDirectory?.version ?? .zero, windows: payments.windows, sentAt: now,
            leads: replicas.groups.all.filter { $0.isLeader }.map {
                .init(
                    shard: $0.shard, term: $0.raft.term, commit: $0.isReady ? $0.commit : nil,
                    canDecide: $0.clearing.map(payments.canDecide) ?? false,
                    hasRules: $0.isReady && now < $0.clearing?.rules.paysUntil ?? now)
            },
            hashes: replicas.groups.all.flatMap(\.stateHashes), links: links.peers.filter(\.isConnected).map(\.node),
            lackingRuns: replicas.groups.clearing
                .filter { $0.missingRunRecords > 0 || $0.areMemtablesBehind || $0.group.lacksState }.map(\.shard),
            claims: phase == .starting ? [] : replicas.groups.all.compactMap(replicas.claim),
            disputes: replicas.groups.all.flatMap { $0.comparison.others.compactMap(\.found) }, forks: replicas.ownForks
        )
    }

    /// Sends a peer that has just connected its first notice.
    func introduce(to peer: Peer) { address(notice, to: peer) }

    /// Adds what concerns only this peer, and sends the notice.
    private func address(_ notice: NodeNotice, to peer: Peer) {
        var notice = notice
        notice.echo = peer.roundTrip.echo(now: now)
        notice.mark = replicas.diskMark(for: peer)
        notice.receiverMark = peer.mark
        notice.redirected = peer.redirects.lasting
        links.sendFrame(.notice, to: peer.node) { notice.encode(into: &$0) }
    }

    func receive(_ notice: NodeNotice, from node: NodeID, _ connection: Connection) {
        guard let peer = links.peer(node) else { return }
        peer.claimants.heard(connection.process, in: context.map.lineage, now: now)
        payments.learn(notice.windows)
        for lead in notice.leads {
            let before = links.leaders[lead.shard]
            links.leaders.learn(node, leads: lead.shard, in: lead.term)
            if before?.node != node { payments.resendCredits(toShard: lead.shard) }
            measure(against: lead)
            if lead.hasRules, let sentAt = notice.echo, let shard = replicas.groups[lead.shard]?.clearing,
                !shard.isReady
            {
                shard.rules.paysUntil = sentAt + RulesWatch.absence
            }
        }
        let hasNewHashes = peer.heard(notice, now: now)
        if notice.receiverMark.boot != replicas.bootNumber { replicas.checkDiskMarks() }
        replicas.compareReplicas(with: peer)
        if hasNewHashes { for group in replicas.groups.all { replicas.compareCheckpoints(of: group) } }
    }
}
