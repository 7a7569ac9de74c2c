/// A line, an area or some spikes in a chart.
package struct Series: Sendable {
    package struct Point: Sendable {
        package var x: Double
        /// `nil` = there was no value, and a line has a gap here. Infinite values stand at the top.
        package var y: Double?

        package init(_ x: Double, _ y: Double?) {
            self.x = x
            self.y = y
        }
    }

    package enum Look: String, Sendable {
        /// The area under the line is filled. If the line returns to its start, the enclosed area is filled instead.
        case area
        case thin
        case blue
        case orange
        /// A line up from the axis for each value. The value stands above it, if there is room.
        case spikes
    }

    /// More points than this are narrower than a screen.
    private static let mostPoints = 1_000

    package var name: String
    package var look: Look
    package var points: [Point]

    package init(_ name: String, _ look: Look, _ points: [Point]) {
        self.name = name
        self.look = look
        self.points = points
    }

    /// The points that are drawn. Of points that would stand in the same position, the lowest and the highest remain.
    var thinnedPoints: [Point] {
        guard points.count > Self.mostPoints else { return points }
        let size = (2 * points.count + Self.mostPoints - 1) / Self.mostPoints
        return stride(from: 0, to: points.count, by: size).flatMap { first -> [Point] in
            let group = points[first..<min(first + size, points.count)]
            let values = group.filter { $0.y != nil }.sorted { ($0.y ?? 0) < ($1.y ?? 0) }
            guard let low = values.first, let high = values.last else { return [points[first]] }
            if low.y == high.y { return [low] }
            return low.x < high.x ? [low, high] : [high, low]
        }
    }
}
