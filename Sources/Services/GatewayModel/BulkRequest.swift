import SuanpanText

/// The body of a request with many items: `{"NAME": [ITEM, …]}`. An item is the body of a single request, with the id
/// from that request's path as one more field.
///
/// Jansson reads each item by itself. So an item with a repeated key or a broken character spoils no other, and a long
/// body cannot make Jansson build a tree of a hundred times its size.
package struct BulkRequest {
    package static let maximumItems = 1_000

    package struct Item<Body: RequestBody & Sendable>: Sendable {
        /// The problem of an item that has no id, or cannot be read at all.
        package let id: Result<PaymentID, Problem>
        package let body: Result<Body, Problem>

        /// The only item of a single request.
        package init(id: PaymentID, json: [UInt8]) {
            self.id = .success(id)
            body = Result { () throws(Problem) in try Body(json: json) }
        }

        fileprivate init(json: ArraySlice<UInt8>) {
            do throws(Problem) {
                guard json.count <= Message.maximumBytes else {
                    throw Problem(.tooLarge, "an item has at most \(Message.maximumBytes.grouped) bytes")
                }
                var fields = try Fields(json: json)
                guard let id = fields.id("id") else { throw Problem(.malformed, pointer: "#/id", PaymentID.advice) }
                body = Result { () throws(Problem) in try Body(checking: &fields) }
                self.id = .success(id)
            } catch {
                id = .failure(error)
                body = .failure(error)
            }
        }
    }

    private let bytes: [UInt8]
    private var ranges: [Range<Int>] = []

    package var count: Int { ranges.count }

    /// - Throws: `malformed` or `invalid`, unless the bytes are an object with only this list, of 1 to 1,000 items.
    package init(_ bytes: [UInt8], list name: String) throws {
        self.bytes = bytes
        let wrongShape = Problem(
            pointer: "#/\(name)", "give a list of 1 to \(Self.maximumItems.grouped) items, and no other field")
        guard let frame = split() else { throw wrongShape }
        guard case .object(let fields) = try? JSONValue(frame) else {
            throw Problem(.malformed, "the body is no JSON object")
        }
        let isEmpty = ranges.count == 1 && bytes[ranges[0]].allSatisfy { $0 <= UInt8(ascii: " ") }
        guard fields.count == 1, case .list = fields[name], !isEmpty else { throw wrongShape }
    }

    /// Finds the items between the commas of the second level.
    ///
    /// - Returns: all other bytes; `nil` if they or the items are too many.
    private mutating func split() -> [UInt8]? {
        var frame: [UInt8] = []
        var depth = 0
        var start = 0
        var isInString = false
        var isEscaped = false
        let bytes = bytes
        for at in bytes.indices {
            let byte = bytes[at]
            let sign = Unicode.Scalar(byte)
            // Most bytes are in an item, and change nothing.
            if depth >= 2, !isEscaped, sign != "\"", isInString ? sign != "\\" : depth > 2 && sign < "[" { continue }
            let before = depth
            if isInString {
                isInString = isEscaped || sign != "\""
                isEscaped = !isEscaped && sign == "\\"
            } else {
                isInString = sign == "\""
                depth += sign == "{" || sign == "[" ? 1 : sign == "}" || sign == "]" ? -1 : 0
                if before == 2, depth == 1 || sign == "," {
                    ranges.append(start..<at)
                    start = at + 1
                }
            }
            if before < 2 || depth < 2 {
                frame.append(byte)
                start = at + 1
            }
            guard ranges.count <= Self.maximumItems, frame.count <= Message.maximumBytes else { return nil }
        }
        return frame
    }

    package func items<Body>(_: Body.Type) -> [Item<Body>] { ranges.map { Item(json: bytes[$0]) } }
}

/// The response to a ``BulkRequest``: for each item, in their order, what it would get alone.
package struct BulkResponse: JSONWritable {
    private struct Item: JSONWritable {
        let id: PaymentID?
        let result: Result<PaymentView, Problem>

        var status: Int {
            switch result {
            case .success(let payment): payment.isFinal ? 200 : 202
            case .failure(let problem): problem.status
            }
        }

        func write(to json: inout JSONWriter) {
            json.object { json in
                json.field("id", id)
                json.field("httpStatus", status)
                switch result {
                case .success(let payment): json.field("payment", payment)
                case .failure(let problem): json.field("problem", problem)
                }
            }
        }
    }

    private let items: [Item]

    package init(ids: [PaymentID?], results: [Result<PaymentView, Problem>]) {
        precondition(ids.count == results.count, "each item has one result")
        items = zip(ids, results).map(Item.init)
    }

    /// Whether the caller should send some item again, unchanged.
    package var needsRetry: Bool { items.contains { [202, 429, 503].contains($0.status) } }

    package func write(to json: inout JSONWriter) { json.object { $0.field("results", items) } }
}
