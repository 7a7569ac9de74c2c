import CSuanpanQREncode

/// A QR code (ISO/IEC 18004) with correction level M: a square of dark and light modules that a camera can read.
package struct QRCode: Hashable, Sendable {
    /// Scanners need a quiet zone around the code: a light border of four modules.
    private static let border = 4

    /// Modules on each side.
    package let size: Int
    /// Row by row; `true` = dark.
    private let modules: [Bool]

    package subscript(row: Int, column: Int) -> Bool { modules[row * size + column] }

    /// - Parameter text: 1 to 2,331 bytes of ASCII, or 2,330 of other UTF-8. Otherwise the result is `nil`.
    package init?(_ text: String) {
        let bytes = Array(text.utf8)
        // Version 0 is the smallest one that has room.
        guard let input = QRinput_new2(0, QR_ECLEVEL_M) else { return nil }
        defer { QRinput_free(input) }
        // ECI 26 says UTF-8. Without it, the bytes are ISO 8859-1, and scanners guess.
        guard bytes.allSatisfy({ $0 < 0x80 }) || QRinput_appendECIheader(input, 26) == 0,
            QRinput_append(input, QR_MODE_8, Int32(clamping: bytes.count), bytes) == 0,
            let code = QRcode_encodeInput(input)
        else { return nil }
        defer { QRcode_free(code) }
        size = Int(code.pointee.width)
        modules = UnsafeBufferPointer(start: code.pointee.data, count: size * size).map { $0 & 1 == 1 }
    }

    /// The code for a terminal. A character shows two modules, one above the other.
    ///
    /// - Parameter hasColours: sets black and white. Otherwise the dark modules have the colour of letters, so a dark
    ///   screen shows the code inverted.
    package func picture(hasColours: Bool) -> String {
        let places = -Self.border..<size + Self.border
        return stride(from: places.lowerBound, to: places.upperBound, by: 2).map { row -> String in
            let line: String = places.map { column -> String in
                switch (isDark(row, column), isDark(row + 1, column)) {
                case (true, true): "█"
                case (true, false): "▀"
                case (false, true): "▄"
                case (false, false): " "
                }
            }.joined()
            return hasColours ? "\u{1b}[30;107m\(line)\u{1b}[0m\n" : line + "\n"
        }.joined()
    }

    /// The code as SVG. It has no size of its own.
    package var svg: String {
        let width = size + 2 * Self.border
        var path = ""
        for row in 0..<size {
            for column in 0..<size where self[row, column] {
                path += "M\(column + Self.border) \(row + Self.border)h1v1h-1z"
            }
        }
        return """
            <svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 \(width) \(width)" shape-rendering="crispEdges">
            <path fill="#fff" d="M0 0h\(width)v\(width)H0z"/>
            <path d="\(path)"/>
            </svg>

            """
    }

    /// The border is light.
    private func isDark(_ row: Int, _ column: Int) -> Bool {
        (0..<size).contains(row) && (0..<size).contains(column) && self[row, column]
    }
}
