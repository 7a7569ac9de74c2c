import NIOCore
import NIOHTTP1

/// A request whose head and body have arrived completely.
package struct HTTPRequest: Sendable {
    package let head: HTTPRequestHead
    package let body: ByteBuffer
    /// Without the query, and with its percent signs.
    package let path: Substring
    let parsedQuery: Result<[String: String], HTTPError>

    package init(head: HTTPRequestHead, body: ByteBuffer = ByteBuffer()) {
        self.head = head
        self.body = body
        path = head.path
        let query = Substring(head.uri.utf8[path.endIndex...].dropFirst())
        parsedQuery = Result { () throws(HTTPError) in query.isEmpty ? [:] : try Self.parse(query: query) }
    }

    package init(_ method: HTTPMethod, _ uri: String, headers: HTTPHeaders = [:], body: String = "") {
        let head = HTTPRequestHead(version: .http1_1, method: method, uri: uri, headers: headers)
        self.init(head: head, body: ByteBuffer(string: body))
    }

    /// The decoded value. `HTTPRoutes.match` refuses a request whose query is wrong.
    package func query(_ name: String) -> String? { try? parsedQuery.get()[name] }

    /// The first name of the query, by the alphabet, that is not among these.
    package func firstQueryName(notIn known: [String]) -> String? {
        try? parsedQuery.get().keys.lazy.filter { !known.contains($0) }.min()
    }

    private static func parse(query: Substring) throws(HTTPError) -> [String: String] {
        var values: [String: String] = [:]
        var rest: Substring = query
        while !rest.isEmpty {
            var value: Substring = rest.removePart(before: "&")
            if value.isEmpty { continue }
            let name: String = try value.removePart(before: "=").decoded(plus: " ")
            guard values.updateValue(try value.decoded(plus: " "), forKey: name) == nil else {
                throw HTTPError(.badRequest, "the query has a parameter twice; give each only once")
            }
        }
        return values
    }
}

extension HTTPRequestHead {
    /// Without the query, and with its percent signs.
    package var path: Substring {
        var uri = uri
        let length = uri.withUTF8 { $0.firstIndex(of: UInt8(ascii: "?")) ?? $0.count }
        return Substring(uri.utf8.prefix(length))
    }

    /// `nil` if the body comes in chunks. The decoder has refused a length that is no number.
    package var bodyLength: Int? {
        guard !headers.contains(name: "Transfer-Encoding") else { return nil }
        return headers.first(name: "Content-Length").map { Int($0) ?? .max } ?? 0
    }
}

package struct HTTPResponse: Sendable {
    package var status: HTTPResponseStatus
    package var headers: HTTPHeaders
    package var body: ByteBuffer
    /// Makes the next part of a body that is too long for memory, or returns `nil` at its end. `body` is the first
    /// part. Only `HTTPConnection.stream` sends the others.
    package var nextPart: (@Sendable () async throws -> ByteBuffer?)?
    /// What the body says, in a few words for a log. It is not sent, and must have no text of the caller's.
    package var reason: String?

    package var text: String { String(buffer: body) }
    package var bytes: ByteBufferView { body.readableBytesView }
}

extension HTTPResponse {
    package init(_ text: String, type: String = "text/plain; charset=utf-8", status: HTTPResponseStatus = .ok) {
        self.init(ByteBuffer(string: text), type: type, status: status)
    }

    package init(_ body: ByteBuffer, type: String, status: HTTPResponseStatus) {
        self.init(status: status, headers: ["Content-Type": type], body: body)
    }

    package func with(reason: String?) -> HTTPResponse {
        var response = self
        response.reason = reason
        return response
    }

    /// The response to a refused request, with `text` as its body.
    package init(_ error: HTTPError, text: String, type: String = "text/plain; charset=utf-8") {
        self.init(text, type: type, status: error.status)
        headers.add(contentsOf: error.headers)
    }
}

/// Why a server refuses a request.
package struct HTTPError: Error, CustomStringConvertible {
    package let status: HTTPResponseStatus
    /// The explanation that is sent to the caller.
    package let description: String
    package let headers: HTTPHeaders

    package init(_ status: HTTPResponseStatus, _ description: String, headers: HTTPHeaders = [:]) {
        self.status = status
        self.description = description
        self.headers = headers
    }
}
