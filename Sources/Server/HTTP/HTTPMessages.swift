import NIOCore
import NIOHTTP1

/// A request that has arrived whole.
package struct HTTPRequest: Sendable {
    package let head: HTTPRequestHead
    package let body: ByteBuffer

    /// Without the query, and with its percent signs.
    package var path: Substring { head.uri.prefix { $0 != "?" } }
}

package struct HTTPResponse: Sendable {
    package var status: HTTPResponseStatus
    package var headers: HTTPHeaders
    package var body: ByteBuffer

    package var text: String { String(buffer: body) }
    package var bytes: ByteBufferView { body.readableBytesView }
}

extension HTTPResponse {
    package init(_ text: String, type: String = "text/plain; charset=utf-8", status: HTTPResponseStatus = .ok) {
        self.init(status: status, headers: ["Content-Type": type], body: ByteBuffer(string: text))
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
    /// For the caller.
    package let description: String
    let headers: HTTPHeaders

    package init(_ status: HTTPResponseStatus, _ description: String, headers: HTTPHeaders = [:]) {
        self.status = status
        self.description = description
        self.headers = headers
    }
}
