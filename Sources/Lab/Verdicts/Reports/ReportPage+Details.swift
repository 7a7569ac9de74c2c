import SuanpanReports
import SuanpanText

extension ReportPage {
    /// What a fault's row shows after a click on it. Takes about `room` bytes at most.
    static func details(_ row: Evaluation.Row, _ run: RunRecord, room: Int) -> Markup {
        let text: Markup = "\(Page.paragraphs(facts(row)))"
        let rest = room - text.size
        let drawing = outageChart(row, run, room: rest * 3 / 4)
        return "\(text)\(drawing)\(logs(around: row.fault, run, room: rest - drawing.size))"
    }

    private static func facts(_ row: Evaluation.Row) -> [String] {
        if let why = row.fault.failure { return ["The fault was not injected: \(why)."] }
        let fault = row.fault
        let end = fault.end.map { "ended at \(Readable.seconds($0))" } ?? "never ended"
        var times = "Began at \(Readable.seconds(fault.begin)), \(end)"
        if let caughtUp = fault.caughtUp { times += "; the nodes had caught up at \(Readable.seconds(caughtUp))" }
        var facts = ["\(times)."] + row.notes.map { "\($0.sentence)." }
        let failovers = row.failovers.compactMap { failover in
            failover.milliseconds.map { "shard \(failover.shard) \(Readable.milliseconds($0))" }
        }
        if let resolution = row.failovers.compactMap(\.resolutionMs).max() {
            let times = failovers.joined(separator: ", ").shortened(to: 300)
            facts.append("Failover times, with a resolution of \(Readable.milliseconds(resolution)): \(times).")
        }
        facts.append("Mechanism: \(fault.mechanism).")
        if !fault.evidence.isEmpty { facts.append("Evidence: \(fault.evidence.joined(separator: "; ")).") }
        return facts
    }

    /// Charts the outages from a second before the fault until four seconds after it, or a second after its last
    /// outage.
    private static func outageChart(_ row: Evaluation.Row, _ run: RunRecord, room: Int) -> Markup {
        let fault = row.fault
        let last = row.shardOutages.map(\.end).max() ?? 0
        let begin = max(fault.begin - 1, 0)
        let end = min(max(fault.begin + 4, last + 1), length(of: run))
        guard end > begin else { return "" }
        let band = Axis.Band(begin: fault.begin, end: fault.end ?? end, name: "", text: "")
        let axis = Axis(from: begin, to: end, bands: [band])
        let lanes = row.shardOutages.sorted { $0.milliseconds > $1.milliseconds }.map { outage in
            let title = "\(name(ofShard: outage.shard)), \(Readable.milliseconds(outage.milliseconds))"
            return Lane(title, service(of: outage.shard, in: begin...end, run))
        }
        // The shortest outages are left out until the rest fits.
        for count in lanes.indices.reversed().map({ $0 + 1 }) {
            let title = "When payments were served: \(count) of \(lanes.count.counted("outage"))"
            let chart: Markup = "\(Lane.chart(title, Array(lanes.prefix(count)), on: axis))\(axis.labels)"
            if chart.size <= room { return chart }
        }
        return ""
    }

    /// What the nodes logged within a second of the beginning or the end of the fault.
    private static func logs(around fault: RunRecord.Fault, _ run: RunRecord, room: Int) -> Markup {
        func distance(_ line: RunRecord.LogLine) -> Double {
            min(abs(line.time - fault.begin), abs(line.time - (fault.end ?? fault.begin)))
        }
        func text(_ line: RunRecord.LogLine) -> Markup {
            // The time in the run replaces the time of day.
            let message = (LogFormat.split(line.text)?.rest ?? line.text).shortened(to: 240)
            return "\(Fixed(line.time).description) s  node \(line.node.description)  \(message)\n"
        }
        let near = run.logs.filter { distance($0) <= 1 }.sorted { distance($0) < distance($1) }
        var size = 200
        let shown = near.prefix { line in
            size += text(line).size
            return size <= room
        }
        guard !shown.isEmpty else { return "" }
        let title = "\(shown.count) of \(near.count.counted("log line")) within a second of the beginning or the end"
        return "<h3>\(title)</h3>\n<pre>\(shown.sorted { $0.time < $1.time }.map(text))</pre>\n"
    }
}
