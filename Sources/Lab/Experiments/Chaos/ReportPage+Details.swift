import SuanpanReports
import SuanpanText

extension ReportPage {
    /// What a fault's row shows after a click on it. Takes about `room` bytes at most.
    static func details(_ row: Evaluation.Row, _ run: RunRecord, room: Int) -> Markup {
        let text: Markup = "\(Page.paragraphs(facts(row)))"
        let rest = room - text.size
        let drawing = acceptances(around: row.fault, run, room: rest * 3 / 4)
        return "\(text)\(drawing)\(logs(around: row.fault, run, room: rest - drawing.size))"
    }

    private static func facts(_ row: Evaluation.Row) -> [String] {
        if case .notInjected(let why) = row.effect { return ["The fault was not injected: \(why)."] }
        let fault = row.fault
        let end = fault.end.map { "ended at \(Readable.seconds($0))" } ?? "never ended"
        var times = "Began at \(Readable.seconds(fault.begin)), \(end)"
        if let caughtUp = fault.caughtUp { times += "; the nodes had caught up at \(Readable.seconds(caughtUp))" }
        var facts = ["\(times)."] + row.notes.map { "\($0.sentence)." }
        if case .ineffective(let why) = row.effect { facts.append("The fault affected no payments: \(why).") }
        if !fault.evidence.isEmpty { facts.append("Evidence: \(fault.evidence.joined(separator: "; ")).") }
        return facts
    }

    /// From a second before the fault until four seconds after it.
    private static func acceptances(around fault: RunRecord.Fault, _ run: RunRecord, room: Int) -> Markup {
        let (begin, end) = (max(fault.begin - 1, 0), min(fault.begin + 4, length(of: run)))
        guard end > begin else { return "" }
        let band = Axis.Band(begin: fault.begin, end: fault.end ?? end, name: "", text: "")
        let axis = Axis(from: begin, to: end, bands: [band])
        // In hundredths of a second. A gap must be so long that some payments were due in it.
        let shortest = [1, 2, 5].first { run.rate * $0 >= 400 * run.shards } ?? 10
        let outages = fault.shards.filter(\.hadPayments).map { (shard: $0.shard, time: $0.milliseconds ?? .infinity) }
        let lanes = outages.sorted { $0.time > $1.time }.map { shard, time -> Lane in
            let counts = run.series.first { $0.shard == shard }?.counts ?? []
            var spans: [Lane.Span] = []
            for index in counts.indices.clamped(to: Int(begin * 100)..<Int(end * 100)) where counts[index] > 0 {
                let now = Double(index) / 100
                if let last = spans.last, Int(((now - last.end) * 100).rounded()) < shortest {
                    spans[spans.count - 1].end = now + 0.01
                } else {
                    spans.append((now, now + 0.01, .flow, ""))
                }
            }
            return Lane("\(name(ofShard: shard)), \(Readable.milliseconds(time))", spans)
        }
        // The shortest outages are left out until the rest fits.
        for count in lanes.indices.reversed().map({ $0 + 1 }) {
            let title = "When payments were accepted: \(count) of \(lanes.count.counted("affected shard"))"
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
            return "\(Fixed(line.time).description) s  node \(Int(line.node))  \(message)\n"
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
