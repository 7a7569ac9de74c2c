import SuanpanText
import SuanpanWorkload

/// What one process has used, either since its start or between two readings.
package struct ProcessUse: Codable, Hashable, Sendable {
    package var cpu = ProcessCPU()
    /// Bytes that the kernel wrote to disk for this process: log, checkpoints, prepared log files.
    package var writtenBytes: UInt64 = 0
    /// Syncs of the log. This and the next four are from a node's own metrics.
    package var syncs: UInt64 = 0
    /// The CPU time of the event loop, and the time in which the log thread was busy, in nanoseconds.
    package var loopTime: UInt64 = 0
    package var diskTime: UInt64 = 0
    /// Bytes appended to the log, and sent to other nodes.
    package var logBytes: UInt64 = 0
    package var peerBytes: UInt64 = 0
    /// Memory at the time of the last reading.
    package var residentBytes: UInt64 = 0

    package init() {}

    /// What adds up while a process runs.
    private static var sums: [WritableKeyPath<ProcessUse, UInt64>] {
        [\.cpu.user, \.cpu.system, \.writtenBytes] + metrics
    }

    private static var metrics: [WritableKeyPath<ProcessUse, UInt64>] {
        [\.syncs, \.loopTime, \.diskTime, \.logBytes, \.peerBytes]
    }

    /// Copies the counters that only a node's own metrics have.
    package mutating func takeMetrics(from other: ProcessUse) {
        for counter in Self.metrics { self[keyPath: counter] = other[keyPath: counter] }
    }

    /// What a process has used between two readings.
    package static func - (later: ProcessUse, earlier: ProcessUse) -> ProcessUse {
        sums.reduce(into: later) { $0[keyPath: $1] -= min(earlier[keyPath: $1], later[keyPath: $1]) }
    }

    /// Adds what was used in two periods. `second` must be the later one.
    package static func + (first: ProcessUse, second: ProcessUse) -> ProcessUse {
        sums.reduce(into: second) { $0[keyPath: $1] += first[keyPath: $1] }
    }
}

/// The time of all cores that a run may use, in nanoseconds, by what they did.
package struct HostTime: Codable, Hashable, Sendable {
    package var user: UInt64 = 0
    package var system: UInt64 = 0
    /// Hardware and software interrupts. This is network and disk work that belongs to no process.
    package var interrupts: UInt64 = 0
    /// Time in which the host ran other virtual machines or containers instead of this one.
    package var stolen: UInt64 = 0
    package var idle: UInt64 = 0

    package init() {}

    package var busy: UInt64 { user + system + interrupts }
    package var total: UInt64 { busy + stolen + idle }
}

/// The state of the machines in one second of a run. It may explain an outage without a fault.
package struct MachineSample: Codable, Hashable, Sendable {
    package var end: Double
    /// The longest sync of any node's log that has ended, to the next bound of its histogram. `nil` = none has.
    package var longestSyncMs: Double?
    /// The shares of `HostTime.busy` and `HostTime.stolen` on the machine of the load, from 0 to 1.
    package var busy, stolen: Double

    package init(end: Double, longestSyncMs: Double?, host: HostTime) {
        (self.end, self.longestSyncMs) = (end, longestSyncMs)
        busy = (Double(host.busy) / Double(max(host.total, 1))).rounded(places: 3)
        stolen = (Double(host.stolen) / Double(max(host.total, 1))).rounded(places: 3)
    }
}
