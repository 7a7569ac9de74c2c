/// A drawing that is as wide as its surroundings. Texts keep their size, and paths stretch.
///
/// Positions from left to right are parts of the width: 0 is left, and 1 is right. Positions from top to bottom are
/// pixels. Texts at the left of position 0 stand beside the drawing, where the page leaves room for them.
struct Canvas {
    /// Paths use a grid finer than pixels, so that their coordinates can be integers, which keep the SVG short.
    private static let columns = 4_000
    private static let rowsInPixel = 10

    private let name: String
    private let height: Int
    private var parts: Markup = ""

    /// - Parameter name: what people hear who cannot see the drawing.
    init(_ name: String, height: Int) {
        self.name = name
        self.height = height
    }

    var markup: Markup { "<svg class='chart' height='\(height)' role='group' aria-label='\(name)'>\(parts)</svg>" }

    static func across(_ place: Double) -> Markup { "\(100 * place)%" }

    /// The coordinate of a position in a path, from left to right.
    static func column(_ place: Double) -> Int { Int((place * Double(columns)).rounded()) }

    /// The coordinate of a pixel in a path, from top to bottom.
    static func row(_ pixel: Double) -> Int { Int((pixel * Double(rowsInPixel)).rounded()) }

    mutating func draw(_ part: Markup) { parts += part }

    /// Draws a path with coordinates from `column` and `row`.
    mutating func draw(path: String, look: String) {
        guard !path.isEmpty else { return }
        let grid = "0 0 \(Self.columns) \(height * Self.rowsInPixel)"
        draw("<svg viewBox='\(grid)' preserveAspectRatio='none'><path class='\(look)' d='\(path)'/></svg>")
    }

    /// A text at the left side of the drawing.
    mutating func draw(beside text: String, y: Double) { draw("<text class='side' x='-8' y='\(y)'>\(text)</text>") }

    /// The drawing below its name, with a sample of each look.
    func titled(legend: [(look: String, name: String)] = []) -> Markup {
        let samples: [Markup] = legend.map { "<span class='key \($0.look)'>\($0.name)</span>" }
        return "<h3>\(name) \(samples)</h3>\n\(markup)"
    }
}
