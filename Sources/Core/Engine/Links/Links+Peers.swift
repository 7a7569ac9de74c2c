import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// Exchanges messages with other nodes: Raft, notices, credits, directory updates, snapshots and repairs.
extension Engine {
    // MARK: Links

    func peer(_ node: NodeID) -> Peer? { peers.first { $0.node == node } }

    /// The connected nodes whose logs may have entries that this node's log lacks.
    /// A learner that replays the log knows old members, whose replicas may be removed.
    func reachableMembers(of group: Group) -> [NodeID] {
        var nodes = group.memberNodes
        if let leader = group.raft.leader?.node, !nodes.contains(leader) { nodes.append(leader) }
        return group.raft.halted == nil ? nodes.filter(group.comparison.trusts) : []
    }

    /// The connected nodes whose replicas an unsafe recovery has left out of the shard, and that have applied nothing
    /// that it lost. They may have the last copy of old entries and runs: the longest log can be that of a learner.
    func leftOutReplicas(of group: Group) -> [NodeID] {
        guard let loss = map.losses.last(where: { $0.shard == group.shard }) else { return [] }
        return peers.filter { peer in
            guard group.comparison.trusts(peer.node), !group.memberNodes.contains(peer.node) else { return false }
            return peer.report?[group.shard].map { $0.applied <= loss.kept } ?? false
        }.map(\.node)
    }

    /// The nodes from which old entries and runs may be fetched.
    func copySources(of group: Group) -> [NodeID] { reachableMembers(of: group) + leftOutReplicas(of: group) }

    func peerOpened(_ replica: ReplicaID, mapNumber: UInt64, _ connection: Connection) {
        guard let peer = peer(replica.node), ClusterMap.epoch(of: mapNumber) == map.epoch else {
            // With its newer map, this node may know it. With this node's map, it learns that it was dropped, or that
            // an epoch has begun.
            connection.kind = .outsider
            if mapNumber > map.number { return }
            if mapNumber < map.number { sendMap(on: connection) }
            return dismiss(connection)
        }
        connection.kind = .peer(replica)
        if let old = peer.connection {
            // Both nodes dial, perhaps at the same time. Then both keep the connection that the larger id has opened,
            // in whichever order they see the two. If that one is dead, its silence ends it, and the nodes dial again.
            let isOfLargerID = { (link: Connection) in (link.dialled != nil) == (self.me.node > peer.node) }
            if isOfLargerID(old), !isOfLargerID(connection), !old.isClosing { return dismiss(connection) }
            // The new connection replaces the old one. Perhaps that one is dead, and this node has not noticed it yet.
            // Or a node has connected again because of a new certificate.
            old.saidGoodbye = true
            snapshotsEnd(with: old.id, "connection replaced")
            old.isClosing = true
            sayGoodbye(to: old)
        }
        peer.connected(as: replica, connection)
        compareReplicas(with: peer)
        peer.mapNumber = mapNumber
        tellMap(to: peer)
        emit(.peerConnected, ["peer": "\(replica)"])
        // Messages that were sent over the previous connection may be lost.
        for shard in leaders.shards(ledBy: replica.node) { resendCredits(toShard: shard) }
        send(notice, to: peer)
    }

    func peerClosed(_ node: NodeID, _ connection: Connection) {
        guard let peer = peer(node), peer.connection === connection else { return }
        peer.disconnected()
        compareReplicas(with: peer)
        peer.absence = peer.absence ?? (connection.saidGoodbye ? "has stopped" : "connection lost")
        snapshotsEnd(with: connection.id, "connection lost")
        if connection.saidGoodbye { return emit(.peerLeft, ["peer": "\(node)"]) }
        emit(.peerLost, ["peer": "\(node)"])
        for group in groups.all { raft(of: group) { $0.peerLost(node, now: now, &$1) } }
    }

    /// This node has tried to connect to a peer, without success.
    package func notReached(_ node: NodeID, why: String) {
        guard let peer = peer(node), !peer.isConnected else { return }
        peer.absence = why
    }

    /// Remembers why a connection ends, if it is to a peer that has no other one.
    func noteAbsence(_ connection: Connection, _ why: String) {
        guard let node = connection.authority.node, let peer = peer(node),
            peer.connection == nil || peer.connection === connection
        else { return }
        peer.absence = why
    }

    private func snapshotsEnd(with connection: ConnectionID, _ why: String) {
        snapshotSender.connectionEnded(connection, why, in: self)
        snapshotReceiver.connectionEnded(connection, why, in: self)
    }

