import SuanpanReports
import SuanpanText
import SuanpanWorkspace

extension Evaluation {
    /// One row for each fault. A long name takes several lines, and below it stands what else matters.
    var faultTable: String {
        // A long run that was cut off has hundreds of faults that never began. Its verdict names them.
        let rows = rows.filter { !run.isCutOff || $0.fault.failure == nil }
        guard !rows.isEmpty else { return "no faults\n" }
        guard !run.loads.isEmpty else { return evidenceTable }
        let headings = [["", ""] + Row.headings.map(\.0), ["#", "fault"] + Row.headings.map(\.1)]
        func table(_ cells: [[String]]) -> [Substring] {
            Table(rows: headings + cells, right: [0] + (2...7)).text.split(separator: "\n")
        }
        // The names of the faults get what the other columns leave of 79.
        let withoutNames = table(rows.map { ["\($0.number)", ""] + $0.cells })
        let width = max(12, 79 + "fault".count - (withoutNames.map(\.count).max() ?? 0))
        let names = rows.map { Self.lines($0.text, width: width) }
        var lines = table(
            zip(rows, names).flatMap { row, names -> [[String]] in
                [["\(row.number)", names.first ?? ""] + row.cells]
                    + names.dropFirst().map { ["", $0] + row.cells.map { _ in "" } }
            })[...]
        func take(_ count: Int) -> [String] { (0..<count).compactMap { _ in lines.popFirst().map(String.init) } }
        let indent = String(repeating: " ", count: "\(rows.map(\.number).max() ?? 0)".count + 4)
        let top = take(headings.count)
        let body = zip(rows, names).flatMap { row, names in
            take(max(names.count, 1))
                + row.notes.flatMap { Self.lines($0, width: 79 - indent.count) }.map { indent + $0 }
        }
        return (top + body).map { "\($0)\n" }.joined()
    }

    /// `nil` if the run had no traps.
    var trapTable: String? {
        guard let rows = ofProgram?.trapRows, !rows.isEmpty else { return nil }
        return Table(rows: [["trap", "result"]] + rows.map { [$0.name, $0.result.text] }).text
    }

    /// Without a load, nothing measures what a fault has cost.
    private var evidenceTable: String {
        let cells = rows.flatMap { row -> [[String]] in
            let names = Self.lines(row.text, width: 39)
            let evidence = (row.fault.evidence.first ?? "-").shortened(to: 25)
            return [["\(row.number)", "\(Int(row.fault.begin)) s", names[0], evidence]]
                + names.dropFirst().map { ["", "", $0, ""] }
        }
        return Table(rows: [["#", "at", "fault", "evidence"]] + cells, right: [0, 1]).text
    }
}

extension Evaluation.Row {
    /// The two lines of the heading of each of the `cells`.
    static let headings = [
        ("lost", "leaders"), ("failover", "time"), ("longest", "outage"), ("catch", "up"), ("recovery", "time"),
        ("", "late"),
    ]

    var cells: [String] {
        guard fault.failure == nil else { return Self.headings.map { _ in "-" } }
        let times = [longestFailover, figures.longest].map { $0.map(Readable.milliseconds) ?? "-" }
        let ofLoad = isMeasured ? [Readable.seconds(recoveryTime ?? .infinity), late.grouped] : ["-", "-"]
        let lost = failovers.isEmpty ? "-" : "\(failovers.count)"
        let cells = [lost] + times + [catchUpTime.map(Readable.seconds) ?? "-"] + ofLoad
        return cells.map { isCutOff && $0 == Readable.seconds(.infinity) ? "?" : $0 }
    }

    /// What else a person must know about the fault.
    var notes: [String] {
        guard fault.failure == nil else { return [] }
        var notes = lacksEvidence ? ["left no evidence"] : []
        notes += (fault.downtimes ?? []).map(\.text)
        if httpsOutage != nil { notes.append("stopped HTTPS") }
        if let stop = longestStop, !stop.circumstances.isEmpty {
            notes.append("outage: " + ([stop.outage.shard.outageName] + stop.circumstances).joined(separator: ", "))
        }
        if isCutOff, fault.caughtUp == nil || recoveryTimeAfterHealing == nil {
            return notes + ["the run was cut off before it could see the recovery"]
        }
        let silent = silentShards
        if !silent.isEmpty { notes.append("nothing served afterwards in \(silent.named)") }
        if kind.part == .map {
            notes += fault.end.map { fault.evidence + ["took \(Fixed($0 - fault.begin, 1)) s"] } ?? ["did not finish"]
        } else if fault.end == nil {
            notes.append("never healed")
        } else if fault.caughtUp == nil {
            notes.append("its nodes did not catch up")
        }
        if let slowdown, slowdown >= 2 {
            notes.append("p50 was \(Fixed(slowdown, 1)) times the usual during the catch-up")
        }
        if neverRecoversAfterHealing, recoveryTime != nil { notes.append("no recovery after healing") }
        if let healing = recoveryTimeAfterHealing, healing > max(1, recoveryTime ?? 0) {
            notes.append("steady \(Fixed(healing, 1)) s after healing")
        }
        return notes
    }
}
