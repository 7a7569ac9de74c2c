import Foundation
import NIOCore

/// The response of the admin server to one request.
package struct AdminPage: Sendable {
    /// 200, or an error: 503 means that the node is not ready.
    package var status = 200
    package var contentType: String
    package var body: [UInt8]

    package static func metrics(_ metrics: MetricsText) -> AdminPage {
        AdminPage(contentType: MetricsText.contentType, body: Array(metrics.text.utf8))
    }

    package static func json(_ value: some Encodable) -> AdminPage {
        let encoder = JSONEncoder()
        encoder.outputFormatting = [.sortedKeys, .withoutEscapingSlashes]
        guard let data = try? encoder.encode(value) else { preconditionFailure("numbers and texts always encode") }
        return AdminPage(contentType: "application/json", body: data + [10])
    }

    package static func text(status: Int = 200, _ text: String) -> AdminPage {
        AdminPage(status: status, contentType: "text/plain; charset=utf-8", body: Array(text.utf8))
    }

    /// The page as an HTTP response.
    var response: ByteBuffer {
        let lines = [
            "HTTP/1.1 \(status) \(status == 200 ? "OK" : "Error")", "content-type: \(contentType)",
            "content-length: \(body.count)", "cache-control: no-store", "allow: GET", "connection: close", "", "",
        ]
        var response = ByteBuffer(string: lines.joined(separator: "\r\n"))
        response.writeBytes(body)
        return response
    }
}
