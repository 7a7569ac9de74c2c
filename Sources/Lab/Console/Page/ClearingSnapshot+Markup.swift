import SuanpanClearingModel
import SuanpanReports
import SuanpanSettlement
import SuanpanText

extension ClearingSnapshot {
    /// The windows and the largest net positions, without a heading. Each currency has its own tables and scales.
    package var markup: Markup {
        guard !windows.isEmpty else { return "<p class='soft'>No settlement window is known yet.</p>\n" }
        let tables = nets.byCurrency(\.currency).map(netTable)
        return "<div class='tables'>\n\(windowTable)\(tables)</div>\n"
    }

    /// The buttons that cut off and settle.
    var buttons: Markup {
        guard let open = windows.first?.id else { return "" }
        let state: Markup = unsettled.isEmpty ? " disabled title='No window waits: cut one off first'" : ""
        return """
            <button data-post='/cut-off'>Cut off window \(open.description)</button>
            <button data-post='/settlement'\(state)>Settle</button>

            """
    }

    /// The windows that are cut off, and wait for their settlement.
    private var unsettled: [WindowID] { windows.dropFirst().filter { $0.state != "settled" }.map(\.id) }

    private var windowTable: Markup {
        let rows = windows.flatMap { window -> [Markup] in
            figures(of: window.id).enumerated().map { index, cells -> Markup in
                let (number, state) = index == 0 ? (window.id.rawValue.grouped, window.state) : ("", "")
                return "<tr><td>\(number)</td><td>\(state)</td>\(cells)</tr>\n"
            }
        }
        let numbers: [String] = ["payments", "gross value", "due at cut-off"]
        return titled("Settlement windows", .table(["window", "state"], numbers: numbers, rows))
    }

    /// The cells of one row for each currency.
    private func figures(of window: WindowID) -> [Markup] {
        guard let totals = totals[window] else { return ["<td class='number' colspan='3'>not final</td>"] }
        guard !totals.isEmpty else { return ["<td class='number' colspan='3'>no payments</td>"] }
        return totals.map { total -> Markup in
            let amounts = [total.debits, total.due].map { Money($0, currency: total.currency).description }
            let cells = ([total.debitCount.grouped] + amounts).map { text -> Markup in "<td class='number'>\(text)</td>"
            }
            return "\(cells)"
        }
    }

    private func netTable(_ group: [NetPosition]) -> Markup {
        let isSettled = !unsettled.contains(netWindow)
        let (debtor, creditor) = isSettled ? ("has paid", "has received") : ("owes", "is owed")
        // The zero line is in the middle.
        let end = group.map { Double($0.net.magnitude) }.max() ?? 0
        let rows = group.map { one -> Markup in
            let bar = Bars([(value: Double(one.net), look: one.net < 0 ? .orange : .blue)], from: -end, to: end)
            let amount = Money(one.net.magnitude, currency: one.currency)
            let text: String = "\(one.net < 0 ? debtor : creditor) \(amount)"
            return "<tr>\(names.cell(one.participant))<td>\(bar.markup)</td><td class='number'>\(text)</td></tr>\n"
        }
        let title: String = "Net positions in \(Money.letters(group[0].currency)), window \(netWindow)"
        return titled(title, "<table>\n\(rows)</table>\n")
    }

    private func titled(_ title: String, _ table: Markup) -> Markup { "<div>\n<h3>\(title)</h3>\n\(table)</div>\n" }
}

extension [ParticipantID: String] {
    /// A participant's name and id, in a cell of a table.
    func cell(_ id: ParticipantID) -> Markup {
        // <bdi> keeps a name in a right-to-left script from reordering the text around it.
        "<td class='participant'><bdi>\(self[id] ?? "")</bdi> <span class='soft'>\(id.description)</span></td>"
    }
}
