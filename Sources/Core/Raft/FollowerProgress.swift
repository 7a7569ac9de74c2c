import DequeModule
import SuanpanClearingModel

/// How a leader sends to a follower.
package enum FollowerState: Hashable, Sendable {
    /// The leader does not know yet where the logs agree. It sends one message at a time.
    case probe
    /// The leader sends entries without waiting for replies.
    case replicate
    /// The follower needs entries from before the log's start, so it waits for a snapshot.
    case snapshot
    /// The follower's log is shorter than what it had acknowledged. The leader ignores it until it is recovering.
    case quarantined
}

/// The leader's status of one follower.
package struct FollowerStatus: Hashable, Sendable {
    package var replica: ReplicaID
    package var state: FollowerState
    /// Up to here the follower's log is durable and equal to the leader's.
    package var match: LogIndex
    /// Number of entries that the follower has not acknowledged yet.
    package var lag: Int
    /// When the leader last heard from the follower.
    package var lastHeard: MonotonicTime
    /// Whether the leader could transfer its leadership to the follower now.
    package var maySucceed: Bool
    /// Whether the follower's wall clock would let it lead.
    package var hasFitClock: Bool
}

/// What the leader knows about one follower.
struct FollowerProgress: Sendable {
    let replica: ReplicaID
    var state = FollowerState.probe
    /// Up to here the follower's log is durable and equal, as acknowledged in this term.
    var match = LogIndex.zero
    /// The leader's `sequence` when `match` last moved. The follower acknowledged `match` before it got later messages.
    var matchSequence: UInt64 = 0
    var next: LogIndex
    /// Messages that are sent and not acknowledged yet.
    private var inflight = Deque<(lastIndex: LogIndex, bytes: Int)>()
    var inflightBytes = 0
    /// See `RaftReplica.setRoom`, and whether entries wait for more of it.
    var room = Int.max
    var isHeldBack = false
    /// Sequence of the newest append message.
    var appendSequence: UInt64 = 0
    /// After a probe or a lost connection: the leader sends nothing until a reply to `appendSequence` or later arrives.
    var waitsForReply = false
    var loading = false
    var loadFailedAt: MonotonicTime?
    var snapshotRequestedAt: MonotonicTime?
    var lastHeard: MonotonicTime
    /// Highest sequence that the follower has replied to.
    var repliedSequence: UInt64 = 0
    /// Heartbeats whose replies will carry the follower's clock, oldest first. Several may be in flight.
    private var clockProbes = Deque<(sequence: UInt64, at: MonotonicTime)>()
    /// By how much the follower's wall clock was ahead of the leader's.
    var clock: (aheadMicros: Int64, at: MonotonicTime)?
    /// What the leader expects of the next sample: the last one, less the jumps of its own clock since then.
    var expectedAheadMicros: Int64 = 0
    /// The follower may have forgotten votes and acknowledgements. The leader leaves it out of every quorum until it
    /// has recovered.
    var isRecovering = false
    /// The newest recovery nonce that the follower reported, and the end of this leader's log at that time.
    var recovery: (nonce: RaftMessage.RecoveryNonce, since: LogIndex)?
    /// The entry that removed the follower. The leader sends to the follower until the follower knows of its removal.
    var departing: LogIndex?
    var departBy: MonotonicTime
    /// Sequence of the first heartbeat that notified the follower that its removal is committed.
    var departSequence: UInt64?

    /// Enough for a second, or for two round trips.
    private static let maximumClockProbes = 20

    init(replica: ReplicaID, next: LogIndex, now: MonotonicTime) {
        self.replica = replica
        self.next = next
        lastHeard = now
        departBy = now
    }

    var hasRoom: Bool { inflight.count < Limits.maximumInflightAppends && inflightBytes < Limits.maximumInflightBytes }

    /// Remembers when this heartbeat left. Read rounds send many heartbeats; only some of them are remembered.
    mutating func noteClockProbe(_ sequence: UInt64, at now: MonotonicTime, roundTrip: MonotonicTime.Span) {
        if let last = clockProbes.last, (now - last.at) * 2 < Limits.heartbeatInterval { return }
        if let last = clockProbes.last, (now - last.at) * UInt64(Self.maximumClockProbes / 2) < roundTrip { return }
        if clockProbes.count == Self.maximumClockProbes { clockProbes.removeFirst() }
        clockProbes.append((sequence, now))
    }

    /// When the leader sent the heartbeat that this reply belongs to; `nil` if it was not remembered.
    mutating func takeClockProbe(_ sequence: UInt64) -> MonotonicTime? {
        var sentAt: MonotonicTime?
        while let first = clockProbes.first, first.sequence <= sequence {
            sentAt = first.at
            clockProbes.removeFirst()
        }
        return sentAt
    }

    /// Also forgets the open probes, so that their replies are ignored.
    ///
    /// - Parameter jump: by how many microseconds the leader's clock has just jumped ahead.
    mutating func forgetClock(jump: Int64) {
        expectedAheadMicros -= jump
        clock = nil
        clockProbes.removeAll()
    }

    mutating func sent(through last: LogIndex, bytes: Int) {
        next = last.next
        inflight.append((last, bytes))
        inflightBytes += bytes
    }

    mutating func acknowledged(through index: LogIndex) {
        while let first = inflight.first, first.lastIndex <= index {
            inflightBytes -= first.bytes
            inflight.removeFirst()
        }
    }

    mutating func become(_ state: FollowerState, next: LogIndex) {
        self.state = state
        self.next = next
        inflight.removeAll()
        inflightBytes = 0
        waitsForReply = false
    }
}
