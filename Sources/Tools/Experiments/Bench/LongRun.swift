import Workload

/// The case `long` finds out whether the cluster becomes slower when it has stored 50 million payments.
package enum LongRun {
    /// Disk space for three logs of 50 million payments, prepared log files, checkpoints, and the journal.
    package static let diskGigabytes = 32
    /// Rate, p99 and memory are recorded after these numbers of payments.
    package static let marks: [UInt64] = [5_000_000, 25_000_000, 50_000_000]
    /// The rate and the p99 at a mark are measured over this many payments before the mark.
    static let stretch: UInt64 = 5_000_000
}

/// The figures at one mark of the case `long`.
package struct LongMark: Hashable, Sendable {
    package var payments: UInt64
    /// The rate over the last `LongRun.stretch` payments before the mark.
    package var acceptedPerSecond = 0.0
    /// The median of the p99 values of the single seconds, over the same payments.
    package var p99Ms = 0.0
    /// Memory of all nodes together.
    package var residentBytes: UInt64 = 0

    /// - Parameter intervals: all intervals of the load, in order.
    package init(payments: UInt64, _ intervals: [LoadInterval], residentBytes: UInt64) {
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
package struct LongFigures: Hashable, Sendable {
    package var marks: [LongMark]
    package var nodes: Int
    /// Seconds from the start of all processes until every shard has a leader.
    package var restartSeconds: Double?

    package init(marks: [LongMark], nodes: Int, restartSeconds: Double?) {
        self.marks = marks
        self.nodes = nodes
        self.restartSeconds = restartSeconds
    }

    /// The memory that each payment needs on each node, measured between the first and the last mark. `nil` if there
    /// are fewer than two marks.
    package var bytesPerPaymentAndNode: Double? {
        guard let first = marks.first, let last = marks.last, last.payments > first.payments, nodes > 0 else {
            return nil
        }
        return (Double(last.residentBytes) - Double(first.residentBytes))
            / Double(last.payments - first.payments) / Double(nodes)
    }
}
