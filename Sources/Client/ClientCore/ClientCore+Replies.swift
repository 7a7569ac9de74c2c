import SuanpanClearingModel
import SuanpanWire

extension ClientCore {
    @inline(__always)
    mutating func handle(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, on connection: Int, _ now: MonotonicTime,
        _ out: inout ClientOutput
    ) {
        if header.type == .submitReply, connections[connection].phase != .handshaking {
            decided(header.request, body, on: connection, now, &out)
        } else {
            handleOther(header, body, on: connection, now, &out)
        }
    }

    private mutating func handleOther(
        _ header: FrameHeader, _ body: UnsafeRawBufferPointer, on connection: Int, _ now: MonotonicTime,
        _ out: inout ClientOutput
    ) {
        switch header.type {
        case .hello: greeted(body, on: connection, now, &out)
        case .refusal:
            guard let refusal = try? Refusal.decode(body) else { return fail(connection) }
            if let stream = stream(of: header.request, on: connection) {
                feedRefused(stream, refusal, now, &out)
            } else if let slot = slab.slot(of: header.request) {
                refused(slot, refusal, on: connection, now, &out)
            } else if header.request == 0 {
                if refusal.code == .tooManyConnections {
                    connections[connection].turnedAwayAt = connections[connection].failures
                }
                if refusal.code == .wrongCluster { nodes[connections[connection].node].mismatch = refusal }
                out.actions.append(.connectionRefused(ConnectionID(UInt32(connection)), refusal))
            }
        case .goodbye:
            connections[connection].phase = .draining
            forgetLeader(connections[connection].node)
            leaveFeeds(of: connection, now)
        case .clusterReply where header.request == MapWatch.request: receiveMap(body, on: connection, now, &out)
        case .suspicion:
            var reader = WireReader(body)
            guard let node = (try? reader.id(NodeID.self)).flatMap(position(of:)) else { return }
            guard (try? reader.u8()) == 1 else {
                // Another node misses this one. That counts only if this client has not heard it lately either.
                if now - nodes[node].lastHeard >= Limits.heartbeatInterval * 2 { nodes[node].missedAt = now }
                return
            }
            // The node's output is late. Whatever it still has to say, other replicas say sooner.
            for late in connections.indices where connections[late].node == node && late != connection {
                if connections[late].isOpen { drop(late, now, &out) }
            }
        case .feed: receiveFeed(header.request, body, on: connection, &out)
        default:
            guard connections[connection].phase != .handshaking, header.request != 0 else { return fail(connection) }
            // No slot: the request passed its deadline, or another node replied to it before.
            guard let slot = slab.slot(of: header.request) else { return }
            guard slab.entries[Int(slot)].replyType == header.type else { return fail(connection) }
            replied(slot, by: connection, now, &out)
            end(slot, call: .reply(header.type, Array(body)), &out)
        }
    }

    mutating func fail(_ connection: Int) { connections[connection].isBroken = true }

    private mutating func greeted(
        _ body: UnsafeRawBufferPointer, on connection: Int, _ now: MonotonicTime, _ out: inout ClientOutput
    ) {
        guard connections[connection].phase == .handshaking, let hello = try? Hello.decode(body) else {
            return fail(connection)
        }
        let position = connections[connection].node
        let node = nodes[position].site.id
        // A newcomer on an empty disk has no replica identity. Its certificate names it.
        let sender = hello.replica?.node ?? (hello.side == .newcomer ? node : nil)
        var refusal = hello.versionError.map { Refusal(.unsupportedVersion, message: $0) }
        if refusal == nil, hello.cluster != topology.cluster || sender != node {
            let message =
                "node \(hello.replica?.description ?? "?") of cluster \(hello.cluster) replied instead of node \(node)"
            refusal = Refusal(.wrongCluster, message: message)
        }
        if refusal == nil, let digest = hello.digest, digest != firstDigest ?? digest {
            let message = "node \(node) is from another bootstrap of this cluster, which does not know its payments"
            refusal = Refusal(.wrongCluster, message: message)
        }
        if refusal == nil, hello.lineage.isSibling(of: lineage) {
            let message = "node \(node) is in epoch \(hello.lineage.newest), another history than \(lineage.newest)"
            refusal = Refusal(.wrongCluster, message: message)
        }
        if refusal == nil, hello.side != .newcomer, !hello.lineage.continues(lineage) {
            refusal = Refusal(.unavailable, message: "node \(node) has missed the recovery of epoch \(lineage.newest)")
        }
        if let refusal {
            out.actions.append(.connectionRefused(ConnectionID(UInt32(connection)), refusal))
            return fail(connection)
        }
        firstDigest = firstDigest ?? hello.digest
        if hello.lineage.newest > lineage.newest {
            lineage = hello.lineage
            // A node that the disaster recovery has given up may still run, and decide payments of a lost history.
            for other in connections.indices where connections[other].isOpen {
                drop(other, now, &out)
            }
        }
        outputs[connection].version = hello.commonVersion
        connections[connection].phase = .ready
        connections[connection].failures = 0
        connections[connection].turnedAwayAt = nil
        nodes[position].mismatch = nil
        nodes[position].isNewcomer = hello.side == .newcomer
        if nodes[position].isNewcomer {
            forgetLeader(position)
        } else if hello.mapNumber > max(mapNumber, 1) {
            doubtMap(now, source: position)
        }
        pumpAll(now, &out)
    }

