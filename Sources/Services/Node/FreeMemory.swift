import Dispatch
import Foundation
import SuanpanFiles
import SuanpanService
import Synchronization

/// The memory that the process can still get. Another thread measures it, because the kernel may take long.
package final class FreeMemory: Sendable {
    private let last = Atomic(UInt64.max)

    /// Returns the last measurement, and begins another. `.max` = not known.
    func poll() -> UInt64 {
        DispatchQueue.global(qos: .utility).async { self.last.store(Self.measure(), ordering: .relaxed) }
        return last.load(ordering: .relaxed)
    }

    /// The resident set size, as a fraction of the process's memory limit.
    package static var fill: Double { Double(ProcessClock.residentBytes) / Double(ResourceLimits().memoryBytes) }

    /// What the machine has available, or what the limit of the cgroup leaves if that is less.
    package static func measure() -> UInt64 {
        let limit = ResourceLimits().memoryBytes
        let resident = ProcessClock.residentBytes
        let lines = ((try? String(contentsOfFile: "/proc/meminfo", encoding: .utf8)) ?? "").split(separator: "\n")
        let kibibytes = lines.first { $0.hasPrefix("MemAvailable:") }.flatMap { UInt64($0.filter(\.isNumber)) }
        return min(kibibytes.map { $0 << 10 } ?? .max, limit - min(limit, resident))
    }
}
