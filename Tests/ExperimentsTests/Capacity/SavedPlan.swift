import Foundation
import SuanpanExperiments
import Testing

/// A result of `suanpan plan` on real processes. Each file has the command and the machine that made it.
enum SavedPlan: String, CaseIterable {
    /// Cities that are 20 ms apart.
    case guide = "../../../docs/operating/capacity-example"
    /// Two cores that fill first, and two that are half as fast.
    case noDistance = "no-distance"
    case slowCores = "slow-cores"
    /// Measured for p99 20 ms, which a light load misses about every second time.
    case tightObjective = "tight-objective"
    case cpuLimit = "cpu-limit"
    /// All nodes together could write 30 MB a second, and the disk often stalled.
    case slowDisk = "slow-disk"

    func record() throws -> PlanRecord {
        let path = self == .guide ? rawValue : "../../Plans/\(rawValue)"
        let file = URL(filePath: "\(path).json", relativeTo: URL(filePath: #filePath))
        return try #require(try RunFile(path: file.path).plan)
    }
}
