import SuanpanClearingModel
import SuanpanWire

/// Counts durations in fixed ranges, for metrics. `bounds` are in nanoseconds, in ascending order.
package struct DurationHistogram: Sendable {
    /// 20 µs to 10 s in steps of 1, 2, 5.
    package static let defaultBounds: [UInt64] = {
        var bounds: [UInt64] = []
        var decade: UInt64 = 10_000
        while decade < 10_000_000_000 {
            bounds += [2 * decade, 5 * decade, 10 * decade]
            decade *= 10
        }
        return bounds
    }()

    package let bounds: [UInt64]
    /// The number of durations in each range. The last element counts durations above all bounds.
    package private(set) var counts: [UInt64]
    /// In nanoseconds.
    package private(set) var sum: UInt64 = 0
    package var count: UInt64 { counts.reduce(0, +) }

    package init(bounds: [UInt64] = defaultBounds) {
        self.bounds = bounds
        counts = [UInt64](repeating: 0, count: bounds.count + 1)
    }

    package mutating func add(_ span: MonotonicTime.Span) {
        counts[bounds.firstIndex { span.nanoseconds <= $0 } ?? bounds.count] += 1
        sum &+= span.nanoseconds
    }
}

extension NodeStatus.Speed.Times {
    package init(_ histogram: DurationHistogram) {
        self.init(limits: histogram.bounds.map { Double($0) / 1e6 }, counts: histogram.counts)
    }
}

extension Meter {
    /// A histogram in seconds.
    package static func histogram(_ name: String, _ help: String, _ value: @escaping (Source) -> DurationHistogram)
        -> Self
    {
        Meter(name, help, by: ["le"]) { source, page in
            let histogram = value(source)
            var below: UInt64 = 0
            for (bound, count) in zip(histogram.bounds, histogram.counts) {
                below += count
                page.add(below, "\(Double(bound) / 1e9)", ending: "_bucket")
            }
            page.add(histogram.count, "+Inf", ending: "_bucket")
            page.add(Double(histogram.sum) / 1e9, ending: "_sum")
            page.add(histogram.count, ending: "_count")
        }
    }
}
