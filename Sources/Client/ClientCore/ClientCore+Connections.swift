import SuanpanClearingModel
import SuanpanWire

extension ClientCore {
    /// The connection is open, and its TLS handshake is done.
    package mutating func connectionUp(_ connection: ConnectionID, now: MonotonicTime, _ out: inout ClientOutput) {
        let index = Int(connection.rawValue)
        guard connections[index].phase == .connecting else { return }
        connections[index].phase = .handshaking
        connections[index].roundTrip = now - connections[index].lastProgress
        connections[index].lastProgress = now
        Hello(cluster: topology.cluster, side: .client, name: configuration.name, digest: topologyDigest)
            .encode(request: 0, into: &outputs[index])
        markDirty(index)
    }

    /// The connection ended or could not be opened.
    package mutating func connectionDown(_ connection: ConnectionID, now: MonotonicTime, _ out: inout ClientOutput) {
        let index = Int(connection.rawValue)
        guard connections[index].phase != .idle else { return }
        forget(index, now, &out)
        pumpAll(now, &out)
    }

    /// Bytes arrived on a connection.
    package mutating func received(
        _ bytes: UnsafeRawBufferPointer, on connection: ConnectionID, now: MonotonicTime, _ out: inout ClientOutput
    ) {
        let index = Int(connection.rawValue)
        switch connections[index].phase {
        case .idle, .connecting: return
        case .handshaking:
            let node = connections[index].node
            connections[index].roundTrip = now - connections[index].lastProgress
            nodes[node].distance = min(nodes[node].distance, connections[index].roundTrip)
        case .ready, .draining:
            guard connections[index].inflight > 0 || connections[index].isSuspect else { break }
            let pause = now - connections[index].lastProgress
            nodes[connections[index].node].pauses.add(pause, silence: configuration.silence, now: now)
        }
        connections[index].lastProgress = now
        connections[index].isSuspect = false
        heard(from: connections[index].node, now)
        // `decoder.feed` calls back into this struct, so the decoder must not be part of it meanwhile.
        var decoder = decoders[index]
        decoders[index] = FrameDecoder()
        let error = decoder.feed(bytes) { header, body in
            if !connections[index].isBroken { handle(header, body, on: index, now, &out) }
        }
        if error != nil || connections[index].isBroken {
            connections[index].isBroken = false
            drop(index, now, &out)
            pumpAll(now, &out)
            return
        }
        decoders[index] = decoder
        if waitingRequests > 0 { pumpAll(now, &out) }
    }

    /// Notes that a node is live.
    @inline(__always)
    private mutating func heard(from node: Int, _ now: MonotonicTime) {
        nodes[node].lastHeard = now
        guard nodes[node].isSuspect else { return }
        nodes[node].isSuspect = false
        for index in connections.indices where connections[index].node == node { connections[index].isSuspect = false }
    }

    /// Asks the owner to open this connection, unless the client has to back off after a failure.
    mutating func want(_ index: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        guard connections[index].phase == .idle, now >= connections[index].retryAt,
            !nodes[connections[index].node].isAbsent
        else { return }
        connections[index].phase = .connecting
        connections[index].lastProgress = now
        out.actions.append(.connect(ConnectionID(UInt32(index))))
    }

    /// Closes a connection that cannot be used any more.
    mutating func drop(_ index: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        out.actions.append(.close(ConnectionID(UInt32(index))))
        forget(index, now, &out)
    }

    /// Makes a connection idle and takes back the requests that were in flight on it.
    private mutating func forget(_ index: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let node = connections[index].node
        let wasOpen = connections[index].isOpen
        connections[index].phase = .idle
        connections[index].isSuspect = false
        connections[index].failures += 1
        if !wasOpen { connections[index].usesMappedAddress.toggle() }
        connections[index].retryAt = now + backoff(connections[index].failures, atMost: configuration.reconnectMaximum)
        decoders[index] = FrameDecoder()
        outputs[index].truncate(to: 0)
        let isReachable = connections.contains { $0.node == node && $0.phase == .ready && !$0.isSuspect }
        if wasOpen || !isReachable { forgetLeader(node) }
        // A node ends all its connections when it joins.
        nodes[node].isNewcomer = false
        if wasOpen, !nodes[node].isAbsent { doubtMap(now, after: MapWatch.leisure) }
        if !isReachable, routes.contains(where: { $0.waiting > 0 && $0.replicas.allSatisfy(isUnreachable) }) {
            doubtMap(now)
        }
        leaveFeeds(of: index, now)
        // Each failed attempt to connect comes here too, and must not scan all requests.
        if connections[index].inflight > 0 { takeBack(&out) { $0.connection == Int32(index) } }
        precondition(connections[index].inflight == 0 && connections[index].inflightBytes == 0)
    }

    /// Removes the node as the leader of all its routes.
    mutating func forgetLeader(_ node: Int) {
        for route in routes.indices where routes[route].leader == node && !routes[route].isFixed {
            forgetLeader(of: route, node)
        }
    }

