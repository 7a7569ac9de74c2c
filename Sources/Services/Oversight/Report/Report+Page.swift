import SuanpanClearingModel
import SuanpanReports
import SuanpanText

extension Report {
    /// The CSV files have all rows.
    private static let shownRows = 10
    /// The columns that a section draws as bars beside its rows.
    private static let bars = [
        "success": ["accepted", "rejected"],
        "rejections": ["rejected"], "recoveries": ["recovered", "failed"], "agreements": ["signed"],
    ]

    package func html(trace: Trace?) -> String {
        let numbers: [Markup] = figures.map { "<div><b>\($0.value)</b><span class='soft'>\($0.name)</span></div>" }
        let notes = Page.paragraphs(warnings.map { "Incomplete: \($0)" }, look: "lead bad")
        let unchecked: Markup = "<p class='doubt'>No rule has run yet: run <code>suanpan oversight check</code>.</p>"
        let parts = sections.dropFirst().map { $0.name == "activity" ? Self.charts($0) : Self.table($0.withoutTokens) }
        let body: Markup = """
            <h1>Oversight report</h1>
            <p class='soft'>\(coverage). Times are in UTC.</p>
            \(notes)<div class='figures'>\(numbers)</div>
            \(isChecked ? Self.table(self["cases"]) : unchecked)\(trace?.markup ?? "")\(parts)
            """
        return Page(title: "Oversight report", body: body).html
    }

    private static func charts(_ section: Section) -> Markup {
        let times = section["unixTime"].compactMap { Double($0) }
        guard let start = times.first, let step = section["seconds"].first.flatMap({ Double($0) }) else { return "" }
        let span = Double(times.count) * step
        let axis = Axis(.linear(to: span, parts: 6)) {
            let time = WallTime(milliseconds: UInt64((start + $0) * 1_000))
            return span > 86_400 ? time.minute : String(time.timeOfDay.prefix(span < 6 ? 10 : 8))
        }
        let charts = [("accepted", Series.Look.area), ("rejected", .orange)].map { column, look in
            let rates = section[column].map { (Double($0) ?? 0) / step }
            let points = zip(times, rates).flatMap { [Series.Point($0 - start, $1), .init($0 - start + step, $1)] }
            var chart = Chart(
                "Payments per second", [Series(column, look, points)], on: axis,
                scale: .linear(to: 1.1 * (rates.max() ?? 1), parts: 3)
            ) { $0 < 10 ? $0.plain : Readable.whole($0) }
            chart.height = 90
            return chart.markup
        }
        return Page.plot(section.title, note: section.note, charts + [axis.labels])
    }

    private static func table(_ section: Section) -> Markup {
        let head: Markup = "<h2>\(section.title)</h2>\n<p class='soft'>\(section.note)</p>\n"
        guard !section.rows.isEmpty else { return "\(head)<p>None.</p>\n" }
        // Every institution that is not covered needs attention.
        let urgent = section.name == "reserves" ? section["finding"].count { $0 != "covered" } : 0
        let shown = section.rows.prefix(shownRows + urgent)
        var header = section.columns.map { Markup.cell("th", heading(of: $0), isNumber: isNumber($0, in: section)) }
        var rows = shown.map { cells($0, of: section) }
        if let drawn = bars[section.name] {
            let looks: [Bars.Look] = [.blue, .orange]
            let values = drawn.map { section[$0].prefix(shown.count).map { Double($0) ?? 0 } }
            let low = min(values.joined().min() ?? 0, 0)
            let high = values.joined().max() ?? 1
            let keys: [Markup] = zip(drawn, looks).map {
                "<span class='key \($1.rawValue)'>\(Self.heading(of: $0))</span> "
            }
            header.append("<th class='drawn'>\(keys)</th>")
            for row in rows.indices {
                let bars = Bars(zip(values, looks).map { ($0[row], $1) }, from: low, to: high)
                rows[row].append("<td class='drawn'>\(bars.markup)</td>")
            }
        }
        let more = "The first \(shown.count) of \(section.rows.count.grouped) rows. \(section.name).csv has all."
        let rest = Page.paragraphs(shown.count < section.rows.count ? [more] : [], look: "soft")
        return "\(head)\(Markup.table([header] + rows))\(rest)"
    }

