import Glibc

/// How much processor time a node may use in each period.
public struct CPUQuota: Hashable, Sendable {
    /// The length of a period in microseconds. It is short, so that a node that has used up its share waits only for a
    /// moment.
    public static let period = 5_000
    /// The kernel takes no smaller quota.
    private static let minimum = 1_000

    /// How many processors this machine has.
    public static var processors: Int { sysconf(Int32(_SC_NPROCESSORS_ONLN)) }

    /// The time in microseconds, on all processors together.
    public let microseconds: Int

    /// - Parameter cpus: the value of `--cpus`, in processors.
    public init(cpus: Double, processors: Int = CPUQuota.processors) throws(LaunchError) {
        let least = Double(Self.minimum) / Double(Self.period)
        guard cpus >= least, cpus <= Double(processors) else {
            throw .usage("--cpus \(cpus): give \(least) to \(processors), the number of processors of this machine")
        }
        microseconds = Int((cpus * Double(Self.period)).rounded())
    }
}
