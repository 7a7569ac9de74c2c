import CPlatform
import ClearingModel

public enum Clocks {
    public static func monotonic() -> MonotonicTime { MonotonicTime(suanpan_monotonic_nanoseconds()) }
    public static func wall() -> WallTime { WallTime(suanpan_wall_microseconds()) }
}
