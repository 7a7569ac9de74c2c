import CSuanpanPlatform
import Glibc
import SuanpanClearingModel

/// The clocks of this process. `wallOffset` injects clock skew.
package struct ProcessClock: Sendable {
    /// Added to the wall clock, in microseconds.
    package var wallOffset: Int64 = 0

    package init() {}

    package var monotonic: MonotonicTime { MonotonicTime(suanpan_monotonic_nanoseconds()) }
    package var wall: WallTime {
        WallTime(UInt64(clamping: Int64(clamping: suanpan_wall_microseconds()) &+ wallOffset))
    }

    /// User and system time of the process, in nanoseconds.
    package static var cpu: UInt64 { suanpan_process_cpu_nanoseconds() }
    /// CPU time of the calling thread, in nanoseconds.
    package static var threadCPU: UInt64 { suanpan_thread_cpu_nanoseconds() }

    /// The resident set size.
    package static var residentBytes: UInt64 { suanpan_resident_bytes() }
}

/// The text of an `errno`.
package func errorText(_ code: Int32) -> String { String(cString: strerror(code)) }
