import Foundation
import NIOCore
import NIOHTTP1
import SuanpanClearingModel
import SuanpanGateway
import SuanpanHTTP
import Testing

/// Calls a gateway of a `TestNetwork`, without its HTTP server.
struct GatewayCaller {
    typealias Object = [String: Any]

    struct Reply: CustomStringConvertible {
        var status: Int
        /// The names are in small letters.
        var headers: [String: String] = [:]
        var body: String

        /// The body as one JSON object; empty where it is none.
        var json: Object { (try? JSONSerialization.jsonObject(with: Data(body.utf8))) as? Object ?? [:] }
        subscript(field: String) -> String? { json[field] as? String }
        /// The outcome, or the code of the problem.
        var result: String? { self["outcome"] ?? self["code"] }
        var summary: String { "\(status) \(result ?? body)" }
        var description: String { "\(status) \(body)" }
    }

    /// A request that is on its way.
    struct Pending {
        let task: Task<Reply, Never>
        func reply() throws -> Reply { try blocking { await task.value } }
    }

    let gateway: Gateway
    let participant: Int
    /// The day of its ids.
    var day: BusinessDay
    /// What its certificate names; `nil` = the participant.
    var role: CertificateHolder?
    /// Whether the gateway sees its connection as closed.
    var hasHungUp = false

    var certificate: CertificateHolder { role ?? .participant(ParticipantID(UInt32(participant))) }

    /// The id of the payment with this reference, which the participant instructs itself.
    func id(_ reference: String) -> String { "\(participant)-\(participant)-\(day.compactText)-\(reference)" }

    func get(_ path: String) throws -> Reply { try call(.GET, path) }
    func put(_ path: String, _ body: String = "") throws -> Reply { try call(.PUT, path, body) }
    func post(_ path: String, _ body: String) throws -> Reply { try call(.POST, path, body) }

    /// Repeats the request while an outcome is unknown, because a busy machine may miss any `wait`.
    func call(_ method: HTTPMethod, _ path: String, _ body: String = "", headers: HTTPHeaders = [:]) throws -> Reply {
        var reply = Reply(status: 0, body: "")
        try eventually("an outcome of \(path)") {
            reply = try start(method, path, body, headers: headers).reply()
            return reply.status != 202 || !reply.body.contains(#""status":"unknown""#)
        }
        return reply
    }

    /// Sends a request once, and does not wait for its response.
    func start(_ method: HTTPMethod, _ path: String, _ body: String = "", headers: HTTPHeaders = [:]) -> Pending {
        let request = HTTPRequest(method, path, headers: headers, body: body)
        let task = Task.detached {
            let caller = Authority(roles: [certificate])
            let (response, fault) = await gateway.respondWithFaults(to: request, from: caller) { !hasHungUp }
            if case .lost(let loss) = fault { return Reply(status: 0, body: loss == .closed ? "lost" : "\(loss)") }
            if case .late(_, let released) = fault {
                released()
                return Reply(status: 0, body: "late")
            }
            let fields = Dictionary(response.headers.map { ($0.name.lowercased(), $0.value) }) { $1 }
            return Reply(status: Int(response.status.code), headers: fields, body: String(buffer: response.body))
        }
        return Pending(task: task)
    }

    /// The body of a payment.
    ///
    /// - Parameter more: further fields, each with a comma after it.
    static func order(_ amount: Int, to creditor: Int, account: String = "66", _ more: String = "") -> String {
        """
        {\(more) "amount": "\(amount)", "currency": "CNY", "debtor": {"account": "11"},
         "creditor": {"participant": \(creditor), "account": "\(account)"}}
        """
    }

    func transfer(_ reference: String, _ amount: Int, to creditor: Int) throws -> Reply {
        try put("/v1/payments/\(id(reference))", Self.order(amount, to: creditor))
    }
}