    /// `shortfallMinorUnits` becomes `shortfall`, and `debtorAccount` becomes `debtor account`.
    private static func heading(of column: String) -> String {
        column.replacing("MinorUnits", with: "").map { $0.isUppercase ? " \($0.lowercased())" : "\($0)" }.joined()
    }

    /// Ids consist of digits too.
    private static func isNumber(_ column: String, in section: Section) -> Bool {
        if ["case", "account", "participant", "name", "debtor", "creditor"].contains(column) { return false }
        return section.rows.prefix(shownRows).allSatisfy { row in
            zip(section.columns, row).allSatisfy { $0 != column || $1.isEmpty || Double($1) != nil }
        }
    }

    private static func cells(_ row: [String], of section: Section) -> [Markup] {
        var currency: UInt16 = 0
        return zip(section.columns, row).map { column, text in
            if column.lowercased().hasSuffix("currency") { currency = CurrencyCode(text: text)?.number ?? 0 }
            if column == "finding" {
                return "<td class='\(text == "covered" ? "good" : text == "shortfall" ? "bad" : "doubt")'>\(text)</td>"
            }
            let isNumber = isNumber(column, in: section)
            guard isNumber, let number = Int128(text) else { return .cell("td", text, isNumber: isNumber) }
            let isMoney = column.hasSuffix("MinorUnits")
            return .cell("td", isMoney ? Money(number, currency: currency).number : number.grouped, isNumber: true)
        }
    }
}

extension Report.Section {
    /// The section without its columns of account tokens, which make a table too wide.
    fileprivate var withoutTokens: Self {
        func kept(_ row: [String]) -> [String] { zip(columns, row).filter { !$0.0.hasSuffix("Token") }.map(\.1) }
        return Self(name: name, title: title, note: note, columns: kept(columns), rows: rows.map(kept))
    }
}

extension Markup {
    fileprivate static func cell(_ tag: String, _ text: String, isNumber: Bool) -> Markup {
        "<\(tag) class='\(isNumber ? "number" : "")'>\(text)</\(tag)>"
    }

    /// A table that is wider than the page scrolls by itself.
    fileprivate static func table(_ rows: [[Markup]]) -> Markup {
        let lines: [Markup] = rows.map { "<tr>\($0)</tr>\n" }
        return "<div class='wide'><table>\n\(lines)</table></div>\n"
    }
}

extension Trace {
    /// The stolen payments' accounts stand in the first column, and each hop has one more.
    fileprivate var markup: Markup {
        var flows = Flows(rest: { $0.counted("more account") }, text: { "\(money(Int64($0)))" })
        func lines(_ role: String, _ place: Place) -> [String] {
            ["\(role) at \(place.participant)", "\(place.account)"]
        }
        for (place, steps) in Dictionary(grouping: stolen, by: \.payer) {
            let paid = "paid \(money(steps.reduce(0) { $0 + $1.amount }).number)"
            flows.add(.init(id: "payer \(place)", column: 0, lines: lines("payer", place) + [paid]))
        }
        let marked = Set(suspects.map(\.place))
        for one in accounts {
            let left = one.mayBeLeft > 0 ? "\(money(one.mayBeLeft).number) may be left" : "nothing left"
            let text = lines(one.role.rawValue, one.place) + [left + (one.isFollowed ? "" : " *")]
            flows.add(.init(id: "\(one.place)", column: one.hop + 1, lines: text, isMarked: marked.contains(one.place)))
        }
        for step in payments {
            let from = step.hop == 0 ? "payer \(step.payer)" : "\(step.payer)"
            flows.link(from, to: step.isReturn ? "payer \(step.payee)" : "\(step.payee)", weight: Double(step.traced))
        }
        return """
            <h2>Trace</h2>
            <p class='lead'>\(summary).</p>
            <p class='soft'>\(coverage.prefix(1).uppercased() + coverage.dropFirst()).</p>
            \(Page.paragraphs(warnings.map { "Incomplete: \($0)" }, look: "bad"))\
            <p class='soft'>A box is an account, with role, participant and token. Orange ones are listed for a \
            block, and one with * was not followed further. Money flows from left to right, and back along dashed \
            lines. The width of a line shows the amount.</p>
            <div class='wide'>\(flows.markup)</div>

            """
    }
}
