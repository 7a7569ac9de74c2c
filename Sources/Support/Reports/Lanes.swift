import SuanpanText

/// A row with the state that one thing had at each time: for example, which node led a shard.
package struct Lane {
    /// How a span is drawn. Later cases are drawn in front of earlier ones.
    package enum Look: String, CaseIterable, Sendable {
        case c0, c1, c2, c3, c4, c5, c6, c7, c8
        /// Payments are accepted: a blue bar.
        case flow
        /// All is well: a thin line.
        case quiet
        /// Something is in flight: a thick line.
        case busy
        /// Nothing moves: a hatched bar.
        case still
        /// Nothing is there: a black bar.
        case lost

        /// One of nine colours.
        package static func colour(_ number: Int) -> Look { allCases[number % 9] }
    }

    /// The name stands in the bar if there is room.
    package typealias Span = (begin: Double, end: Double, look: Look, name: String)

    /// The height of a lane in pixels.
    private static let pitch = 16
    /// The least length with which a span is drawn, as a fraction of the axis. A shorter span would be invisible.
    private static let shortest = 0.002

    private let name: String
    private let spans: [Span]

    package init(_ name: String, _ spans: [Span]) {
        self.name = name
        self.spans = spans
    }

    /// Lanes one below the other.
    package static func chart(
        _ title: String, _ lanes: [Lane], legend: [(look: Look, name: String)] = [], on axis: Axis
    ) -> Markup {
        var canvas = Canvas(title, height: lanes.count * pitch)
        canvas.draw(axis.background)
        for look in Look.allCases {
            let paths = lanes.enumerated().map { row, lane in lane.path(look, row, axis) }
            canvas.draw(path: paths.joined(), look: "lane \(look.rawValue)")
        }
        for (row, lane) in lanes.enumerated() {
            let y = Double(row * pitch + 12)
            canvas.draw(beside: lane.name.shortened(to: 17), y: y)
            for span in lane.spans where !span.name.isEmpty && axis.place(span.end) - axis.place(span.begin) > 0.03 {
                let x = Canvas.across(axis.place(span.begin))
                canvas.draw("<text class='in' x='\(x)' dx='4' y='\(y)'>\(span.name)</text>")
            }
        }
        return canvas.titled(legend: legend.map { ("lane \($0.look.rawValue)", $0.name) })
    }

    private func path(_ look: Look, _ row: Int, _ axis: Axis) -> String {
        let y = Canvas.row((Double(row) + 0.5) * Double(Self.pitch))
        var path = ""
        var drawn = 0.0
        for span in spans where span.look == look {
            let begin = max(axis.place(span.begin), drawn)
            let end = max(axis.place(span.end), axis.place(span.begin) + Self.shortest)
            // A span that is hidden behind the one before it would only make the page larger.
            guard path.isEmpty || end >= drawn + Self.shortest else { continue }
            path += "M\(Canvas.column(begin)) \(y)H\(Canvas.column(end))"
            drawn = end
        }
        return path
    }
}
