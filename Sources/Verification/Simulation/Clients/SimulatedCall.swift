import SuanpanClearingModel
import SuanpanWire

/// One request of a command, on a connection of its own, as `NodeProbe` sends it. A client would avoid some nodes.
final class SimulatedCall {
    /// How long a request may take, in microseconds.
    private static let timeout: UInt64 = 2_000_000

    private var wire: SimulatedWire?
    private var decoder = FrameDecoder()
    private let deadline: UInt64
    /// Decodes a frame, and returns what hands the reply over. Without a frame, that is `nil`.
    private let read: ((type: FrameType, body: UnsafeRawBufferPointer)?) -> () -> Void
    private(set) var isOver = false

    /// - Parameter heard: gets the reply, or `nil` if none comes. It is never called before this returns.
    init<R: Request>(
        _ request: R, to machine: Machine, as authority: Authority, in world: World, heard: @escaping (R.Reply?) -> Void
    ) {
        read = { frame in
            let reply = frame.flatMap { $0.type == R.Reply.frameType ? try? R.Reply.decode($0.body) : nil }
            return { heard(reply) }
        }
        let far = world.now < machine.pausedUntil || world.network.isPartitioned(world.officePlace, machine.position)
        guard !far, let connection = machine.accept(authority, at: world.now) else {
            deadline = world.now
            return
        }
        deadline = world.now + Self.timeout
        wire = world.wires[world.addWire(.node(machine.position, connection), .command(self))]
        var writer = WireWriter()
        Hello(cluster: world.topology.cluster, side: .client, name: "command").encode(request: 0, into: &writer)
        request.encode(request: 1, into: &writer)
        if let wire { world.push(.parts([.bytes(writer.bytes)]), on: wire, to: 0) }
    }

    func tick(in world: World) { if world.now >= deadline { ended(in: world) } }

    func received(_ bytes: UnsafeRawBufferPointer, in world: World) {
        var handOver: (() -> Void)?
        _ = decoder.feed(bytes) { header, body in
            if header.type != .hello, handOver == nil { handOver = read((header.type, body)) }
        }
        if let handOver, cancel(in: world) { handOver() }
    }

    func ended(in world: World) { if cancel(in: world) { read(nil)() } }

    /// Returns whether the request was still under way.
    @discardableResult
    func cancel(in world: World) -> Bool {
        guard !isOver else { return false }
        if let wire = wire.take() { world.endSide(1, of: wire) }
        isOver = true
        return true
    }
}
