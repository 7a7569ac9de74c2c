import SuanpanClearingModel
import SuanpanEngine
import SuanpanWire

/// The connection that the second node opens to the first one. Both nodes dial, so each pair has two of these. A
/// node dials only the nodes of its own map.
struct PeerLink {
    var first: Int
    var second: Int
    /// The wire that the second node regards as open.
    var wire: Int?
    var attempt = 0
    var failures: UInt64 = 0
    var upSince: UInt64 = 0
    var isWaiting = false
}

/// Connections and the bytes on them.
extension World {
    // MARK: Peers

    func redial(_ index: Int, after pause: UInt64) {
        guard !links[index].isWaiting else { return }
        links[index].isWaiting = true
        queue.push(.dial(link: index), at: now + pause)
    }

    private func redialLater(_ index: Int) {
        let full = min(UInt64(10_000) << min(links[index].failures, 16), 500_000)
        links[index].failures += 1
        redial(index, after: full / 2 + networkRandom.below(full / 2 + 1))
    }

    func dial(_ index: Int) {
        links[index].isWaiting = false
        let link = links[index]
        guard let caller = machines[link.second].engine, link.wire == nil else { return }
        let called = machines[link.first].node
        // A handshake that is still under way ends here, also one of the node's last process.
        links[index].attempt += 1
        if caller.isConnected(to: called) || caller.isDropped || caller.map.topology.node(called) == nil {
            links[index].failures = 0
            return redial(index, after: 500_000)
        }
        if network.isPartitioned(link.first, link.second) {
            // Nobody answers, so the attempt times out.
            links[index].isWaiting = true
            return queue.push(.dial(link: index), at: now + 1_000_000)
        }
        guard machines[link.first].isUp else { return redialLater(index) }
        let at = now + 3 * latency(link.second, link.first)
        queue.push(.established(link: index, attempt: links[index].attempt), at: at)
    }

    func established(_ index: Int, _ attempt: Int) {
        let link = links[index]
        let first = machines[link.first]
        let second = machines[link.second]
        guard link.attempt == attempt, link.wire == nil, let caller = second.engine else { return }
        guard now >= first.pausedUntil, !network.isPartitioned(link.first, link.second),
            let atFirst = first.accept(Authority(roles: [.node(second.node)]), at: now)
        else { return redialLater(index) }
        let atSecond = caller.opened(
            authority: Authority(roles: [.node(first.node)]), dialled: first.node, now: monotonic(second))
        links[index].wire = addWire(.node(link.first, atFirst), .node(link.second, atSecond))
        links[index].upSince = now
        trace.add(.opened, at: now, node: link.second, UInt64(link.first))
        scheduleIteration(first)
        scheduleIteration(second)
    }

    // MARK: Wires

    func addWire(_ first: SimulatedWire.End, _ second: SimulatedWire.End) -> Int {
        let number = wires.count
        let sides = [first, second].enumerated().map { side, end -> SimulatedWire.Side in
            switch end {
            case .node(let position, let id):
                machines[position].wires.append((id, number, side))
                trace.mix(UInt64(position))
                trace.mix(id.rawValue)
                return SimulatedWire.Side(end, place: position)
            case .client(let client, _): return SimulatedWire.Side(end, place: machines.count + client)
            case .command: return SimulatedWire.Side(end, place: officePlace)
            }
        }
        wires.append(SimulatedWire(number: number, sides: sides))
        wires[number]?.epoch = machines[sides[0].place].engine?.map.epoch ?? .last
        return number
    }

    func latency(_ from: Int, _ to: Int) -> UInt64 {
        var microseconds = parameters.latency + networkRandom.below(parameters.jitter + 1)
        if case let interval = network[from, to].lossInterval, networkRandom.oneIn(interval) {
            microseconds += SimulatedWire.retransmission
            if interval == SimulatedNetwork.Way.usualLossInterval, max(from, to) < machines.count { stalledAt = now }
        }
        return microseconds + network[from, to].delay
    }

