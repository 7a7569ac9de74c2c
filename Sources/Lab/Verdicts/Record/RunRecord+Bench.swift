import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWorkload

/// The figures of the benchmark. They follow from the `RunRecord` alone.
extension RunRecord {
    /// Divides a sum by the number of payments that were decided in the measured time.
    package func perPayment(_ sum: UInt64) -> Double {
        load.decidedInTime == 0 ? 0 : Double(sum) / Double(load.decidedInTime)
    }

    /// Adds up a figure of the processes whose names begin so: `node`, `bank` or `load`.
    package func sum(_ figure: KeyPath<ProcessUse, UInt64>, of prefix: String = "") -> UInt64 {
        processes.filter { $0.key.hasPrefix(prefix) }.reduce(0) { $0 + $1.value[keyPath: figure] }
    }

    /// The latencies from p50 to the slowest payment, in milliseconds.
    package var latencies: [Double] { [load.p50Ms, load.p90Ms, load.p99Ms, load.p999Ms, load.p9999Ms, load.maxMs] }

    /// CPU time of the kernel's own work, and of other programs.
    package var otherCPU: UInt64 { host.busy - min(host.busy, sum(\.cpu.total)) }

    var costFigures: [RunFigure?] {
        let times = ["node", "load", "bank"].map { name in
            let micros = perPayment(sum(\.cpu.total, of: name)) / 1_000
            return RunFigure("CPU time per payment, \(name)", micros > 0 ? micros : nil) { "\($0.short) µs" }
        }
        guard !processes.isEmpty else { return [] }
        return times + [
            RunFigure("bytes written per payment", perPayment(sum(\.writtenBytes, of: "node")), .low, Readable.whole),
            RunFigure("syncs per million payments", 1e6 * perPayment(sum(\.syncs, of: "node")), .low, Readable.whole),
            RunFigure("memory of the nodes, MB", Double(sum(\.residentBytes, of: "node") >> 20), .low, Readable.whole),
        ]
    }

    /// What only some scenarios measure.
    package var caseFigures: [RunFigure?] {
        stepFigures + feedFigures + (deadBank?.figures ?? []) + longFigures + storedFigures + capacityFigures
    }

    private var storedFigures: [RunFigure?] {
        guard let repeats else { return [] }
        return [
            RunFigure("old ids sent again", Double(repeats.sent), .high, Readable.whole),
            RunFigure("old ids with another answer", Double(repeats.sent - repeats.same), .zero, Readable.whole),
        ]
    }

    private var capacityFigures: [RunFigure?] {
        guard let before else { return [] }
        return [
            RunFigure("TPS before, \(before.nodes.counted("node"))", before.acceptedPerSecond, .high, Readable.whole),
            RunFigure("TPS after, \(nodes.count.counted("node"))", load.acceptedPerSecond, .high, Readable.whole),
            RunFigure("TPS after / before", load.acceptedPerSecond / max(before.acceptedPerSecond, 1), .high) {
                $0.short
            },
            RunFigure("all moves", before.seconds, .low, Readable.seconds),
        ]
    }

    /// How the cluster reacted to a sudden rise of the rate.
    private var stepFigures: [RunFigure?] {
        guard rate.steps.count == 2, rate.steps[1].rate > rate.steps[0].rate else { return [] }
        let step = rate.lastBegin
        let after = tenths.filter { $0.end > step }
        let calm = after.split { $0.p99Ms >= 20 || $0.accepted == 0 }.first { $0.count >= 10 }?.first
        let recovery = calm.map { max(0, $0.end - $0.seconds - step) } ?? .infinity
        return [
            RunFigure("time until p99 is under 20 ms", recovery, .low, Readable.seconds),
            RunFigure("worst p99 after the step", after.map(\.p99Ms).max(), .low, Readable.milliseconds),
            RunFigure("backlog after the step", after.map { Double($0.inFlight) }.max(), .low, Readable.whole),
        ]
    }

