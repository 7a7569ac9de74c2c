import SuanpanClearingModel

/// Limits the bytes of old entries, sorted runs and snapshots that a node copies, so that payments come first.
final class CopyBudget {
    /// A node may save up for this long, so that a late tick loses nothing.
    private static let burst = MonotonicTime.Span.milliseconds(50)

    /// The next request waits until this time.
    private(set) var due = MonotonicTime(0)

    /// - Parameter rate: in bytes per second; see `Replicas.copyRate`.
    func spend(_ bytes: Int, rate: UInt64, now: MonotonicTime) {
        if due + Self.burst < now { due = MonotonicTime(now.rawValue - Self.burst.nanoseconds) }
        due = due + MonotonicTime.Span(nanoseconds: UInt64(bytes) * 1_000_000_000 / rate)
    }
}

extension Replicas {
    /// The bytes per second that copies may take now: fewer while the disk is slow or the node is busy.
    var copyRate: UInt64 {
        let halves: UInt64 = persists.age(now: now) > Lag.harmless ? 1 : isBusy ? 2 : 8
        return context.configuration.copyBytesPerSecond * halves / 2
    }

    /// Whether the disk has room for old entries and sorted runs, beside that for new payments.
    var hasRoomForCopies: Bool {
        let room = UInt64(
            context.configuration.logOptions.diskReserveBytes + 2 * context.configuration.logOptions.segmentBytes)
        return !isDiskFull && freeBytes ?? 0 >= room
    }
}
