import CSuanpanLibXML2

/// ISO's XSD files of the messages that banks may send, and of the header.
///
/// libxml2 lets threads share a compiled schema.
package final class Schemas: @unchecked Sendable {
    package struct LoadError: Error, CustomStringConvertible {
        package let description: String
    }

    private var byNamespace: [String: xmlSchemaPtr] = [:]

    /// - Parameter folder: has files with ISO's names, such as `pacs.008.001.08.xsd`.
    package init(folder: String) throws {
        XMLElement.prepareLibrary()
        for name in MessageType.readable.keys.sorted() + MessageType.headers {
            let path = "\(folder)/\(name).xsd"
            let parser = xmlSchemaNewParserCtxt(path)
            defer { xmlSchemaFreeParserCtxt(parser) }
            guard let schema = xmlSchemaParse(parser) else {
                throw LoadError(
                    description: "\(path) is missing or no XML schema: get it from https://www.iso20022.org")
            }
            byNamespace[MessageType.namespacePrefix + name] = schema
        }
    }

    deinit { byNamespace.values.forEach { xmlSchemaFree($0) } }

    /// Throws an error that names the first invalid element. libxml2's own text would quote its value.
    func validate(_ element: XMLElement) throws {
        let validator = xmlSchemaNewValidCtxt(byNamespace[element.namespace ?? ""])
        defer { xmlSchemaFreeValidCtxt(validator) }
        var first: MessageError?
        let result = withUnsafeMutablePointer(to: &first) { first in
            let note: xmlStructuredErrorFunc = { first, error in
                guard let first = first?.assumingMemoryBound(to: MessageError?.self), let error else { return }
                if first.pointee == nil { first.pointee = MessageError(schema: error.pointee) }
            }
            xmlSchemaSetValidStructuredErrors(validator, note, first)
            return element.withDocument { xmlSchemaValidateDoc(validator, $0) }
        }
        if result != 0 { throw first ?? MessageError(.invalidFormat, "the message does not follow its schema") }
    }
}

extension MessageError {
    fileprivate init(schema error: xmlError) {
        let nodes = error.node.map { sequence(first: $0.assumingMemoryBound(to: xmlNode.self)) { $0.pointee.parent } }
        let steps = nodes?.filter { $0.pointee.type == XML_ELEMENT_NODE }.map { node in
            let earlier = sequence(first: node) { $0.pointee.prev }
            let position = earlier.count { xmlStrEqual($0.pointee.name, node.pointee.name) == 1 }
            return String(cString: node.pointee.name) + (position > 1 ? "[\(position)]" : "")
        }
        let detail =
            error.code == XML_SCHEMAV_ELEMENT_CONTENT.rawValue
            ? "the schema does not expect this element here, or misses one inside it"
            : "the schema does not allow this content"
        self.init(.invalidFormat, detail, at: steps?.reversed().joined(separator: "/"))
    }
}
