import SuanpanClearingModel
import SuanpanWire

extension ClientCore {
    /// How long the next `tick` may wait. It may become shorter with every call that changes the client.
    ///
    /// It is `mutating` only so that its caller does not copy the client.
    package mutating func tickInterval() -> MonotonicTime.Span {
        // A failover ends with a backoff.
        if waitingRequests > 0 || streams.contains(where: { $0.connection == nil && !$0.isOver }) {
            return .milliseconds(1)
        }
        // Tick often enough: `tick` treats a pause longer than `silence` as a stall of this program.
        return slab.used > 0
            ? .milliseconds(10) : MonotonicTime.Span(nanoseconds: configuration.silence.nanoseconds * 2 / 3)
    }

    /// Lets time pass. Call it every `tickInterval`, even if nothing else happens.
    package mutating func tick(now: MonotonicTime, _ out: inout ClientOutput) {
        fired.removeAll(keepingCapacity: true)
        wheel.advance(to: now, &slab.entries, &fired)
        for slot in fired { timerFired(slot, now, &out) }
        // After a stall of this program, replies may wait unread in its sockets. The next tick comes after them.
        let longestGap = slab.used > 0 ? configuration.backoffMaximum : configuration.silence
        hasSkippedWatch = now - tickedAt > longestGap && !hasSkippedWatch
        tickedAt = now
        if !hasSkippedWatch { watchConnections(now, &out) }
        probeSilentLeaders(now, &out)
        if now >= watch.dueAt { requestMap(now, &out) }
        followFeeds(now, &out)
        pumpAll(now, &out)
    }

    private mutating func timerFired(_ slot: Int32, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let index = Int(slot)
        if slab.entries[index].state == .waiting, let refusal = mismatch(of: Int(slab.entries[index].route)) {
            slab.entries[index].lastRefusal = refusal.code
            return expire(slot, &out)
        }
        if slab.entries[index].state == .waiting {
            let route = Int(slab.entries[index].route)
            if let refusal = absence(of: route, now) {
                return end(slot, call: slab.entries[index].inDoubt ? .unknown : .refused(refusal), &out)
            }
            if routes[route].leader == Route.unknown || routes[route].isFixed { doubtMap(now) }
        }
        guard now < slab.entries[index].deadline else { return expire(slot, &out) }
        if slab.entries[index].state == .parked { enqueue(slot, front: true) }
        if slab.entries[index].state == .sent {
            if isOverdue(slot, now) { takeBack(slot, &out) }
            guard slab.entries[index].state != .free else { return }
        }
        wheel.set(slot, due: min(slab.entries[index].deadline, now + configuration.resendAfter), &slab.entries)
    }

    /// Whether a request has waited so long for its reply that the client has to send it again.
    private mutating func isOverdue(_ slot: Int32, _ now: MonotonicTime) -> Bool {
        let entry = slab.entries[Int(slot)]
        let age = now - entry.sentAt
        guard age >= configuration.resendAfter else { return false }
        if age >= configuration.resendAlways { return true }
        let route = Int(entry.route)
        let node = connections[Int(entry.connection)].node
        if routes[route].probe == slot { return true }
        guard routes[route].leader == node, !routes[route].isFixed, routes[route].replicas.count > 1 else {
            return routes[route].leader != Route.unknown && routes[route].leader != node
        }
        // A retry costs a leader a duplicate check against its log, so a busy leader does not get it twice. But the
        // leader may be partitioned from its peers. So one request at a time goes to another replica.
        guard now - routes[route].doubtedAt >= configuration.resendAfter else { return false }
        routes[route].doubtedAt = now
        forgetLeader(of: route, node)
        return true
    }

