/// Values along an axis, as lines, areas and spikes: for example, the latency over time, or at each rate.
package struct Chart {
    /// In pixels.
    package var height = 120
    /// A horizontal line at this value.
    package var limit: (value: Double, name: String)?

    private let title: String
    private let series: [Series]
    private let axis: Axis
    private let scale: Scale
    private let text: (Double) -> String

    /// - Parameter text: writes a value for people.
    package init(_ title: String, _ series: [Series], on axis: Axis, scale: Scale, text: @escaping (Double) -> String) {
        self.title = title
        self.series = series
        self.axis = axis
        self.scale = scale
        self.text = text
    }

    /// Without the labels of the axis, because several charts may share them.
    package var markup: Markup {
        var canvas = Canvas(title, height: height)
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
            canvas.draw("<text class='above' x='4' y='\(y - 4)'>\(limit.name)</text>")
        }
        return canvas.titled(legend: series.map { ($0.look.rawValue, $0.name) })
    }

    private func pixel(_ value: Double) -> Double { (1 - scale.place(value)) * Double(height) }

    private func path(_ series: Series) -> String {
        let bottom = Canvas.row(pixel(0))
        var path = ""
        var isOpen = false
        for point in series.thinnedPoints {
            defer { isOpen = point.y != nil }
            let x = Canvas.column(axis.place(point.x))
            let y = Canvas.row(pixel(point.y ?? 0))
            switch series.look {
            case .area: path += path.isEmpty ? "M\(x) \(bottom)L\(x) \(y)" : " \(x) \(y)"
            case _ where point.y == nil: break
            case .spikes: path += "M\(x) \(bottom)V\(y)"
            // A line of no length with round ends is a dot. It shows a point that has no neighbours.
            case .thin, .blue, .orange: path += isOpen ? " \(x) \(y)" : "M\(x) \(y)h0L\(x) \(y)"
            }
        }
        return series.look == .area && !path.isEmpty ? "\(path)V\(bottom)z" : path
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
}
