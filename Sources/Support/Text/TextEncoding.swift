import Glibc

/// The one way from bytes to text. They are UTF-8, unless a byte order mark or the sender states another encoding.
/// Nothing is guessed, because most text in one legacy encoding is valid in others too.
package enum TextEncoding {
    static let utf8Mark: [UInt8] = [0xEF, 0xBB, 0xBF]

    /// UTF-32 comes first, because one of its marks begins like one of UTF-16.
    private static let marks: [(bytes: [UInt8], encoding: String)] = [
        (utf8Mark, "UTF-8"), ([0xFF, 0xFE, 0, 0], "UTF-32LE"), ([0, 0, 0xFE, 0xFF], "UTF-32BE"),
        ([0xFF, 0xFE], "UTF-16LE"), ([0xFE, 0xFF], "UTF-16BE"), ([0x84, 0x31, 0x95, 0x33], "GB18030"),
    ]
    /// Only for messages.
    private static let binaryFormats: [(start: [UInt8], name: String)] = [
        ([0x50, 0x4B, 3, 4], "a workbook (.xlsx, .ods) or a ZIP archive"),
        ([0xD0, 0xCF, 0x11, 0xE0], "a workbook (.xls)"), ([0x1F, 0x8B], "compressed with gzip"),
        (Array("%PDF".utf8), "a PDF document"),
    ]

    /// The text in UTF-8, without its byte order mark.
    ///
    /// - Parameters:
    ///   - stated: a name that iconv knows. A byte order mark overrides it.
    ///   - hint: how the user states an encoding, as in `--encoding GB18030`; `nil` = there is no way.
    package static func utf8(_ bytes: [UInt8], stated: String? = nil, hint: String? = nil) throws(FileError) -> [UInt8]
    {
        if let format = binaryFormats.first(where: { bytes.starts(with: $0.start) }) {
            throw FileError(line: 1, reason: "the file is \(format.name): save it as text (in Excel as 'CSV UTF-8')")
        }
        let encoding = marks.first { bytes.starts(with: $0.bytes) }?.encoding ?? stated?.uppercased() ?? "UTF-8"
        var text = bytes
        var isWhole = true
        if encoding != "UTF-8" {
            (text, isWhole) = try converted(bytes, from: encoding)
        } else if let invalid = firstInvalidByte(in: bytes) {
            (text, isWhole) = (Array(bytes[..<invalid]), false)
        }
        let zero = text.withUnsafeBytes { $0.firstIndex(of: 0) }
        guard isWhole, zero == nil else {
            let other = zero == nil ? "Chinese Excel saves GB18030" : "it has zero bytes, as UTF-16 has"
            throw FileError(
                line: CSVLines.lineEnds(in: text[..<(zero ?? text.count)]) + 1,
                reason: "the text is not \(encoding) (\(other)): save it in UTF-8"
                    + (hint.map { ", or state its encoding, as in \($0)" } ?? ""))
        }
        if text.starts(with: utf8Mark) { text.removeFirst(utf8Mark.count) }
        return text
    }

    private static func firstInvalidByte(in bytes: [UInt8]) -> Int? {
        do { _ = try UTF8Span(validating: bytes.span) } catch { return error.byteOffsets.lowerBound }
        return nil
    }

    /// The text up to the first byte that is invalid.
    private static func converted(_ bytes: [UInt8], from encoding: String) throws(FileError) -> ([UInt8], Bool) {
        // After a slash, iconv takes options that drop or replace characters.
        guard !encoding.isEmpty, !encoding.contains("/"), let converter = iconv_open("UTF-8", encoding),
            Int(bitPattern: converter) != -1
        else { throw FileError(line: 1, reason: "the encoding '\(encoding.excerpt)' is unknown: try UTF-8 or GB18030") }
        defer { iconv_close(converter) }
        var unread = bytes.count
        // One byte becomes at most three.
        let text = [UInt8](unsafeUninitializedCapacity: 3 * bytes.count) { buffer, count in
            var output = UnsafeMutableRawPointer(buffer.baseAddress)?.assumingMemoryBound(to: CChar.self)
            var room = buffer.count
            bytes.withUnsafeBytes { bytes in
                var input = UnsafeMutableRawPointer(mutating: bytes.baseAddress)?.assumingMemoryBound(to: CChar.self)
                _ = iconv(converter, &input, &unread, &output, &room)
            }
            count = buffer.count - room
        }
        return (text, unread == 0)
    }
}

extension StringProtocol {
    /// The beginning of a user's text, for a message.
    package var excerpt: String {
        let start = unicodeScalars.prefix(61)
        return start.count > 60 ? String(String.UnicodeScalarView(start.dropLast())) + "…" : String(self)
    }
}
