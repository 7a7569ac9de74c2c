import SuanpanClearingModel
import SuanpanWire

/// Remembers what the settlement agent has submitted to the central bank.
struct SettledOnce: Invariant {
    static let rule =
        "nobody is settled twice: the central bank gets one window after the other, each with one digest, and only "
        + "then the cluster calls it settled"
    private(set) var tally = Tally()
    /// From window 1 on; `nil` = a later difference has settled the window.
    private var digests: [UInt64?] = []

    /// The agent submits a window, perhaps again.
    ///
    /// - Parameter isDifference: whether it settles all windows up to this one, after a loss.
    mutating func handedIn(_ window: WindowID, digest: UInt64, isDifference: Bool) -> String? {
        tally.checks += 1
        let place = Int(window.rawValue) - 1
        while isDifference, digests.count < place { digests.append(nil) }
        if place == digests.count { digests.append(digest) }
        guard digests.indices.contains(place), let known = digests[place] else {
            return "window \(window) is handed in after window \(digests.count)"
        }
        return known == digest ? nil : "window \(window) has the digest \(digest), and was handed in with \(known)"
    }

    /// The directory has reported which window was settled last.
    mutating func observed(_ reply: WindowReply) -> String? {
        tally.checks += 1
        let settled = Int(reply.windows.settled.rawValue)
        if reply.result == .otherDigest { return "an order names another digest than the settled window has" }
        guard settled <= digests.count else {
            return "window \(settled) is called settled, the central bank has \(digests.count)"
        }
        let digest = settled == 0 ? 0 : digests[settled - 1] ?? 0
        // A resync gets the settled windows from the shards, but not their digests.
        if reply.digest == digest || reply.digest == 0 && reply.settledEpoch < reply.epoch { return nil }
        return "window \(settled) is called settled with the digest \(reply.digest), it was handed in with \(digest)"
    }
}
