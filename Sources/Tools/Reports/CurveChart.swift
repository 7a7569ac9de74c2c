/// Values that belong to another value, such as the latency at each rate. `TimeChart` is for values over time.
package struct CurveChart {
    /// An axis, and how people read its values.
    package struct Axis {
        fileprivate var scale: Scale
        fileprivate var text: (Double) -> String

        package init(_ scale: Scale, text: @escaping (Double) -> String) {
            self.scale = scale
            self.text = text
        }
    }

    /// In pixels.
    private static let height = 180

    private let title: String
    private let series: [Series]
    private let x: Axis
    private let y: Axis
    /// A line across, and lines from the top to the bottom.
    package var limit: (value: Double, name: String)?
    package var marks: [(value: Double, name: String)] = []

    package init(_ title: String, _ series: [Series], x: Axis, y: Axis) {
        self.title = title
        self.series = series
        self.x = x
        self.y = y
    }

    package var markup: Markup {
        var canvas = Canvas(title, height: Self.height + 16)
        for tick in x.scale.ticks {
            let place = Canvas.across(x.scale.place(tick))
            canvas.draw("<line class='grid' x1='\(place)' x2='\(place)' y2='\(Self.height)'/>")
            // In the middle of the chart's end, a name would not fit on the page.
            let side = x.scale.place(tick) > 0.97 ? "side" : "middle"
            canvas.draw("<text class='\(side)' x='\(place)' y='\(Self.height + 14)'>\(x.text(tick))</text>")
        }
        for tick in y.scale.ticks {
            canvas.draw("<line class='grid' x2='100%' y1='\(pixel(tick))' y2='\(pixel(tick))'/>")
            canvas.draw(beside: y.text(tick), y: pixel(tick) + 4)
        }
        for one in series { canvas.draw(path: path(one), look: one.look.rawValue) }
        if let (value, name) = limit {
            canvas.draw("<line class='limit' x2='100%' y1='\(pixel(value))' y2='\(pixel(value))'/>")
            canvas.draw("<text class='above' x='4' y='\(pixel(value) - 4)'>\(name)</text>")
        }
        for (row, mark) in marks.enumerated() {
            let place = Canvas.across(x.scale.place(mark.value))
            canvas.draw("<line class='median' x1='\(place)' x2='\(place)' y2='\(Self.height)'/>")
            // Marks that stand close together have their names in different lines.
            canvas.draw("<text class='side above' x='\(place)' dx='-5' y='\(12 + 14 * row)'>\(mark.name)</text>")
        }
        let looks = series.map { (look: $0.look.rawValue, name: $0.name) }
        return "\(Canvas.title(title, looks))\(canvas.markup)"
    }

    private func pixel(_ value: Double) -> Double { (1 - y.scale.place(value)) * Double(Self.height) }

    private func path(_ series: Series) -> String {
        let places = series.points.map { point in
            "\(Canvas.column(x.scale.place(point.x))) \(Canvas.row(pixel(point.y ?? 0)))"
        }
        guard !places.isEmpty else { return "" }
        return switch series.look {
        // A line of no length with round ends is a dot.
        case .dots, .orangeDots, .blackDots: places.map { "M\($0)h0" }.joined()
        default: "M\(places.joined(separator: " "))\(series.look == .area ? "z" : "")"
        }
    }
}
