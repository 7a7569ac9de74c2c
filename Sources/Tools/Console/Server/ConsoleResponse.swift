import NIOCore
import Text

/// A response of the console, with the headers that protect the user.
struct ConsoleResponse: Sendable {
    static let events = ConsoleResponse(type: "text/event-stream", body: nil)

    private var status = HTTPStatus.ok
    private let type: String
    /// From where the browser may load something for the page.
    private var sources = "default-src 'self'; img-src 'self' data:"
    /// `nil` = events follow, as long as the connection lasts.
    let body: ByteBuffer?

    private init(type: String, body: ByteBuffer?) {
        self.type = type
        self.body = body
    }

    /// - Parameter type: `text/html` and the like.
    init(_ type: String, _ text: some Sequence<UInt8>) { self.init(type: type, body: ByteBuffer(bytes: text)) }

    init(_ object: JSONObject) { self.init("application/json", object.json.utf8) }

    /// The report of a run. Its style stands in the page itself (`Reports.Page`).
    init(report: String) {
        self.init("text/html", report.utf8)
        sources = "default-src 'none'; style-src 'unsafe-inline'"
    }

    init(_ refusal: ConsoleRefusal) {
        self.init(["error": refusal.text])
        status = refusal.status
    }

    /// The result of the source, or its error.
    init(_ result: Result<ConsoleResponse, any Error>) {
        switch result {
        case .success(let response): self = response
        case .failure(let error): self.init(ConsoleRefusal(.conflict, "\(error)"))
        }
    }

    /// What the browser gets before the body. Without a length, the body lasts until the connection ends.
    var head: ByteBuffer {
        var lines = [
            "HTTP/1.1 \(status.rawValue)",
            "Content-Type: \(type); charset=utf-8",
            "Content-Security-Policy: \(sources); frame-ancestors 'none'; base-uri 'none'; form-action 'none'",
            "X-Content-Type-Options: nosniff",
            "Cache-Control: no-store",
            "Referrer-Policy: no-referrer",
            "Cross-Origin-Resource-Policy: same-origin",
            "Connection: close",
        ]
        if let body { lines.append("Content-Length: \(body.readableBytes)") }
        return ByteBuffer(string: lines.joined(separator: "\r\n") + "\r\n\r\n")
    }
}
