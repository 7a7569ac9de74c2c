/// Bars in a cell of a table, one below the other. They begin at 0: negative values go to the left.
///
/// People can compare bars in different cells only if these have the same ends. The numbers belong in another cell.
package struct Bars {
    package enum Look: String, Sendable {
        case blue
        case orange
        /// Less important.
        case quiet
    }

    /// The height of a bar with the space around it, in pixels.
    private static let pitch = 8

    private let bars: [(value: Double, look: Look)]
    private let scale: Scale

    package init(_ bars: [(value: Double, look: Look)], from low: Double = 0, to high: Double) {
        self.bars = bars
        scale = .linear(from: low, to: high)
    }

    package var markup: Markup {
        let height = bars.count * Self.pitch
        let zero = scale.place(0)
        let rects = bars.enumerated().map { row, bar -> Markup in
            let end = scale.place(bar.value)
            let x = Canvas.across(min(zero, end))
            let width = Canvas.across(abs(end - zero))
            let y = row * Self.pitch + 1
            return "<rect class='\(bar.look.rawValue)' x='\(x)' y='\(y)' width='\(width)' height='6'/>"
        }
        let line: Markup = "<line class='zero' x1='\(Canvas.across(zero))' x2='\(Canvas.across(zero))' y2='100%'/>"
        return "<svg class='chart bars' height='\(height)' aria-hidden='true'>\(rects)\(line)</svg>"
    }
}