    /// Finds the nodes that are silent although something is due from them: a hello, a reply, or the beat of a feed.
    private mutating func watchConnections(_ now: MonotonicTime, _ out: inout ClientOutput) {
        for at in streams.indices {
            guard let index = streams[at].connection else { continue }
            if hasSilentFeed(streams[at], on: connections[index], now) { drop(index, now, &out) }
        }
        for index in connections.indices {
            switch connections[index].phase {
            case .idle: if configuration.keepAllConnected { want(index, now, &out) }
            case .connecting: watchOpening(index, now, &out)
            case _ where nodes[connections[index].node].isAbsent: drop(index, now, &out)
            case .handshaking:
                if now - connections[index].lastProgress > configuration.giveUpSilent + connections[index].roundTrip {
                    drop(index, now, &out)
                } else {
                    watchOpening(index, now, &out)
                }
            case .ready, .draining:
                let silent = now - connections[index].lastProgress
                guard connections[index].inflight > 0 || connections[index].isSuspect else {
                    // A newcomer gets no requests. So only a new hello shows that it has joined after a power cut.
                    if silent > configuration.giveUpSilent, nodes[connections[index].node].isNewcomer {
                        drop(index, now, &out)
                    }
                    continue
                }
                let node = connections[index].node
                let began = connections[index].lastProgress
                let expected = nodes[node].pauses.expected(since: began, silence: configuration.silence, now: now)
                let pause = nodes[node].isMissed ? .zero : expected
                let timeout = max(configuration.silence + nodes[node].distance, pause * 2)
                // Only the quorum may be slow. Its replies would be lost with the connection, again and again.
                if silent * 2 > configuration.giveUpSilent,
                    connections[index].pingedAt < connections[index].lastProgress
                {
                    ping(on: index, now)
                }
                if silent > configuration.giveUpSilent + connections[index].roundTrip * 2 {
                    drop(index, now, &out)
                } else if silent > timeout, !connections[index].isSuspect {
                    connections[index].isSuspect = true
                    // If the node replies on another connection, only this one is stuck.
                    if now - nodes[node].lastHeard > timeout { suspect(node: node, now, &out) }
                }
            }
        }
    }

    /// A node sends something for each subscription every second. If its peers miss it too, a bank must not wait that
    /// long, or its authorisation requests time out. An idle connection to such a node still looks ready, so a feed may
    /// move there later.
    private func hasSilentFeed(_ stream: FeedStream, on connection: Connection, _ now: MonotonicTime) -> Bool {
        let node = nodes[connection.node]
        if node.isMissed, stream.subscribedAt < node.missedAt { return true }
        let timeout = node.isMissed ? configuration.silence + node.distance : configuration.silentFeed
        return now - connection.lastProgress > timeout + connection.roundTrip
    }

    /// A machine without power does not refuse a connection, so only time shows that it will not open. The client then
    /// asks other replicas for the leader. The attempt goes on meanwhile, because the node may only be far away.
    private mutating func watchOpening(_ index: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let node = connections[index].node
        let heardAt = nodes[node].lastHeard
        guard !nodes[node].isSuspect, now - max(connections[index].lastProgress, heardAt) > configuration.silence
        else { return }
        if nodes[node].pingedAt > heardAt {
            let isOverdue = now - nodes[node].pingedAt > configuration.silence + nodes[node].distance
            if isOverdue { suspect(node: node, now, &out) }
        } else if let idle = connections.firstIndex(where: { $0.node == node && $0.phase == .ready }) {
            // Only handshakes may be slow. A suspicion would stop the open connections too, so the node is asked first.
            ping(on: idle, now)
            nodes[node].pingedAt = now
        } else {
            // The node stays the leader of its routes until a probe can go elsewhere: all nodes may be as slow.
            nodes[node].isSuspect = true
        }
    }

    mutating func ping(on index: Int, _ now: MonotonicTime) {
        ClusterRequest().encode(request: MapWatch.request, into: &outputs[index])
        markDirty(index)
        connections[index].pingedAt = now
    }

    /// The node is silent although replies are due. Its requests stay with it until another node turns out to lead.
    private mutating func suspect(node: Int, _ now: MonotonicTime, _ out: inout ClientOutput) {
        guard !nodes[node].isSuspect else { return }
        nodes[node].isSuspect = true
        for other in connections.indices where connections[other].node == node && !connections[other].isSuspect {
            guard connections[other].isOpen else { continue }
            connections[other].isSuspect = true
            connections[other].lastProgress = now
        }
        forgetLeader(node)
        let probes = routes.map(\.probe)
        let isLedElsewhere = routes.map { $0.leader != Route.unknown && !$0.isFixed }
        for slot in slab.entries.indices.reversed() where slab.entries[slot].state == .sent {
            guard connections[Int(slab.entries[slot].connection)].node == node else { continue }
            let route = Int(slab.entries[slot].route)
            if probes[route] == Int32(slot) || isLedElsewhere[route] { takeBack(Int32(slot), &out) }
        }
    }

