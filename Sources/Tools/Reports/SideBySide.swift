/// A table that compares two runs. Each row has a figure or a condition of both.
package struct SideBySide {
    private var rows: Markup

    /// - Parameters:
    ///   - subject: what the first column names.
    ///   - first: the name of the first run.
    ///   - second: the name of the second run. The last column says whether it is better.
    package init(_ subject: String, _ first: String, _ second: String) {
        // The samples of colour explain the bars.
        rows = """
            <tr><th>\(subject)</th><th><span class='key quiet'>\(first)</span></th>\
            <th><span class='key blue'>\(second)</span></th><th></th><th>change</th></tr>

            """
    }

    package var markup: Markup { "<table>\n\(rows)</table>\n" }

    package mutating func add(
        _ name: String, _ first: Markup, _ second: Markup, bars: Markup = "", change: Markup = ""
    ) {
        rows += """
            <tr><td>\(name)</td><td>\(first)</td><td>\(second)</td><td>\(bars)</td><td>\(change)</td></tr>

            """
    }

    /// Adds a condition. Figures can be compared only if the conditions were the same.
    package mutating func add(condition name: String, _ first: String, _ second: String) {
        let change: Markup = first == second ? "" : Mark.doubt.around("not the same")
        add(name, "\(first)", "\(second)", change: change)
    }

    /// Adds a figure. `nil` = it was not measured.
    ///
    /// - Parameter text: how people read a value.
    package mutating func add(
        figure name: String, _ first: Double?, _ second: Double?, aim: Change.Aim, text: (Double) -> String
    ) {
        var bars: Markup = ""
        var change: Markup = ""
        if let old = first, let new = second {
            // An infinite value has a longer bar than the other one.
            let end = max(old, new).isFinite ? max(old, new) : 2 * min(old, new)
            bars = Bars([(value: old, look: .quiet), (value: new, look: .blue)], to: end).markup
            change = Change(from: old, to: new, aim: aim).markup
        }
        add(name, "\(first.map(text) ?? "–")", "\(second.map(text) ?? "–")", bars: bars, change: change)
    }
}