    func send(_ parts: [OutputQueue.Part], from machine: Machine, on id: ConnectionID) {
        guard !parts.isEmpty, let (wire, side) = wire(of: machine, id) else { return }
        push(.parts(parts), on: wire, to: 1 - side)
        if case .client = wire.sides[1 - side].end { machine.engine?.unsent(wire.sides[1 - side].bytes, on: id) }
    }

    /// Reports to a node how many bytes still wait for its slow subscribers, as `ClearingNode` does in each tick.
    func noteSlowReaders(of machine: Machine) {
        guard let engine = machine.engine else { return }
        for id in engine.slowReaders { engine.unsent(wire(of: machine, id)?.0.sides[1].bytes ?? 0, on: id) }
    }

    func measureLinks(of machine: Machine, all: Bool) {
        machine.engine?.measureLinks(all: all) { wire(of: machine, $0).map(unsentBytes) ?? 0 }
    }

    /// Output that has not reached the client's machine. What a deaf client does not read has reached it.
    func undeliveredBytes(of machine: Machine, on id: ConnectionID) -> Int {
        guard let (wire, side) = wire(of: machine, id), case let to = wire.sides[1 - side] else { return 0 }
        let isBlocked = network.isPartitioned(machine.position, to.place)
        return to.packets.reversed().lazy.prefix { [now] in isBlocked || $0.time > now }.reduce(0) {
            $0 + $1.packet.count
        }
    }

    /// Bytes that wait in the socket of one side. A blocked path takes nothing, because nothing is acknowledged.
    private func unsentBytes(on wire: SimulatedWire, of side: Int) -> Int {
        let to = wire.sides[1 - side]
        let isBlocked = network.isBlocked(wire.sides[side].place, to.place)
        return to.packets.reversed().lazy.prefix { [now] in isBlocked || $0.leaves > now }
            .reduce(0) { $0 + $1.packet.count }
    }

    /// A reset, or the end of the process, destroys what a node has not sent yet.
    func discardUnsent(on id: ConnectionID, of machine: Machine) {
        guard let (wire, side) = wire(of: machine, id), case let to = wire.sides[1 - side], case .node = to.end
        else { return }
        while let last = to.packets.last, last.leaves > now { to.packets.removeLast() }
        to.lineIsFree = now
        to.last = to.packets.last?.time ?? now
    }

    /// A node closes a connection after its output has left.
    func close(_ id: ConnectionID, of machine: Machine) {
        guard machine.isUp else { return }
        if let (wire, side) = wire(of: machine, id) { endSide(side, of: wire) }
        machine.closed(id, at: now)
        scheduleIteration(machine)
    }

    private func wire(of machine: Machine, _ id: ConnectionID) -> (SimulatedWire, side: Int)? {
        guard let known = machine.wires.last(where: { $0.connection == id }), let wire = wires[known.wire] else {
            return nil
        }
        return (wire, known.side)
    }

    func push(_ packet: SimulatedWire.Packet, on wire: SimulatedWire, to side: Int) {
        let to = wire.sides[side]
        let from = wire.sides[1 - side].place
        func append(_ packet: SimulatedWire.Packet, sending: UInt64) {
            to.lineIsFree = max(to.lineIsFree, now) + sending
            to.last = max(to.last + 1, to.lineIsFree + latency(from, to.place))
            to.packets.append((to.lineIsFree, to.last, packet))
        }
        if let bandwidth = network[from, to.place].bandwidth {
            for piece in packet.pieces { append(piece, sending: UInt64(piece.count) * 1_000_000 / bandwidth) }
            let time = UInt64(packet.largestSlab) * 1_000_000 / bandwidth
            if time > to.largestFrame.time || to.largestFrame.leaves <= now { to.largestFrame = (time, to.lineIsFree) }
        } else {
            append(packet, sending: 0)
        }
        if case .client = to.end, case .parts(let parts) = packet { waits(parts, on: wire) }
        scheduleArrival(wire, to: side)
    }

