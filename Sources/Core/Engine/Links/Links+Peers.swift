import SuanpanClearingModel
import SuanpanLogStore
import SuanpanWire

/// The connections to other nodes.
extension Links {
    func peer(_ node: NodeID) -> Peer? { peers.first { $0.node == node } }

    func peerOpened(_ replica: ReplicaID, _ hello: Hello, _ connection: Connection) -> Arrival? {
        let mapNumber = hello.mapNumber
        // A disk that has missed an upgrade must get no entries while an old program could still start on it.
        let hasSameVersion = hello.requiredVersion == context.map.requiredVersion
        guard let peer = peer(replica.node), ClusterMap.epoch(of: mapNumber) == context.map.epoch, hasSameVersion else {
            // With its newer map, this node may know it. With this node's map, it learns that it was dropped, or that
            // an epoch or an upgrade has begun.
            connection.kind = .outsider
            if mapNumber > context.map.number { return nil }
            if mapNumber < context.map.number { sendMap(on: connection) }
            dismiss(connection)
            return nil
        }
        connection.kind = .peer(replica)
        if let old = peer.connection {
            // Both nodes dial, perhaps at the same time. Then both keep the connection that the larger id has opened,
            // in whichever order they see the two. If that one is dead, its silence ends it, and the nodes dial again.
            let isOfLargerID = { (link: Connection) in (link.dialled != nil) == (self.me.node > peer.node) }
            if isOfLargerID(old), !isOfLargerID(connection), !old.isClosing {
                dismiss(connection)
                return nil
            }
            // The new connection replaces the old one. Perhaps that one is dead, and this node has not noticed it yet.
            // Or a node has connected again because of a new certificate.
            old.saidGoodbye = true
            old.isClosing = true
            sayGoodbye(to: old)
        }
        let replaced = peer.connection?.id
        peer.connected(as: replica, connection)
        peer.mapNumber = mapNumber
        tellMap(to: peer)
        context.emit(.peerConnected, ["peer": "\(replica)"])
        return .peer(peer, replaced: replaced)
    }

    /// Takes a connection away from its peer. Returns that peer; `nil` if no peer uses the connection.
    func detachPeer(from connection: Connection) -> Peer? {
        guard case .peer(let replica) = connection.kind, let peer = peer(replica.node), peer.connection === connection
        else { return nil }
        peer.disconnected()
        peer.absence = peer.absence ?? (connection.saidGoodbye ? "has stopped" : "connection lost")
        context.emit(connection.saidGoodbye ? .peerLeft : .peerLost, ["peer": "\(peer.node)"])
        return peer
    }

    /// Tells the clients that a peer has fallen silent. Subscribers expect no reply, so they would notice it much
    /// later. Or tells them that the peer sends them away: its own refusals would wait behind its late output.
    func warnClients(of peer: Peer, isLate: Bool = false) {
        for client in connections.all where !client.isClosing && client.authority.operatorName == nil {
            guard case .client = client.kind, client.authority.backupName == nil else { continue }
            client.output.write {
                $0.frame(.suspicion, request: 0) {
                    $0.id(peer.node)
                    if isLate { $0.u8(1) }
                }
            }
            markDirty(client)
        }
    }

    /// Remembers why a connection ends, if it is to a peer that has no other one.
    func noteAbsence(_ connection: Connection, _ why: String) {
        guard let node = connection.authority.node, let peer = peer(node),
            peer.connection == nil || peer.connection === connection
        else { return }
        peer.absence = why
    }

    /// Ends silent connections to peers, so that the nodes connect again. TCP alone would recover too slowly. If the
    /// network fails for 14 seconds, TCP may wait another 14 seconds before it sends the next packet.
    func endSilentLinks() {
        for peer in peers {
            // Heartbeats follow each other closely however long the link is, but the first one needs a round trip.
            let limit = peer.heartbeat == nil ? Limits.longestRoundTrip : Limits.linkSilence
            if let link = peer.connection { endIfSilent(link, for: limit) }
        }
    }

    private func endIfSilent(_ link: Connection, for limit: MonotonicTime.Span) {
        guard context.maySuspect, !link.isClosing, now - link.heardAt >= limit else { return }
        reset(link, "does not respond")
        context.emit(.linkSilent, ["peer": link.authority.summary])
    }

    /// Ends a connection at once. What waits in it is lost, and the nodes connect again.
    func reset(_ link: Connection, _ why: String) {
        guard !link.isClosing else { return }
        link.isClosing = true
        context.effects.abort.append(link.id)
        noteAbsence(link, why)
    }

    /// Closes connections whose other side sends no hello, or does not read its replies.
    func watchConnections() {
        for connection in connections.all where !connection.isClosing {
            // A newcomer waits here until the directory has committed its incarnation.
            if case .outsider = connection.kind, now - connection.heardAt >= Limits.longestRoundTrip {
                dismiss(connection)
            }
            if case .handshake = connection.kind {
                // A network failure may have interrupted a handshake between two nodes. The other node dials meanwhile.
                if connection.authority.node != nil {
                    endIfSilent(connection, for: Limits.longestRoundTrip)
                } else if context.maySuspect, now - connection.openedAt >= .seconds(5) {
                    refuseAndClose(connection, .malformed, "no hello within 5 s")
                }
            }
            // A link between nodes may be slow. `endSilentLinks` ends it if it is dead.
            if connection.authority.node == nil, context.maySuspect, let began = connection.frameBegan,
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

    /// Like `sendFrame`, for a frame that is asked for or sent again and again. A flooded link does not get it.
    func offerFrame(_ type: FrameType, to node: NodeID, _ body: (inout WireWriter) -> Void) {
        if peer(node)?.outflow.isFlooded == false { sendFrame(type, to: node, body) }
    }

    /// The size for the next piece of a snapshot, of a sorted run or of old entries, so that no vote waits long for it.
    func pieceBytes(for node: NodeID, atMost most: Int) -> Int { min(most, peer(node)?.outflow.limit ?? most) }

    /// See `Peer.delay`.
    func delay(to node: NodeID) -> MonotonicTime.Span { peer(node)?.delay ?? .zero }

    /// Like `delay`, but also for a node that has proved its identity, and whose hello is still on its way.
    /// O(connections) without a link to the node.
    func expectedDelay(to node: NodeID) -> MonotonicTime.Span {
        guard !isConnected(to: node) else { return delay(to: node) }
        let greeted = connections.all.filter {
            if case .handshake = $0.kind { $0.authority.node == node } else { false }
        }
        return greeted.map { now - $0.openedAt }.max() ?? .zero
    }

    func requestEntries(_ shard: ShardID, _ range: IndexRange, of node: NodeID) {
        sendFrame(.repairRequest, to: node) { RepairRequest(shard: shard, range: range).encode(into: &$0) }
    }

    /// Sends the map to a peer that has an older one, once for each connection.
    func tellMap(to peer: Peer) {
        guard peer.mapNumber < context.map.number, let connection = peer.connection else { return }
        peer.mapNumber = context.map.number
        sendMap(on: connection)
    }

    func sendMap(on connection: Connection) {
        connection.output.write { $0.frame(.clusterMap, request: 0) { context.map.encode(into: &$0) } }
        markDirty(connection)
    }
}
