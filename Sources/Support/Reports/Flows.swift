/// Boxes in columns, and lines between them that are as wide as what flows along them.
package struct Flows {
    package struct Box {
        let id: String
        let column: Int
        /// Up to three. The last one stands out if the box is marked.
        let lines: [String]
        let isMarked: Bool

        package init(id: String, column: Int, lines: [String], isMarked: Bool = false) {
            self.id = id
            self.column = column
            self.lines = lines
            self.isMarked = isMarked
        }
    }

    /// The upper left corner of a box, in pixels.
    private struct Corner: Hashable {
        let x, y: Int
    }

    /// The size and spacing of the boxes, in pixels.
    private static let width = 172
    private static let height = 52
    private static let gap = 88
    private static let pitch = 60
    private static let mostRows = 7

    private var boxes: [String: Box] = [:]
    private var links: [(from: String, to: String, weight: Double)] = []
    private let rest: (Int) -> String
    private let text: (Double) -> String

    /// - Parameters:
    ///   - rest: names the box that stands for so many small ones of a full column.
    ///   - text: what people read when the mouse rests on a line of this weight.
    package init(rest: @escaping (Int) -> String, text: @escaping (Double) -> String) {
        self.rest = rest
        self.text = text
    }

    package mutating func add(_ box: Box) { boxes[box.id] = box }

    package mutating func link(_ from: String, to: String, weight: Double) { links.append((from, to, weight)) }

    package var markup: Markup {
        var weights: [String: Double] = [:]
        for link in links { for id in [link.from, link.to] { weights[id, default: 0] += link.weight } }
        let columns = Dictionary(grouping: boxes.values, by: \.column).sorted { $0.key < $1.key }.map { _, boxes in
            boxes.sorted { (weights[$1.id] ?? 0, $0.id) < (weights[$0.id] ?? 0, $1.id) }
        }
        let rows = min(columns.map(\.count).max() ?? 0, Self.mostRows)
        var corners: [String: Corner] = [:]
        var drawn: [Markup] = []
        for (index, column) in columns.enumerated() {
            let count = min(column.count, rows)
            for row in 0..<count {
                let corner = Corner(
                    x: 1 + index * (Self.width + Self.gap), y: 1 + (rows - count + 2 * row) * Self.pitch / 2)
                let group = row < count - 1 ? [column[row]] : Array(column[row...])
                for box in group { corners[box.id] = corner }
                drawn.append(box(for: group, at: corner))
            }
        }
        let width = columns.count * (Self.width + Self.gap) - Self.gap / 2
        let height = rows * Self.pitch
        return """
            <svg class='chart' viewBox='0 0 \(width) \(height)' role='group' aria-label='Flows' \
            style='max-width: \(width)px; min-width: \(width * 2 / 3)px'>\(lines(between: corners))\(drawn)</svg>
            """
    }

    private func box(for group: [Box], at corner: Corner) -> Markup {
        let lines = group.count == 1 ? group[0].lines : ["", rest(group.count)]
        let isMarked = group.contains { $0.isMarked }
        let texts: [Markup] = lines.enumerated().map { row, line in
            let look = isMarked && row == lines.count - 1 ? "strong" : ""
            return "<text class='\(look)' x='8' y='\(16 + 14 * row)'>\(line)</text>"
        }
        return """
            <g class='\(isMarked ? "orange" : "quiet")' transform='translate(\(corner.x) \(corner.y))'>\
            <rect class='box' width='\(Self.width)' height='\(Self.height)' rx='4'/>\(texts)</g>\n
            """
    }

    /// One line stands for all links between two boxes. It is dashed unless it leads to the right.
    private func lines(between corners: [String: Corner]) -> [Markup] {
        var sums: [[Corner]: Double] = [:]
        for link in links { sums[[link.from, link.to].compactMap { corners[$0] }, default: 0] += link.weight }
        let heaviest = sums.values.max() ?? 1
        let lines: [Markup] = sums.filter { $0.key.count == 2 }.map { ends, weight in
            let from = ends[0]
            let to = ends[1]
            // A line to the left joins the edges that face each other, below the line to the right.
            let goesLeft = to.x < from.x
            let bend = goesLeft ? -Self.gap / 2 : Self.gap / 2
            let level = goesLeft ? Self.height - 9 : Self.height / 2
            let x = from.x + (goesLeft ? 0 : Self.width)
            let y = from.y + level
            let end = Corner(x: to.x + (goesLeft ? Self.width : 0), y: to.y + level)
            let look = to.x > from.x ? "blue" : "still"
            let width = 1 + 15 * weight / heaviest
            return """
                <path class='link \(look)' style='stroke-width: \(width)' \
                d='M\(x) \(y)C\(x + bend) \(y) \(end.x - bend) \(end.y) \(end.x) \(end.y)'>\
                <title>\(text(weight))</title></path>\n
                """
        }
        return lines.sorted { $0.html < $1.html }
    }
}