    /// Handles a `submitReply`. A duplicate needs no special case: it contains the decision about the first try.
    @inline(__always)
    private mutating func decided(
        _ request: UInt64, _ body: UnsafeRawBufferPointer, on connection: Int, _ now: MonotonicTime,
        _ out: inout ClientOutput
    ) {
        // No slot: the request passed its deadline, or another node replied to it before.
        guard let slot = slab.slot(of: request) else { return }
        let index = Int(slot)
        guard slab.entries[index].type == .submit, let decisions = try? Decisions.decode(body),
            decisions.count == Int(slab.entries[index].count)
        else { return fail(connection) }
        if slab.entries[index].inDoubt || slab.entries[index].mayBeLogged,
            !areLastWords(decisions, of: slot, on: connection, now, &out)
        {
            return
        }
        replied(slot, by: connection, now, &out)
        measure(slot, decisions, from: connections[connection].node, now)
        noteQueue(of: slot, decisions, from: connections[connection].node, now)
        let decider = nodes[connections[connection].node].site.id
        for record in 0..<decisions.count {
            var completion = slab.completion(index, record, RecordResult(decisions[record]))
            completion.decider = decider
            out.completions.append(completion)
        }
        release(slot)
    }

    /// A node replied to a request of a route, so it leads the group, or did until now.
    @inline(__always)
    mutating func replied(_ slot: Int32, by connection: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let route = Int(slab.entries[Int(slot)].route)
        endProbe(slot)
        if routes[route].leader == Route.unknown { setLeader(route, connections[connection].node, now, &out) }
        routes[route].failures = 0
        if routes[route].leader == connections[connection].node { routes[route].confirmedAt = now }
    }

    /// From now on the route's requests go to `node`. Its requests on silent connections are sent again.
    mutating func setLeader(_ route: Int, _ node: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        routes[route].leader = node
        routes[route].holdUntil = now
        (routes[route].confirmedAt, routes[route].busyAt) = (MonotonicTime(0), now)
        if connections.contains(where: { $0.isSuspect && $0.node != node && $0.inflight > 0 }) {
            let suspects = connections.map { $0.isSuspect && $0.node != node }
            takeBack(&out) { $0.route == Int32(route) && suspects[Int($0.connection)] }
        }
        for at in streams.indices where Int(streams[at].subscription.shard.rawValue) == route {
            guard let index = streams[at].connection else { continue }
            if connections[index].isSuspect, connections[index].node != node { drop(index, now, &out) }
        }
    }

    // MARK: - Refusals

    private mutating func refused(
        _ slot: Int32, _ refusal: Refusal, on connection: Int, _ now: MonotonicTime, _ out: inout ClientOutput
    ) {
        // A refusal of an earlier try says nothing about the current try.
        guard slab.entries[Int(slot)].state == .sent, slab.entries[Int(slot)].connection == Int32(connection) else {
            return
        }
        let route = Int(slab.entries[Int(slot)].route)
        endProbe(slot)
        guard refusal.code.isTransient, !(routes[route].isFixed && refusal.code == .notLeader),
            refusal.code != .unavailableForGood, configuration.retriesLogged || !refusal.inDoubt
        else {
            return refusedPermanently(slot, refusal, now, &out)
        }
        unsend(slot)
        if refusal.code == .overloaded, !refusal.inDoubt, shedsRefused(slot, now) {
            return end(slot, .refused(.overloaded), &out)
        }
        slab.entries[Int(slot)].lastRefusal = refusal.code
        if refusal.inDoubt { slab.entries[Int(slot)].mayBeLogged = true }
        if refusal.code == .diskFull { routes[route].fullDisk = (connections[connection].node, now) }
        enqueue(slot, front: true)
        let retryAfter = Int(refusal.retryAfterMilliseconds)
        if refusal.code == .overloaded || refusal.code == .dateNotConfirmed || routes[route].isFixed {
            let wait = retryAfter > 0 ? MonotonicTime.Span.milliseconds(UInt64(min(retryAfter, 10_000))) : backoff(1)
            routes[route].holdUntil = max(routes[route].holdUntil, now + wait)
        } else if routes[route].leader == Route.unknown || routes[route].leader == connections[connection].node {
            follow(refusal, of: slot, by: connections[connection].node, now, &out)
        }
    }

