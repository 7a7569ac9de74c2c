import SuanpanClearingModel
import SuanpanLedger

/// Compares the time in which a shard's timeouts run with true time. `LedgerModel` checks that each timeout follows it.
///
/// Nobody outside sees when an entry was stamped. But that was after its records were sent, and before its commit.
struct TimeoutsRun: Invariant {
    static let rule =
        "under one leader, timeouts run as fast as time elapses, whatever the wall clocks do "
        + "(docs/internals/ledger.md#time)"
    private(set) var tally = Tally()

    /// A monotonic clock may be a tenth too slow or too fast.
    private static let slowest = 0.85
    private static let fastest = 1.15
    /// In seconds. A leader may stamp an entry with a time that it has read a moment before.
    private static let slack = 1.2

    /// All times are in seconds.
    private struct Track {
        var term: Term
        /// The ledger time of the term's first entry, and the sum of the shifts since then, in microseconds.
        var origin: Int64
        /// What the timeouts' time was at least and at most at true time 0, as the term's entries show it.
        var floor = -Double.infinity
        var ceiling = Double.infinity
    }

    private var tracks: [ShardID: Track] = [:]
    private var firstSent: [TransactionID: Double] = [:]
    /// How long all machines have slept, in seconds. Simulated time leaves it out.
    var slept = 0.0

    private func seconds(_ now: MonotonicTime) -> Double { Double(now.rawValue) / 1e9 + slept }

    mutating func sent(_ id: TransactionID, at now: MonotonicTime) {
        if firstSent[id] == nil { firstSent[id] = seconds(now) }
    }

    /// The entries that follow may be older than those before.
    mutating func forgetTerms() { tracks = [:] }

    /// - Parameter ids: of records in the entry.
    mutating func committed(
        _ header: EntryHeader, ids: [TransactionID], shard: ShardID, term: Term, at now: MonotonicTime
    ) -> String? {
        let ledgerTime = Int64(clamping: header.ledgerTime.rawValue)
        var track = Track(term: term, origin: ledgerTime)
        if let known = tracks[shard], known.term == term {
            track = known
            track.origin += header.timeShift
        }
        let time = Double(ledgerTime - track.origin) / 1e6
        let earliest = ids.compactMap { firstSent[$0] }.max() ?? -.infinity
        let latest = seconds(now)
        let lost = track.floor + Self.slowest * earliest - time
        let gained = time - track.ceiling - Self.fastest * latest
        track.floor = max(track.floor, time - Self.slowest * latest)
        track.ceiling = min(track.ceiling, time - Self.fastest * earliest)
        tracks[shard] = track
        tally.checks += 1
        guard max(lost, gained) > Self.slack else { return nil }
        return "shard \(shard), term \(term): at ledger time \(header.ledgerTime), timeouts are at least "
            + "\(Int(max(lost, gained) * 1_000)) ms too \(lost > gained ? "late" : "early")"
    }
}
