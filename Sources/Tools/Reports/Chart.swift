/// Values over time, as lines and areas.
package struct TimeChart {
    /// In pixels.
    private static let height = 120

    private let title: String
    private let series: [Series]
    private let axis: TimeAxis
    private let scale: Scale
    private let text: (Double) -> String
    /// A line across.
    package var limit: (value: Double, name: String)?

    /// - Parameter text: writes a value for people.
    package init(
        _ title: String, _ series: [Series], on axis: TimeAxis, scale: Scale, text: @escaping (Double) -> String
    ) {
        self.title = title
        self.series = series
        self.axis = axis
        self.scale = scale
        self.text = text
    }

    package var markup: Markup {
        var canvas = Canvas(title, height: Self.height)
        canvas.draw(axis.background)
        for tick in scale.ticks {
            let y = pixel(tick)
            canvas.draw("<line class='grid' x2='100%' y1='\(y)' y2='\(y)'/>")
            canvas.draw(beside: text(tick), y: y + 4)
        }
        for one in series { canvas.draw(path: path(one), look: one.look.rawValue) }
        for one in series where one.look == .spikes { canvas.draw("\(peaks(one))") }
        if let limit {
            let y = pixel(limit.value)
            canvas.draw("<line class='limit' x2='100%' y1='\(y)' y2='\(y)'/>")
            canvas.draw("<text class='side above' x='100%' y='\(y - 4)'>\(limit.name)</text>")
        }
        // The readings are most of the markup. A chart that is sent again and again must be small.
        if !axis.endsNow { canvas.draw("\(readings)") }
        let looks = series.map { (look: $0.look.rawValue, name: $0.name) }
        return "\(Canvas.title(title, looks))\(canvas.markup)"
    }

    private func pixel(_ value: Double) -> Double { (1 - scale.place(value)) * Double(Self.height) }

    private func path(_ series: Series) -> String {
        var path = ""
        var isOpen = false
        for point in series.thinnedPoints {
            let x = Canvas.column(axis.place(point.x))
            if series.look == .area {
                // Begins and ends at the bottom.
                if path.isEmpty { path = "M\(x) \(Canvas.row(pixel(0)))L" }
                path += "\(x) \(Canvas.row(pixel(point.y ?? 0))) "
            } else if series.look == .spikes, let value = point.y {
                path += "M\(x) \(Canvas.row(pixel(0)))V\(Canvas.row(pixel(value)))"
            } else if let value = point.y {
                let y = Canvas.row(pixel(value))
                // The line of no length shows a point that has no neighbours.
                path += isOpen ? " \(x) \(y)" : "M\(x) \(y)h0L\(x) \(y)"
            }
            isOpen = point.y != nil
        }
        guard series.look == .area, let last = series.points.last else { return path }
        return "\(path)\(Canvas.column(axis.place(last.x))) \(Canvas.row(pixel(0)))z"
    }

    /// The values above the spikes. Of spikes that stand close together, only the highest has one.
    private func peaks(_ series: Series) -> [Markup] {
        var taken: [Double] = []
        return series.points.sorted { ($0.y ?? 0) > ($1.y ?? 0) }.compactMap { point -> Markup? in
            let place = axis.place(point.x)
            guard let value = point.y, taken.allSatisfy({ abs($0 - place) > 0.06 }) else { return nil }
            taken.append(place)
            return "<text class='middle' x='\(Canvas.across(place))' y='\(pixel(value) - 5)'>\(text(value))</text>"
        }
    }

    /// Invisible columns. When the mouse rests on one, people read what the values were.
    private var readings: [Markup] {
        let duration = axis.end - axis.begin
        let length = Scale.roundNumber(atLeast: duration / 120)
        let count = Int((duration / length).rounded(.up))
        let ranges = series.map { self.ranges($0, parts: duration / length, count: count) }
        return (0..<count).map { place -> Markup in
            let begin = axis.begin + Double(place) * length
            let end = min(begin + length, axis.end)
            var lines = ["\(Readable.seconds(begin)) to \(Readable.seconds(end))"]
            for (one, known) in zip(series, ranges) {
                guard let range = known[place] else { continue }
                let (low, high) = (text(range.lowerBound), text(range.upperBound))
                lines.append("\(one.name): \(low == high ? low : "\(low) to \(high)")")
            }
            let (first, last) = (axis.place(begin), axis.place(end))
            return """
                <rect class='reading' x='\(Canvas.across(first))' width='\(Canvas.across(last - first))' height='100%'>\
                <title>\(lines.joined(separator: "\n"))</title></rect>
                """
        }
    }

    /// The lowest and the highest value in each part of the axis.
    private func ranges(_ series: Series, parts: Double, count: Int) -> [ClosedRange<Double>?] {
        var ranges = [ClosedRange<Double>?](repeating: nil, count: count)
        for point in series.points {
            guard let value = point.y, value.isFinite else { continue }
            let place = min(Int(axis.place(point.x) * parts), count - 1)
            let known = ranges[place] ?? value...value
            ranges[place] = min(known.lowerBound, value)...max(known.upperBound, value)
        }
        return ranges
    }
}

extension Series {
    /// More points than this are narrower than a screen.
    private static let mostPoints = 1_000

    /// The points that are drawn. Of points that would stand in the same position, the lowest and the highest remain.
    var thinnedPoints: [Series.Point] {
        guard points.count > Self.mostPoints else { return points }
        let size = (2 * points.count + Self.mostPoints - 1) / Self.mostPoints
        return stride(from: 0, to: points.count, by: size).flatMap { first -> [Series.Point] in
            let group = points[first..<min(first + size, points.count)]
            let values = group.filter { $0.y != nil }.sorted { ($0.y ?? 0) < ($1.y ?? 0) }
            guard let low = values.first, let high = values.last else { return [points[first]] }
            if low.y == high.y { return [low] }
            return low.x < high.x ? [low, high] : [high, low]
        }
    }
}
