import CSuanpanLibXML2
import SuanpanText

extension XMLElement {
    package static let maximumBytes = 4 << 20

    /// Reads a document that a stranger has written.
    ///
    /// - Parameter charset: the encoding that the transport states.
    /// - Throws: `MessageError`.
    package convenience init(reading bytes: [UInt8], charset: String? = nil) throws {
        guard bytes.count <= Self.maximumBytes else {
            throw MessageError(.tooLarge, "a message has at most \(Self.maximumBytes >> 20) MiB")
        }
        // libxml2 gets only UTF-8. In another encoding, the check below would miss characters.
        let bytes = try Self.utf8(bytes, charset: charset)
        // libxml2 compares each attribute of a tag with all others, before it reports any of them.
        var signs = 0
        for byte in bytes {
            signs = byte == UInt8(ascii: "<") ? 0 : byte == UInt8(ascii: "=") ? signs + 1 : signs
            guard signs <= 256 else { throw MessageError(.invalidFormat, "an element has too many attributes") }
        }
        let root = try XMLReader().read(bytes)
        self.init(
            name: root.name, namespace: root.namespace, attributes: root.attributes, text: root.text,
            children: root.children)
    }

    private static func utf8(_ bytes: [UInt8], charset: String?) throws -> [UInt8] {
        let declared = declaredEncoding(in: bytes)
        do throws(FileError) {
            let text = try TextEncoding.utf8(bytes, stated: charset ?? declared, hint: #"<?xml … encoding="GB18030"?>"#)
            guard let charset, let declared, !charset.spells(declared),
                try TextEncoding.utf8(bytes, stated: declared) != text
            else { return text }
            throw FileError(line: 1, reason: "the declaration and the charset state different encodings")
        } catch {
            throw MessageError(.invalidFormat, error.reason, at: "line \(error.line)")
        }
    }

    /// .NET declares UTF-16 in a string, whatever is sent. A declaration that can be read as ASCII is not in UTF-16.
    private static func declaredEncoding(in bytes: [UInt8]) -> String? {
        guard bytes.starts(with: "<?xml".utf8) else { return nil }
        let words = bytes.prefix(256).prefix { $0 != UInt8(ascii: ">") }.split {
            $0 <= 0x20 || "=\"'".utf8.contains($0)
        }
        let name = words.drop { !$0.elementsEqual("encoding".utf8) }.dropFirst().first
        return name.map { String(decoding: $0, as: UTF8.self) }.flatMap { $0.spells("UTF-16") ? nil : $0 }
    }
}

/// Builds elements from libxml2's SAX events. It has no handler that declares, resolves or loads an entity.
private final class XMLReader {
    private static let limits = (depth: 40, elements: 200_000, namespaces: 128)

    private var parser: xmlParserCtxtPtr!
    /// An element that has begun and not ended.
    private struct Open {
        let name, namespace: String
        let attributes: [XMLElement.Attribute]
        /// The namespace declarations of it and its ancestors. libxml2 may search all of those for each prefix.
        let declarations: Int
        /// Where its text begins in `texts`, and its children in `ended`.
        let textStart, firstChild: Int
    }

    private var open: [Open] = []
    private var texts: [UInt8] = []
    private var ended: [XMLElement] = []
    /// The namespace of the last element. libxml2 keeps one copy of each.
    private var lastNamespace: (address: UnsafePointer<xmlChar>?, text: String) = (nil, "")
    private var root: XMLElement?
    private var count = 0
    private var failure: MessageError?

    func read(_ bytes: [UInt8]) throws -> XMLElement {
        XMLElement.prepareLibrary()
        var handler = Self.handler()
        parser = xmlCreatePushParserCtxt(&handler, Unmanaged.passUnretained(self).toOpaque(), nil, 0, nil)
        defer { xmlFreeParserCtxt(parser) }
        xmlCtxtUseOptions(parser, Int32(XML_PARSE_NONET.rawValue | XML_PARSE_IGNORE_ENC.rawValue))
        // libxml2 keeps parsing after an error. It gets small pieces, so that the work ends soon after the first one.
        var rest = bytes[...]
        while failure == nil, !rest.isEmpty {
            let piece = rest.prefix(16 << 10)
            rest = rest.dropFirst(piece.count)
            _ = piece.withUnsafeBytes { piece in
                let start = piece.baseAddress?.assumingMemoryBound(to: CChar.self)
                return xmlParseChunk(parser, start, Int32(piece.count), rest.isEmpty ? 1 : 0)
            }
        }
        guard let root, failure == nil else { throw failure ?? MessageError(.invalidFormat, "the message is no XML") }
        return root
    }

    private static func of(_ pointer: UnsafeMutableRawPointer?) -> XMLReader {
        Unmanaged.fromOpaque(pointer!).takeUnretainedValue()
    }