    /// If a node falls silent, its shards look for other leaders, as if its connection had ended. Nothing happens if it
    /// was only stalled for a moment: the other replicas agree only if they miss the leader too.
    func suspectSilentPeers() {
        for peer in peers where peer.fallsSilent(now: now) {
            // Subscribers expect no reply, so they would notice the silence much later.
            for client in connections.all where !client.isClosing && client.authority.operatorName == nil {
                guard case .client = client.kind, client.authority.backupName == nil else { continue }
                client.output.write { $0.frame(.suspicion, request: 0) { $0.id(peer.node) } }
                markDirty(client)
            }
            let led = groups.all.filter { $0.raft.leader?.node == peer.node }
            guard !led.isEmpty else { continue }
            let timeout = Int(peer.silence.timeout.milliseconds)
            emit(.peerSilent, ["peer": "\(peer.node)", "milliseconds": "\(timeout)", "shards": "\(led.count)"])
            for group in led { raft(of: group) { $0.peerLost(peer.node, now: now, &$1) } }
        }
    }

    /// Ends silent connections to peers, so that the nodes connect again. TCP alone would recover too slowly. If the
    /// network fails for 14 seconds, TCP may wait another 14 seconds before it sends the next packet.
    func endSilentLinks() {
        let pause = linkWatch.noteStall(now)
        if pause >= Limits.minimumTimeout { emit(.nodeStalled, ["milliseconds": "\(Int(pause.milliseconds))"]) }
        for link in peers.compactMap(\.connection) { endIfSilent(link) }
    }

    private func endIfSilent(_ link: Connection) {
        guard linkWatch.isSilent(link, now: now) else { return }
        link.isClosing = true
        effects.abort.append(link.id)
        noteAbsence(link, "does not respond")
        emit(.linkSilent, ["peer": link.authority.summary])
    }

    /// Closes connections whose other side sends no hello, or does not read its replies.
    func watchConnections() {
        for connection in connections.all where !connection.isClosing {
            if case .outsider = connection.kind, now - connection.openedAt >= .seconds(5) { dismiss(connection) }
            if case .handshake = connection.kind {
                // A network failure may have interrupted the handshake between two nodes.
                if connection.authority.node != nil { endIfSilent(connection) }
                if linkWatch.maySuspect(now), now - connection.openedAt >= .seconds(5) {
                    refuseAndClose(connection, .malformed, "no hello within 5 s")
                }
            }
            // A link between nodes may be slow. `endSilentLinks` ends it if it is dead.
            if connection.authority.node == nil, linkWatch.maySuspect(now), let began = connection.frameBegan,
                now - began >= Limits.frameTime
            {
                refuseAndClose(connection, .malformed, "a frame did not arrive whole within 30 s")
            }
        }
    }

    /// Whether this node has a connection to a peer. If not, the node tries to connect.
    package func isConnected(to node: NodeID) -> Bool { peer(node)?.isConnected ?? true }

    // MARK: Sending

    /// Sends the Raft messages of this loop iteration.
    func flushPeers() {
        for peer in peers where peer.hasMessages {
            guard let connection = peer.connection else { continue }
            peer.writeMessages(to: &connection.output)
            markDirty(connection)
        }
    }

    /// Sends a frame to a peer. Does nothing if there is no connection: the caller repeats messages that get no reply.
    func sendFrame(_ type: FrameType, to node: NodeID, _ body: (inout WireWriter) -> Void) {
        guard let connection = peer(node)?.connection else { return }
        connection.output.write { $0.frame(type, request: 0, body) }
        markDirty(connection)
    }

    // MARK: Receiving

    func dispatchPeer(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, _ connection: Connection, _ replica: ReplicaID
    ) throws(WireError) {
        var reader = WireReader(body)
        switch header.type {
        case .raft:
            while reader.left > 0 {
                let message = try RaftMessage.decode(&reader)
                guard message.from == replica, let group = groups[message.group],
                    group.comparison.trusts(replica.node)
                else { continue }
                raft(of: group) { $0.step(message, now: now, wall: wall, &$1) }
            }
        case .notice: receive(try NodeNotice.decode(body), from: replica.node, connection)
        case .creditBatch: receive(.batch(try CreditBatch(decoding: body, key: hashKey)))
        case .creditConfirmation: receive(.confirmation(try CreditConfirmation.decode(body)))
        case .directoryPull:
            let shard: ShardID = try reader.id()
            let cursor: DirectoryVersion = try reader.id()
            try reader.expectEnd()
            pullDirectory(cursor, for: shard, from: replica.node)
        case .directoryUpdate:
            let shard: ShardID = try reader.id()
            groups[shard]?.clearing?.receive(try DirectoryUpdate.decode(try reader.raw(reader.left)), in: self)
        case .snapshotChunk:
            let (chunk, bytes) = try SnapshotChunk.decode(&reader)
            snapshotReceiver.receive(chunk, bytes, from: replica, connection.id, in: self)
        case .snapshotReply:
            let reply = try SnapshotReply.decode(body)
            if reply.status == .wanted {
                wanted(reply.shard, reaching: LogIndex(reply.received), by: replica)
            } else {
                snapshotSender.receive(reply, from: replica, in: self)
            }
        case .recordRequest: try duplicateCheck.receiveRequest(&reader, from: replica.node, in: self)
        case .repairRequest: receive(try RepairRequest.decode(body), from: replica.node)
        case .repairReply: receive(try RepairReply.decode(body), from: replica.node)
        case .recordReply: try duplicateCheck.receiveReply(&reader, from: replica.node, in: self)
        case .runListRequest, .runListReply, .runRequest, .runReply:
            try runCopier.receive(header.type, &reader, from: replica.node, in: self)
        case .clusterMap: receive(try ClusterMap.decode(body), on: connection)
        case .nodeReport: receive(try NodeReport.decode(body), from: replica)
        case .removal: receive(try Removal.decode(body), from: replica.node)
        case .recallRequest: receive(try RecallRequest.decode(body), from: replica.node)
        case .recallReply: directory?.receive(try RecallPage.decode(body), in: self)
        case .goodbye: connection.saidGoodbye = true
        case .refusal: heardRefusal(try Refusal.decode(body), of: replica.node, connection)
        default: refuseAndClose(connection, .malformed, "a peer does not send \(header.type)")
        }
    }

