import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// Another node: its connection, the Raft messages that wait to be sent to it in this loop iteration, and its latest
/// heartbeat.
final class Peer {
    let node: NodeID
    /// `nil` while there is no connection. This node then tries to connect.
    private(set) var connection: Connection?
    /// Why there is no connection, or why the present one is about to end.
    var absence: String? = "has not responded yet"
    /// The last handshake with this peer has failed, because the two are from different bootstraps.
    var hasOtherTopology = false
    /// When the last bytes arrived on an earlier connection.
    private var heardBefore: MonotonicTime?
    var redirects = Redirects()
    var processes = PeerProcesses()
    /// The peer's replica id, while the peer is connected.
    private(set) var replica: ReplicaID?
    private var outbox: Outbox = Outbox()
    /// The bytes in `outbox`, without the header of the frame for its small messages.
    private var waitingBytes: Int = 0
    /// The newest reply to a heartbeat of each shard, while the link takes no heartbeats.
    private var lateReplies: [RaftMessage] = []
    private(set) var outflow = Outflow()
    /// The position in `GroupTable.all` of the group that may send first when the link has room again.
    var nextSender = 0
    /// The bytes of credits that may still be written to a full link. They are renewed only when entries have room too.
    var creditRoom = 0
    private(set) var heartbeat: NodeHeartbeat? {
        didSet { (leads, reportedDelay) = (heartbeat?.leads, heartbeat?.delay ?? .zero) }
    }
    /// The parts of `heartbeat` that each credit needs. Reading them there would copy all of it.
    private(set) var leads: [NodeHeartbeat.Leadership]?
    private var reportedDelay: MonotonicTime.Span = .zero
    /// The last mark that the peer has sent, also on an earlier connection.
    private(set) var mark = DiskMark.blank
    private(set) var silence = PeerSilence()
    private(set) var roundTrip = RoundTrip()
    /// It outlasts the connection.
    var quality = LinkQuality()

    /// The peer's latest report on this connection.
    var report: NodeReport?
    /// The newest map that it has, or that this node has sent it on this connection.
    var mapNumber: UInt64 = 0
    /// Whether this node has sent it the present revocation lists on this connection.
    var hasRevocations = false
    /// When this node or one of its peers was last connected to it. At first: when this node learnt of it.
    var aliveAt: MonotonicTime

    init(node: NodeID, now: MonotonicTime) {
        self.node = node
        aliveAt = now
    }

    var isConnected: Bool { connection != nil }
    /// Whether the peer is connected, and not silent for longer than is usual for it.
    var isAlive: Bool { isConnected && !silence.isSuspicious }
    /// When the last bytes arrived; `nil` = this process has never been connected to the peer.
    var heardAt: MonotonicTime? { connection?.heardAt ?? heardBefore }
    /// Whether its replica of a shard has all runs, as far as this node knows.
    func hasAllRuns(of shard: ShardID) -> Bool { heartbeat.map { !$0.lackingRuns.contains(shard) } ?? false }
    /// The version of the directory that this peer has now. After it has lost its disk, that may be less than before.
    var directoryVersion: DirectoryVersion { heartbeat?.directoryVersion ?? .zero }

    func connected(as replica: ReplicaID, _ connection: Connection) {
        self.connection = connection
        (outbox, waitingBytes) = (Outbox(version: connection.output.version), 0)
        if replica != self.replica { report = nil }
        self.replica = replica
        heartbeat = nil
        absence = nil
        hasOtherTopology = false
        hasRevocations = false
        silence = PeerSilence()
        roundTrip = RoundTrip()
        outflow = Outflow()
    }

    /// How long a message and its reply take now, as the two nodes have measured it; zero without a connection. It
    /// grows while a large frame arrives at either end, but not while the link is silent.
    var delay: MonotonicTime.Span { max(ownDelay, reportedDelay) }

    /// What this node has measured of `delay`. Before the first echo, the handshake shows it.
    var ownDelay: MonotonicTime.Span {
        connection.map { roundTrip.current(now: $0.heardAt) ?? $0.heardAt - $0.openedAt } ?? .zero
    }

    /// The wait that a write must expect on the peer's disk.
    var syncTime: MonotonicTime.Span { heartbeat.map { max($0.syncAge, $0.longestSync) } ?? .zero }

    /// How many more bytes may be written to the link; see `Outflow`.
    var room: Int { outflow.room(at: position) }

    private var position: Int {
        guard let connection else { return 0 }
        return connection.takenBytes + connection.output.byteCount + waitingBytes
    }

    /// Call it after the node has reported the unsent bytes, and before anything more is sent.
    func measureOutflow(now: MonotonicTime) {
        guard let connection else { return }
        var measured: Outflow = outflow
        measured.measure(position: connection.takenBytes, unsent: connection.unsentBytes, now: now)
        outflow = measured
        if room > 0 { creditRoom = outflow.limit }
        guard outflow.takesHeartbeats, !lateReplies.isEmpty else { return }
        for reply in exchange(&lateReplies, with: []) { add(reply) }
    }

    /// Calls `write` unless the link is too full for heartbeats.
    func writeHeartbeat(_ write: () -> Void) {
        guard outflow.takesHeartbeats else { return }
        let before = position
        write()
        outflow.wroteHeartbeat(bytes: position - before, upTo: position)
    }

    /// Whether the peer has just been silent for too long. Call it at every tick.
    func fallsSilent(_ stall: OwnStall, now: MonotonicTime) -> Bool {
        guard let connection else { return false }
        return silence.becomesSuspicious(heardAt: connection.heardAt, stall, now: now)
    }

    func disconnected() {
        heardBefore = heardAt
        connection = nil
        replica = nil
        (outbox, waitingBytes) = (Outbox(), 0)
        lateReplies = []
        heartbeat = nil
        report = nil
    }

    /// Remembers the peer's latest heartbeat.
    ///
    /// - Returns: whether the state hashes differ from those in the previous heartbeat.
    func heard(_ heartbeat: NodeHeartbeat, now: MonotonicTime) -> Bool {
        defer { self.heartbeat = heartbeat }
        if heartbeat.mark != .blank { mark = heartbeat.mark }
        roundTrip.hear(sentAt: heartbeat.sentAt, echo: heartbeat.echo, now: now)
        return heartbeat.hashes != self.heartbeat?.hashes
    }

    // MARK: Raft messages of a loop iteration

    func add(_ message: RaftMessage) {
        guard isConnected else { return }
        switch message.body {
        case .append(let append) where !append.entries.isEmpty: waitingBytes += outbox.addLarge(message)
        case .heartbeatReply where !outflow.takesHeartbeats:
            // The next heartbeat may come in another interval without heartbeats, so this reply is not dropped.
            lateReplies.removeAll { $0.group == message.group }
            lateReplies.append(message)
        case .heartbeat, .heartbeatReply: writeHeartbeat { waitingBytes += outbox.addSmall(message) }
        default: waitingBytes += outbox.addSmall(message)
        }
    }

    var hasMessages: Bool { waitingBytes > 0 }

    func writeMessages(to output: inout OutputQueue) {
        outbox.move(to: &output)
        waitingBytes = 0
    }
}
