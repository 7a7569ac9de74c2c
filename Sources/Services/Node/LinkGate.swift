import SuanpanClearingModel
import SuanpanWire

/// Sits between the engine and one connection. Holds, delays or breaks what passes: for injected faults, and for
/// emulated latency between cities.
///
///     output of the engine ──▶ [outgoing] ──▶ connection
///                   engine ◀── [incoming] ◀── connection
///
/// Nothing is lost while the connection lives, as with TCP, which sends lost packets again. So what a partitioned link
/// holds is delivered when the partition heals. If the connection ends first, it is gone. The gate has no clock: the
/// owner calls `release` at `nextDue`.
package final class LinkGate {
    /// The most bytes that may wait, in both directions together. With more, the connection breaks.
    package static let maximumHeldBytes = 64 << 20

    /// `nil` = a client.
    package let peer: NodeID?
    private var incoming: Direction
    private var outgoing: Direction
    /// If true, the owner must end the connection with a TCP reset. Until then nothing passes any more.
    package private(set) var isBroken = false

    /// - Parameter distance: the one-way latency to the peer, even without a fault.
    package init(to peer: NodeID?, distance: MonotonicTime.Span = .zero) {
        self.peer = peer
        incoming = Direction(distance: .zero)
        outgoing = Direction(distance: distance)
    }

    /// The one-way latency to the peer. What waits already keeps its time.
    package var distance: MonotonicTime.Span {
        get { outgoing.distance }
        set { outgoing.distance = newValue }
    }

    /// Changes the faults. What waits is released with the new delay and rate.
    package func set(incoming: NodeFaults.Way, outgoing: NodeFaults.Way, now: MonotonicTime) {
        self.incoming.set(incoming, now)
        self.outgoing.set(outgoing, now)
        if incoming.breaks || outgoing.breaks { isBroken = true }
    }

    /// Takes output of the engine. Returns what may leave now.
    package func send(_ parts: [OutputQueue.Part], now: MonotonicTime) -> [OutputQueue.Part] {
        guard !isBroken else { return [] }
        guard outgoing.mustWait else { return parts }
        for part in parts { outgoing.hold(part, now) }
        breakIfFull()
        return []
    }

    /// Passes received bytes through the gate. Returns the bytes that are not held back.
    package func receive(_ bytes: UnsafeRawBufferPointer, now: MonotonicTime) -> UnsafeRawBufferPointer {
        if !isBroken {
            guard incoming.mustWait else { return bytes }
            incoming.hold(.bytes(Array(bytes)), now)
            breakIfFull()
        }
        return UnsafeRawBufferPointer(start: nil, count: 0)
    }

    private func breakIfFull() {
        if incoming.heldBytes + outgoing.heldBytes > Self.maximumHeldBytes { isBroken = true }
    }

    /// Output that a socket would still hold: what waits for the bandwidth, or for the end of a partition. Bytes that
    /// are only delayed are on their way.
    package func unsentBytes(now: MonotonicTime) -> Int { outgoing.unsentBytes(now: now) }

    /// All output that the gate holds.
    var outgoingBytes: Int { outgoing.heldBytes }

    /// When a limited bandwidth has carried the output so far. Set it to let further output wait behind that of others.
    var lineIsFree: MonotonicTime {
        get { outgoing.lineIsFree }
        set { outgoing.lineIsFree = newValue }
    }

    var holdsIncoming: Bool { isBroken || incoming.mustWait }

    /// When the owner must call `release` next; `nil` while nothing waits.
    package var nextDue: MonotonicTime? {
        guard let first = incoming.nextDue, let second = outgoing.nextDue else {
            return incoming.nextDue ?? outgoing.nextDue
        }
        return min(first, second)
    }

    /// Returns everything whose time has come: for the engine, and for the connection.
    package func release(now: MonotonicTime) -> (received: [OutputQueue.Part], sent: [OutputQueue.Part]) {
        (incoming.takeDue(now), outgoing.takeDue(now))
    }

    /// Adds what this gate has done.
    package func add(to report: inout NodeFaultReport) {
        report.delayedBytes += incoming.delayedBytes + outgoing.delayedBytes
        if isBroken { report.brokenConnections += 1 }
    }
}

/// One direction of a connection, with the bytes that wait in it.
private struct Direction {
    private struct Held {
        var due: MonotonicTime
        var part: OutputQueue.Part
    }

    /// With a rate, large parts are released in pieces, as on a slow link. If they arrived all at once, the other node
    /// would hear nothing for seconds, and end the connection. A piece is a packet, or what passes in 10 ms.
    private static func pieceBytes(at rate: UInt64) -> Int { max(1_460, Int(clamping: rate / 100)) }

    var distance: MonotonicTime.Span
    private var fault = NodeFaults.Way()
    private var held: [Held] = []
    private(set) var heldBytes = 0
    /// When the link has carried everything that waits, at its rate.
    var lineIsFree = MonotonicTime.zero
    /// Bytes that had to wait because of a fault.
    private(set) var delayedBytes: UInt64 = 0

    init(distance: MonotonicTime.Span) { self.distance = distance }

    /// Whether the next bytes have to wait. They also wait behind others, so that the order stays.
    var mustWait: Bool { !held.isEmpty || distance > .zero || !fault.isClear }

    /// `nil` while nothing waits, and during a partition.
    var nextDue: MonotonicTime? { fault.isPartitioned ? nil : held.first?.due }

    func unsentBytes(now: MonotonicTime) -> Int {
        if fault.isPartitioned { return heldBytes }
        let bytes = (lineIsFree - now).milliseconds / 1_000 * Double(fault.bytesPerSecond ?? 0)
        return Int(min(bytes, Double(heldBytes)))
    }

    mutating func set(_ fault: NodeFaults.Way, _ now: MonotonicTime) {
        guard fault != self.fault else { return }
        self.fault = fault
        let waiting = held
        held = []
        heldBytes = 0
        lineIsFree = now
        for one in waiting { append(one.part, now) }
    }

    mutating func hold(_ part: OutputQueue.Part, _ now: MonotonicTime) {
        if !fault.isClear { delayedBytes += UInt64(part.count) }
        append(part, now)
    }

    private mutating func append(_ part: OutputQueue.Part, _ now: MonotonicTime) {
        guard let rate = fault.bytesPerSecond else { return append(part, due: now) }
        for piece in part.pieces(of: Self.pieceBytes(at: rate)) {
            let time = UInt64(piece.count) * 1_000_000_000 / max(rate, 1)
            lineIsFree = max(lineIsFree, now) + MonotonicTime.Span(nanoseconds: time)
            append(piece, due: lineIsFree)
        }
    }

    private mutating func append(_ part: OutputQueue.Part, due: MonotonicTime) {
        guard part.count > 0 else { return }
        let due = due + (distance + .milliseconds(UInt64(fault.delayMilliseconds)))
        held.append(Held(due: max(due, held.last?.due ?? due), part: part))
        heldBytes += part.count
    }

    mutating func takeDue(_ now: MonotonicTime) -> [OutputQueue.Part] {
        guard !fault.isPartitioned else { return [] }
        let count = held.prefix { $0.due <= now }.count
        guard count > 0 else { return [] }
        let parts = held[..<count].map(\.part)
        held.removeFirst(count)
        for part in parts { heldBytes -= part.count }
        return parts
    }
}
