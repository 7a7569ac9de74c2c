import Foundation
import NIOCore
import SuanpanClearingModel
import SuanpanEngine
import SuanpanText
import SuanpanWire

/// Injected faults, and emulated latency between cities.
///
///     faults.json at the start, then leases ──▶ link gates, clients, disk gate, clock ──▶ status
extension ClearingNode {
    /// Applies `faults.json`. These faults last until a lease replaces them.
    func readFaults() {
        do {
            if let new = try configuration.faults() { carryOut(new) }
        } catch {
            log.write(.faultsUnreadable, ["error": "\(error)"])
        }
    }

    /// Applies the faults of an operator. They end unless the lease is renewed in time.
    func take(_ new: FaultLease) throws(Declined) {
        if lease?.owner == new.owner {
            // An older revision is ignored: it arrived late, on a connection that its sender has given up.
            guard new.faults.revision >= faults.revision else { return }
        } else if lease != nil, !faults.texts.isEmpty {
            throw Declined(why: "another command injects faults now: wait until 10 s after its end")
        }
        lease?.timer.cancel()
        let time = TimeAmount.milliseconds(Int64(min(new.milliseconds, FaultLease.longestMilliseconds)))
        let node = NIOLoopBound(self, eventLoop: loop)
        lease = (new.owner, loop.scheduleTask(in: time) { node.value.endLease() })
        carryOut(new.faults)
    }

    private func endLease() {
        var none = NodeFaults()
        none.revision = faults.revision
        carryOut(none)
    }

    private func carryOut(_ new: NodeFaults) {
        let old = faults
        guard new != old else { return }
        faults = new
        clock.wallOffset = new.clockMicroseconds
        if new.disk != old.disk { diskGate?.set(new.disk) }
        // Only connections to clients have no gate yet.
        if new.affectsClients { for id in connections.keys where gates[id] == nil { makeGate(for: id) } }
        for (id, gate) in gates { setWays(of: gate, on: id) }
        let before = old.texts
        let after = new.texts
        guard before != after else { return }
        let begun = after.filter { !before.contains($0) }.joined(separator: "; ")
        let ended = before.filter { !after.contains($0) }.joined(separator: "; ")
        log.write(.faultsChanged, ["injected": "\(begun)", "healed": "\(ended)"])
    }

    /// What the faults have done since the start; `nil` if this node takes none.
    var faultStatus: NodeFaultReport? {
        guard let diskGate else { return nil }
        var report = faultReport
        report.revision = faults.revision
        for gate in gates.values { gate.add(to: &report) }
        report.delayedOperations = diskGate.delayedOperations
        report.failedOperations = diskGate.failedOperations
        return report
    }

    // MARK: Gates

    /// Gives a new connection its gate, if it needs one: links to other nodes if this node takes faults or the other
    /// one is far away, and clients during a fault of theirs. Operators get none: they watch faults, and end them.
    ///
    /// - Parameter peer: the other node; `nil` = a client.
    func makeGate(for id: ConnectionID, to peer: NodeID? = nil) {
        let distance = peer.map { engine.map.topology.distance(from: configuration.node, to: $0) } ?? .zero
        if let gate = gates[id] {
            gate.distance = distance
            return
        }
        guard peer == nil ? faults.affectsClients : configuration.faultsFile != nil || distance > .zero else {
            return
        }
        if peer == nil, connections[id]?.peer?.authority(in: cluster).operatorName != nil { return }
        let gate = LinkGate(to: peer, distance: distance)
        gates[id] = gate
        setWays(of: gate, on: id)
    }

    func removeGate(of id: ConnectionID) { gates.removeValue(forKey: id)?.add(to: &faultReport) }

    private func setWays(of gate: LinkGate, on id: ConnectionID) {
        let link = faults.link(to: gate.peer)
        gate.set(incoming: link.incoming, outgoing: link.outgoing, now: clock.monotonic)
        attend(to: gate, on: id)
    }

