import CSuanpanPlatform
import SuanpanClearingModel

package enum Clocks {
    package static func monotonic() -> MonotonicTime { MonotonicTime(suanpan_monotonic_nanoseconds()) }
    package static func wall() -> WallTime { WallTime(suanpan_wall_microseconds()) }
}
