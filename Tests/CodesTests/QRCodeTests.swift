import Foundation
import SuanpanClearingModel
import SuanpanCodes
import SuanpanTestKit
import Testing

struct QRCodeTests {
    /// What ZBar reads from a picture of the code.
    private func scan(_ code: QRCode) throws -> String {
        let pixels = -16..<(code.size + 4) * 4
        let rows = pixels.flatMap { y in
            pixels.map { x -> UInt8 in
                min(x, y) >= 0 && max(x, y) / 4 < code.size && code[y / 4, x / 4] ? 0 : 255
            }
        }
        return try scan(Data("P5 \(pixels.count) \(pixels.count) 255\n".utf8 + rows))
    }

    private func scan(_ picture: Data) throws -> String {
        let file = FileManager.default.temporaryDirectory.appending(path: "\(UUID()).pgm")
        try picture.write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        let (zbar, output) = (Process(), Pipe())
        zbar.executableURL = URL(filePath: "/usr/bin/env")
        zbar.arguments = ["zbarimg", "--quiet", "--nodbus", "--raw", "--oneshot", file.path]
        zbar.standardOutput = output
        try zbar.run()
        defer { zbar.waitUntilExit() }
        return String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    }

    @Test(
        .needsZBar,
        arguments: ["1", "杭州 QR Code Symbol", "西湖茶馆", "老王", "谢伟", "Zoë", String(repeating: "0123456789", count: 56)])
    func aScannerReadsIt(text: String) throws {
        #expect(try scan(try #require(QRCode(text))) == text)
    }

    /// The modules are taken from what a user gets: the SVG, and the picture in a terminal.
    @Test(.needsZBar) func aScannerReadsBothPicturesOfABill() throws {
        let shop = Merchant(
            id: MerchantID(5_002), acquirer: ParticipantID(2), account: 9, category: 5_462, name: "老王面包店", city: "杭州")
        let bill = MerchantCode(
            merchant: shop.id, currency: CurrencyCode(number: 156)!, amount: 1_999, bill: billLink("INV-1"))
        let code = try #require(QRCode(bill.text(for: shop)))
        let drawn = Set(code.svg.matches(of: /M(\d+) (\d+)h1v1/).map { [Int($0.1), Int($0.2)] })
        let lines = code.picture(hasColours: false).split(separator: "\n").map(Array.init)
        let pictures: [(Int, Int) -> Bool] = [
            { x, y in drawn.contains([x, y]) }, { x, y in (y % 2 == 0 ? "█▀" : "█▄").contains(lines[y / 2][x]) },
        ]
        let width = (code.size + 8) * 4
        for isDark in pictures {
            let pixels: [UInt8] = (0..<width * width).map { isDark($0 % width / 4, $0 / width / 4) ? 0 : 255 }
            let text = try scan(Data("P5 \(width) \(width) 255\n".utf8 + pixels))
            #expect(try MerchantCode(text) == bill && text.contains("老王面包店"))
        }
    }

    @Test func theLargestCode() {
        #expect(QRCode(String(repeating: "a", count: 2_331))?.size == 177)
        #expect(QRCode(String(repeating: "a", count: 2_332)) == nil)
    }

    @Test func pictures() throws {
        let code = try #require(QRCode("QR Code Symbol"))
        let lines = code.picture(hasColours: false).split(separator: "\n", omittingEmptySubsequences: false)
        // 29 rows with the border, two in a line, and the end of the last line.
        #expect(lines.count == 16 && lines.dropLast().allSatisfy { $0.count == 29 })
        #expect(lines[2].hasPrefix("    █▀▀▀▀▀█ ") && lines[2].hasSuffix(" █▀▀▀▀▀█    "))
        #expect(code.picture(hasColours: true).hasPrefix("\u{1b}[30;107m "))
        #expect(code.svg.contains("viewBox=\"0 0 29 29\"") && code.svg.contains("d=\"M4 4h1v1h-1zM5 4h1v1h-1z"))
    }
}