    // MARK: Notices

    func sendNotices() {
        linkWatch.noticesSent(now)
        for shard in groups.clearing { shard.availability.start(now: now) }
        let notice = notice
        for lead in notice.leads { measure(against: lead) }
        for peer in peers where peer.isConnected { send(notice, to: peer) }
    }

    /// Notes what a leader says about its group. The leader may be this node.
    private func measure(against lead: NodeNotice.Leadership) {
        guard let commit = lead.commit, let group = groups[lead.shard], group.raft.term == lead.term else { return }
        group.catchUp.heard(commit: commit, applied: group.applied, now: now)
        if lead.canDecide { group.clearing?.availability.heardLeader(of: lead.term, now: now) }
    }

    private var notice: NodeNotice {
        NodeNotice(
            isDiskFull: isDiskFull, isUnreached: clientReach.isUnreached, isUntried: clientReach.isUntried(now: now),
            schema: EntryHeader.schema,
            directoryVersion: servedDirectory?.version ?? .zero, windows: windows, sentAt: now,
            leads: groups.all.filter { $0.isLeader }.map {
                .init(
                    shard: $0.shard, term: $0.raft.term, commit: $0.isReady ? $0.commit : nil,
                    canDecide: $0.clearing.map(canDecide) ?? false,
                    hasRules: $0.isReady && now < $0.clearing?.rules.paysUntil ?? now)
            },
            hashes: groups.all.flatMap(\.stateHashes), links: peers.filter(\.isConnected).map(\.node),
            lackingRuns: groups.clearing
                .filter { $0.missingRunRecords > 0 || $0.areMemtablesBehind || $0.group.lacksState }.map(\.shard),
            claims: phase == .starting ? [] : groups.all.compactMap(claim),
            disputes: groups.all.flatMap { $0.comparison.others.compactMap(\.found) }, forks: ownForks)
    }

    private func send(_ notice: NodeNotice, to peer: Peer) {
        var notice = notice
        notice.echo = peer.roundTrip.echo(now: now)
        (notice.mark, notice.receiverMark) = (diskMark(for: peer), peer.mark)
        notice.redirected = peer.redirects.lasting
        sendFrame(.notice, to: peer.node) { notice.encode(into: &$0) }
    }

    private func receive(_ notice: NodeNotice, from node: NodeID, _ connection: Connection) {
        guard let peer = peer(node) else { return }
        guard notice.schema == EntryHeader.schema else {
            return refuseAndClose(
                connection, .unsupportedVersion,
                "node \(node) writes entries of schema \(notice.schema), and node \(me.node) of schema "
                    + "\(EntryHeader.schema): use the same version of the program on all nodes")
        }
        learn(notice.windows)
        for lead in notice.leads {
            let before = leaders[lead.shard]
            leaders.learn(node, leads: lead.shard, in: lead.term)
            if before?.node != node { resendCredits(toShard: lead.shard) }
            measure(against: lead)
            if lead.hasRules, let sentAt = notice.echo, let shard = groups[lead.shard]?.clearing, !shard.isReady {
                shard.rules.paysUntil = sentAt + RulesWatch.absence
            }
        }
        let hasNewHashes = peer.heard(notice, now: now)
        if notice.receiverMark.run != runNumber { checkDiskMarks() }
        compareReplicas(with: peer)
        if hasNewHashes { for group in groups.all { compareCheckpoints(of: group) } }
    }

    /// The directory's replica on this node. `nil` if there is none, or if its state is lost: a lost directory must not
    /// look like an empty one.
    var directory: DirectoryShard? {
        guard let group = groups[.directory], !group.lacksState, case .directory(let directory) = group.machine else {
            return nil
        }
        return directory
    }

    /// The newest directory version that this node knows of, and the node that has it.
    var newestDirectory: (version: DirectoryVersion, node: NodeID) {
        var newest = (version: servedDirectory?.version ?? .zero, node: me.node)
        for peer in peers where peer.isConnected && peer.directoryVersion > newest.version {
            newest = (peer.directoryVersion, peer.node)
        }
        return newest
    }
}
