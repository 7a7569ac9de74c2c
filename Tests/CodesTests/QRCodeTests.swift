import Codes
import Testing

/// QR codes: the example of ISO/IEC 18004, and codes of every size that are read back.
struct QRCodeTests {
    /// How many bytes codes of the versions 1 to 18 hold with the correction level M.
    private static let capacities = [
        14, 26, 42, 62, 84, 106, 122, 152, 180, 213, 251, 287, 331, 362, 412, 450, 504, 560,
    ]

    @Test func theFirstFigureOfTheStandard() throws {
        let figure = """
            111111100001101111111
            100000101001101000001
            101110101110101011101
            101110101010001011101
            101110100000101011101
            100000100010101000001
            111111101010101111111
            000000001100100000000
            100000101111011001110
            100010001110001000111
            011101111001100100010
            110100001011010100110
            011111111110001011011
            000000001000000010110
            111111100111111000110
            100000100010011011100
            101110100000111000111
            101110100100001010100
            101110100100101010011
            100000100001110111100
            111111101011001010010
            """
        let code = try #require(QRCode("QR Code Symbol", mask: 5))
        let rows = (0..<code.size).map { row in (0..<code.size).map { code[row, $0] ? "1" : "0" }.joined() }
        #expect(rows.joined(separator: "\n") == figure)
    }

    @Test(arguments: capacities.indices)
    func theSmallestCodeThatIsLargeEnough(index: Int) throws {
        let capacity = Self.capacities[index]
        for length in [index == 0 ? 0 : Self.capacities[index - 1] + 1, capacity] {
            let text = String((0..<length).map { Character(Unicode.Scalar(UInt8(0x20 + $0 * 7 % 95))) })
            let code = try #require(QRCode(text))
            #expect(code.size == 21 + 4 * index)
            #expect(QRReader(code).bytes == Array(text.utf8), "\(length) bytes")
        }
    }

    @Test func aTextThatIsTooLong() { #expect(QRCode(String(repeating: "a", count: 561)) == nil) }

    @Test(arguments: 0...7)
    func everyMaskCanBeRead(mask: Int) throws {
        let text = "杭州, and more text for a code of version 7 or higher. " + String(repeating: "0123456789", count: 8)
        #expect(QRReader(try #require(QRCode(text, mask: mask))).bytes == Array(text.utf8))
    }

    /// Version 7 is 000111 with the correction 110010010100.
    @Test func largeCodesSayTheirVersion() throws {
        let code = try #require(QRCode(String(repeating: "a", count: 122)))
        let bits = (0..<18).reversed().map { code[$0 / 3, 34 + $0 % 3] ? "1" : "0" }.joined()
        let again = (0..<18).reversed().map { code[34 + $0 % 3, $0 / 3] ? "1" : "0" }.joined()
        #expect(bits == "000111110010010100" && again == bits)
    }

    @Test func pictures() throws {
        let code = try #require(QRCode("QR Code Symbol", mask: 5))
        let lines = code.picture(hasColours: false).split(separator: "\n", omittingEmptySubsequences: false)
        // 29 rows with the border, two in a line, and the end of the last line.
        #expect(lines.count == 16 && lines.dropLast().allSatisfy { $0.count == 29 })
        #expect(lines[2] == "    █▀▀▀▀▀█ ▄  ██ █▀▀▀▀▀█    ")
        #expect(code.picture(hasColours: true).hasPrefix("\u{1b}[30;107m "))
        #expect(code.svg.contains("viewBox=\"0 0 29 29\"") && code.svg.contains("d=\"M4 4h1v1h-1zM5 4h1v1h-1z"))
    }
}
