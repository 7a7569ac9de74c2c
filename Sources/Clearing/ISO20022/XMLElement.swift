import CSuanpanLibXML2

/// An element of an XML document, as messages of banks have them: with a text or with other elements.
///
/// It has no prefixes, comments or whitespace between elements. So all spellings of an element are equal. It is a class
/// because messages are put together from parts of others, and a struct would be dear to copy.
package final class XMLElement: Equatable, Sendable {
    struct Attribute: Hashable {
        var name: String
        var namespace: String?
        var value: String
    }

    let name: String
    /// `nil` = the element has its parent's namespace.
    let namespace: String?
    let attributes: [Attribute]
    let text: String
    let children: [XMLElement]

    init(name: String, namespace: String?, attributes: [Attribute] = [], text: String = "", children: [XMLElement] = [])
    {
        self.name = name
        self.namespace = namespace
        self.attributes = attributes
        self.text = text
        self.children = children
    }

    /// - Parameter path: a name, or nested names as in `Id/Othr/Id`. The last one gets the text.
    package convenience init(_ path: String, _ text: String, attributes: KeyValuePairs<String, String> = [:]) {
        let attributes = attributes.map { Attribute(name: $0.key, value: $0.value) }.sorted { $0.name < $1.name }
        self.init(path: path, attributes: attributes, text: text, children: [])
    }

    /// Leaves out the children that are `nil`.
    package convenience init(_ path: String, _ children: [XMLElement?]) {
        var present: [XMLElement] = []
        present.reserveCapacity(children.count)
        for case let child? in children { present.append(child) }
        self.init(path: path, attributes: [], text: "", children: present)
    }

    private convenience init(path: String, attributes: [Attribute], text: String, children: [XMLElement]) {
        var path = path
        let steps = path.withUTF8 { bytes -> (first: String, rest: String)? in
            func text(_ part: Slice<UnsafeBufferPointer<UInt8>>) -> String {
                String(decoding: UnsafeBufferPointer(rebasing: part), as: UTF8.self)
            }
            return bytes.firstIndex(of: UInt8(ascii: "/")).map { (text(bytes[..<$0]), text(bytes[($0 + 1)...])) }
        }
        if let steps {
            let inner = XMLElement(path: steps.rest, attributes: attributes, text: text, children: children)
            self.init(name: steps.first, namespace: nil, children: [inner])
        } else {
            self.init(name: path, namespace: nil, attributes: attributes, text: text, children: children)
        }
    }

    package static func == (left: XMLElement, right: XMLElement) -> Bool {
        (left.name, left.namespace, left.text) == (right.name, right.namespace, right.text)
            && left.attributes == right.attributes && left.children == right.children
    }

    /// The first child with this name.
    subscript(name: String) -> XMLElement? { children.first { $0.name == name && $0.namespace == nil } }

    package func `in`(_ namespace: String?) -> XMLElement {
        XMLElement(name: name, namespace: namespace, attributes: attributes, text: text, children: children)
    }

    func with(children: [XMLElement]) -> XMLElement {
        XMLElement(name: name, namespace: namespace, attributes: attributes, text: text, children: children)
    }

    package var canonicalByLibrary: String? {
        withDocument { document in
            var bytes: UnsafeMutablePointer<xmlChar>?
            let count = xmlC14NDocDumpMemory(document, nil, Int32(XML_C14N_EXCLUSIVE_1_0.rawValue), nil, 0, &bytes)
            defer { suanpan_xml_free(bytes) }
            return count < 0 ? nil : bytes.map { String(cString: $0) }
        }
    }

    private static let setUp: Void = xmlInitParser()

    /// Sets libxml2 up before two threads use it, and silences it: its errors quote the document. Each thread has its
    /// own handler.
    static func prepareLibrary() {
        setUp
        xmlSetStructuredErrorFunc(nil) { _, _ in }
    }

    func withDocument<Result>(_ body: (xmlDocPtr?) -> Result) -> Result {
        Self.prepareLibrary()
        let document = xmlNewDoc("1.0")
        let root = xmlNewNode(nil, name)
        defer { xmlFreeDoc(document) }
        xmlDocSetRootElement(document, root)
        fill(root, of: document)
        return body(document)
    }

    private func fill(_ node: xmlNodePtr?, of document: xmlDocPtr?) {
        if let namespace { xmlSetNs(node, xmlNewNs(node, namespace, nil)) }
        for (index, attribute) in attributes.enumerated() {
            let space = attribute.namespace.flatMap { uri in
                uri == Self.ownNamespace ? xmlSearchNsByHref(document, node, uri) : xmlNewNs(node, uri, "n\(index)")
            }
            xmlNewNsProp(node, space, attribute.name, Self.writable(attribute.value))
        }
        if !text.isEmpty { xmlNodeAddContent(node, Self.writable(text)) }
        for child in children { child.fill(xmlNewChild(node, nil, child.name, nil), of: document) }
    }

    /// The namespace of `xml:lang`, which no document may declare.
    static let ownNamespace = "http://www.w3.org/XML/1998/namespace"

    /// XML has no way to write most control characters, and libxml2 does not check them. They become U+FFFD.
    static func writable(_ text: String) -> String {
        var text = text
        guard text.withUTF8({ $0.contains { $0 < 0x20 || $0 == 0xEF } }) else { return text }
        let scalars = text.unicodeScalars.map { scalar -> Unicode.Scalar in
            switch scalar.value {
            case 0...8, 11, 12, 14...31, 0xFFFE, 0xFFFF: "\u{FFFD}"
            default: scalar
            }
        }
        return String(String.UnicodeScalarView(scalars))
    }
}
