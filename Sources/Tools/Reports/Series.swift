/// A line, a field or some dots in a chart.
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
        /// Over time, it is filled down to the axis. Otherwise it is the field inside a closed line.
        case area
        case thin
        case blue
        case orange
        /// A line up from the axis for each value. The value stands above it, if there is room.
        case spikes
        case dots = "dot"
        case orangeDots = "dot orange"
        case blackDots = "dot thin"
    }

    package var name: String
    package var look: Look
    package var points: [Point]

    package init(_ name: String, _ look: Look, _ points: [Point]) {
        self.name = name
        self.look = look
        self.points = points
    }
}
