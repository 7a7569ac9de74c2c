/// An element of an XML document.
struct XMLElement {
    let name: String
    /// The line in which the element begins, from 1.
    let line: Int
    fileprivate(set) var attributes: [(name: String, value: String)] = []
    fileprivate(set) var children: [XMLElement] = []
    fileprivate(set) var text = ""

    fileprivate init(name: String, line: Int) {
        self.name = name
        self.line = line
    }

    func child(_ name: String) throws(FileError) -> XMLElement {
        guard let child = children.first(where: { $0.name == name }) else { throw error("<\(name)> is missing in it") }
        return child
    }

    func error(_ reason: String) -> FileError { FileError(line: line, field: name, reason: reason) }
}

/// Reads XML as far as banks use it in their messages: elements, attributes, text and comments.
struct XMLReader {
    /// Messages have some ten elements inside each other.
    private static let deepest = 64

    private let bytes: [UInt8]
    private var index = 0
    private var line = 1

    private init(_ text: String) { bytes = Array(text.utf8) }

    /// The outermost element of a document.
    static func read(_ text: String) throws(FileError) -> XMLElement {
        var reader = XMLReader(text)
        while true {
            if reader.isAtSpace {
                reader.step()
            } else if reader.isAt("<?") {
                _ = try reader.pass(to: "?>")
            } else if reader.isAt("<!--") {
                _ = try reader.pass(to: "-->")
            } else {
                return try reader.element(depth: 0)
            }
        }
    }

    private mutating func element(depth: Int) throws(FileError) -> XMLElement {
        guard isAt("<"), depth < Self.deepest else { throw error("an element must begin here") }
        let begin = line
        step()
        let tag = try pass(to: ">")
        let words = tag.split { $0.isWhitespace || $0 == "/" }
        guard let name = words.first else { throw error("this element has no name") }
        var element = XMLElement(name: Self.local(name), line: begin)
        for word in words.dropFirst() {
            let parts = word.split(separator: "=", maxSplits: 1)
            guard parts.count == 2 else { continue }
            // The value is in quotes.
            element.attributes.append((name: String(parts[0]), value: String(parts[1].dropFirst().dropLast())))
        }
        if tag.hasSuffix("/") { return element }
        while true {
            let start = index
            while index < bytes.count, !isAt("<") { step() }
            element.text += String(decoding: bytes[start..<index], as: UTF8.self)
            if isAt("</") {
                let end = Self.local(try pass(to: ">").dropFirst(2))
                guard end == element.name else { throw element.error("</\(end)> in line \(line) ends another element") }
                element.text = element.text.split { $0.isWhitespace }.joined(separator: " ")
                return element
            }
            guard index < bytes.count else { throw element.error("it has no end: a part of the file is missing") }
            if isAt("<!--") {
                _ = try pass(to: "-->")
            } else {
                element.children.append(try self.element(depth: depth + 1))
            }
        }
    }

    /// A name without the prefix of its namespace.
    private static func local(_ name: Substring) -> String { name.split(separator: ":").last.map(String.init) ?? "" }

    private func isAt(_ text: String) -> Bool { bytes[index...].starts(with: text.utf8) }

    private var isAtSpace: Bool { index < bytes.count && bytes[index] <= 32 }

    private mutating func step() {
        if bytes[index] == UInt8(ascii: "\n") { line += 1 }
        index += 1
    }

    /// Passes `end`, and returns what stood before it.
    private mutating func pass(to end: String) throws(FileError) -> String {
        let start = index
        while index < bytes.count, !isAt(end) { step() }
        guard index < bytes.count else { throw error("'\(end)' is missing: a part of the file is missing") }
        defer { index += end.utf8.count }
        return String(decoding: bytes[start..<index], as: UTF8.self)
    }

    private func error(_ reason: String) -> FileError { FileError(line: line, reason: reason) }
}
