import ClearingModel
import Wire

/// Remembers what the settlement agent has submitted to the central bank.
struct SettledOnce: Invariant {
    static let rule =
        "nobody is settled twice: the central bank gets one window after the other, each with one digest, and only "
        + "then the cluster calls it settled"
    private(set) var tally = Tally()
    /// From window 1 on.
    private var digests: [UInt64] = []

    /// The agent submits a window, perhaps again.
    mutating func handedIn(_ window: WindowID, digest: UInt64) -> String? {
        tally.checks += 1
        let place = Int(window.rawValue) - 1
        if place == digests.count { digests.append(digest) }
        guard digests.indices.contains(place) else {
            return "window \(window) is handed in after window \(digests.count)"
        }
        return digests[place] == digest
            ? nil : "window \(window) has the digest \(digest), and was handed in with \(digests[place])"
    }

    /// The directory has reported which window was settled last.
    mutating func observed(_ reply: WindowReply) -> String? {
        tally.checks += 1
        let settled = Int(reply.windows.settled.rawValue)
        if reply.result == .otherDigest { return "an order names another digest than the settled window has" }
        guard settled <= digests.count else {
            return "window \(settled) is called settled, the central bank has \(digests.count)"
        }
        let digest = settled == 0 ? 0 : digests[settled - 1]
        if reply.digest == digest { return nil }
        return "window \(settled) is called settled with the digest \(reply.digest), it was handed in with \(digest)"
    }
}
