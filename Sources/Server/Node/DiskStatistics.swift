import ClearingModel
import Wire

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

/// What the disk threads have done so far. The event loop adds up the numbers from the batches that it receives.
package struct DiskStatistics: Sendable {
    package private(set) var bytesWritten: UInt64 = 0
    package private(set) var syncs: UInt64 = 0
    /// Nanoseconds that the log thread has worked. `readLaneBusy` counts the read and the background thread together.
    package private(set) var writeLaneBusy: UInt64 = 0
    package private(set) var readLaneBusy: UInt64 = 0
    /// Durations of writes and syncs of the log thread only.
    package private(set) var writeTime = DurationHistogram()
    package private(set) var syncTime = DurationHistogram()

    package init() {}

    package mutating func add(_ batch: DiskBatch) {
        for timing in batch.timings {
            let isLog = timing.lane == .write
            switch timing.work {
            case .write(let bytes):
                bytesWritten += UInt64(bytes)
                if isLog { writeTime.add(timing.span) }
            case .sync:
                syncs += 1
                if isLog { syncTime.add(timing.span) }
            case .other: break
            }
            if isLog { writeLaneBusy += timing.span.nanoseconds } else { readLaneBusy += timing.span.nanoseconds }
        }
    }
}