    private var feedFigures: [RunFigure?] {
        guard let feeds else { return [] }
        let audited = books == nil ? nil : audit
        return [
            RunFigure("notifications per payment", perPayment(feeds.lines), .high) { $0.short },
            RunFigure("notification delay, p50", feeds.p50Ms, .low, Readable.milliseconds),
            RunFigure("notification delay, p99", feeds.p99Ms, .low, Readable.milliseconds),
            RunFigure("notifications audited", audited.map { Double($0.notifications) }, .high, Readable.whole),
            RunFigure("notifications missed", audited.map { Double($0.missingNotifications) }, .zero, Readable.whole),
        ]
    }

    /// Whether the cluster becomes slower with many payments: a tenth of them at the beginning, middle and end.
    private var longFigures: [RunFigure?] {
        guard let all = scenario.load.payments else { return [] }
        var figures = [all / 10, all / 2, all].flatMap { mark -> [RunFigure?] in
            var before: UInt64 = 0
            let part = tenths.filter { tenth in
                defer { before += tenth.accepted }
                return before + all / 10 >= mark && before < mark
            }
            guard !part.isEmpty else { return [] }
            let whole = LoadInterval(joining: part, number: 0)
            return [
                RunFigure("TPS at \(mark.grouped)", Double(whole.accepted) / whole.seconds, .high, Readable.whole),
                RunFigure("p99 at \(mark.grouped)", part.medianP99Ms, .low, Readable.milliseconds),
            ]
        }
        // Before the first mark, buffers grow too.
        if let first = memory.first(where: { $0.accepted >= all / 10 }), let last = memory.last,
            last.accepted > first.accepted
        {
            let bytes = Double(last.residentBytes) - Double(first.residentBytes)
            let copies = Double(last.accepted - first.accepted) * Double(scenario.cluster?.replicas ?? nodes.count)
            figures.append(RunFigure("memory per payment and replica", bytes / copies) { "\($0.short) bytes" })
        }
        return figures + [RunFigure("restart of all nodes", restartSeconds, .low, Readable.seconds)]
    }

    /// `nil` = no single bank has failed.
    package var deadBank: DeadBank? {
        guard !load.apart.isEmpty, let death = faults.first(where: { $0.kind == .bank }) else { return nil }
        return DeadBank(
            before: tenths.filter { $0.end <= death.begin }.medianP99Ms,
            after: tenths.filter { $0.end > death.begin && $0.end <= death.end ?? .infinity }.medianP99Ms,
            own: load.apart)
    }

    /// What the failure of a bank costs the others, and what happens to its own payments.
    package struct DeadBank {
        /// The p99 of the other banks' payments. `nil` = none of them ended.
        let before: Double?
        let after: Double?
        let own: [String: LoadResult.OutcomeFigures]

        /// Why the case has failed. `nil` = the others' p99 has at most doubled, or the load was too short to tell.
        package var failure: String? {
            guard let before, after ?? .infinity > 2 * before else { return nil }
            return "the p99 of the other banks more than doubled when one bank failed"
        }

        fileprivate var figures: [RunFigure?] {
            // After some timeouts, the ledger rejects the bank's payments at once.
            let waited = own[Outcome.debtorTimeout.name]
            let rejected = own[Outcome.debtorOffline.name]
            return [
                RunFigure("other banks' p99 before", before, .low, Readable.milliseconds),
                RunFigure("other banks' p99 after", after, .low, Readable.milliseconds),
                RunFigure("dead bank: timed out", Double(waited?.count ?? 0), .low, Readable.whole),
                RunFigure("dead bank: rejected at once", Double(rejected?.count ?? 0), .high, Readable.whole),
                RunFigure("dead bank: p99 of a rejection", rejected?.p99Ms, .low, Readable.milliseconds),
            ]
        }
    }
}

extension [LoadInterval] {
    /// The median p99 of the intervals in which a payment ended.
    fileprivate var medianP99Ms: Double? { map(\.p99Ms).filter { $0 > 0 }.median }
}

extension Double {
    /// The number with about three significant digits, which is enough for people.
    package var short: String {
        abs(self) >= 100 ? "\(Int(rounded()))" : "\(rounded(places: abs(self) >= 10 ? 1 : abs(self) >= 1 ? 2 : 3))"
    }
}
