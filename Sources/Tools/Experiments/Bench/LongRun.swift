import Workload

/// The case `long` finds out whether the cluster becomes slower when it has stored 50 million payments.
public enum LongRun {
    /// Disk space for three logs of 50 million payments, prepared log files, checkpoints, and the journal.
    public static let diskGigabytes = 32
    /// Rate, p99 and memory are recorded after these numbers of payments.
    public static let marks: [UInt64] = [5_000_000, 25_000_000, 50_000_000]
    /// The rate and the p99 at a mark are measured over this many payments before the mark.
    static let stretch: UInt64 = 5_000_000
}

/// The figures at one mark of the case `long`.
public struct LongMark: Hashable, Sendable {
    public var payments: UInt64
    /// The rate over the last `LongRun.stretch` payments before the mark.
    public var acceptedPerSecond = 0.0
    /// The median of the p99 values of the single seconds, over the same payments.
    public var p99Ms = 0.0
    /// Memory of all nodes together.
    public var residentBytes: UInt64 = 0

    /// - Parameter intervals: all intervals of the load, in order.
    public init(payments: UInt64, _ intervals: [LoadInterval], residentBytes: UInt64) {
        self.payments = payments
        self.residentBytes = residentBytes
        var before: UInt64 = 0
        var (accepted, seconds, p99s): (UInt64, Double, [Double]) = (0, 0, [])
        for interval in intervals {
            if before + LongRun.stretch >= payments, before < payments {
                accepted += interval.accepted
                seconds += interval.seconds
                p99s.append(interval.p99Ms)
            }
            before += interval.accepted
        }
        acceptedPerSecond = seconds > 0 ? Double(accepted) / seconds : 0
        p99Ms = p99s.isEmpty ? 0 : p99s.sorted()[p99s.count / 2]
    }
}

/// The figures of the case `long`.
public struct LongFigures: Hashable, Sendable {
    public var marks: [LongMark]
    public var nodes: Int
    /// Seconds from the start of all processes until every shard has a leader.
    public var restartSeconds: Double?

    public init(marks: [LongMark], nodes: Int, restartSeconds: Double?) {
        self.marks = marks
        self.nodes = nodes
        self.restartSeconds = restartSeconds
    }

    /// The memory that each payment needs on each node, measured between the first and the last mark. `nil` if there
    /// are fewer than two marks.
    public var bytesPerPaymentAndNode: Double? {
        guard let first = marks.first, let last = marks.last, last.payments > first.payments, nodes > 0 else {
            return nil
        }
        return (Double(last.residentBytes) - Double(first.residentBytes))
            / Double(last.payments - first.payments) / Double(nodes)
    }
}
