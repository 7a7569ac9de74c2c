import SuanpanClearingModel

/// Bounds in time what waits for a peer, over all shards, so that votes get through
/// (docs/internals/overload.md#full-links).
///
/// ```
///   written by the engine ──▶ the node's queue ──▶ the kernel's buffer ──▶ left ──▶ on its way ──▶ the peer
///                           └────────── waiting, up to `limit` ──────────┘
/// ```
/// A *position* counts the bytes that were written to the connection since it was opened. Bytes that are on their way
/// do not wait, so distance does not make a link full.
package struct Outflow {
    /// What may wait on a link that has carried nothing yet.
    private static let leastBytes = 4 << 10
    /// Beyond that, as much may wait as the link carries in so many heartbeat intervals. This is longer than
    /// `LinkQuality` tolerates, so the followers notice a leader whose links are full.
    private static let intervals = 4

    /// The position up to which bytes had left at the last measurement, and how many still waited then.
    private var left = 0
    private var unsent = 0
    /// The bytes that the link carries in a heartbeat interval, as far as is known.
    private var pace = 0
    private var interval = (endsAt: MonotonicTime(0), left: 0)
    /// The heartbeats that were written in the last interval that had any: their bytes, and the position after them.
    private var heartbeats = (bytes: 0, end: 0)
    /// Whether heartbeats are sent in this interval. They get at most half of a full link.
    private(set) var takesHeartbeats = true

    package init() {}

    /// How many bytes may wait.
    package var limit: Int { Self.leastBytes + Self.intervals * max(pace, left - interval.left) }

    /// Whether the link, and not the senders, has set the pace at the last measurement.
    var hasBacklog: Bool { unsent >= limit / 2 }

    /// Whether far more waits than entries alone would cause.
    var isFlooded: Bool { unsent > 2 * limit }

    /// How many more bytes may be written; negative if too many wait.
    func room(at position: Int) -> Int { limit - (position - left) }

    /// - Parameter position: of the bytes that the node has taken from the engine. `unsent` of them still wait.
    package mutating func measure(position: Int, unsent: Int, now: MonotonicTime) {
        self.unsent = unsent
        // The kernel also counts the bytes that TLS adds.
        left = max(left, position - unsent)
        guard now >= interval.endsAt else { return }
        // A long loop iteration spans several intervals. As much may wait as left during that iteration, but no more.
        let spanned = 1 + Int((now - interval.endsAt).nanoseconds / Limits.heartbeatInterval.nanoseconds)
        let carried = (left - interval.left) / min(spanned, Self.intervals)
        // A link that has nothing left to send might have carried more. It is forgotten slowly what it did carry.
        pace = unsent > 0 ? (pace + carried) / 2 : max(carried, pace - pace / 16)
        interval = (now.next(multipleOf: Limits.heartbeatInterval), left)
        takesHeartbeats = !hasBacklog || left >= heartbeats.end + heartbeats.bytes
        if takesHeartbeats { heartbeats.bytes = 0 }
    }

    mutating func wroteHeartbeat(bytes: Int, upTo position: Int) { heartbeats = (heartbeats.bytes + bytes, position) }
}
