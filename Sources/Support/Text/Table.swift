/// Columns of text, padded to their widest value; numbers and amounts to the right.
package struct Table: Sendable {
    /// The header first, where there is one.
    private var lines: [[String]]
    private let isRight: [Bool]

    /// - Parameters:
    ///   - header: names of the columns; empty = no header.
    ///   - right: columns that stand to the right though they hold more than numbers.
    ///   - left: columns of names, which may consist of digits.
    package init(_ header: [String] = [], rows: [[String]], right: [Int] = [], left: [Int] = []) {
        lines = header.isEmpty ? rows : [header] + rows
        isRight = (lines.first ?? []).indices.map { column -> Bool in
            if right.contains(column) { return true }
            if rows.isEmpty || left.contains(column) { return false }
            return rows.allSatisfy { Self.isNumber($0[column]) }
        }
    }

    /// Whether a cell is numeric, like `7`, `-5,200.00` or `-`. Ids, addresses and lists such as `1,2,3` are not.
    private static func isNumber(_ cell: String) -> Bool {
        let digits: ClosedRange<UInt8> = UInt8(ascii: "0")...UInt8(ascii: "9")
        if cell.utf8.allSatisfy(digits.contains) { return true }
        let parts = cell.utf8.dropFirst(cell.hasPrefix("-") ? 1 : 0).split(separator: UInt8(ascii: "."))
        let groups = parts.first?.split(separator: UInt8(ascii: ",")) ?? []
        return parts.count <= 2 && groups.dropFirst().allSatisfy { $0.count == 3 }
            && (groups + parts.dropFirst()).joined().allSatisfy(digits.contains)
    }

    package var text: String {
        let widths: [Int] = widths
        var bytes: [UInt8] = []
        let space: UInt8 = UInt8(ascii: " ")
        for row in lines {
            for (column, cell) in row.enumerated() {
                let padding: Int = widths[column] - cell.displayWidth
                bytes += repeatElement(space, count: (column == 0 ? 0 : 2) + (isRight[column] ? padding : 0))
                bytes += cell.utf8
                bytes += repeatElement(space, count: isRight[column] ? 0 : padding)
            }
            while bytes.last == space { bytes.removeLast() }
            bytes.append(UInt8(ascii: "\n"))
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private var widths: [Int] { isRight.indices.map { column in lines.map { $0[column].displayWidth }.max() ?? 0 } }

    /// The same table, with the cells of one column shortened until it fits 80 columns. They keep at least 8.
    package func shortening(column: Int) -> Table {
        let widths = widths
        let room = max(80 - (widths.reduce(0, +) - widths[column] + 2 * (widths.count - 1)), 8)
        var table = self
        for row in lines.indices { table.lines[row][column] = lines[row][column].shortened(to: room) }
        return table
    }

    /// One row of a table that is printed row by row. All columns but the first are aligned to the right.
    ///
    /// - Parameters:
    ///   - columns: their names, wide enough for the cells.
    ///   - cells: empty = the row with the names.
    package static func row(_ columns: [String], _ cells: [String] = []) -> String {
        let table = Table(columns, rows: cells.isEmpty ? [] : [cells], right: Array(1..<columns.count))
        return table.text.split(separator: "\n").last.map(String.init) ?? ""
    }
}
