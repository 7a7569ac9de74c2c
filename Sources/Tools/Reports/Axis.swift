/// A time axis that several charts share, so that they can stand one above the other. All times are in seconds.
package struct TimeAxis: Sendable {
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

    package let begin: Double
    package let end: Double
    private let bands: [Band]
    /// The labels count in this unit: 1 = seconds, 60 = minutes.
    private let unit: Double
    private let scale: Scale

    /// An axis that ends at 0 shows the time until now: its times are negative, and its charts are drawn again and
    /// again.
    package init(from begin: Double = 0, to end: Double, bands: [Band] = []) {
        let last = end.isFinite && end > begin ? end : begin + 1
        self.begin = begin
        self.end = last
        self.bands = bands
        unit = last == 0 && begin < -120 ? 60 : 1
        scale = .linear(from: begin / unit, to: last / unit, parts: 10)
    }

    var endsNow: Bool { end == 0 }

    /// Where a time stands: 0 is the beginning of the axis, and 1 its end.
    func place(_ time: Double) -> Double { scale.place(time / unit) }

    private func label(_ tick: Double) -> String {
        if endsNow, tick == 0 { return "now" }
        return unit == 1 ? Readable.seconds(tick) : "\(tick.rounded(places: 1).plain) min"
    }

    /// Stands above or below the charts.
    package var times: Markup {
        var canvas = Canvas("Times", height: 20)
        for tick in scale.ticks {
            let x = Canvas.across(scale.place(tick))
            // Lower than the 0 of a chart above it.
            canvas.draw("<text class='middle' x='\(x)' y='16'>\(label(tick))</text>")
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
            let (first, last) = (place(band.begin), place(band.end))
            let row = free.firstIndex { $0 <= first } ?? free.count
            if row == free.count { free.append(0) }
            // A digit needs about a hundredth of a narrow page.
            free[row] = max(last, first + 0.01 * Double(band.name.count + 1))
            let (x, width) = (Canvas.across(first), Canvas.across(max(last - first, 0.002)))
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
