import SuanpanClearingModel
import SuanpanWire

final class Connection {
    enum Kind {
        /// TLS is ready, but the other side has not sent its hello yet.
        case handshake
        case client
        case peer(ReplicaID)
        /// One of the two nodes is a newcomer, or is not in the other's map. The connection carries only what mends
        /// that.
        case outsider
    }

    let id: ConnectionID
    let authority: Authority
    let account: Account
    /// Whether it counts in `ClientLimits`.
    var hasSlot = false
    /// The peer to which this node opened the connection; `nil` if the other side opened it.
    let dialled: NodeID?
    var kind = Kind.handshake
    /// `Hello.process` of the other side.
    var process: UInt64 = 0
    var decoder = FrameDecoder()
    /// When the frame began that has not arrived whole yet.
    var frameBegan: MonotonicTime?
    var output = OutputQueue()
    /// Bytes of large replies in the loop iteration with this number.
    var largeReplies = (iteration: UInt64(0), bytes: 0)
    /// Whether the connection is already in `EngineEffects.dirty`.
    var isDirty = false
    var isClosing = false
    /// The other side has announced that it closes the connection. So the end of the connection does not mean that the
    /// other side has failed.
    var saidGoodbye = false
    /// Number and total size of the requests that have no reply yet.
    var pendingRequests = 0
    var pendingBytes = 0
    /// The subscriptions of this connection.
    var feeds: [Feed] = []
    /// All output that the node has taken from the engine.
    var takenBytes = 0
    /// Output that the other side has not taken yet. Known only for peers, and for connections with subscriptions.
    var unsentBytes = 0
    /// Measured only for participants.
    var delivery = Delivery()
    /// Whether `Subscriptions` waits for the other side to take more output.
    var isSlow = false
    let openedAt: MonotonicTime
    /// When the last bytes arrived.
    var heardAt: MonotonicTime

    init(id: ConnectionID, authority: Authority, account: Account, dialled: NodeID?, openedAt: MonotonicTime) {
        self.id = id
        self.authority = authority
        self.account = account
        self.dialled = dialled
        self.openedAt = openedAt
        heardAt = openedAt
    }

    /// Whether a client has said hello, and may still send requests.
    var isOpenClient: Bool { if case .client = kind { !isClosing } else { false } }
}

/// Where to send the reply to a request.
package struct ReplyAddress: Sendable {
    var connection: ConnectionID
    var request: UInt64

    /// For records that a leader has written itself. No connection has generation 0.
    static let nobody = ReplyAddress(connection: ConnectionID(slot: 0, generation: 0), request: 0)
    var isNobody: Bool { connection == Self.nobody.connection }
}

/// A request whose records are in an entry: where to send the reply, and how many of the entry's decisions belong to
/// it.
struct PendingRequest {
    var reply: ReplyAddress
    var count: Int
    /// The request's size. It counts towards the limit of the connection's pending bytes.
    var bytes: Int
    /// Whose share of the limits the request uses; `nil` for records that a leader has written itself.
    var account: Account?
}
