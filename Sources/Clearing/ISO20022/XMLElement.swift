import CSuanpanLibXML2

/// An element of an XML document, as messages of banks have them: with a text or with other elements. libxml2 reads and
/// writes the documents.
///
/// It has no prefixes, comments or whitespace between elements. So all spellings of an element are equal.
package struct XMLElement: Hashable, Sendable {
    struct Attribute: Hashable {
        var name: String
        var namespace: String?
        var value: String
    }

    var name: String
    /// `nil` = the element has its parent's namespace.
    var namespace: String?
    var attributes: [Attribute] = []
    var text = ""
    var children: [XMLElement] = []

    /// - Parameter path: a name, or nested names as in `Id/Othr/Id`. The last one gets the text.
    package init(_ path: String, _ text: String, attributes: [String: String] = [:]) {
        self.init(path) {
            $0.text = text
            $0.attributes = attributes.map { Attribute(name: $0.key, value: $0.value) }.sorted { $0.name < $1.name }
        }
    }

    /// Leaves out the children that are `nil`.
    package init(_ path: String, _ children: [XMLElement?]) {
        self.init(path) { $0.children = children.compactMap { $0 } }
    }

    init(name: String, namespace: String?) {
        self.name = name
        self.namespace = namespace
    }

    private init(_ path: String, innermost fill: (inout XMLElement) -> Void) {
        guard let slash = path.utf8.firstIndex(of: UInt8(ascii: "/")) else {
            name = path
            fill(&self)
            return
        }
        name = String(path[..<slash])
        children = [XMLElement(String(path[slash...].dropFirst()), innermost: fill)]
    }

    /// The first child with this name.
    subscript(name: String) -> XMLElement? { children.first { $0.name == name && $0.namespace == nil } }

    package func `in`(_ namespace: String) -> XMLElement {
        var element = self
        element.namespace = namespace
        return element
    }

    /// The document in UTF-8, with this element outermost. The same element always gives the same bytes.
    package var document: String {
        withDocument { document in
            var bytes = UnsafeMutablePointer<xmlChar>?.none
            var count = Int32(0)
            xmlDocDumpFormatMemoryEnc(document, &bytes, &count, "UTF-8", 1)
            defer { suanpan_xml_free(bytes) }
            return bytes.map { String(cString: $0) } ?? ""
        }
    }

    /// Exclusive canonical XML. `nil` = there is none, because a namespace is no absolute URI.
    package var canonical: String? {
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
    private static let ownNamespace = "http://www.w3.org/XML/1998/namespace"

    /// XML has no way to write most control characters, and libxml2 does not check them. They become U+FFFD.
    private static func writable(_ text: String) -> String {
        guard text.utf8.contains(where: { $0 < 0x20 || $0 == 0xEF }) else { return text }
        let scalars = text.unicodeScalars.map { scalar -> Unicode.Scalar in
            switch scalar.value {
            case 0...8, 11, 12, 14...31, 0xFFFE, 0xFFFF: "\u{FFFD}"
            default: scalar
            }
        }
        return String(String.UnicodeScalarView(scalars))
    }
}
