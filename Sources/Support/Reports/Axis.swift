/// An axis from left to right. Several charts can share it, so that they stand one above the other.
package struct Axis {
    /// A time that every chart on the axis marks, such as the time of a fault.
    package struct Band: Sendable {
        package var begin: Double
        package var end: Double
        /// Short, because it stands in the drawing: a number, for example.
        package var name: String
        /// What people read when the mouse rests on the name.
        package var text: String
        /// The `id` of the element on the page that says more; `nil` = there is none.
        package var id: String?

        package init(begin: Double, end: Double, name: String, text: String, id: String? = nil) {
            self.begin = begin
            self.end = end
            self.name = name
            self.text = text
            self.id = id
        }
    }

    private let scale: Scale
    private let text: (Double) -> String
    private var bands: [Band] = []
    /// What the scale counts in: 60 if it shows seconds as minutes.
    private var unit = 1.0

    /// - Parameter text: writes a value for people.
    package init(_ scale: Scale, text: @escaping (Double) -> String) {
        self.scale = scale
        self.text = text
    }

    /// An axis of times, in seconds. One that ends at 0 shows the time until now: its times are negative.
    ///
    /// - Parameter text: writes a time for people; `nil` = as seconds.
    package init(from begin: Double = 0, to end: Double, bands: [Band] = [], text: ((Double) -> String)? = nil) {
        let endsNow = end == 0 && begin < 0
        let unit = endsNow && begin < -120 ? 60.0 : 1
        self.init(.linear(from: begin / unit, to: end / unit, parts: 10)) { tick in
            if let text { return text(tick) }
            if endsNow, tick == 0 { return "now" }
            return unit == 1 ? Readable.seconds(tick) : "\(tick.rounded(places: 1).plain) min"
        }
        self.unit = unit
        self.bands = bands
    }

    /// Where a value stands: 0 is the beginning of the axis, and 1 its end.
    func place(_ value: Double) -> Double { scale.place(value / unit) }

    /// The labels of the ticks, as a drawing to place above or below the charts.
    package var labels: Markup {
        var canvas = Canvas("Axis", height: 20)
        for tick in scale.ticks {
            // A label centred on the end of the axis would not fit on the page.
            let side = scale.place(tick) > 0.97 ? "side" : "middle"
            // Lower than the 0 of a chart above it.
            canvas.draw("<text class='\(side)' x='\(Canvas.across(scale.place(tick)))' y='16'>\(text(tick))</text>")
        }
        return canvas.markup
    }

    /// The names of the bands. Bands at the same time stand in different rows.
    package var names: Markup {
        guard !bands.isEmpty else { return "" }
        var marks: Markup = ""
        // The position where each row becomes free again.
        var free: [Double] = []
        for band in bands.sorted(by: { $0.begin < $1.begin }) {
            let first = place(band.begin)
            let last = place(band.end)
            let row = free.firstIndex { $0 <= first } ?? free.count
            if row == free.count { free.append(0) }
            // A digit needs about a hundredth of a narrow page.
            free[row] = max(last, first + 0.01 * Double(band.name.count + 1))
            let x = Canvas.across(first)
            let width = Canvas.across(max(last - first, 0.002))
            let mark: Markup = """
                <title>\(band.text)</title>\
                <rect class='name' x='\(x)' y='\(row * 16)' width='\(width)' height='14'/>\
                <text class='strong' x='\(x)' dx='3' y='\(row * 16 + 11)'>\(band.name)</text>
                """
            if let id = band.id { marks += "<a href='#\(id)'>\(mark)</a>" } else { marks += "<g>\(mark)</g>" }
        }
        var canvas = Canvas("Faults", height: free.count * 16)
        canvas.draw(marks)
        return canvas.markup
    }

    /// The texts of the bands, for a page that says no more about them.
    package var texts: Markup {
        bands.isEmpty ? "" : "<p class='soft'>\(bands.map(\.text).joined(separator: " · "))</p>\n"
    }

    /// What stands behind each chart on the axis.
    var background: Markup {
        var background: Markup = ""
        for band in bands {
            let first = place(band.begin)
            let width = Canvas.across(max(place(band.end) - first, 0.002))
            background += "<rect class='band' x='\(Canvas.across(first))' width='\(width)' height='100%'/>"
        }
        for tick in scale.ticks {
            let x = Canvas.across(scale.place(tick))
            background += "<line class='grid' x1='\(x)' x2='\(x)' y2='100%'/>"
        }
        return background
    }
}
