import CPlatform
import Glibc

/// Waits for a condition, but only for a limited time.
package struct Deadline: Sendable {
    private let end: UInt64
    package let seconds: Int

    package init(seconds: Int) {
        self.seconds = seconds
        end = Self.now() + UInt64(seconds) * 1_000_000_000
    }

    package var hasPassed: Bool { Self.now() >= end }

    /// The monotonic clock in nanoseconds.
    package static func now() -> UInt64 { suanpan_monotonic_nanoseconds() }

    /// A signal ends the pause early.
    package static func pause(milliseconds: Int) { usleep(UInt32(milliseconds) * 1_000) }

    /// A long pause that ends as soon as `isOver` returns true. A signal alone is not enough for that: it may come
    /// before the pause, or reach another thread.
    package static func pause(milliseconds: Int, unless isOver: () -> Bool) {
        let end = now() + UInt64(milliseconds) * 1_000_000
        while !isOver() {
            let moment = now()
            guard moment < end else { return }
            pause(milliseconds: min(50, Int((end - moment) / 1_000_000) + 1))
        }
    }

    /// Checks the condition every `every` milliseconds, and returns its first value that is not `nil`. Returns `nil`
    /// when the time is over.
    package func await<T>(every: Int = 50, _ condition: () throws -> T?) rethrows -> T? {
        while true {
            if let value = try condition() { return value }
            if hasPassed { return nil }
            Self.pause(milliseconds: every)
        }
    }
}