    private static func handler() -> xmlSAXHandler {
        var handler = xmlSAXHandler()
        handler.initialized = XML_SAX2_MAGIC
        handler.internalSubset = { reader, _, _, _ in
            XMLReader.of(reader).fail("a DOCTYPE is not allowed")
            xmlStopParser(XMLReader.of(reader).parser)
        }
        handler.serror = { reader, error in
            guard let error = error?.pointee, error.level != XML_ERR_WARNING else { return }
            XMLReader.of(reader).fail("the XML is not well-formed: \(XMLReader.cause(of: error.code))")
        }
        handler.startElementNs = { reader, name, _, namespace, declared, _, count, _, attributes in
            XMLReader.of(reader).begin(
                String(cString: name!), in: namespace, declaring: Int(declared),
                attributes: UnsafeBufferPointer(start: attributes, count: Int(count) * 5))
        }
        handler.endElementNs = { reader, _, _, _ in XMLReader.of(reader).end() }
        handler.characters = { reader, text, count in XMLReader.of(reader).append(text, count: Int(count)) }
        handler.cdataBlock = handler.characters
        handler.ignorableWhitespace = handler.characters
        return handler
    }

    /// libxml2's own messages quote the document.
    private static func cause(of code: Int32) -> String {
        switch xmlParserErrors(UInt32(clamping: code)) {
        case XML_ERR_NAME_REQUIRED, XML_ERR_ENTITYREF_SEMICOL_MISSING, XML_ERR_UNDECLARED_ENTITY,
            XML_ERR_LT_IN_ATTRIBUTE,
            XML_ERR_GT_REQUIRED, XML_ERR_ATTRIBUTE_WITHOUT_VALUE:
            "a text has a bare & or <, or a tag is broken. In a text, write &amp; and &lt;"
        case XML_ERR_TAG_NAME_MISMATCH: "an end tag does not fit its start tag"
        case XML_ERR_RESERVED_XML_NAME: "nothing may precede the XML declaration, not even an empty line"
        case XML_ERR_INVALID_CHAR: "it has a control character"
        case XML_ERR_DOCUMENT_EMPTY: "it does not begin with an element"
        case XML_ERR_DOCUMENT_END, XML_ERR_TAG_NOT_FINISHED: "it is cut, or something follows its last end tag"
        case XML_NS_ERR_UNDEFINED_NAMESPACE: "a prefix has no xmlns"
        default: "error \(code) of libxml2"
        }
    }

    private func fail(_ detail: String) {
        failure = failure ?? MessageError(.invalidFormat, detail, at: "line \(xmlSAX2GetLineNumber(parser))")
    }

    /// - Parameter attributes: five pointers for each: name, prefix, namespace, and start and end of the value.
    private func begin(
        _ name: String, in address: UnsafePointer<xmlChar>?, declaring newDeclarations: Int,
        attributes: UnsafeBufferPointer<UnsafePointer<xmlChar>?>
    ) {
        if address != lastNamespace.address { lastNamespace = (address, address.map { String(cString: $0) } ?? "") }
        let namespace = lastNamespace.text
        count += 1
        let limits = Self.limits
        if open.count == limits.depth { fail("elements are nested deeper than \(limits.depth)") }
        if count > limits.elements { fail("a message has at most \(limits.elements) elements") }
        let declarations = (open.last?.declarations ?? 0) + newDeclarations
        if declarations > limits.namespaces || namespace.utf8.count > 256 {
            fail("the namespaces are too many, or too long")
        }
        guard failure == nil else { return }
        var all: [XMLElement.Attribute] = []
        for index in stride(from: 0, to: attributes.count, by: 5) {
            let space = attributes[index + 2].map { String(cString: $0) }
            if space?.utf8.count ?? 0 > 256 { return fail("a namespace is too long") }
            // Hints for validators are no content.
            if space == "http://www.w3.org/2001/XMLSchema-instance" { continue }
            let start = attributes[index + 3]!
            let end = attributes[index + 4]!
            var value = String(decoding: UnsafeBufferPointer(start: start, count: end - start), as: UTF8.self)
            // Unless it substitutes entities, libxml2 leaves this one reference.
            if value.utf8.contains(UInt8(ascii: "&")) { value.replace("&#38;", with: "&") }
            all.append(.init(name: String(cString: attributes[index]!), namespace: space, value: value))
        }
        if all.count > 1 { all.sort { ($0.namespace ?? "", $0.name) < ($1.namespace ?? "", $1.name) } }
        open.append(
            Open(
                name: name, namespace: namespace, attributes: all, declarations: declarations, textStart: texts.count,
                firstChild: ended.count))
    }

    private func append(_ text: UnsafePointer<xmlChar>?, count: Int) {
        if failure == nil, !open.isEmpty { texts += UnsafeBufferPointer(start: text, count: count) }
    }

    private func end() {
        guard failure == nil, let last = open.popLast() else { return }
        let hasChildren = ended.count > last.firstChild
        let isBlank = texts[last.textStart...].allSatisfy { $0 <= 0x20 }
        if hasChildren, !isBlank { return fail("an element has both text and elements") }
        // Indentation is no content, also in an element without children.
        let isIndentation = isBlank && (hasChildren || texts[last.textStart...].contains(0x0A))
        let element = XMLElement(
            name: last.name, namespace: last.namespace == open.last?.namespace ?? "" ? nil : last.namespace,
            attributes: last.attributes,
            text: isIndentation ? "" : String(decoding: texts[last.textStart...], as: UTF8.self),
            children: hasChildren ? ended[last.firstChild...].map(\.self) : [])
        texts.removeLast(texts.count - last.textStart)
        ended.removeLast(ended.count - last.firstChild)
        if open.isEmpty { root = element } else { ended.append(element) }
    }
}
