import SuanpanMeters

/// What the disk threads have done so far. The event loop adds up the numbers from the batches that it receives.
package struct DiskStatistics: Sendable {
    package private(set) var bytesWritten: UInt64 = 0
    /// The part of `bytesWritten` by which the log has grown.
    package private(set) var bytesAppended: UInt64 = 0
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
                if isLog {
                    bytesAppended += UInt64(bytes)
                    writeTime.add(timing.span)
                }
            case .sync:
                syncs += 1
                if isLog { syncTime.add(timing.span) }
            case .other: break
            }
            if isLog { writeLaneBusy += timing.span.nanoseconds } else { readLaneBusy += timing.span.nanoseconds }
        }
    }
}