    /// Counts the bytes that wait for a client. If the client does not read, the node stops reading requests from it.
    /// Then the node may only answer requests that it has already read.
    private func waits(_ parts: [OutputQueue.Part], on wire: SimulatedWire) {
        let node = wire.sides[0].place
        let client = wire.sides[1]
        let count = parts.reduce(0) { $0 + $1.count }
        client.bytes += count
        guard network.isDeaf(client.place), client.isOpen, let engine = machines[node].engine else { return }
        if clients[client.place - machines.count].listener != nil { return waitsForSubscriber(client.bytes) }
        if wire.isLimited {
            wire.owedBytes -= count
            if wire.owedBytes < 0 {
                fail(
                    "BoundedMemory", BoundedMemory.rule,
                    "\(client.bytes) bytes wait for a client that does not read, more than it asked for before")
            }
        } else if client.bytes > SimulatedWire.queueLimit {
            wire.isLimited = true
            let resources = engine.inspectResources()
            // The additional reply leaves room for a closing frame.
            let answer = SimulatedWire.answerBytes(windows: parameters.hasSettlement ? Limits.unsettledWindows : 1)
            wire.owedBytes = (resources.connectionRequests + resources.postponedRefusals + 1) * answer
            strikes(.slowReader)
            trace.add(.notice, at: now, node: node, 0, "reads no more from client \(client.place - machines.count)")
        }
    }

    /// A subscriber gets nothing more while a window of bytes waits for it. The last frame may exceed the window.
    private func waitsForSubscriber(_ bytes: Int) {
        if bytes > parameters.feedWindow { strikes(.slowReader) }
        let largest = parameters.feedWindow + FeedFrame.maximumLines * PaymentNotification.size + 4_096
        if bytes > largest {
            fail("BoundedMemory", BoundedMemory.rule, "\(bytes) bytes wait for a subscriber that does not read")
        }
    }

    /// A client has read something. Its node reads again when half of the limit is free.
    private func read(_ packet: SimulatedWire.Packet, on wire: SimulatedWire) {
        wire.sides[1].bytes -= packet.count
        guard wire.isLimited, wire.sides[1].bytes <= SimulatedWire.queueLimit / 2 else { return }
        wire.isLimited = false
        scheduleArrival(wire, to: 0)
    }

    private func scheduleArrival(_ wire: SimulatedWire, to side: Int) {
        let to = wire.sides[side]
        guard !to.isScheduled, let first = to.packets.first else { return }
        to.isScheduled = true
        queue.push(.arrival(wire: wire.number, side: side), at: max(now, first.time))
    }

    /// One side closes its end. The other side learns of it if the network allows that.
    func endSide(_ side: Int, of wire: SimulatedWire, silently: Bool = false) {
        guard wire.sides[side].isOpen else { return }
        wire.sides[side].isOpen = false
        for index in links.indices where links[index].wire == wire.number && side == 1 {
            links[index].wire = nil
            if now >= links[index].upSince + 2_000_000 { links[index].failures = 0 }
            redialLater(index)
        }
        if !silently { push(.end, on: wire, to: 1 - side) }
        guard !wire.sides[1 - side].isOpen else { return }
        wires[wire.number] = nil
        for case .node(let position, _) in wire.sides.map(\.end) {
            machines[position].wires.removeAll { $0.wire == wire.number }
        }
    }

    // MARK: Arrival

