/// A version (size) of QR codes, with the error correction level M: a code can be read if 15% of it is damaged (ISO/IEC
/// 18004).
struct QRVersion {
    let number: Int
    /// All codewords (bytes) that fit, including those for error correction.
    let codewords: Int
    /// The data are cut into blocks of nearly the same length. Each block has correction codewords of its own.
    let blocks: Int
    let correctionOfBlock: Int
    /// The rows, and also the columns, of the alignment patterns.
    let marks: [Int]

    /// Modules on each side.
    var size: Int { 17 + 4 * number }
    var dataCodewords: Int { codewords - blocks * correctionOfBlock }
    /// How many bytes a code of this size can hold.
    var capacity: Int { dataCodewords - 1 - digitsOfLength / 2 }
    /// The number of bytes is written with so many hexadecimal digits.
    var digitsOfLength: Int { number < 10 ? 2 : 4 }

    /// Codes for payments have at most 512 bytes, which is why the largest sizes are missing.
    static let all = [
        QRVersion(number: 1, codewords: 26, blocks: 1, correctionOfBlock: 10, marks: []),
        QRVersion(number: 2, codewords: 44, blocks: 1, correctionOfBlock: 16, marks: [6, 18]),
        QRVersion(number: 3, codewords: 70, blocks: 1, correctionOfBlock: 26, marks: [6, 22]),
        QRVersion(number: 4, codewords: 100, blocks: 2, correctionOfBlock: 18, marks: [6, 26]),
        QRVersion(number: 5, codewords: 134, blocks: 2, correctionOfBlock: 24, marks: [6, 30]),
        QRVersion(number: 6, codewords: 172, blocks: 4, correctionOfBlock: 16, marks: [6, 34]),
        QRVersion(number: 7, codewords: 196, blocks: 4, correctionOfBlock: 18, marks: [6, 22, 38]),
        QRVersion(number: 8, codewords: 242, blocks: 4, correctionOfBlock: 22, marks: [6, 24, 42]),
        QRVersion(number: 9, codewords: 292, blocks: 5, correctionOfBlock: 22, marks: [6, 26, 46]),
        QRVersion(number: 10, codewords: 346, blocks: 5, correctionOfBlock: 26, marks: [6, 28, 50]),
        QRVersion(number: 11, codewords: 404, blocks: 5, correctionOfBlock: 30, marks: [6, 30, 54]),
        QRVersion(number: 12, codewords: 466, blocks: 8, correctionOfBlock: 22, marks: [6, 32, 58]),
        QRVersion(number: 13, codewords: 532, blocks: 9, correctionOfBlock: 22, marks: [6, 34, 62]),
        QRVersion(number: 14, codewords: 581, blocks: 9, correctionOfBlock: 24, marks: [6, 26, 46, 66]),
        QRVersion(number: 15, codewords: 655, blocks: 10, correctionOfBlock: 24, marks: [6, 26, 48, 70]),
        QRVersion(number: 16, codewords: 733, blocks: 10, correctionOfBlock: 28, marks: [6, 26, 50, 74]),
        QRVersion(number: 17, codewords: 815, blocks: 11, correctionOfBlock: 28, marks: [6, 30, 54, 78]),
        QRVersion(number: 18, codewords: 901, blocks: 13, correctionOfBlock: 26, marks: [6, 30, 56, 82]),
    ]
}

// MARK: - From bytes to codewords

extension QRVersion {
    /// All codewords of a code, in the order in which they are drawn.
    ///
    /// - Precondition: `bytes` has at most `capacity` bytes.
    func encode(_ bytes: [UInt8]) -> [UInt8] {
        var rest = data(bytes)[...]
        let (shortLength, longBlocks) = codewords.quotientAndRemainder(dividingBy: blocks)
        let parts = (0..<blocks).map { block -> ArraySlice<UInt8> in
            // The last blocks are one byte longer if the data cannot be divided evenly.
            let length = shortLength - correctionOfBlock + (block < blocks - longBlocks ? 0 : 1)
            defer { rest = rest.dropFirst(length) }
            return rest.prefix(length)
        }
        let corrections = parts.map { ReedSolomon.correction($0, count: correctionOfBlock)[...] }
        return Self.interleave(parts) + Self.interleave(corrections)
    }

    /// The length and the bytes, filled up with the standard's pad codewords.
    private func data(_ bytes: [UInt8]) -> [UInt8] {
        // The mode has 4 bits, so all bytes are shifted by half a byte. Mode 4 means "bytes".
        var halves: [UInt8] = [4]
        for digit in (0..<digitsOfLength).reversed() { halves.append(UInt8(bytes.count >> (4 * digit) & 15)) }
        for byte in bytes { halves += [byte >> 4, byte & 15] }
        // Mode 0 ends the data.
        halves.append(0)
        let used = stride(from: 0, to: halves.count, by: 2).map { halves[$0] << 4 | halves[$0 + 1] }
        let padding = (used.count..<dataCodewords).map { index -> UInt8 in
            (index - used.count) % 2 == 0 ? 0xEC : 0x11
        }
        return used + padding
    }

    /// Interleaves: the first byte of each block, then the second byte of each block, and so on.
    private static func interleave(_ blocks: [ArraySlice<UInt8>]) -> [UInt8] {
        let longest = blocks.map(\.count).max() ?? 0
        return (0..<longest).flatMap { index in
            blocks.filter { index < $0.count }.map { $0[$0.startIndex + index] }
        }
    }
}

/// Reed-Solomon error correction codewords, over GF(256).
enum ReedSolomon {
    /// The remainder of the data after division by the generator polynomial, whose roots are the powers of 2.
    static func correction(_ data: ArraySlice<UInt8>, count: Int) -> [UInt8] {
        let divisor = divisor(count)
        var rest = [UInt8](repeating: 0, count: count)
        for byte in data {
            let factor = byte ^ rest.removeFirst()
            rest.append(0)
            for index in 0..<count { rest[index] ^= product(divisor[index], factor) }
        }
        return rest
    }

    /// The coefficients of (x − 1)(x − 2)(x − 4) …, the highest power first. Its coefficient is 1 and is left out.
    private static func divisor(_ count: Int) -> [UInt8] {
        var coefficients = [UInt8](repeating: 0, count: count - 1) + [1]
        var root: UInt8 = 1
        for _ in 0..<count {
            for index in 0..<count {
                coefficients[index] = product(coefficients[index], root)
                if index + 1 < count { coefficients[index] ^= coefficients[index + 1] }
            }
            root = product(root, 2)
        }
        return coefficients
    }

    private static func product(_ a: UInt8, _ b: UInt8) -> UInt8 {
        var product: UInt8 = 0
        for bit in (0..<8).reversed() {
            // A product with a ninth bit is reduced by the field's polynomial, 0x11D.
            product = product << 1 ^ (product >> 7) * 0x1D
            if b >> bit & 1 == 1 { product ^= a }
        }
        return product
    }
}
