import Reports
import Text

extension ReportPage {
    /// What a fault's row shows after a click on it. Takes about `room` bytes at most.
    static func details(_ row: Evaluation.Row, _ run: RunRecord, room: Int) -> Markup {
        let sentences: [Markup] = facts(row).map { "<p>\($0)</p>\n" }
        let text: Markup = "\(sentences)"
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
        var facts = ["\(times)."]
        if case .ineffective(let why) = row.effect { facts.append("The fault affected no payments: \(why).") }
        if !fault.evidence.isEmpty { facts.append("Evidence: \(fault.evidence.joined(separator: "; ")).") }
        return facts
    }

    // MARK: - Acceptances

    /// From a second before the fault until four seconds after it.
    private static func acceptances(around fault: RunRecord.Fault, _ run: RunRecord, room: Int) -> Markup {
        let length = Double(run.series.map(\.counts.count).max() ?? 0) / 100
        let begin = max(fault.begin - 1, 0)
        let end = min(fault.begin + 4, length)
        guard end > begin else { return "" }
        let band = TimeAxis.Band(begin: fault.begin, end: fault.end ?? end, name: "", text: "")
        let axis = TimeAxis(from: begin, to: end, bands: [band])
        let width = columnWidth(run)
        var rows = longestFirst(fault.shards).map { outage -> Strips.Row in
            let counts = run.series.first { $0.shard == outage.shard }?.counts ?? []
            let visible = Array(counts.dropFirst(Int(begin * 100)).prefix(Int((end - begin) * 100)))
            let columns = stride(from: 0, to: visible.count, by: width).map { first in
                visible[first..<min(first + width, visible.count)].reduce(0, +)
            }
            return Strips.Row(name(of: outage), columns)
        }
        var hasHeights = true
        while true {
            let title = "Accepted payments, one column for \(width * 10) ms"
            let strips = Strips(title, rows, on: axis, hasHeights: hasHeights).markup
            if strips.size <= room || rows.isEmpty {
                let hidden = fault.shards.count - rows.count
                let note: Markup = "<p class='soft'>Left out: \(hidden) shards with shorter outages.</p>\n"
                return hidden == 0 ? strips : "\(strips)\(note)"
            }
            // First the columns lose their heights. If that is not enough, the shortest outages are left out.
            if hasHeights { hasHeights = false } else { rows.removeLast((rows.count + 3) / 4) }
        }
    }

    /// Hundredths of a second. Wide enough that a column without payments means something.
    private static func columnWidth(_ run: RunRecord) -> Int {
        let perSecond = Double(run.rate) / Double(max(run.shards, 1))
        return [1, 2, 5].first { perSecond * Double($0) >= 400 } ?? 10
    }

    private static func longestFirst(_ outages: [RunRecord.Outage]) -> [RunRecord.Outage] {
        func length(_ outage: RunRecord.Outage) -> Double {
            outage.hadPayments ? outage.milliseconds ?? .infinity : -1
        }
        return outages.sorted { length($0) > length($1) }
    }

    private static func name(of outage: RunRecord.Outage) -> String {
        let shard = name(ofShard: outage.shard)
        guard outage.hadPayments else { return shard }
        return "\(shard), \(Readable.milliseconds(outage.milliseconds ?? .infinity))"
    }

    // MARK: - Logs

    /// What the nodes logged within a second of the beginning or the end of the fault.
    private static func logs(around fault: RunRecord.Fault, _ run: RunRecord, room: Int) -> Markup {
        func distance(_ line: RunRecord.LogLine) -> Double {
            min(abs(line.time - fault.begin), abs(line.time - (fault.end ?? fault.begin)))
        }
        let near = run.logs.filter { distance($0) <= 1 }.sorted { distance($0) < distance($1) }
        var shown: [(time: Double, text: Markup)] = []
        var size = 200
        for line in near {
            let plain = "\(Fixed(line.time)) s  node \(line.node)  \(message(line))\n"
            let text: Markup = "\(plain)"
            size += text.size
            guard size <= room else { break }
            shown.append((time: line.time, text: text))
        }
        guard !shown.isEmpty else { return "" }
        let lines = shown.sorted { $0.time < $1.time }.map { $0.text }
        let hidden = near.count - shown.count
        let more: Markup = hidden == 0 ? "" : "<p class='soft'>\(hidden) more lines are in the nodes' logs.</p>\n"
        return "<h3>Log lines within a second of the beginning or the end</h3>\n<pre>\(lines)</pre>\n\(more)"
    }

    /// The text of a line without the time of day. The time in the run stands before it already.
    private static func message(_ line: RunRecord.LogLine) -> String {
        (LogFormat.split(line.text)?.rest ?? line.text).shortened(to: 240)
    }
}