    /// If all requests of a route without a leader are stuck on suspected connections, one request becomes the probe.
    private mutating func probeSilentLeaders(_ now: MonotonicTime, _ out: inout ClientOutput) {
        guard connections.contains(where: { $0.isSuspect }) else { return }
        // An idle route may lack a leader for long, and must not make every tick scan all requests.
        var needsProbe = routes.map {
            $0.leader == Route.unknown && $0.probe == Pending.none && $0.waiting == 0 && $0.inflight > 0
                && now >= $0.holdUntil
        }
        guard needsProbe.contains(true) else { return }
        for slot in slab.entries.indices where slab.entries[slot].state == .sent {
            let route = Int(slab.entries[slot].route)
            guard needsProbe[route], connections[Int(slab.entries[slot].connection)].isSuspect else { continue }
            needsProbe[route] = false
            takeBack(Int32(slot), &out)
        }
    }

    // MARK: - Ends

    /// The deadline has passed. If no leader can have logged the request, it is certain that nothing was decided.
    private mutating func expire(_ slot: Int32, _ out: inout ClientOutput) {
        let entry = slab.entries[Int(slot)]
        if entry.state == .sent || entry.inDoubt || entry.mayBeLogged {
            end(slot, .unknown, &out)
        } else if let node = fullNode(of: Int(entry.route), identity: Int(entry.identity)) {
            guard entry.type != .submit else { return end(slot, .refused(.tooManyConnections), &out) }
            let message = "too many connections to node \(node): close some that use this certificate"
            end(slot, call: .refused(Refusal(.tooManyConnections, message: message)), &out)
        } else {
            end(slot, .refused(entry.lastRefusal ?? .unavailable), &out)
        }
    }

    /// Ends all records of a request with the same result.
    mutating func end(_ slot: Int32, _ result: RecordResult, _ out: inout ClientOutput) {
        let index = Int(slot)
        guard slab.entries[index].type == .submit else {
            if case .refused(let code) = result {
                let route = Int(slab.entries[index].route)
                if let refusal = mismatch(of: route) { return end(slot, call: .refused(refusal), &out) }
                let shard = ShardID(UInt16(truncatingIfNeeded: route))
                let node = nodes[routes[route].replicas[0]]
                let silence =
                    node.isNewcomer
                    ? "node \(node.site.id) has not joined the cluster yet" : "no reply from node \(node.site.id)"
                // Without any reply, the client cannot know whether there is a leader.
                let reason = slab.entries[index].lastRefusal == nil ? "no reply from any node" : code.reason
                let message =
                    routes[route].isFixed
                    ? silence : reason + (shard.isDirectory ? " in the directory" : " in shard \(shard)")
                return end(slot, call: .refused(Refusal(code, shard: shard, message: message)), &out)
            }
            return end(slot, call: .unknown, &out)
        }
        for record in 0..<Int(slab.entries[index].count) {
            out.completions.append(slab.completion(index, record, result))
        }
        release(slot)
    }

    mutating func end(_ slot: Int32, call result: CallResult, _ out: inout ClientOutput) {
        out.calls.append(CallCompletion(token: slab.entries[Int(slot)].token, result: result))
        release(slot)
    }

    /// Removes a request from every list and frees its slot.
    @inline(__always)
    mutating func release(_ slot: Int32) {
        switch slab.entries[Int(slot)].state {
        case .free: preconditionFailure("a request ends once")
        case .held, .parked: break
        case .sent: unsend(slot)
        case .waiting: dequeue(slot)
        case .queued: leaveQueue(slot)
        }
        if case let count = slab.entries[Int(slot)].admitted, count > 0 {
            admissions[Int(slab.entries[Int(slot)].route)].end(Int(count))
        }
        endProbe(slot)
        wheel.clear(slot, &slab.entries)
        slab.release(slot)
    }
}

extension RecordResult {
    @inline(__always)
    init(_ decision: Decision) {
        switch decision.status {
        case .decided, .duplicate: self = .decided(decision)
        case .idConflict: self = .conflict(decision)
        case .chooseAnotherSequence: self = .refused(.chooseAnotherSequence)
        // These are not statuses of a submit, or they come from a later version. The caller has to query the id.
        case .notFound, .needsDuplicateCheck, nil: self = .unknown
        case .expired: self = .expired
        }
    }
}
