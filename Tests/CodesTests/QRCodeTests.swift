import Codes
import Foundation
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
        let file = FileManager.default.temporaryDirectory.appending(path: "\(UUID()).pgm")
        try Data("P5 \(pixels.count) \(pixels.count) 255\n".utf8 + rows).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        let (zbar, output) = (Process(), Pipe())
        zbar.executableURL = URL(filePath: "/usr/bin/env")
        zbar.arguments = ["zbarimg", "--quiet", "--nodbus", "--raw", "--oneshot", "-Sbinary", file.path]
        zbar.standardOutput = output
        try zbar.run()
        defer { zbar.waitUntilExit() }
        return String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
    }

    @Test(arguments: ["1", "杭州 QR Code Symbol", String(repeating: "0123456789", count: 56)])
    func aScannerReadsIt(text: String) throws {
        #expect(try scan(try #require(QRCode(text))) == text)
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
