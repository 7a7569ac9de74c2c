import CLibXML2

/// An element of an XML document, as messages of banks have them: with a text or with other elements. libxml2 writes
/// the documents.
package struct XMLElement {
    /// Without the prefix of its namespace.
    private let name: String
    private var attributes: [String: String] = [:]
    private var text = ""
    private var children: [XMLElement] = []

    package init(_ name: String, _ text: String, attributes: [String: String] = [:]) {
        self.name = name
        self.text = text
        self.attributes = attributes
    }

    package init(_ name: String, _ children: [XMLElement]) {
        self.name = name
        self.children = children
    }

    /// libxml2 must be set up once, before two threads use it.
    private static let setUp: Void = xmlInitParser()

    /// The document in UTF-8, with this element outermost. The same element always gives the same bytes.
    package func document(namespace: String) -> String {
        Self.setUp
        let (document, root) = (xmlNewDoc("1.0"), xmlNewNode(nil, name))
        defer { xmlFreeDoc(document) }
        xmlDocSetRootElement(document, root)
        xmlSetNs(root, xmlNewNs(root, namespace, nil))
        fill(root)
        var (bytes, count) = (UnsafeMutablePointer<xmlChar>?.none, Int32(0))
        xmlDocDumpFormatMemoryEnc(document, &bytes, &count, "UTF-8", 1)
        defer { suanpan_xml_free(bytes) }
        return bytes.map { String(cString: $0) } ?? ""
    }

    private func fill(_ node: xmlNodePtr?) {
        for (name, value) in attributes.sorted(by: <) { xmlNewProp(node, name, Self.writable(value)) }
        xmlNodeAddContent(node, Self.writable(text))
        for child in children { child.fill(xmlNewChild(node, nil, child.name, nil)) }
    }

    /// XML has no way to write most control characters, and libxml2 does not check them. They become U+FFFD.
    private static func writable(_ text: String) -> String {
        let scalars = text.unicodeScalars.map { scalar -> Unicode.Scalar in
            switch scalar.value {
            case 0...8, 11, 12, 14...31, 0xFFFE, 0xFFFF: "\u{FFFD}"
            default: scalar
            }
        }
        return String(String.UnicodeScalarView(scalars))
    }
}
