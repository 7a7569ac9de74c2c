/// How often something happened, in short columns: one strip for each thing. Gaps and bursts show at once.
package struct Strips {
    package struct Row: Sendable {
        package var name: String
        /// One number for each column. The columns fill the time axis.
        package var counts: [UInt32]

        package init(_ name: String, _ counts: [UInt32]) {
            self.name = name
            self.counts = counts
        }
    }

    /// In pixels.
    private static let pitch = 18
    private static let highest = 14

    private let title: String
    private let rows: [Row]
    private let axis: TimeAxis
    private let hasHeights: Bool

    /// - Parameter hasHeights: false = a column only shows whether something happened. That takes far fewer bytes.
    package init(_ title: String, _ rows: [Row], on axis: TimeAxis, hasHeights: Bool = true) {
        self.title = title
        self.rows = rows
        self.axis = axis
        self.hasHeights = hasHeights
    }

    package var markup: Markup {
        let columns = rows.map(\.counts.count).max() ?? 0
        guard columns > 0 else { return "" }
        var canvas = Canvas(title, height: rows.count * Self.pitch)
        canvas.draw(axis.background)
        var path = ""
        for (number, row) in rows.enumerated() {
            let bottom = (number + 1) * Self.pitch - 2
            path += "M0 \(bottom)\(outline(row.counts))V\(bottom)z"
            canvas.draw(beside: row.name, y: Double(bottom - 2))
        }
        canvas.draw(path: path, look: "flow", columns: columns, rows: rows.count * Self.pitch)
        return "\(Canvas.title(title, []))\(canvas.markup)\(axis.times)"
    }

    /// The upper edge of the columns, as steps from the bottom.
    private func outline(_ counts: [UInt32]) -> String {
        let present = counts.filter { $0 > 0 }
        let usual = present.reduce(0.0) { $0 + Double($1) } / Double(max(present.count, 1))
        var path = ""
        var height = 0
        var length = 0
        for count in counts {
            let next = self.height(count, usual)
            if next != height {
                path += length > 0 ? "h\(length)v\(height - next)" : "v\(height - next)"
                height = next
                length = 0
            }
            length += 1
        }
        return "\(path)h\(length)"
    }

    /// The usual count takes half of the height, so that there is room for the burst after a gap.
    private func height(_ count: UInt32, _ usual: Double) -> Int {
        guard count > 0 else { return 0 }
        guard hasHeights else { return Self.highest / 2 }
        let height = Double(count) / usual * Double(Self.highest) / 2
        return min(max(Int(height.rounded()), 1), Self.highest)
    }
}
