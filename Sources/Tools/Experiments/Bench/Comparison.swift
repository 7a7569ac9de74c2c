import Reports
import Text

/// Compares two benchmark runs. For every figure it shows the new value divided by the old value.
package struct Comparison: Sendable {
    package struct Row: Hashable, Sendable {
        package var name: String
        package var figure: String
        package var old: Double
        package var new: Double
        /// `nil` if the old value is 0.
        package var ratio: Double? { old == 0 ? nil : new / old }

        var aim: Change.Aim { ["acceptedPerSecond", "feeds.linesPerPayment"].contains(figure) ? .high : .low }
        /// Whether the change is larger than the usual difference between two runs of the same program.
        var hasChanged: Bool { Change(from: old, to: new, aim: aim).effect != .same }
    }

    package private(set) var rows: [Row] = []
    /// Conditions that were different in the two runs.
    package private(set) var differences: [String] = []

    package init(old: BenchFile, new: BenchFile) {
        for (before, now) in zip(old.conditions, new.conditions) where before.text != now.text {
            differences.append("\(before.name): \(before.text) then, \(now.text) now")
        }
        for one in new.cases {
            guard let before = old.cases.first(where: { $0.name == one.name }) else { continue }
            for figure in BenchFile.figurePaths {
                guard let a = before.figures[figure], let b = one.figures[figure] else { continue }
                rows.append(Row(name: one.name, figure: figure, old: a, new: b))
            }
        }
    }

    package var text: String {
        let table = Table(
            ["case", "figure", "old", "new", "new/old"],
            rows: rows.map {
                [$0.name, $0.figure, Figure.text($0.old), Figure.text($0.new), $0.ratio.map(Figure.text) ?? "-"]
            })
        let warning = differences.map { "not under the same conditions: \($0)\n" }.joined()
        return rows.isEmpty ? warning + "no case is in both runs\n" : warning + table.text
    }
}
