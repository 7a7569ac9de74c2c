import SuanpanClearingModel
import SuanpanWire

extension ClientCore {
    /// Submits one instruction. Its result is a completion with this token and position 0.
    ///
    /// - Parameters:
    ///   - identity: the certificate with which to send it.
    ///   - deadline: when to stop waiting. The result may then be `unknown`.
    /// - Returns: `false` if `maximumPending` requests are pending. The instruction was then not accepted.
    package mutating func submit(
        _ instruction: Instruction, identity: Int = 0, deadline: MonotonicTime, token: UInt64, now: MonotonicTime,
        _ out: inout ClientOutput
    ) -> Bool {
        let route = Int(topology.slots.route(instruction.id).rawValue)
        guard let slot = begin(identity: identity, route: route, token: token, deadline: deadline, now) else {
            return false
        }
        slab.records[Int(slot)] = instruction
        slab.entries[Int(slot)].id = instruction.id
        offer(slot, isNewWork: instruction.isNewWork, now, &out)
        return true
    }

    /// Submits many instructions, divided by shard. Each result has this token and the instruction's position.
    ///
    /// - Returns: the number of accepted instructions, counted from the first one. It is smaller than the total only if
    ///   `maximumPending` is reached.
    package mutating func submit(
        _ instructions: UnsafeBufferPointer<Instruction>, identity: Int = 0, deadline: MonotonicTime, token: UInt64,
        now: MonotonicTime, _ out: inout ClientOutput
    ) -> Int {
        guard !instructions.isEmpty else { return 0 }
        var taken = 0
        while taken < instructions.count {
            let shard = topology.slots.route(instructions[taken].id)
            let route = Int(shard.rawValue)
            if openBatch[route] == Pending.none {
                guard let slot = begin(identity: identity, route: route, token: token, deadline: deadline, now) else {
                    break
                }
                slab.beginBatch(slot)
                openBatch[route] = slot
                touchedRoutes.append(Int32(route))
            }
            // Neighbours are often for the same shard, and are then copied together.
            let slot = Int(openBatch[route])
            let limit = min(instructions.count, taken + Limits.maximumRecords - slab.batches[slot].records.count)
            var end = taken + 1
            while end < limit, topology.slots.route(instructions[end].id) == shard { end += 1 }
            slab.batches[slot].append(taken..<end, of: instructions)
            taken = end
            if slab.batches[slot].records.count == Limits.maximumRecords { close(batchOf: Int32(route), now, &out) }
        }
        for route in touchedRoutes { close(batchOf: route, now, &out) }
        touchedRoutes.removeAll(keepingCapacity: true)
        return taken
    }

    /// Sends a request to its target. Its result is a `CallCompletion` with this token.
    ///
    /// - Parameter repeatable: whether the client sends it again if it does not know whether the first one arrived.
    /// - Returns: `false` if `maximumPending` requests are pending, or if the target cannot exist.
    package mutating func call<R: Request>(
        _ request: R, identity: Int = 0, repeatable: Bool = R.isIdempotent, deadline: MonotonicTime, token: UInt64,
        now: MonotonicTime, _ out: inout ClientOutput
    ) -> Bool {
        var body = WireWriter()
        request.encode(into: &body)
        precondition(body.count + FrameHeader.size <= Limits.maximumFrameBytes, "frame too long")
        let route: Int
        switch request.target(topology.slots) {
        // The directory's route tries one replica after the other.
        case .anyNode: route = Int(ShardID.directory.rawValue)
        case .leader(let shard):
            guard shard.rawValue < topology.placements.count else { return false }
            route = Int(shard.rawValue)
        case .node(let node):
            guard node != .zero else { return false }
            let position = place(node)
            if nodes[position].isAbsent { doubtMap(now) }
            route = topology.placements.count + position
        }
        guard let slot = begin(identity: identity, route: route, token: token, deadline: deadline, now) else {
            return false
        }
        slab.entries[Int(slot)].type = R.frameType
        slab.entries[Int(slot)].replyType = R.Reply.frameType
        slab.entries[Int(slot)].isBatch = true
        slab.entries[Int(slot)].repeatable = repeatable
        slab.entries[Int(slot)].bytes = Int32(FrameHeader.size + body.count)
        slab.batches[Int(slot)].body = body.take()
        dispatch(slot, now, &out)
        return true
    }

    /// Returns the slot of a new request, whose timer runs; `nil` if `maximumPending` requests are pending.
    private mutating func begin(
        identity: Int, route: Int, token: UInt64, deadline: MonotonicTime, _ now: MonotonicTime
    ) -> Int32? {
        precondition(identity >= 0 && identity < identityCount, "an identity of this client")
        let request = Pending(
            identity: Int32(identity), route: Int32(route), token: token, deadline: deadline, offeredAt: now)
        guard let slot = slab.insert(request) else { return nil }
        wheel.set(slot, due: min(deadline, now + configuration.resendAfter), &slab.entries)
        return slot
    }

