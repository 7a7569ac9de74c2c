/// A QR code (ISO/IEC 18004): a square of dark and light modules that a camera can read.
package struct QRCode: Hashable, Sendable {
    /// Modules on each side.
    package let size: Int
    /// Row by row; `true` = dark.
    private var modules: [Bool]
    /// The function modules, which hold no data. They are the same in all codes of this size.
    private var isFixed: [Bool]

    package subscript(row: Int, column: Int) -> Bool { modules[row * size + column] }

    /// - Parameters:
    ///   - text: at most 560 bytes in UTF-8. With more, the result is `nil`.
    ///   - mask: 0 to 7, a pattern that inverts some of the data. `nil` = the pattern with the lowest penalty.
    package init?(_ text: String, mask: Int? = nil) {
        let bytes = Array(text.utf8)
        guard let version = QRVersion.all.first(where: { bytes.count <= $0.capacity }) else { return nil }
        self.init(version)
        draw(version.encode(bytes))
        let candidates = (mask.map { $0...$0 } ?? 0...7).map { masked($0) }
        self = candidates.min { $0.penalty < $1.penalty }!
    }

    /// A code with everything but the data.
    private init(_ version: QRVersion) {
        size = version.size
        modules = Array(repeating: false, count: size * size)
        isFixed = modules
        for index in 0..<size {
            fix(6, index, index % 2 == 0)
            fix(index, 6, index % 2 == 0)
        }
        for (row, column) in [(3, 3), (3, size - 4), (size - 4, 3)] { drawSquare(row, column, radius: 4) }
        for row in version.marks {
            for column in version.marks {
                // Three corners have a finder pattern already.
                let isCorner = min(row, column) == 6 && [6, size - 7].contains(max(row, column))
                if !isCorner { drawSquare(row, column, radius: 2) }
            }
        }
        if version.number >= 7 { drawNumber(of: version) }
        // The mask is not known yet, but its modules are reserved.
        drawFormat(mask: 0)
    }

    // MARK: - Function patterns

    private mutating func fix(_ row: Int, _ column: Int, _ isDark: Bool) {
        modules[row * size + column] = isDark
        isFixed[row * size + column] = true
    }

    /// A finder or alignment pattern: nested squares, dark, light and dark. A finder pattern has a light separator.
    private mutating func drawSquare(_ row: Int, _ column: Int, radius: Int) {
        for y in max(row - radius, 0)...min(row + radius, size - 1) {
            for x in max(column - radius, 0)...min(column + radius, size - 1) {
                let distance = max(abs(y - row), abs(x - column))
                fix(y, x, radius == 2 ? distance != 1 : distance != 2 && distance != 4)
            }
        }
    }

    /// Codes from version 7 on have their version in two places, with 12 error correction bits.
    private mutating func drawNumber(of version: QRVersion) {
        let bits = Self.corrected(version.number, with: 0x1F25, bits: 12)
        for index in 0..<18 {
            let isDark = bits >> index & 1 == 1
            fix(index / 3, size - 11 + index % 3, isDark)
            fix(size - 11 + index % 3, index / 3, isDark)
        }
    }

    /// The correction level and the mask are in two places, with 10 error correction bits.
    private mutating func drawFormat(mask: Int) {
        // The number of level M is 0. The last value keeps the bits from being all light.
        let bits = Self.corrected(mask, with: 0x537, bits: 10) ^ 0x5412
        for index in 0..<15 {
            let isDark = bits >> index & 1 == 1
            // Around the top-left finder pattern, past the timing patterns of row 6 and column 6.
            switch index {
            case 0...5: fix(index, 8, isDark)
            case 6, 7: fix(index + 1, 8, isDark)
            case 8: fix(8, 7, isDark)
            default: fix(8, 14 - index, isDark)
            }
            // Below the finder pattern at the top right, and beside the one at the bottom left.
            if index < 8 { fix(8, size - 1 - index, isDark) } else { fix(size - 15 + index, 8, isDark) }
        }
        fix(size - 8, 8, true)
    }

    /// A BCH code: the value, followed by the remainder of its division by a polynomial.
    private static func corrected(_ value: Int, with polynomial: Int, bits: Int) -> Int {
        var rest = value
        for _ in 0..<bits { rest = rest << 1 ^ (rest >> (bits - 1)) * polynomial }
        return value << bits | rest
    }

    // MARK: - Data

    /// Draws the bits in columns that are two modules wide, from right to left, first upwards and then downwards.
    private mutating func draw(_ codewords: [UInt8]) {
        var next = 0
        var right = size - 1
        var isUpward = true
        while right > 0 {
            // Column 6 has no data.
            if right == 6 { right = 5 }
            for step in 0..<size {
                let row = isUpward ? size - 1 - step : step
                for column in [right, right - 1] where !isFixed[row * size + column] && next < codewords.count * 8 {
                    modules[row * size + column] = codewords[next / 8] >> (7 - next % 8) & 1 == 1
                    next += 1
                }
            }
            right -= 2
            isUpward.toggle()
        }
    }

    private func masked(_ mask: Int) -> QRCode {
        var code = self
        for row in 0..<size {
            for column in 0..<size where !isFixed[row * size + column] && Self.inverts(mask, row, column) {
                code.modules[row * size + column].toggle()
            }
        }
        code.drawFormat(mask: mask)
        return code
    }

    private static func inverts(_ mask: Int, _ row: Int, _ column: Int) -> Bool {
        switch mask {
        case 0: (row + column) % 2 == 0
        case 1: row % 2 == 0
        case 2: column % 3 == 0
        case 3: (row + column) % 3 == 0
        case 4: (row / 2 + column / 3) % 2 == 0
        case 5: row * column % 2 + row * column % 3 == 0
        case 6: (row * column % 2 + row * column % 3) % 2 == 0
        default: ((row + column) % 2 + row * column % 3) % 2 == 0
        }
    }

    // MARK: - The best mask

    /// The mask penalty, for long runs, large blocks, finder-like patterns, and too much of one colour.
    private var penalty: Int {
        var sum = 0
        for index in 0..<size {
            sum += Self.penalty(ofLine: (0..<size).map { self[index, $0] })
            sum += Self.penalty(ofLine: (0..<size).map { self[$0, index] })
        }
        for row in 1..<size {
            for column in 1..<size {
                let isDark = self[row, column]
                if isDark == self[row - 1, column], isDark == self[row, column - 1],
                    isDark == self[row - 1, column - 1]
                {
                    sum += 3
                }
            }
        }
        let dark = modules.count { $0 } * 100 / modules.count
        return sum + abs(dark - 50) / 5 * 10
    }

    /// A line through a finder pattern, with its light border at one end.
    private static let corners = ["10111010000", "00001011101"].map { line in line.map { $0 == "1" } }

    private static func penalty(ofLine line: [Bool]) -> Int {
        var (sum, length) = (0, 0)
        for index in line.indices {
            length = index > 0 && line[index] == line[index - 1] ? length + 1 : 1
            if length == 5 { sum += 3 } else if length > 5 { sum += 1 }
        }
        for start in 0...line.count - 11 {
            let part = line[start..<start + 11]
            if corners.contains(where: { part.elementsEqual($0) }) { sum += 40 }
        }
        return sum
    }
}
