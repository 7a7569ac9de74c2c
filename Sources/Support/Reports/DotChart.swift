/// Times in milliseconds, with one row for each category. Every value is a dot, and a line marks the median.
package struct DotChart {
    package struct Row: Sendable {
        fileprivate let name: String
        /// Infinite values stand at the right end.
        fileprivate let values: [Double]
        fileprivate let median: Double
        /// Where the true median is, with 95% confidence. `nil` = unknown.
        package var interval: ClosedRange<Double>?
        /// The highest value that is allowed.
        package var limit: Double?

        package init(_ name: String, _ values: [Double], median: Double) {
            self.name = name
            self.values = values
            self.median = median
        }
    }

    /// The height of a row in pixels.
    private static let pitch = 40
    /// Dots that would hide each other stand in different lines, this far from the middle of the row.
    private static let lines = [0.0, -6.0, 6.0, -12.0, 12.0]

    private let title: String
    private let rows: [Row]
    private let axis: Axis

    package init(_ title: String, _ rows: [Row]) {
        self.title = title
        self.rows = rows
        axis = Axis(.logarithmic(for: rows.flatMap(\.values) + rows.compactMap(\.limit)), text: Readable.milliseconds)
    }

    package var markup: Markup {
        var canvas = Canvas(title, height: rows.count * Self.pitch)
        canvas.draw(axis.background)
        for (number, row) in rows.enumerated() { draw(row, top: Double(number * Self.pitch), canvas: &canvas) }
        return "\(canvas.titled())\(axis.labels)"
    }

    private func draw(_ row: Row, top: Double, canvas: inout Canvas) {
        let middle = top + Double(Self.pitch) / 2
        let bottom = top + Double(Self.pitch)
        canvas.draw("<text class='side strong' x='-8' y='\(middle - 2)'>\(row.name)</text>")
        canvas.draw(beside: "median \(Readable.milliseconds(row.median))", y: middle + 12)
        if let range = row.interval {
            let first = axis.place(range.lowerBound)
            let last = axis.place(range.upperBound)
            let x = Canvas.across(first)
            let width = Canvas.across(last - first)
            canvas.draw("<rect class='band' x='\(x)' width='\(width)' y='\(top + 3)' height='\(Self.pitch - 6)'/>")
        }
        canvas.draw(path: dots(row.values, middle: middle), look: "dot")
        for case (let look, let value?) in [("median", row.median), ("limit", row.limit)] {
            let x = Canvas.across(axis.place(value))
            canvas.draw("<line class='\(look)' x1='\(x)' x2='\(x)' y1='\(top + 3)' y2='\(bottom - 3)'/>")
        }
    }

    private func dots(_ values: [Double], middle: Double) -> String {
        // The position where each line becomes free again.
        var free = [Double](repeating: 0, count: Self.lines.count)
        return values.sorted().map { value -> String in
            let place = axis.place(value)
            let first = free.firstIndex { $0 <= place }
            let line = first ?? free.indices.min { free[$0] < free[$1] } ?? 0
            free[line] = place + 0.011
            // A line of no length with round ends is a dot.
            return "M\(Canvas.column(place)) \(Canvas.row(middle + Self.lines[line]))h0"
        }.joined()
    }
}
