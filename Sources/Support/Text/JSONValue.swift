import CSuanpanJansson

private typealias JSONTree = UnsafeMutablePointer<json_t>
private typealias JSONBlocks = UnsafeMutablePointer<suanpan_json_block>

/// Why some bytes are no JSON. It quotes none of them, because they may be personal data.
package struct JSONError: Error, CustomStringConvertible {
    let reason: String
    /// The position of the error. Line and column count from 1.
    var place: (line: Int32, column: Int32)?

    package var description: String { (place.map { "line \($0), column \($1): " } ?? "") + reason }
}

/// A JSON value, parsed strictly by Jansson, which accepts only RFC 8259 in UTF-8 without repeated keys. So no other
/// parser can find a different value in the same bytes.
package enum JSONValue: Sendable {
    case null
    case flag(Bool)
    case number(Double)
    case text(String)
    case list([JSONValue])
    case object([String: JSONValue])

    private static let deepest = 32

    package init(_ bytes: [UInt8]) throws(JSONError) {
        let document = try JSONDocument(bytes[...])
        defer { withExtendedLifetime(document) {} }
        try self.init(document.root, depth: 0)
    }

    static func validate(_ bytes: [UInt8]) throws(JSONError) { _ = try JSONDocument(bytes[...]) }

    private static let useBlocks: Void = suanpan_json_use_blocks()

    fileprivate static func read(_ bytes: UnsafeRawBufferPointer) throws(JSONError) -> (JSONTree, JSONBlocks?) {
        // Jansson has no integers above 2⁶³, but files have them.
        let flags = JSON_REJECT_DUPLICATES | JSON_DECODE_ANY | JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL
        // Jansson skips a zero byte after a number.
        guard bytes.baseAddress.flatMap({ memchr($0, 0, bytes.count) }) == nil else {
            throw JSONError(reason: "the text has a zero byte, or is not UTF-8")
        }
        var error = json_error_t()
        // RFC 8259 lets a parser skip a byte order mark, which Windows programs write.
        let text = UnsafeRawBufferPointer(rebasing: bytes.dropFirst(bytes.starts(with: TextEncoding.utf8Mark) ? 3 : 0))
        guard let start = text.baseAddress else { throw JSONError(reason: "the text ends too early", place: (1, 1)) }
        useBlocks
        var blocks: JSONBlocks?
        if let tree = suanpan_json_load(start, text.count, Int(flags), &error, &blocks) { return (tree, blocks) }
        suanpan_json_free(blocks)
        let reason =
            switch json_error_code(&error) as json_error_code {
            case json_error_duplicate_key: "an object has this key twice"
            case json_error_invalid_utf8: "the text is not UTF-8"
            case json_error_numeric_overflow: "the number is too large"
            case json_error_premature_end_of_input: "the text ends too early"
            default: "the syntax is wrong"
            }
        throw JSONError(reason: reason, place: (error.line, max(error.column, 1)))
    }

    fileprivate init(_ tree: JSONTree, depth: Int) throws(JSONError) {
        guard depth <= Self.deepest else { throw JSONError(reason: "values are nested over \(Self.deepest) deep") }
        switch tree.pointee.type {
        case JSON_NULL: self = .null
        case JSON_TRUE, JSON_FALSE: self = .flag(tree.pointee.type == JSON_TRUE)
        case JSON_STRING:
            let bytes = UnsafeRawBufferPointer(start: json_string_value(tree), count: json_string_length(tree))
            self = .text(String(decoding: bytes, as: UTF8.self))
        case JSON_ARRAY:
            var values: [JSONValue] = []
            for index in 0..<json_array_size(tree) {
                values.append(try JSONValue(json_array_get(tree, index), depth: depth + 1))
            }
            self = .list(values)
        case JSON_OBJECT:
            var values: [String: JSONValue] = [:]
            var field = json_object_iter(tree)
            while field != nil {
                let key = String(cString: json_object_iter_key(field))
                values[key] = try JSONValue(json_object_iter_value(field), depth: depth + 1)
                field = json_object_iter_next(tree, field)
            }
            self = .object(values)
        default: self = .number(json_number_value(tree))
        }
    }
}

private final class JSONDocument {
    let root: JSONTree
    private let blocks: JSONBlocks?

    init(_ bytes: ArraySlice<UInt8>) throws(JSONError) {
        (root, blocks) = try bytes.withUnsafeBytes { bytes in
            Result { () throws(JSONError) in try JSONValue.read(bytes) }
        }.get()
    }

    deinit { suanpan_json_free(blocks) }
}

/// An object in Jansson's own tree. A reader that knows its fields needs no `JSONValue` of the whole.
package struct JSONObject {
    private let document: JSONDocument
    private let tree: JSONTree

    /// `nil` if the text is another JSON value.
    package init?(_ bytes: ArraySlice<UInt8>) throws(JSONError) {
        let document = try JSONDocument(bytes)
        self.init(document.root, in: document)
    }

    private init?(_ tree: JSONTree, in document: JSONDocument) {
        guard tree.pointee.type == JSON_OBJECT else { return nil }
        self.document = document
        self.tree = tree
    }

    package var count: Int { json_object_size(tree) }

    package var names: [String] {
        let fields = sequence(first: json_object_iter(tree)) { json_object_iter_next(tree, $0) }
        return fields.prefix(count).map { String(cString: json_object_iter_key($0)) }
    }

    package subscript(name: String) -> Field? {
        name.withCString { json_object_get(tree, $0) }.map { Field(document: document, tree: $0) }
    }

    package struct Field {
        fileprivate let document: JSONDocument
        fileprivate let tree: JSONTree

        package var isNull: Bool { tree.pointee.type == JSON_NULL }
        /// `nil` if it is nested too deeply.
        package var value: JSONValue? { withExtendedLifetime(document) { try? JSONValue(tree, depth: 1) } }
        package var object: JSONObject? { JSONObject(tree, in: document) }
    }
}
