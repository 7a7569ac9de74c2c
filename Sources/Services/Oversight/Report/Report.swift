import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanEmbedded
import SuanpanText

/// The regulator's report: the open cases, and one table for each SQL file in `cluster/oversight/reports`.
package struct Report: Sendable {
    /// The result of one file. The file's first comment is the title, and the following ones explain the table.
    ///
    /// A column whose name ends with `MinorUnits` is money, in the currency of the last such column before it.
    package struct Section: Sendable {
        package let name, title, note: String
        package let columns: [String]
        package let rows: [[String]]

        package subscript(column: String) -> [String] {
            guard let index = columns.firstIndex(of: column) else { preconditionFailure("\(name) has no \(column)") }
            return rows.map { $0[index] }
        }

        func sum(_ column: String) -> Int { self[column].compactMap { Int($0) }.reduce(0, +) }
    }

    /// The names of the SQL files, in the order of the page.
    private static let names = [
        "activity", "reserves", "large-values", "cross-border", "success", "rejections", "recoveries", "agreements",
    ]

    /// `nil` = all days.
    package let day: BusinessDay?
    package let windows: [WindowID]
    package let gaps: [Gap]
    /// The archive's end, in ledger time; `nil` = it has no outcome.
    package let completeUntil: WallTime?
    package let declarations: Declarations
    /// Whether rules have ever run on the archive.
    let isChecked: Bool
    package private(set) var sections: [Section] = []

    package init(of archive: Archive, day: BusinessDay? = nil) async throws {
        self.day = day
        windows = archive.completeWindows
        gaps = archive.gaps + (try await Self.gaps(before: day, in: archive))
        completeUntil = try await archive.extent().last
        let cases = try archive.cases()
        isChecked = cases != nil
        sections = [Self.section(of: cases ?? [], lastCheck: try archive.lastFullCheck())]
        declarations = try await Declarations(in: archive)
        let tables = Self.tables(day) + declarations.sql
        for name in Self.names {
            let sql = Embedded.text("oversight/reports/\(name).sql")
            let head = sql.split(separator: "\n").prefix { $0.hasPrefix("-- ") }.map { String($0.dropFirst(3)) }
            var errors: [FileError] = []
            let table = CSVTable(try await archive.csv(tables + sql), errors: &errors)
            if let error = errors.first { throw Failure.duckDB("the result of \(name).sql, \(error)") }
            sections.append(
                Section(
                    name: name, title: head[0], note: head.dropFirst().joined(separator: " "),
                    columns: table.columns.names, rows: table.rows.map { $0.map(\.text) }))
        }
    }

    package subscript(name: String) -> Section {
        guard let found = sections.first(where: { $0.name == name }) else { preconditionFailure("no report \(name)") }
        return found
    }

    private static func section(of cases: [Case], lastCheck: String) -> Section {
        let rows = cases.ranked.filter { $0.status == .open }.map { one -> [String] in
            [
                "\(one.number)", one.rule, "\(one.participant)", one.account, one.days.last ?? "",
                one.isProvisional ? "provisional" : "complete", "\(one.payments.count)", one.currency, "\(one.amount)",
            ]
        }
        return Section(
            name: "cases", title: "Open cases",
            note: "\(lastCheck) Accounts that several rules suspect come first, and then the larger amounts.",
            columns: [
                "case", "rule", "participant", "account", "lastDay", "evidence", "payments", "currency",
                "amountMinorUnits",
            ], rows: rows)
    }

    /// A day beyond the archive's end must not look like a day without payments.
    private static func gaps(before day: BusinessDay?, in archive: Archive) async throws -> [Gap] {
        guard let day else { return [] }
        let sql = """
            SELECT 1 AS found FROM outcomes WHERE outcome = 'accepted' AND day >= DATE '1970-01-01' + \(day.rawValue)
            LIMIT 1
            """
        guard try await archive.query(sql, as: [String: Int].self).isEmpty else { return [] }
        let next = (archive.completeWindows.last ?? .zero).next
        return [Gap(first: next, last: next, reason: "no complete window has a payment of day \(day.compactText) yet")]
    }

    /// What the files read beside the archive's views.
    private static func tables(_ day: BusinessDay?) -> String {
        let kinds = InstructionKind.allCases.filter(\.isPayment).map { "'\($0)'" }
        let reasons = Outcome.allCases.map { "('\($0.name)', '\($0.isoReason ?? "")', '\($0.row.guidance.rawValue)')" }
        return """
            CREATE MACRO is_chosen(day) AS \(day.map { "day = DATE '1970-01-01' + \($0.rawValue)" } ?? "true");
            CREATE VIEW attempts AS FROM outcomes WHERE is_chosen(day) AND kind IN (\(kinds.joined(separator: ", ")));
            CREATE TABLE reasons AS FROM (VALUES \(reasons.joined(separator: ", "))) t(outcome, code, guidance);

            """
    }

    package var coverage: String {
        guard let first = windows.first, let last = windows.last else { return "The archive has no complete window" }
        let end = completeUntil.map { ", until \($0.iso)" } ?? ""
        return (day.map { "Business day \($0.compactText)" } ?? "All business days") + ", from "
            + windows.count.counted("complete window") + (first == last ? "" : " between \(first) and \(last)") + end
    }

    /// Why the figures may be wrong.
    package var warnings: [String] {
        gaps.map { "gap in the archive: \($0)" } + declarations.errors.map(\.description)
    }

    /// The main results.
    package var figures: [(value: String, name: String)] {
        let submitted = self["success"].sum("submitted")
        let findings = self["reserves"]["finding"]
        let rate = Fixed(100 * Double(self["success"].sum("accepted")) / Double(max(submitted, 1)), 2)
        let recoveries = self["recoveries"]
        return [
            (isChecked ? self["cases"].rows.count.grouped : "-", "open cases"),
            (submitted.grouped, "payments"), (submitted > 0 ? "\(rate)%" : "-", "accepted"),
            ("\(recoveries.sum("recovered").grouped) of \(recoveries.sum("failed").grouped)", "purchases recovered"),
            (self["agreements"].sum("signed").grouped, "agreements signed"),
            (self["large-values"].rows.count.grouped, "large values"),
            (self["cross-border"].sum("payments").grouped, "cross-border payments"),
            (findings.count { $0 == "shortfall" }.grouped, "shortfalls of reserves"),
            (findings.count { $0 == "undeclared" }.grouped, "missing declarations"),
        ]
    }

    /// The text of each CSV file by its name. `gaps.csv` speaks for the files that have no rows.
    package var csvFiles: [String: String] {
        var list = CSVWriter(["firstWindow", "lastWindow", "reason"], forSpreadsheet: true)
        for gap in gaps { list.append(["\(gap.first)", "\(gap.last)", gap.reason]) }
        var files = ["gaps.csv": list.text]
        for section in sections {
            var csv = CSVWriter(section.columns + ["gaps"], forSpreadsheet: true)
            for row in section.rows { csv.append(row + [gaps.field]) }
            files["\(section.name).csv"] = csv.text
        }
        return files
    }
}
