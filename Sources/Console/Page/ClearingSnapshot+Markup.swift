import Reports
import Text

extension ClearingSnapshot {
    /// The windows and the participants that matter, without a heading.
    public var markup: Markup {
        guard !windows.isEmpty else { return "<p class='soft'>No settlement window is known yet.</p>\n" }
        return "<div class='tables'>\n\(windowTable)\(roomTable)\(netTable)</div>\n"
    }

    private var windowTable: Markup {
        let rows = windows.map { window -> Markup in
            "<tr><td>\(window.number.grouped)</td><td>\(window.state)</td>\(figures(of: window))</tr>\n"
        }
        let names: Markup = """
            <th>window</th><th>state</th><th class='number'>payments</th><th class='number'>sum</th>\
            <th class='number'>due</th>
            """
        return table("Settlement windows", names, rows)
    }

    private func figures(of window: Window) -> Markup {
        guard let payments = window.payments else { return "<td class='number' colspan='3'>not final</td>" }
        let sums = [window.amount, window.due].map { $0?.money ?? "several currencies" }
        let cells = ([payments.grouped] + sums).map { text -> Markup in "<td class='number'>\(text)</td>" }
        return "\(cells)"
    }

    private var roomTable: Markup {
        let rows = rooms.map { room -> Markup in
            let bar = Bars([(value: Double(room.available), look: .blue)], to: Double(room.whole))
            return row(room.participant, bar, room.available.money)
        }
        return table("How much large payers can still pay", "<th>participant</th>", rows)
    }

    private var netTable: Markup {
        // The zero line is in the middle.
        let end = nets.map { Double($0.amount.magnitude) }.max() ?? 0
        let rows = nets.map { net -> Markup in
            let bar = Bars([(value: Double(net.amount), look: net.amount < 0 ? .orange : .blue)], from: -end, to: end)
            return row(net.participant, bar, "\(net.amount < 0 ? "owes" : "is owed") \(net.amount.magnitude.money)")
        }
        return table("Who owes, and who is owed, in the last closed window", "<th>participant</th>", rows)
    }

    private func row(_ participant: UInt32, _ bar: Bars, _ text: String) -> Markup {
        "<tr><td>\(String(participant))</td><td>\(bar.markup)</td><td class='number'>\(text)</td></tr>\n"
    }

    /// Empty if there are no rows.
    private func table(_ title: String, _ names: Markup, _ rows: [Markup]) -> Markup {
        rows.isEmpty ? "" : "<div>\n<h3>\(title)</h3>\n<table>\n<tr>\(names)</tr>\n\(rows)</table>\n</div>\n"
    }
}
