import NIOCore
import SuanpanClearingModel
import SuanpanTLS

/// Holds the bytes of a client's connections for their simulated distances.
struct DelayLine {
    struct Packet {
        let due: MonotonicTime
        let link: SecureConnection
        let bytes: [UInt8]
        let isIncoming: Bool
    }

    /// The driver looks for due packets this often, so each leaves half of it early.
    static let interval: MonotonicTime.Span = .milliseconds(1)

    /// One queue for each distance, so that each is in the order of time.
    private var queues: [(distance: MonotonicTime.Span, packets: CircularBuffer<Packet>)] = []

    var isEmpty: Bool { queues.allSatisfy(\.packets.isEmpty) }

    mutating func hold(_ bytes: [UInt8], of link: SecureConnection, isIncoming: Bool, for distance: MonotonicTime.Span)
    {
        if !queues.contains(where: { $0.distance == distance }) { queues.append((distance, CircularBuffer())) }
        let due = MonotonicTime((Clocks.monotonic() + distance).rawValue - Self.interval.nanoseconds / 2)
        for position in queues.indices where queues[position].distance == distance {
            queues[position].packets.append(Packet(due: due, link: link, bytes: bytes, isIncoming: isIncoming))
        }
    }

    mutating func takeDue(at now: MonotonicTime) -> Packet? {
        queues.firstIndex { $0.packets.first.map { $0.due <= now } == true }.map { queues[$0].packets.removeFirst() }
    }
}