    mutating func forgetLeader(of route: Int, _ node: Int) {
        routes[route].leader = Route.unknown
        routes[route].nextReplica = (routes[route].replicas.firstIndex(of: node) ?? 0) + 1
        routes[route].failures = 0
    }

    /// Puts requests in flight back into their lanes; they are now in doubt. Scans all requests: for rare events only.
    mutating func takeBack(_ out: inout ClientOutput, where belongs: (Pending) -> Bool) {
        var changed: Set<Int> = []
        for slot in slab.entries.indices.reversed() where slab.entries[slot].state == .sent {
            guard belongs(slab.entries[slot]) else { continue }
            changed.insert(laneIndex(slab.entries[slot].identity, slab.entries[slot].route))
            takeBack(Int32(slot), &out)
        }
        // The new leader compares each retry with its original in the log. In the order of their first tries, it reads
        // each entry once, and not once for each lost connection. And no payment is the last in each of many failovers.
        for lane in changed.sorted() { lanes[lane].sortByAge(&slab.entries) }
    }

    mutating func takeBack(_ slot: Int32, _ out: inout ClientOutput) {
        unsend(slot)
        slab.entries[Int(slot)].inDoubt = true
        endProbe(slot)
        if slab.entries[Int(slot)].repeatable {
            enqueue(slot, front: true)
        } else {
            end(slot, .unknown, &out)
        }
    }

    mutating func endProbe(_ slot: Int32) {
        let route = Int(slab.entries[Int(slot)].route)
        if routes[route].probe == slot { routes[route].probe = Pending.none }
    }

    /// The backoff after this many failures in a row. It doubles each time and varies randomly by a quarter.
    mutating func backoff(_ failures: Int, atMost limit: MonotonicTime.Span? = nil) -> MonotonicTime.Span {
        let longest = (limit ?? configuration.backoffMaximum).nanoseconds
        let exponential = configuration.backoffMinimum.nanoseconds << UInt64(min(max(failures - 1, 0), 10))
        let span = min(exponential, longest)
        return MonotonicTime.Span(nanoseconds: span - span / 8 + random.below(max(span / 4, 1)))
    }

    // MARK: - Sending from the lanes

    mutating func pumpAll(_ now: MonotonicTime, _ out: inout ClientOutput) {
        guard waitingRequests > 0 else { return }
        for route in routes.indices where routes[route].waiting > 0 { pump(route, now, &out) }
        drainQueues(now, &out)
    }

    /// Sends the waiting requests of a route, as long as its leader is known and reachable and can take more.
    mutating func pump(_ route: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        guard routes[route].waiting > 0, now >= routes[route].holdUntil else { return }
        let leader = routes[route].leader
        guard leader != Route.unknown, routes[route].isFixed || !nodes[leader].isSuspect else {
            return probe(route, now, &out)
        }
        for identity in 0..<identityCount {
            let lane = laneIndex(Int32(identity), Int32(route))
            while !lanes[lane].isEmpty, routes[route].inflight < configuration.maximumInflightOfShard {
                guard let connection = room(identity: identity, node: leader) else {
                    connect(identity: identity, node: leader, now, &out)
                    break
                }
                let slot = lanes[lane].head
                dequeue(slot)
                send(slot, on: connection, now)
            }
        }
    }

    /// Sends one waiting request to the next replica. The reply names the leader.
    private mutating func probe(_ route: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        guard routes[route].probe == Pending.none else { return }
        for identity in 0..<identityCount {
            let lane = laneIndex(Int32(identity), Int32(route))
            guard !lanes[lane].isEmpty else { continue }
            let replicas = routes[route].replicas
            for step in replicas.indices {
                let node = replicas[(routes[route].nextReplica + step) % replicas.count]
                guard !nodes[node].isNewcomer else { continue }
                guard let connection = room(identity: identity, node: node) else {
                    connect(identity: identity, node: node, now, &out)
                    continue
                }
                routes[route].nextReplica = (routes[route].nextReplica + step + 1) % replicas.count
                routes[route].leader = Route.unknown
                let slot = requestToProbe(in: lane)
                dequeue(slot)
                send(slot, on: connection, now)
                routes[route].probe = slot
                return
            }
        }
    }

    /// A shard that waits for the directory refuses only new payments. So other requests must not wait behind those.
    private func requestToProbe(in lane: Int) -> Int32 {
        var slot = lanes[lane].head
        guard slab.entries[Int(slot)].lastRefusal == .unavailable else { return slot }
        while slot != Pending.none, slab.entries[Int(slot)].admitted > 0 { slot = slab.entries[Int(slot)].next }
        return slot == Pending.none ? lanes[lane].head : slot
    }

    private mutating func connect(identity: Int, node: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        for index in bundles[bundleIndex(identity, node)] { want(index, now, &out) }
    }
}
