import SuanpanClearingModel
import SuanpanReports
import SuanpanText
import SuanpanWorkspace

extension Evaluation {
    /// One row for each fault. A long name takes several lines, and below it stands what else matters.
    var faultTable: String {
        guard !rows.isEmpty else { return "no faults\n" }
        guard !run.loads.isEmpty else { return evidenceTable }
        let headings = [
            ["", "", "stopped", "median", "longest", "recovery", "late"],
            ["#", "fault", "shards", "outage", "outage", "time", "payments"],
        ]
        func table(_ cells: [[String]]) -> String { Table(rows: headings + cells, right: [0, 2, 3, 4, 5, 6]).text }
        // The names of the faults get what the other columns leave of 79.
        let withoutNames = table(rows.map { ["\($0.number)", ""] + $0.cells }).split(separator: "\n")
        let width = max(16, 79 + "fault".count - (withoutNames.map(\.count).max() ?? 0))
        return table(
            rows.flatMap { row -> [[String]] in
                let notes = row.notes.flatMap { Self.lines($0, width: width - 2) }.map { "  \($0)" }
                let names = Self.lines(row.text, width: width) + notes
                let blank = row.cells.map { _ in "" }
                return names.enumerated().map { position, name -> [String] in
                    position == 0 ? ["\(row.number)", name] + row.cells : ["", name] + blank
                }
            })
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
    /// Shards with an outage, median and longest outage, recovery time, and late payments.
    var cells: [String] {
        let outages = [figures.median, figures.longest].map { $0.map(Readable.milliseconds) ?? "-" }
        guard isMeasured else { return ["-"] + outages + ["-", "-"] }
        return ["\(stoppedShards.count)"] + outages + [Readable.seconds(recoveryTime ?? .infinity), late.grouped]
    }

    /// What else a person must know about the fault.
    var notes: [String] {
        guard fault.failure == nil else { return [] }
        var notes = lacksEvidence ? ["left no evidence"] : []
        notes += (fault.downtimes ?? []).map(\.text)
        if httpsOutage != nil { notes.append("stopped HTTPS") }
        let silent = silentShards
        if !silent.isEmpty { notes.append("nothing served afterwards in \(silent.named)") }
        if kind.part == .map {
            notes += fault.end.map { fault.evidence + ["took \(Fixed($0 - fault.begin, 1)) s"] } ?? ["did not finish"]
        } else if fault.end == nil {
            notes.append("never healed")
        } else if fault.caughtUp == nil {
            notes.append("its nodes did not catch up")
        }
        if neverRecoversAfterHealing, recoveryTime != nil { notes.append("no recovery after healing") }
        if let healing = recoveryTimeAfterHealing, healing > max(1, recoveryTime ?? 0) {
            notes.append("steady \(Fixed(healing, 1)) s after healing")
        }
        return notes
    }
}
