import Foundation
import SuanpanCapacity
import SuanpanExperiments
import Testing

/// A result of `suanpan plan` on real processes. Each file has the command and the machine that made it.
enum SavedPlan: String, CaseIterable {
    /// Cities that are 20 ms apart.
    case guide = "../../../docs/operating/capacity-example"
    /// The same distance with an objective that is only just kept, and with one that cannot be.
    case distanceAndCloseObjective = "distance-150ms"
    case distanceAndHopelessObjective = "distance-50ms"
    /// Measured for p99 50 ms. One light trial has met a stall.
    case closeObjective = "no-distance-50ms"
    /// Two cores that fill first, and two that are half as fast.
    case noDistance = "no-distance"
    case slowCores = "slow-cores"
    /// Measured for p99 20 ms, which a light load misses about every second time.
    case tightObjective = "tight-objective"
    case cpuLimit = "cpu-limit"
    /// With `--dir`: the nine nodes that `cpuLimit` advises for 40,000 TPS, under the same limit.
    case runningCluster = "running-cluster"
    /// All nodes together could write 30 MB a second, and the disk often stalled.
    case slowDisk = "slow-disk"

    func record() throws -> PlanRecord {
        let path = self == .guide ? rawValue : "../../Plans/\(rawValue)"
        let file = URL(filePath: "\(path).json", relativeTo: URL(filePath: #filePath))
        return try #require(try RunFile(path: file.path).plan)
    }
}
