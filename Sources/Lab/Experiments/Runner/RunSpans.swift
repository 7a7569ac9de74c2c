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
