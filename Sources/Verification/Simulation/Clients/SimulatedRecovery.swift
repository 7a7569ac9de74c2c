import ClearingModel
import Growth
import Wire

/// One run of `cluster recover`: it drives the real `Recovery`, as `Recoverer` does.
final class SimulatedRecovery {
    /// How long a request may take, and the command after its confirmation, in microseconds.
    private static let (requestTimeout, timeout): (UInt64, UInt64) = (2_000_000, 10_000_000)

    private var recovery: Recovery
    /// The command dies before it takes so many more steps that change something.
    private var stepsLeft: Int
    /// The connection of the request that is under way.
    private var call: (wire: SimulatedWire, decoder: FrameDecoder, deadline: UInt64)?
    private var deadline = UInt64.max
    private(set) var isOver = false

    init(_ recovery: Recovery, diesAfter steps: Int?) { (self.recovery, stepsLeft) = (recovery, steps ?? .max) }

    /// Runs five times in a simulated second.
    func tick(in world: World) {
        if let call { return world.now < call.deadline ? () : ended(call.wire, with: nil, in: world) }
        guard world.now < deadline else { return end("times out: \(recovery.waitingFor)", in: world) }
        if recovery.step == .pause { recovery.resume(now: MonotonicTime(rawValue: world.now * 1_000)) }
        advance(in: world)
    }

    private func advance(in world: World) {
        while call == nil, !isOver, recovery.step != .pause {
            if deadline < .max { stepsLeft -= 1 }
            guard stepsLeft > 0 else {
                world.strikes(.interruptedRecovery)
                return end("is interrupted", in: world)
            }
            switch recovery.step {
            case .send(let request, let node): send(request, to: world.machine(node.id), in: world)
            case .confirm(let plan):
                guard world.confirms(plan) else { return end("is not confirmed", in: world) }
                recovery.confirm()
                deadline = world.now + Self.timeout
            case .restore: preconditionFailure("there is no backup")
            case .done(let plan):
                world.recovered(by: plan)
                end(plan == nil ? "finds nothing lost" : "is done", in: world)
            case .refused(let refusal):
                world.refused(refusal)
                end("is refused: \(refusal)", in: world)
            case .pause: break
            }
        }
    }

    func end(_ how: String, in world: World) {
        if let wire = call?.wire { world.endSide(1, of: wire) }
        (call, isOver, world.disaster.lastEnd) = (nil, true, how)
        world.trace.add(.notice, at: world.now, node: 0, 0, "the recovery \(how)")
    }

    // MARK: Requests

    private func send(_ request: RecoveryRequest, to machine: Machine, in world: World) {
        guard !world.network.isPartitioned(world.officePlace, machine.position), world.now >= machine.pausedUntil,
            let far = machine.accept(world.office.authority, at: world.now),
            let wire = world.wires[world.addWire(.node(machine.position, far), .command(self))]
        else { return recovery.heard(nil) }
        var writer = WireWriter()
        Hello(cluster: world.topology.cluster, side: .client, name: "recover").encode(request: 0, into: &writer)
        request.encode(request: 1, into: &writer)
        call = (wire, FrameDecoder(), world.now + Self.requestTimeout)
        world.push(.parts([.bytes(writer.bytes)]), on: wire, to: 0)
    }

    func received(_ bytes: UnsafeRawBufferPointer, on wire: SimulatedWire, in world: World) {
        guard wire === call?.wire else { return }
        var (reply, hasEnded) = (RecoveryReply?.none, false)
        _ = call?.decoder.feed(bytes) { header, body in
            if header.type == .recoveryReply { reply = try? RecoveryReply.decode(body) }
            if header.type != .hello { hasEnded = true }
        }
        if hasEnded { ended(wire, with: reply, in: world) }
    }

    func ended(_ wire: SimulatedWire, with reply: RecoveryReply?, in world: World) {
        guard wire === call?.wire else { return }
        call = nil
        world.endSide(1, of: wire)
        recovery.heard(reply)
        advance(in: world)
    }
}
