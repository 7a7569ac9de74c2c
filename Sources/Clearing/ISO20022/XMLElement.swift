import CLibXML2
import Text

/// An element of an XML document, as messages of banks have them: with a text or with other elements. libxml2 reads and
/// writes the documents.
package struct XMLElement: Hashable, Sendable {
    /// Without the prefix of its namespace.
    package var name: String
    package var attributes: [String: String] = [:]
    package var text = ""
    package var children: [XMLElement] = []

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

    // MARK: - Writing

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
        return Self.take(bytes)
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

    // MARK: - Reading

    /// Reads the outermost element of a document. A DOCTYPE is refused before its first declaration. So no document can
    /// define entities, or have a file or an address loaded.
    package init(document bytes: [UInt8]) throws(FileError) {
        Self.setUp
        guard let count = Int32(exactly: bytes.count), let parser = xmlNewParserCtxt() else {
            throw FileError(line: 1, reason: "the document is too large")
        }
        defer { xmlFreeParserCtxt(parser) }
        parser.pointee.sax.pointee.internalSubset = { parser, _, _, _ in
            xmlStopParser(parser?.assumingMemoryBound(to: xmlParserCtxt.self))
        }
        let options = [XML_PARSE_NONET, XML_PARSE_NOCDATA, XML_PARSE_NOERROR, XML_PARSE_NOWARNING]
        let flags = Int32(options.reduce(0) { $0 | $1.rawValue })
        let document = bytes.withUnsafeBytes {
            xmlCtxtReadMemory(parser, $0.baseAddress?.assumingMemoryBound(to: CChar.self), count, nil, nil, flags)
        }
        defer { xmlFreeDoc(document) }
        guard parser.pointee.errNo != XML_ERR_USER_STOP.rawValue else {
            throw FileError(line: 1, reason: "a message must not have a DOCTYPE: remove it")
        }
        guard let root = xmlDocGetRootElement(document) else {
            let error = xmlCtxtGetLastError(parser)?.pointee
            let message = error?.message.flatMap { String(cString: $0).split(separator: "\n").first }
            throw FileError(line: Int(error?.line ?? 1), reason: String(message ?? "this is no XML"))
        }
        self.init(root)
    }

    /// libxml2 refuses more than 256 elements inside each other, which bounds this recursion.
    private init(_ node: xmlNodePtr) {
        name = String(cString: node.pointee.name)
        var attribute = node.pointee.properties
        while let one = attribute?.pointee {
            attributes[String(cString: one.name)] = Self.take(xmlNodeListGetString(one.doc, one.children, 1))
            attribute = one.next
        }
        var child = xmlFirstElementChild(node)
        while let one = child {
            children.append(XMLElement(one))
            child = xmlNextElementSibling(one)
        }
        if children.isEmpty { text = Self.take(xmlNodeGetContent(node)) }
    }

    /// Frees a text of libxml2, and returns a copy.
    private static func take(_ text: UnsafeMutablePointer<xmlChar>?) -> String {
        defer { suanpan_xml_free(text) }
        return text.map { String(cString: $0) } ?? ""
    }
}
