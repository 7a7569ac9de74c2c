/// Boxes in columns, and lines between them that are as wide as what flows along them.
package struct Flows {
    package struct Box {
        let id, title, text: String
        let column: Int
        let isMarked: Bool

        package init(id: String, column: Int, title: String, text: String, isMarked: Bool = false) {
            (self.id, self.column, self.title, self.text, self.isMarked) = (id, column, title, text, isMarked)
        }
    }

    private typealias Link = (from: String, to: String, weight: Double, text: String)

    /// In pixels.
    private static let (width, height, gap, pitch) = (176, 38, 52, 46)
    private static let mostRows = 10

    private var boxes: [String: Box] = [:]
    private var links: [Link] = []
    private let rest: (Int) -> String

    /// - Parameter rest: names the box that stands for so many small ones of a full column.
    package init(rest: @escaping (Int) -> String) { self.rest = rest }

    package mutating func add(_ box: Box) { boxes[box.id] = box }

    package mutating func link(_ from: String, to: String, weight: Double, text: String) {
        links.append((from, to, weight, text))
    }

    package var markup: Markup {
        var weights: [String: Double] = [:]
        for link in links { for id in [link.from, link.to] { weights[id, default: 0] += link.weight } }
        let columns = Dictionary(grouping: boxes.values, by: \.column).sorted { $0.key < $1.key }.map { _, boxes in
            boxes.sorted { (weights[$1.id] ?? 0, $0.id) < (weights[$0.id] ?? 0, $1.id) }
        }
        let rows = min(columns.map(\.count).max() ?? 0, Self.mostRows)
        var corners: [String: (x: Int, y: Int)] = [:]
        var drawn: Markup = ""
        for (index, column) in columns.enumerated() {
            let (x, count) = (1 + index * (Self.width + Self.gap), min(column.count, rows))
            for (row, box) in column.enumerated() {
                let y = 1 + (rows - count) * Self.pitch / 2 + min(row, count - 1) * Self.pitch
                corners[box.id] = (x, y)
                guard row < count else { continue }
                let isRest = row == count - 1 && column.count > count
                let isMarked = isRest ? column[row...].contains(where: \.isMarked) : box.isMarked
                drawn += """
                    <g class='\(isMarked ? "orange" : "quiet")' transform='translate(\(x) \(y))'>\
                    <rect class='box' width='\(Self.width)' height='\(Self.height)' rx='4'/>\
                    <text x='8' y='\(isRest ? 23 : 15)'>\(isRest ? rest(column.count - row) : box.title)</text>\
                    <text class='\(isMarked ? "strong" : "")' x='8' y='30'>\(isRest ? "" : box.text)</text></g>\n
                    """
            }
        }
        let heaviest = links.map(\.weight).max() ?? 1
        let lines: [Markup] = links.compactMap { link in
            guard let from = corners[link.from], let to = corners[link.to] else { return nil }
            let (x, y, end) = (from.x + Self.width, from.y + Self.height / 2, to.y + Self.height / 2)
            return """
                <path class='link \(to.x > from.x ? "blue" : "still")' style='stroke-width: \(1 + 13 * link.weight / heaviest)' \
                d='M\(x) \(y)C\(x + Self.gap / 2) \(y) \(to.x - Self.gap / 2) \(end) \(to.x) \(end)'>\
                <title>\(link.text)</title></path>\n
                """
        }
        let (width, height) = (columns.count * (Self.width + Self.gap) - Self.gap / 2, rows * Self.pitch)
        return """
            <svg class='chart flows' viewBox='0 0 \(width) \(height)' role='group' aria-label='Flows' \
            style='max-width: \(width)px; min-width: \(width * 3 / 4)px'>\(lines)\(drawn)</svg>
            """
    }
}
