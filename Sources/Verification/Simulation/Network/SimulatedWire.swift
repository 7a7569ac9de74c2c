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
    }

    /// One side of the connection, with everything that is on its way to it.
    final class Side {
        let end: End
        /// The position of this end in the network.
        let place: Int
        /// Whether this side still has the connection open. A node's side is open only while its process runs.
        var isOpen = true
        var packets: Deque<(time: UInt64, packet: Packet)> = []
        /// When the last packet arrives. Later packets cannot arrive before it.
        var last: UInt64 = 0
        var isScheduled = false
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
    /// How many faults block the path from one end to another. The clients come after the nodes.
    private var blocks: [Int]
    private var delays: [UInt64]
    /// How many faults stop an end from reading.
    private var deaf: [Int]
    let ends: Int

    init(ends: Int) {
        self.ends = ends
        blocks = Array(repeating: 0, count: ends * ends)
        delays = Array(repeating: 0, count: ends * ends)
        deaf = Array(repeating: 0, count: ends)
    }

    func isBlocked(_ from: Int, _ to: Int) -> Bool { blocks[from * ends + to] > 0 }
    /// Whether one direction is blocked, so that no connection can be opened.
    func isPartitioned(_ a: Int, _ b: Int) -> Bool { isBlocked(a, b) || isBlocked(b, a) }
    func delay(_ from: Int, _ to: Int) -> UInt64 { delays[from * ends + to] }
    mutating func block(_ from: Int, _ to: Int, by count: Int) { blocks[from * ends + to] += count }
    mutating func slow(_ from: Int, _ to: Int, by microseconds: UInt64) { delays[from * ends + to] = microseconds }
    func isDeaf(_ end: Int) -> Bool { deaf[end] > 0 }
    mutating func deafen(_ end: Int, by count: Int) { deaf[end] += count }
    mutating func heal() { self = SimulatedNetwork(ends: ends) }
}
