import SuanpanText

// To build a tree for libxml2 would cost more than all else in an event. So these write what `xmllint` would.

extension XMLElement {
    /// The document in UTF-8, with this element outermost. The same element always gives the same bytes.
    package var document: String { written(after: #"<?xml version="1.0" encoding="UTF-8"?>\#n"#, depth: 0) }

    /// Exclusive canonical XML. `nil` = there is none, because a namespace is no absolute URI.
    package var canonical: String? {
        let isOurs = namespace == nil || MessageType.inbound.contains { $0.namespace == namespace }
        // The rules for a stranger's namespaces are libxml2's matter.
        return isOurs && isPlain ? written(after: "", depth: nil) : canonicalByLibrary
    }

    /// Whether nothing in it has a namespace, and no element has attributes to sort.
    private var isPlain: Bool {
        attributes.count <= 1 && attributes.first?.namespace == nil
            && children.allSatisfy { $0.namespace == nil && $0.isPlain }
    }

    /// - Parameter depth: `nil` = the canonical form.
    private func written(after head: StaticString, depth: Int?) -> String {
        var buffer = TextBuffer(capacity: 4_000)
        buffer.put(head)
        buffer.put(self, depth: depth)
        if depth != nil { buffer.put("\n") }
        return buffer.finish { String(decoding: $0, as: UTF8.self) }
    }
}

extension TextBuffer {
    fileprivate mutating func put(_ element: XMLElement, depth: Int?) {
        put("<")
        put(text: element.name)
        if let namespace = element.namespace { put(attribute: "xmlns", namespace, isCanonical: depth == nil) }
        if !element.attributes.isEmpty { put(element.attributes, isCanonical: depth == nil) }
        if depth != nil, element.text.isEmpty, element.children.isEmpty { return put("/>") }
        put(">")
        if !element.text.isEmpty { put(escaping: element.text, isAttribute: false, isCanonical: depth == nil) }
        for child in element.children {
            if let depth { beginLine(depth: depth + 1) }
            put(child, depth: depth.map { $0 + 1 })
        }
        if let depth, !element.children.isEmpty { beginLine(depth: depth) }
        put("</")
        put(text: element.name)
        put(">")
    }

    private mutating func put(_ attributes: [XMLElement.Attribute], isCanonical: Bool) {
        func prefix(_ index: Int) -> String? {
            attributes[index].namespace.map { $0 == XMLElement.ownNamespace ? "xml" : "n\(index)" }
        }
        for (index, attribute) in attributes.enumerated() {
            guard let prefix = prefix(index), prefix != "xml", let namespace = attribute.namespace else { continue }
            put(attribute: "xmlns:" + prefix, namespace, isCanonical: isCanonical)
        }
        for (index, attribute) in attributes.enumerated() {
            put(
                attribute: prefix(index).map { "\($0):\(attribute.name)" } ?? attribute.name, attribute.value,
                isCanonical: isCanonical)
        }
    }

    private mutating func put(attribute name: String, _ value: String, isCanonical: Bool) {
        put(" ")
        put(text: name)
        put("=\"")
        put(escaping: value, isAttribute: true, isCanonical: isCanonical)
        put("\"")
    }

    private mutating func beginLine(depth: Int) {
        put("\n")
        for _ in 0..<min(depth, 30) { put("  ") }
    }

    private mutating func put(escaping text: String, isAttribute: Bool, isCanonical: Bool) {
        put(text: XMLElement.writable(text)) { byte in
            switch Unicode.Scalar(byte) {
            case "<", "&", "\r": true
            case ">": !(isAttribute && isCanonical)
            case "\"", "\n", "\t": isAttribute
            default: false
            }
        } escape: { byte, buffer in
            switch Unicode.Scalar(byte) {
            case "<": buffer.put("&lt;")
            case ">": buffer.put("&gt;")
            case "&": buffer.put("&amp;")
            case "\"": buffer.put("&quot;")
            default: buffer.put(text: isCanonical ? "&#x\(String(byte, radix: 16, uppercase: true));" : "&#\(byte);")
            }
        }
    }
}
