import Glibc
import SuanpanCommandSupport

/// How much CPU time a node may use in each period.
package struct CPUQuota: Hashable, Sendable {
    /// The length of a period in microseconds. It is short, so that a node that has used up its quota waits only for a
    /// moment.
    package static let period = 5_000
    /// The kernel takes no smaller quota.
    private static let minimum = 1_000

    /// How many cores this machine has.
    package static var cores: Int { sysconf(Int32(_SC_NPROCESSORS_ONLN)) }

    /// The time in microseconds, on all cores together.
    package let microseconds: Int

    /// - Parameter cpus: the value of `--cpus`, in cores.
    package init(cpus: Double, cores: Int = CPUQuota.cores) throws(Failure) {
        let least = Double(Self.minimum) / Double(Self.period)
        guard cpus >= least, cpus <= Double(cores) else {
            throw .usage("--cpus \(cpus): give \(least) to \(cores), the number of cores of this machine")
        }
        microseconds = Int((cpus * Double(Self.period)).rounded())
    }
}
