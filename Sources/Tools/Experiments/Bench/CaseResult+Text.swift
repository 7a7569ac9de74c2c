import Text

extension BenchReport {
    /// The report as text: tables of at most 80 columns, and then remarks about single cases.
    package var text: String {
        guard !cases.isEmpty else { return "no case was run to its end" }
        let tables: [(headings: [String], cells: (CaseResult) -> [String])] = [
            (["TPS", "p50 ms", "p90", "p99", "p99.9", "p99.99", "max"], \.latencyRow),
            (["CPU µs", "load", "banks", "nodes", "user", "system", "machine", "other"], \.cpuRow),
            (["bytes/payment", "payments/sync", "nodes MB", "load MB"], \.storageRow),
            (["generator", "audit", "verdict"], \.verdictRow),
        ]
        var parts = tables.map { headings, cells in
            Table(["case"] + headings, rows: cases.map { [$0.name] + cells($0) }).text
        }
        let remarks = cases.flatMap { one in one.remarks.map { "\(one.name): \($0)\n" } }
        if !remarks.isEmpty { parts.append(remarks.joined().wrapped(columns: 80)) }
        return parts.joined(separator: "\n")
    }
}

extension CaseResult {
    /// One line with the most important figures. The user sees the line as soon as the case is over.
    package var line: String {
        "\(name): \(Int(load.acceptedPerSecond)) TPS, p50 \(Figure.text(load.p50Ms)) ms, "
            + "p99 \(Figure.text(load.p99Ms)) ms, \(Figure.text(load.cpuMicrosPerTransaction)) µs CPU a payment, "
            + "audit \(audit?.verdict.rawValue ?? "-"): \(verdict.rawValue)"
    }

    var latencyRow: [String] {
        let latencies = [load.p50Ms, load.p90Ms, load.p99Ms, load.p999Ms, load.p9999Ms, load.maxMs]
        return [Int(load.acceptedPerSecond).grouped] + latencies.map(Figure.text)
    }

    var verdictRow: [String] {
        ["\(Int(load.generatorBusy * 100))%", audit?.verdict.rawValue ?? "-", verdict.rawValue]
    }

    /// The load generator's process.
    private var own: [ProcessFigures] { processes.filter { !$0.isNode && !$0.isBank } }

    var cpuRow: [String] {
        let micros = { (time: UInt64) in Figure.text(perPayment(time, in: 1_000)) }
        let banks = processes.filter(\.isBank)
        let all = { (figure: (ProcessUse) -> UInt64) in processes.reduce(0) { $0 + figure($1.use) } }
        return [
            micros(all { $0.cpu.total }), micros(own.reduce(0) { $0 + $1.use.cpu.total }),
            banks.isEmpty ? "-" : micros(banks.reduce(0) { $0 + $1.use.cpu.total }),
            micros(ofNodes { $0.cpu.total }), micros(all { $0.cpu.user }), micros(all { $0.cpu.system }),
            micros(machine.busy), micros(otherCPU),
        ]
    }

    var storageRow: [String] {
        let syncs = ofNodes { $0.syncs }
        return [
            "\(Int(perPayment(ofNodes { $0.writtenBytes })))",
            syncs == 0 ? "-" : Figure.text(Double(load.decidedInTime) / Double(syncs)),
            "\(ofNodes { $0.residentBytes } >> 20)", "\(own.reduce(0) { $0 + $1.use.residentBytes } >> 20)",
        ]
    }

    var remarks: [String] {
        var lines: [String] = []
        if let step {
            let recovery = step.recoverySeconds.map { "\(Figure.text($0)) s after the step" } ?? "never"
            lines.append(
                "p99 is under \(Int(StepFigures.goodMs)) ms again \(recovery); "
                    + "worst p99 \(Figure.text(step.worstP99Ms)) ms, backlog \(step.backlog) payments, "
                    + "\(load.notSent) not sent, \(load.unknown) unknown")
        }
        if let failover {
            lines.append(
                "\(failover.kills) kills, \(failover.failovers.count) affected shards: failover time median "
                    + "\(failover.medianMs.map(Figure.text) ?? "-") ms, maximum "
                    + "\(failover.maximumMs.map(Figure.text) ?? "-") ms, \(failover.unrecovered) never recovered")
        }
        if let long {
            for mark in long.marks {
                lines.append(
                    "at \(mark.payments / 1_000_000) million: \(Int(mark.acceptedPerSecond)) TPS, p99 "
                        + "\(Figure.text(mark.p99Ms)) ms, nodes \(mark.residentBytes >> 20) MB")
            }
            lines.append(
                "memory per payment and node \(long.bytesPerPaymentAndNode.map(Figure.text) ?? "-") bytes; restart "
                    + "\(long.restartSeconds.map(Figure.text) ?? "-") s")
        }
        if let feeds {
            lines.append(
                "subscribers received \(feeds.lines) notifications, \(Figure.text(perPayment(feeds.lines))) "
                    + "a payment: p50 \(Figure.text(feeds.p50Ms)) ms, p99 \(Figure.text(feeds.p99Ms)) ms "
                    + "after its ledger time")
        }
        if let deadBank {
            let figure = { (value: Double?) in value.map { "\(Figure.text($0)) ms" } ?? "-" }
            lines.append(
                "p99 of the others in the median second: \(figure(deadBank.before)) before the largest bank died, "
                    + "\(figure(deadBank.after)) after it. Ratio \(deadBank.ratio.map(Figure.text) ?? "-"), the limit "
                    + "is \(Figure.text(DeadBankFigures.limit))")
            lines.append(
                "payments of the dead bank: \(deadBank.timedOut) timed out, \(deadBank.refused) were "
                    + "refused at once, with a p99 of \(figure(deadBank.refusedP99Ms))")
        }
        lines += failures + inconclusiveReason + notes
        if let audit, audit.verdict != .valid { lines += audit.problems.prefix(5) }
        return lines
    }
}

/// Writes numbers with about three significant digits, which is enough for people.
enum Figure {
    static func text(_ value: Double) -> String {
        let size = abs(value)
        return size >= 100 ? "\(Int(value.rounded()))" : "\(value.rounded(places: size >= 10 ? 1 : size >= 1 ? 2 : 3))"
    }
}
