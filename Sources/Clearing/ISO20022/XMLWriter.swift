extension XMLElement {
    /// The document in UTF-8, with this element outermost. The same element always gives the same bytes.
    package var document: String {
        XMLWriter.text(of: self, after: #"<?xml version="1.0" encoding="UTF-8"?>\#n"#, depth: 0)
    }

    /// The element in one line, with its line end.
    var line: String { XMLWriter.text(of: self, after: "", depth: nil) }
}

/// Writes what `xmllint --format` would. To build a tree for libxml2 costs more than all else in an event.
private struct XMLWriter {
    private var bytes: [UInt8] = []

    /// - Parameter depth: `nil` = without indentation.
    static func text(of element: XMLElement, after head: String, depth: Int?) -> String {
        var writer = XMLWriter()
        writer.bytes.reserveCapacity(4_000)
        writer.put(head)
        writer.put(element, depth: depth)
        writer.put("\n")
        return String(decoding: writer.bytes, as: UTF8.self)
    }

    private mutating func put(_ element: XMLElement, depth: Int?) {
        put("<")
        put(element.name)
        if let namespace = element.namespace { put(attribute: "xmlns", namespace) }
        if !element.attributes.isEmpty { put(element.attributes) }
        if depth != nil, element.text.isEmpty, element.children.isEmpty { return put("/>") }
        put(">")
        put(escaping: element.text, isAttribute: false)
        for child in element.children {
            if let depth { beginLine(depth: depth + 1) }
            put(child, depth: depth.map { $0 + 1 })
        }
        if let depth, !element.children.isEmpty { beginLine(depth: depth) }
        put("</")
        put(element.name)
        put(">")
    }

    private mutating func put(_ attributes: [XMLElement.Attribute]) {
        var names: [String] = []
        for (index, attribute) in attributes.enumerated() {
            let prefix = attribute.namespace.map { $0 == XMLElement.ownNamespace ? "xml" : "n\(index)" }
            if let prefix, let namespace = attribute.namespace, prefix != "xml" {
                put(attribute: "xmlns:" + prefix, namespace)
            }
            names.append(prefix.map { "\($0):\(attribute.name)" } ?? attribute.name)
        }
        for (name, attribute) in zip(names, attributes) { put(attribute: name, attribute.value) }
    }

    private mutating func put(attribute name: String, _ value: String) {
        put(" ")
        put(name)
        put("=\"")
        put(escaping: value, isAttribute: true)
        put("\"")
    }

    private mutating func beginLine(depth: Int) {
        bytes.append(UInt8(ascii: "\n"))
        bytes += repeatElement(UInt8(ascii: " "), count: 2 * min(depth, 30))
    }

    private mutating func put(escaping text: String, isAttribute: Bool) {
        var text = XMLElement.writable(text)
        text.withUTF8 { text in
            for byte in text {
                switch Unicode.Scalar(byte) {
                case "<": put("&lt;")
                case ">": put("&gt;")
                case "&": put("&amp;")
                case "\r": put("&#13;")
                case "\"" where isAttribute: put("&quot;")
                case "\n" where isAttribute, "\t" where isAttribute: put("&#\(byte);")
                default: bytes.append(byte)
                }
            }
        }
    }

    @inline(__always)
    private mutating func put(_ text: String) {
        var text = text
        text.withUTF8 { if $0.count == 1 { bytes.append($0[0]) } else { bytes += $0 } }
    }
}