    func arrived(_ number: Int, to side: Int) {
        guard let wire = wires[number] else { return }
        let from = wire.sides[1 - side]
        let to = wire.sides[side]
        to.isScheduled = false
        // Blocked packets wait. `kickWires` continues when the path is free again.
        if network.isBlocked(from.place, to.place) { return }
        // Packets also wait if their reader does not read, as long as both ends are open.
        if from.isOpen, to.isOpen, network.isDeaf(to.place) || side == 0 && wire.isLimited { return }
        if to.place < machines.count, now < machines[to.place].resumesAt {
            to.isScheduled = true
            return queue.push(.arrival(wire: number, side: side), at: machines[to.place].resumesAt)
        }
        while wires[number] != nil, let next = to.packets.first, next.time <= now {
            to.packets.removeFirst()
            if case .client = to.end { read(next.packet, on: wire) }
            deliver(next.packet, on: wire, to: side)
        }
        if wires[number] != nil { scheduleArrival(wire, to: side) }
    }

    private func deliver(_ packet: SimulatedWire.Packet, on wire: SimulatedWire, to side: Int) {
        let to = wire.sides[side]
        switch packet {
        case .parts where !to.isOpen:
            // The kernel does not know this connection any more, so it answers with a reset.
            if isUp(to.place) { push(.end, on: wire, to: 1 - side) }
        case .parts(let parts):
            let from = wire.sides[1 - side].place
            if parameters.spares > 0, max(from, to.place) < machines.count {
                checker.heard(machines[from].node, by: machines[to.place].node)
            }
            deliver(parts, on: wire, to: to.end)
        case .end: if to.isOpen { lose(side, of: wire, byReset: false) }
        }
    }

    private func deliver(_ parts: [OutputQueue.Part], on wire: SimulatedWire, to end: SimulatedWire.End) {
        switch end {
        case .node(let position, let id):
            let machine = machines[position]
            guard machine.isUp else { return }
            for part in parts {
                trace.add(.received, at: now, node: position, part.checksum)
                feed(part) { machine.received($0, on: id, at: now) }
            }
            scheduleIteration(machine)
        case .client(let number, let connection):
            for part in parts {
                trace.add(.clientReceived, at: now, node: number, part.checksum)
                feed(part) { clients[number].received($0, on: connection, from: wire.epoch, in: self) }
            }
        case .command(let command): for part in parts { feed(part) { command.received($0, in: self) } }
        }
    }

    /// Delivers the bytes in one piece, or sometimes in two.
    private func feed(_ part: OutputQueue.Part, _ body: (UnsafeRawBufferPointer) -> Void) {
        func split(_ raw: UnsafeRawBufferPointer) {
            guard raw.count > 1, networkRandom.oneIn(16) else { return body(raw) }
            let cut = 1 + Int(networkRandom.below(UInt64(raw.count - 1)))
            body(UnsafeRawBufferPointer(rebasing: raw[..<cut]))
            body(UnsafeRawBufferPointer(rebasing: raw[cut...]))
        }
        part.withUnsafeBytes(split)
    }

    /// One side learns that the connection is lost.
    private func lose(_ side: Int, of wire: SimulatedWire, byReset: Bool) {
        endSide(side, of: wire, silently: true)
        switch wire.sides[side].end {
        case .node(let position, let id):
            let machine = machines[position]
            trace.add(.closed, at: now, node: position, byReset ? 1 : 0)
            machine.closed(id, at: now)
            scheduleIteration(machine)
        case .client(let number, let connection): clients[number].closed(connection, wire: wire.number, in: self)
        case .command(let command): command.ended(in: self)
        }
    }

    // MARK: Faults

    /// Continues the delivery of packets that were blocked.
    func kickWires() {
        for case let wire? in wires {
            scheduleArrival(wire, to: 1)
            scheduleArrival(wire, to: 0)
        }
    }

    /// Resets a connection at both ends. With `halfOpen` only one end notices the reset; the other end notices when it
    /// sends.
    /// - Returns: whether an end was open and noticed the reset.
    @discardableResult
    func reset(_ wire: SimulatedWire, halfOpen: Bool) -> Bool {
        let sides = halfOpen ? [networkRandom.oneIn(2) ? 0 : 1] : [0, 1]
        let open = sides.filter { wire.sides[$0].isOpen }
        for side in open { lose(side, of: wire, byReset: true) }
        return !open.isEmpty
    }
}
