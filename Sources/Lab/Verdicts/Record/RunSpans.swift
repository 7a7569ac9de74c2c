import SuanpanClearingModel

/// Joins samples into the times in which a value stayed the same.
package struct RunSpans<ID: Identifier>: Sendable {
    private var open: [ID: RunRecord.Span<ID>] = [:]
    private var closed: [RunRecord.Span<ID>] = []

    package init() {}

    /// - Parameters:
    ///   - id: the node or the shard that was looked at.
    ///   - time: seconds from the beginning of the load. It never goes back.
    package mutating func see(_ id: ID, _ value: String, at time: Double) {
        open[id]?.end = time
        guard open[id]?.value != value else { return }
        if let span = open[id] { closed.append(span) }
        open[id] = RunRecord.Span(of: id, value: value, begin: time, end: time)
    }

    /// Sorted by node or shard, and then by time.
    package var all: [RunRecord.Span<ID>] {
        (closed + Array(open.values)).sorted { ($0.of, $0.begin) < ($1.of, $1.begin) }
    }
}

extension [RunRecord.Span<ShardID>] {
    /// How much of a time lies in none of the spans, which may overlap.
    func secondsOutside(from begin: Double, to end: Double) -> Double {
        var (seconds, from) = (0.0, begin)
        for span in sorted(by: { $0.begin < $1.begin }) where span.begin < end {
            seconds += Swift.max(0, span.begin - from)
            from = Swift.max(from, span.end)
        }
        return seconds + Swift.max(0, end - from)
    }
}
