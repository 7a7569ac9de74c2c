import Glibc

/// Finds the encoding of a CSV file, and lets glibc's iconv convert it. It refuses what it could only guess.
enum CSVEncoding {
    static let utf8Mark: [UInt8] = [0xEF, 0xBB, 0xBF]

    private static let remedy = "save the table as CSV in UTF-8 (in Excel as 'CSV UTF-8')"
    /// UTF-32 comes first, because one of its marks begins like one of UTF-16.
    private static let marks: [(bytes: [UInt8], encoding: String)] = [
        ([0xFF, 0xFE, 0, 0], "UTF-32LE"), ([0, 0, 0xFE, 0xFF], "UTF-32BE"), ([0xFF, 0xFE], "UTF-16LE"),
        ([0xFE, 0xFF], "UTF-16BE"), ([0x84, 0x31, 0x95, 0x33], "GB18030"),
    ]
    private static let otherFormats: [(start: [UInt8], name: String)] = [
        ([0x50, 0x4B, 3, 4], "a workbook (.xlsx, .ods) or a ZIP archive"),
        ([0xD0, 0xCF, 0x11, 0xE0], "a workbook (.xls)"),
        ([0x1F, 0x8B], "compressed with gzip"), (Array("%PDF".utf8), "a PDF document"),
        (Array("<".utf8), "XML or HTML"), (Array("{".utf8), "JSON"), (Array("[".utf8), "JSON"),
    ]

    /// The file in UTF-8. `nil` = it is UTF-8 already.
    static func converted(_ bytes: UnsafeRawBufferPointer) throws(FileError) -> [UInt8]? {
        if let mark = marks.first(where: { bytes.starts(with: $0.bytes) }) { return try convert(bytes, mark.encoding) }
        let hasMark = bytes.starts(with: utf8Mark)
        if let format = otherFormats.first(where: { bytes.dropFirst(hasMark ? 3 : 0).starts(with: $0.start) }) {
            throw FileError(line: 1, reason: "the file is \(format.name), not CSV: \(remedy)")
        }
        // The header is ASCII. So in UTF-16 every second byte is zero.
        switch bytes.prefix(4).map({ $0 == 0 }) {
        case [false, true, false, true]: return try convert(bytes, "UTF-16LE")
        case [true, false, true, false]: return try convert(bytes, "UTF-16BE")
        default: if bytes.prefix(64).contains(0) { throw FileError(line: 1, reason: "the file is not text: \(remedy)") }
        }
        do {
            let text = bytes.assumingMemoryBound(to: UInt8.self)
            _ = try UTF8Span(validating: text.span)
            return nil
        } catch {
            if !hasMark, isSimplifiedChinese(bytes) { return try convert(bytes, "GB18030") }
            throw FileError(
                line: CSVLines.lineEnds(in: bytes.prefix(error.byteOffsets.lowerBound)) + 1,
                reason: "the text is not UTF-8, and not clearly GB18030, so names could be misread: \(remedy)")
        }
    }

    /// Much text in Big5, Latin-1 and other encodings is valid GB18030 too. But then it has few of the 3,755 common
    /// characters, which GB 2312 puts in the rows B0 to D7.
    private static func isSimplifiedChinese(_ bytes: UnsafeRawBufferPointer) -> Bool {
        func isLetter(_ index: Int) -> Bool { bytes.indices.contains(index) && 97...122 ~= bytes[index] | 32 }
        var common: Set<UInt16> = []
        var index = 0
        var score = 0
        while let start = bytes[index...].firstIndex(where: { $0 >= 0x80 }) {
            guard start + 1 < bytes.count else { return false }
            index = start + 2
            switch (bytes[start], bytes[start + 1]) {
            // Half of a character of four bytes; punctuation; pinyin, such as é.
            case (_, 0x30...0x39), (0xA1, 0xA1...), (0xA3, 0xA1...), (0xA8, 0xA1...0xC0): break
            case (0xB0...0xD7, 0xA1...):
                // Two letters of Latin-1 may look like one character, as in CONCEIÇÃO.
                if isLetter(start - 1) || isLetter(index) { break }
                score += 1
                common.insert(UInt16(bytes[start]) << 8 | UInt16(bytes[start + 1]))
            case (0xD8...0xF7, 0xA1...): score -= 1
            // Kana, Greek, Cyrillic and private use. Big5 has its most frequent characters here.
            case (0xA1...0xA7, ..<0xA1), (0xA4...0xAF, 0xA1...), (_, ..<0x40): return false
            default: score -= 2
            }
        }
        // Korean and the frequent characters of Big5 end with row C8. Nearly half of a Chinese text comes after it.
        return score > 0 && (common.count < 10 || common.contains { $0 >= 0xC900 })
    }

    private static func convert(_ bytes: UnsafeRawBufferPointer, _ encoding: String) throws(FileError) -> [UInt8] {
        guard let converter = iconv_open("UTF-8", encoding), Int(bitPattern: converter) != -1 else {
            throw FileError(line: 1, reason: "this machine lacks glibc's gconv module for \(encoding): \(remedy)")
        }
        defer { iconv_close(converter) }
        var input = UnsafeMutableRawPointer(mutating: bytes.baseAddress)?.assumingMemoryBound(to: CChar.self)
        var unread = bytes.count
        // Two bytes become at most four.
        let text = [UInt8](unsafeUninitializedCapacity: 2 * bytes.count) { buffer, count in
            var output = UnsafeMutableRawPointer(buffer.baseAddress)?.assumingMemoryBound(to: CChar.self)
            var room = buffer.count
            _ = iconv(converter, &input, &unread, &output, &room)
            count = buffer.count - room
        }
        if unread == 0 { return text }
        throw FileError(line: CSVLines.lineEnds(in: text) + 1, reason: "the text is not valid \(encoding): \(remedy)")
    }
}
