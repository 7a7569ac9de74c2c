import SuanpanCommandSupport
import SuanpanFiles
import SuanpanText

/// How much CPU time a node may use in each period.
package struct CPUQuota: Hashable, Sendable {
    /// The length of a period in microseconds. It is short, so that a node that has used up its quota waits only for a
    /// moment.
    package static let period = 5_000
    /// The kernel takes no smaller quota.
    private static let minimum = 1_000

    /// The time in microseconds, on all cores together.
    package let microseconds: Int

    /// - Parameter cpus: the value of `--cpus`, in cores.
    package init(cpus: Double, cores: Double = ResourceLimits().cores) throws(Failure) {
        let least = Double(Self.minimum) / Double(Self.period)
        guard cpus >= least, cpus <= cores else {
            throw .usage("--cpus \(cpus): give \(least) to \(cores.counted("core")); no more are available here")
        }
        microseconds = Int((cpus * Double(Self.period)).rounded())
    }
}