    /// The node does not lead, or cannot serve. If it names the leader, the client tries that node at once. Otherwise
    /// the client backs off and then tries the next replica.
    private mutating func follow(
        _ refusal: Refusal, of slot: Int32, by node: Int, _ now: MonotonicTime, _ out: inout ClientOutput
    ) {
        let route = Int(slab.entries[Int(slot)].route)
        let sentAt = slab.entries[Int(slot)].sentAt
        routes[route].leader = Route.unknown
        // A node may refuse thousands of requests that were on their way together. They count as one failure.
        if sentAt >= routes[route].failedAt {
            routes[route].failures += 1
            routes[route].failedAt = now
        }
        let hint = refusal.leader.flatMap(position(of:))
        let isUnexpected = refusal.leader != nil && !routes[route].replicas.contains(hint ?? Route.unknown)
        // The node may have lost its replica. That cannot be told from a failover.
        let isUrgent = isUnexpected || routes[route].failures > 2 * routes[route].replicas.count
        doubtMap(now, after: isUrgent ? .zero : MapWatch.leisure, source: isUnexpected ? node : nil)
        if refusal.code == .notLeader, let hint, !isUnreachable(hint) {
            // The node names itself if it has just won the election.
            setLeader(route, hint, now, &out)
            // Two nodes may name each other as the leader. The backoff keeps a request from going back and forth.
            if routes[route].failures > 2 { routes[route].holdUntil = now + backoff(routes[route].failures - 2) }
        } else {
            let retryAfter = MonotonicTime.Span.milliseconds(UInt64(min(refusal.retryAfterMilliseconds, 10_000)))
            let wait = backoff(routes[route].failures)
            // A replica may request a longer backoff. The client follows that only after it has tried all others once.
            let isFirstRound = routes[route].failures < routes[route].replicas.count
            routes[route].holdUntil = now + (isFirstRound ? wait : max(wait, min(retryAfter, configuration.silence)))
        }
    }

    /// Whether the client suspects the node, or has no usable connection to it and at least one that failed.
    func isUnreachable(_ node: Int) -> Bool {
        if nodes[node].isSuspect || nodes[node].isNewcomer { return true }
        var failing = false
        for connection in connections where connection.node == node {
            if connection.phase == .ready && !connection.isSuspect { return false }
            if connection.failures > 0 || connection.phase == .draining { failing = true }
        }
        return failing
    }

    /// The refusal of a route's replicas, if a quorum of them has another topology. Then no leader takes requests of
    /// this client. Fewer replicas may be wrong themselves.
    func mismatch(of route: Int) -> Refusal? {
        let replicas = routes[route].replicas
        guard replicas.count(where: { nodes[$0].mismatch != nil }) > replicas.count / 2 else { return nil }
        return replicas.compactMap { nodes[$0].mismatch }.first
    }

    private mutating func refusedPermanently(
        _ slot: Int32, _ refusal: Refusal, _ now: MonotonicTime, _ out: inout ClientOutput
    ) {
        let index = Int(slot)
        unsend(slot)
        // A leader may have logged an earlier try. Refusing this try does not change that.
        let inDoubt = slab.entries[index].inDoubt || slab.entries[index].mayBeLogged || refusal.inDoubt
        guard slab.entries[index].type == .submit else {
            return end(slot, call: inDoubt ? .unknown : .refused(refusal), &out)
        }
        let result: RecordResult = inDoubt ? .unknown : .refused(refusal.code)
        guard slab.entries[index].isBatch, let record = refusal.record,
            record < slab.batches[index].records.count, slab.batches[index].records.count > 1
        else {
            return end(slot, result, &out)
        }
        // Only this record was wrong. The client reports it and sends the others again.
        endRecords(of: slot, &out) { $0 == record ? result : nil }
        enqueue(slot, front: true)
        pump(Int(slab.entries[index].route), now, &out)
    }
}
