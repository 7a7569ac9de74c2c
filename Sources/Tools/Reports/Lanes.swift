import Text

/// One row for each thing, with the state that it had at each time: for example, which node led a shard.
package struct Lanes {
    package enum Look: Hashable, Sendable {
        /// All is well: a thin line.
        case quiet
        /// Something is in flight: a thick line.
        case busy
        /// Nothing moves: a hatched bar.
        case still
        /// Nothing is there: a black bar.
        case lost
        /// One of nine colours.
        case colour(Int)

        /// The name in the page's style.
        var name: String {
            switch self {
            case .quiet: "quiet"
            case .busy: "busy"
            case .still: "still"
            case .lost: "lost"
            case .colour(let number): "c\(number % 9)"
            }
        }
    }

    package struct Span: Sendable {
        package var begin: Double
        package var end: Double
        package var look: Look
        /// Stands in the bar if there is room.
        package var name: String

        package init(begin: Double, end: Double, look: Look, name: String = "") {
            self.begin = begin
            self.end = end
            self.look = look
            self.name = name
        }
    }

    package struct Lane: Sendable {
        package var name: String
        package var spans: [Span]

        package init(_ name: String, _ spans: [Span]) {
            self.name = name
            self.spans = spans
        }
    }

    /// What is drawn later stands in front.
    private static let looks: [String] = (0..<9).map { "c\($0)" } + ["quiet", "busy", "still", "lost"]
    /// The height of a lane in pixels.
    private static let pitch = 16
    /// A shorter span would not be visible, so it is drawn with this length. A part of the whole axis.
    private static let shortest = 0.002

    private let title: String
    private let lanes: [Lane]
    private let legend: [(look: Look, name: String)]
    private let axis: TimeAxis

    package init(_ title: String, _ lanes: [Lane], legend: [(look: Look, name: String)], on axis: TimeAxis) {
        self.title = title
        self.lanes = lanes
        self.legend = legend
        self.axis = axis
    }

    package var markup: Markup {
        var canvas = Canvas(title, height: lanes.count * Self.pitch)
        canvas.draw(axis.background)
        for (row, lane) in lanes.enumerated() {
            canvas.draw(beside: lane.name.shortened(to: 17), y: Double(row * Self.pitch + 12))
        }
        for look in Self.looks {
            var path = ""
            for (row, lane) in lanes.enumerated() { path += self.path(lane, look, row) }
            canvas.draw(path: path, look: "lane \(look)")
        }
        canvas.draw("\(names)")
        let looks = legend.map { (look: "lane \($0.look.name)", name: $0.name) }
        return "\(Canvas.title(title, looks))\(canvas.markup)"
    }

    private func path(_ lane: Lane, _ look: String, _ row: Int) -> String {
        let y = Canvas.row((Double(row) + 0.5) * Double(Self.pitch))
        var path = ""
        var drawn = 0.0
        for span in lane.spans where span.look.name == look {
            let begin = max(axis.place(span.begin), drawn)
            let end = max(axis.place(span.end), axis.place(span.begin) + Self.shortest)
            // A span that is hidden behind the one before it would only make the page larger.
            guard path.isEmpty || end >= drawn + Self.shortest else { continue }
            path += "M\(Canvas.column(begin)) \(y)H\(Canvas.column(end))"
            drawn = end
        }
        return path
    }

    private var names: [Markup] {
        lanes.enumerated().flatMap { row, lane -> [Markup] in
            let wide = lane.spans.filter { span in
                !span.name.isEmpty && axis.place(span.end) - axis.place(span.begin) > 0.03
            }
            return wide.map { span -> Markup in
                let x = Canvas.across(axis.place(span.begin))
                return "<text class='in' x='\(x)' dx='4' y='\(row * Self.pitch + 12)'>\(span.name)</text>"
            }
        }
    }
}