    /// Applies injected network faults to received bytes. Returns the bytes that are not held back.
    func throughGate(_ bytes: UnsafeRawBufferPointer, from id: ConnectionID) -> UnsafeRawBufferPointer {
        guard let gate = gates[id] else { return bytes }
        defer { attend(to: gate, on: id) }
        return gate.receive(bytes, now: clock.monotonic)
    }

    /// Takes output of the engine for a connection. Returns what may leave now.
    func throughGate(_ parts: [OutputQueue.Part], to id: ConnectionID) -> [OutputQueue.Part] {
        guard let gate = gates[id] else { return parts }
        defer { attend(to: gate, on: id) }
        if gate.peer == nil, faults.link(to: nil).outgoing.bytesPerSecond != nil {
            // All clients share one queue, as on a narrow uplink.
            gate.lineIsFree = gates.values.lazy.filter { $0.peer == nil }.map(\.lineIsFree).max() ?? .zero
        }
        return gate.send(parts, now: clock.monotonic)
    }

    /// Closes a connection when everything has left that waits for it. The last frame may say why it closes.
    func closeConnection(_ id: ConnectionID) {
        guard let connection = connections[id] else { return }
        if let gate = gates[id] { connection.send(gate.release(now: MonotonicTime(.max)).sent) }
        connection.close()
    }

    /// Resets the connection if its gate requires it. Otherwise schedules the release of what waits there.
    private func attend(to gate: LinkGate, on id: ConnectionID) {
        if !gate.isBroken { return awaitRelease(of: gate) }
        // The abort is deferred, because the connection's TLS session may be in the middle of a call.
        let node = NIOLoopBound(self, eventLoop: loop)
        loop.execute { node.value.connections[id]?.abort(reset: true) }
    }

    // MARK: What waits in gates

    /// Time between two releases. So thousands of delayed frames wake the loop only a few times in a millisecond.
    private static let releaseInterval = MonotonicTime.Span(nanoseconds: 250_000)

    /// Sets the timer for the next release, unless an earlier one is set. All gates have one timer.
    private func awaitRelease(of gate: LinkGate) {
        guard let due = gate.nextDue else { return }
        if let next = nextRelease, next.due <= due { return }
        nextRelease?.timer.cancel()
        let wait = max(due - clock.monotonic, Self.releaseInterval)
        let node = NIOLoopBound(self, eventLoop: loop)
        let timer = loop.scheduleTask(in: .nanoseconds(Int64(clamping: wait.nanoseconds))) {
            node.value.releaseGates()
        }
        nextRelease = (due, timer)
    }

    private func releaseGates() {
        nextRelease.take()?.timer.cancel()
        let now = clock.monotonic
        for (id, gate) in gates {
            let (received, sent) = gate.release(now: now)
            for part in received { part.withUnsafeBytes { engine.received($0, on: id, now: now) } }
            if !sent.isEmpty, let connection = connections[id] {
                connection.send(sent)
                connection.flush()
            }
            awaitRelease(of: gate)
        }
        scheduleIteration()
    }
}

extension NodeFaults {
    fileprivate var affectsClients: Bool { !link(to: nil).incoming.isClear }

    /// What happens on the connections to a node, or to clients (`nil`). In `links`, clients are peer 0.
    fileprivate func link(to peer: NodeID?) -> Link {
        guard let peer else {
            var way = link(to: .zero).incoming
            way.isPartitioned = areClientsPartitioned
            return Link(peer: 0, incoming: way, outgoing: way)
        }
        return links.first { $0.peer == peer.rawValue } ?? Link(peer: peer.rawValue)
    }

    /// The injected clock offset. The multiplication wraps, so that no input can crash the process.
    var clockMicroseconds: Int64 { clockMilliseconds &* 1_000 }
}

extension NodeConfiguration {
    /// What `faultsFile` says; `nil` if this node takes no faults. Without the file, there are none.
    func faults() throws -> NodeFaults? {
        guard let faultsFile else { return nil }
        guard FileManager.default.fileExists(atPath: faultsFile) else { return NodeFaults() }
        return try JSON.decode(NodeFaults.self, from: Data(contentsOf: URL(fileURLWithPath: faultsFile)))
    }
}
