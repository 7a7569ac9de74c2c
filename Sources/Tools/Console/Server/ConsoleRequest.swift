import ClearingModel
import Foundation

/// The status of a response, as in its status line.
enum HTTPStatus: String {
    case ok = "200 OK"
    case badRequest = "400 Bad Request"
    case forbidden = "403 Forbidden"
    case notFound = "404 Not Found"
    case conflict = "409 Conflict"
    case payloadTooLarge = "413 Payload Too Large"
    case unsupportedMediaType = "415 Unsupported Media Type"
}

/// Why the console refuses a request.
struct ConsoleRefusal: Error {
    let status: HTTPStatus
    /// For the user.
    let text: String

    init(_ status: HTTPStatus, _ text: String) {
        self.status = status
        self.text = text
    }
}

/// The route of a request. The table in docs/internals/decisions/0016-console.md has the whole list.
enum ConsoleRequest {
    case page
    case style
    case script
    case events
    case payment(TransactionID)
    case report(run: String)
    case preview
    case begin
    /// An empty list means all faults.
    case heal([Int])

    init(_ method: String, _ target: String) throws(ConsoleRefusal) {
        let path = target.prefix { $0 != "?" }
        let unknown = ConsoleRefusal(.notFound, "the console has no '\(method) \(path)'")
        guard let slash = path.lastIndex(of: "/"),
            let name = String(path[path.index(after: slash)...]).removingPercentEncoding
        else { throw unknown }
        switch (method, String(path[...slash]), name) {
        case ("GET", "/", ""): self = .page
        case ("GET", "/", "console.css"): self = .style
        case ("GET", "/", "console.js"): self = .script
        case ("GET", "/", "events"): self = .events
        case ("GET", "/payment/", _):
            guard let id = TransactionID(name) else {
                throw ConsoleRefusal(
                    .badRequest,
                    "'\(name)' is no transaction id: DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE, as in 104-7-20261123-42")
            }
            self = .payment(id)
        case ("GET", "/runs/", _):
            // The name may belong to a file. It must not lead to another folder.
            guard !name.isEmpty, !name.hasPrefix("."), !name.contains("/") else { throw unknown }
            self = .report(run: name)
        case ("POST", "/faults/", "plan"): self = .preview
        case ("POST", "/", "faults"): self = .begin
        case ("DELETE", "/", "faults"): self = .heal([])
        case ("DELETE", "/faults/", _):
            guard let number = Int(name) else { throw unknown }
            self = .heal([number])
        default: throw unknown
        }
    }
}
