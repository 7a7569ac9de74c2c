import Codes

/// Reads a code as a program behind a camera does, and finds out whether something is wrong with it. It is written from
/// the standard, and shares nothing with the encoder.
struct QRReader {
    private let code: QRCode
    private var size: Int { code.size }
    private var version: Int { (size - 17) / 4 }
    /// For each correction level M from version 1 to 18: the correction codewords of a block, and the numbers of blocks
    /// with so many data codewords.
    private static let blocks: [(correction: Int, data: [(count: Int, codewords: Int)])] = [
        (10, [(1, 16)]), (16, [(1, 28)]), (26, [(1, 44)]), (18, [(2, 32)]), (24, [(2, 43)]), (16, [(4, 27)]),
        (18, [(4, 31)]), (22, [(2, 38), (2, 39)]), (22, [(3, 36), (2, 37)]), (26, [(4, 43), (1, 44)]),
        (30, [(1, 50), (4, 51)]), (22, [(6, 36), (2, 37)]), (22, [(8, 37), (1, 38)]), (24, [(4, 40), (5, 41)]),
        (24, [(5, 41), (5, 42)]), (28, [(7, 45), (3, 46)]), (28, [(10, 46), (1, 47)]), (26, [(9, 43), (4, 44)]),
    ]
    /// The centres of the small squares, in rows and in columns.
    private static let marks: [[Int]] = [
        [], [6, 18], [6, 22], [6, 26], [6, 30], [6, 34], [6, 22, 38], [6, 24, 42], [6, 26, 46], [6, 28, 50],
        [6, 30, 54], [6, 32, 58], [6, 34, 62], [6, 26, 46, 66], [6, 26, 48, 70], [6, 26, 50, 74], [6, 30, 54, 78],
        [6, 30, 56, 82],
    ]
    /// The powers of 2 in the field with 256 elements, and the exponent of each element but 0.
    private static let powers = (1..<255).reduce(into: [1]) { powers, _ in
        let next = powers[powers.count - 1] * 2
        powers.append(next > 255 ? next ^ 0x11D : next)
    }
    private static let exponents = powers.enumerated().reduce(into: [Int](repeating: 0, count: 256)) { table, power in
        table[power.element] = power.offset
    }

    init(_ code: QRCode) { self.code = code }

    /// The bytes in the code; `nil` = something is damaged.
    var bytes: [UInt8]? {
        let (correction, data) = Self.blocks[version - 1]
        let lengths = data.flatMap { Array(repeating: $0.codewords, count: $0.count) }
        var rest = codewords[...]
        guard rest.count == lengths.reduce(0, +) + lengths.count * correction else { return nil }
        var blocks = lengths.map { _ in [Int]() }
        for index in 0..<lengths[lengths.count - 1] {
            for block in blocks.indices where index < lengths[block] { blocks[block].append(rest.removeFirst()) }
        }
        for _ in 0..<correction {
            for block in blocks.indices { blocks[block].append(rest.removeFirst()) }
        }
        guard blocks.allSatisfy({ Self.isWhole($0, correction) }) else { return nil }
        let digits = zip(blocks, lengths).flatMap { $0.prefix($1) }.flatMap { [$0 / 16, $0 % 16] }
        let start = version < 10 ? 3 : 5
        let count = digits[1..<start].reduce(0) { $0 * 16 + $1 }
        // 4 means that bytes follow, and 0 that the data are over.
        guard digits[0] == 4, start + 2 * count < digits.count, digits[start + 2 * count] == 0 else { return nil }
        return (0..<count).map { UInt8(digits[start + 2 * $0] * 16 + digits[start + 2 * $0 + 1]) }
    }

    /// A block is a polynomial with the roots 1, 2, 4, …
    private static func isWhole(_ block: [Int], _ correction: Int) -> Bool {
        (0..<correction).allSatisfy { root in
            block.reduce(0) { value, codeword in
                (value == 0 ? 0 : powers[(exponents[value] + root) % 255]) ^ codeword
            } == 0
        }
    }

    private var codewords: [Int] {
        let format = (0..<5).reduce(0) { $0 * 2 + (code[8, $1] ? 1 : 0) } ^ 0b10101
        // Level M has the number 0.
        guard format < 8 else { return [] }
        var bits: [Int] = []
        let columns = Array(stride(from: size - 1, to: 6, by: -2)) + [5, 3, 1]
        for (turn, right) in columns.enumerated() {
            for step in 0..<size {
                let row = turn % 2 == 0 ? size - 1 - step : step
                for column in [right, right - 1] where !isFixed(row, column) {
                    bits.append(code[row, column] == isInverted(row, column, format) ? 0 : 1)
                }
            }
        }
        return (0..<bits.count / 8).map { byte in bits[byte * 8..<byte * 8 + 8].reduce(0) { $0 * 2 + $1 } }
    }

    private func isInverted(_ row: Int, _ column: Int, _ mask: Int) -> Bool {
        let (sum, product) = (row + column, row * column)
        let values = [
            sum % 2, row % 2, column % 3, sum % 3, (row / 2 + column / 3) % 2, product % 2 + product % 3,
            (product % 2 + product % 3) % 2, (sum % 2 + product % 3) % 2,
        ]
        return values[mask] == 0
    }

    private func isFixed(_ row: Int, _ column: Int) -> Bool {
        let (low, high) = (min(row, column), max(row, column))
        if high <= 8 || low <= 8 && high >= size - 8 || low == 6 || high == 6 { return true }
        if version >= 7, low < 6, high >= size - 11 { return true }
        let marks = Self.marks[version - 1]
        return marks.contains { y in
            marks.contains { x in
                let isCorner = min(x, y) == 6 && max(x, y) == size - 7
                return !isCorner && abs(row - y) <= 2 && abs(column - x) <= 2
            }
        }
    }
}