    private mutating func close(batchOf route: Int32, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let slot = openBatch[Int(route)]
        guard slot != Pending.none else { return }
        openBatch[Int(route)] = Pending.none
        let index = Int(slot)
        let count = slab.batches[index].records.count
        slab.entries[index].count = Int32(count)
        slab.entries[index].bytes = Int32(FrameHeader.size + 8 + count * Instruction.size)
        // The order within a request may matter. So a request with both authorisation responses and new payments is not
        // split, and bypasses admission.
        let isNewWork =
            slab.batches[index].records.contains(where: \.isNewWork)
            && !slab.batches[index].records.contains { $0.act?.isEnd == true }
        offer(slot, isNewWork: isNewWork, now, &out)
    }

    // MARK: - Sending

    /// Sends a new request at once if nothing waits before it; otherwise puts it into its lane.
    @inline(__always)
    mutating func dispatch(_ slot: Int32, _ now: MonotonicTime, _ out: inout ClientOutput) {
        let identity = slab.entries[Int(slot)].identity
        let route = slab.entries[Int(slot)].route
        let lane = laneIndex(identity, route)
        if lanes[lane].isEmpty, now >= routes[Int(route)].holdUntil, routes[Int(route)].leader != Route.unknown,
            routes[Int(route)].inflight < configuration.maximumInflightOfShard,
            let connection = room(identity: Int(identity), node: routes[Int(route)].leader)
        {
            send(slot, on: connection, now)
            return
        }
        enqueue(slot, front: false)
        if lanes[lane].head == slot { pump(Int(route), now, &out) }
    }

    mutating func enqueue(_ slot: Int32, front: Bool) {
        let index = Int(slot)
        let lane = laneIndex(slab.entries[index].identity, slab.entries[index].route)
        slab.entries[index].state = .waiting
        slab.entries[index].connection = Pending.none
        if front { lanes[lane].pushFront(slot, &slab.entries) } else { lanes[lane].pushBack(slot, &slab.entries) }
        routes[Int(slab.entries[index].route)].waiting += 1
        waitingRequests += 1
    }

    mutating func dequeue(_ slot: Int32) {
        let lane = laneIndex(slab.entries[Int(slot)].identity, slab.entries[Int(slot)].route)
        lanes[lane].remove(slot, &slab.entries)
        slab.entries[Int(slot)].state = .held
        routes[Int(slab.entries[Int(slot)].route)].waiting -= 1
        waitingRequests -= 1
    }

    /// A ready connection of this identity to the node that has room for another request.
    ///
    /// `mutating` only so that `self` is passed by reference. A plain method is inlined and copies the whole struct.
    @inline(__always)
    mutating func room(identity: Int, node: Int) -> Int? {
        let bundle = bundles[identity &+ node &* identityCount]
        let width = bundle.count
        for step in 0..<width {
            let index = bundle.lowerBound + (width == 1 ? 0 : (rotation + step) % width)
            if connections[index].phase == .ready, !connections[index].isSuspect,
                connections[index].inflight < configuration.maximumInflightRequests,
                connections[index].inflightBytes < configuration.maximumInflightBytes
            {
                return index
            }
        }
        return nil
    }

    /// Writes the request's frame into the output of the connection.
    @inline(__always)
    mutating func send(_ slot: Int32, on connection: Int, _ now: MonotonicTime) {
        let index = Int(slot)
        let request = slab.requestID(slot)
        let shard = ShardID(UInt16(truncatingIfNeeded: slab.entries[index].route))
        switch slab.entries[index].type {
        case .submit where !slab.entries[index].isBatch:
            Submit.encode(request: request, shard: shard, slab.records[index], into: &outputs[connection])
        case .submit:
            Submit.encode(request: request, shard: shard, slab.batches[index].records, into: &outputs[connection])
        case let type:
            let body = slab.batches[index].body
            outputs[connection].frameHeader(length: FrameHeader.size + body.count, type: type, request: request)
            body.withUnsafeBytes { outputs[connection].raw($0) }
        }
        slab.entries[index].state = .sent
        slab.entries[index].connection = Int32(connection)
        slab.entries[index].sentAt = now
        if connections[connection].inflight == 0 { connections[connection].lastProgress = now }
        connections[connection].inflight += 1
        routes[Int(slab.entries[index].route)].inflight += 1
        connections[connection].inflightBytes += Int(slab.entries[index].bytes)
        markDirty(connection)
    }

    /// Removes a request from the requests in flight.
    @inline(__always)
    mutating func unsend(_ slot: Int32) {
        let connection = Int(slab.entries[Int(slot)].connection)
        slab.entries[Int(slot)].state = .held
        connections[connection].inflight -= 1
        routes[Int(slab.entries[Int(slot)].route)].inflight -= 1
        connections[connection].inflightBytes -= Int(slab.entries[Int(slot)].bytes)
    }
}
