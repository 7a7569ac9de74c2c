import DequeModule
import SuanpanClearingModel
import SuanpanEngine
import SuanpanWire

/// One TCP connection. Each direction delivers its bytes in order. Bytes can be delayed, but they are lost only if the
/// whole connection is lost.
final class SimulatedWire {
    enum End {
        case node(Int, ConnectionID)
        case client(Int, connection: UInt32)
        case command(SimulatedCall)
    }

    enum Packet {
        case parts([OutputQueue.Part])
        /// The end of this direction: a FIN or an RST.
        case end

        var count: Int { if case .parts(let parts) = self { parts.reduce(0) { $0 + $1.count } } else { 0 } }

        /// The bytes of its largest slab, which is the payload of one frame.
        var largestSlab: Int {
            guard case .parts(let parts) = self else { return 0 }
            return parts.map { if case .slab(let slab) = $0 { slab.count } else { 0 } }.max() ?? 0
        }

        /// The same bytes in packets of at most `packetBytes`.
        var pieces: [Packet] {
            guard case .parts(let parts) = self else { return [self] }
            return parts.flatMap { $0.pieces(of: SimulatedWire.packetBytes) }.map { .parts([$0]) }
        }
    }

    /// One side of the connection, with everything that is on its way to it.
    final class Side {
        let end: End
        /// The position of this end in the network.
        let place: Int
        /// Whether this side still has the connection open. A node's side is open only while its process runs.
        var isOpen = true
        /// A packet waits in the sender's socket until it `leaves`, and arrives at `time`.
        var packets: Deque<(leaves: UInt64, time: UInt64, packet: Packet)> = []
        /// When the last packet arrives. Later packets cannot arrive before it.
        var last: UInt64 = 0
        var isScheduled = false
        /// When the sender's link will have carried all packets, if its bandwidth is limited.
        var lineIsFree: UInt64 = 0
        /// How long the link needs for the largest frame that waits, and when that frame will have left.
        var largestFrame: (time: UInt64, leaves: UInt64) = (0, 0)
        /// Number of bytes that are on their way or wait for a reader.
        var bytes = 0

        init(_ end: End, place: Int) {
            self.end = end
            self.place = place
        }
    }

    let number: Int
    /// The first side is a node. The second one, a node or a client, has opened the connection.
    let sides: [Side]
    /// The epoch of the first side. A node that enters another one ends its connections.
    var epoch = Epoch.zero
    /// The node (the first side) stops reading until the client (the second side) has read half of the bytes that wait
    /// for it.
    var isLimited = false
    /// Number of bytes that the node may still send while `isLimited`: answers to requests that it had already read.
    var owedBytes = 0

    /// What TCP sends in one Ethernet frame.
    static let packetBytes = 1_460
    /// In microseconds. TCP sends a lost packet again after at least this time (`TCP_RTO_MIN` of Linux).
    static let retransmission: UInt64 = 200_000
    /// When more bytes than this wait for a client, its node stops reading from it. `Node` has 16 MiB
    /// (`SecureConnection.queueLimit`). The limit is small here, so that simulated clients can reach it.
    static let queueLimit = 512
    /// No reply to one request is longer than this. A position has a row for each window that is not settled.
    static func answerBytes(windows: Int) -> Int { max(256, 120 + windows * 36) }

    init(number: Int, sides: [Side]) {
        self.number = number
        self.sides = sides
    }
}

/// Blocked and slow paths between nodes, and between clients and nodes.
struct SimulatedNetwork {
    /// One direction between two ends.
    struct Way {
        /// How many faults block it.
        var blocks = 0
        /// In microseconds, on top of the world's latency.
        var delay: UInt64 = 0
        /// In bytes per second; `nil` = no limit.
        var bandwidth: UInt64?
        /// One of so many packets is lost, and all later ones wait until TCP has sent it again.
        var lossInterval = usualLossInterval

        static let usualLossInterval: UInt64 = 20_000

        /// The microseconds that faults add to the journey of one packet, if nothing waits before it.
        var injected: UInt64 {
            let sending = bandwidth.map { UInt64(SimulatedWire.packetBytes) * 1_000_000 / $0 } ?? 0
            return delay + sending + (lossInterval < Self.usualLossInterval ? SimulatedWire.retransmission : 0)
        }
    }

    /// The clients come after the nodes.
    private var ways: [Way]
    /// How many faults stop an end from reading.
    private var deaf: [Int]
    let ends: Int

    init(ends: Int) {
        self.ends = ends
        ways = Array(repeating: Way(), count: ends * ends)
        deaf = Array(repeating: 0, count: ends)
    }

    subscript(from: Int, to: Int) -> Way {
        get { ways[from * ends + to] }
        set { ways[from * ends + to] = newValue }
    }

    func isBlocked(_ from: Int, _ to: Int) -> Bool { self[from, to].blocks > 0 }
    /// Whether one direction is blocked, so that no connection can be opened.
    func isPartitioned(_ a: Int, _ b: Int) -> Bool { isBlocked(a, b) || isBlocked(b, a) }
    /// The microseconds that faults add to a round trip.
    func roundTrip(_ a: Int, _ b: Int) -> UInt64 { self[a, b].injected + self[b, a].injected }
    mutating func block(_ from: Int, _ to: Int, by count: Int) { self[from, to].blocks += count }
    func isDeaf(_ end: Int) -> Bool { deaf[end] > 0 }
    mutating func deafen(_ end: Int, by count: Int) { deaf[end] += count }
    mutating func heal() { self = SimulatedNetwork(ends: ends) }
}
