import NIOHTTP1
import SuanpanClearingModel
import SuanpanEmbedded
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanISO20022

/// One operation of docs/reference/openapi.yaml.
final class Route: Sendable {
    typealias Handler = @Sendable (Gateway, Call) async throws -> HTTPResponse

    /// How the server treats a request.
    enum Kind {
        /// It counts as bulk work if its body is long.
        case usual
        /// It waits for events.
        case poll
        /// A response, or the poll for requests. Payments time out while it waits. So it never counts as bulk work,
        /// and has a rate limit of its own.
        case authorisation
        /// Bulk work, which may cover thousands of payments. A statement changes nothing.
        case statement, batch
    }

    /// The query parameters that it takes.
    let query: [String]
    /// The longest body, in bytes.
    let bodyLimit: Int
    let kind: Kind
    /// The name of the list in the body, if it takes many items.
    let list: String?
    let handler: Handler

    init(
        query: [String] = [], bodyLimit: Int = Message.maximumBytes, kind: Kind = .usual, list: String? = nil,
        _ handler: @escaping Handler
    ) {
        self.query = query
        self.bodyLimit = bodyLimit
        self.kind = kind
        self.list = list
        self.handler = handler
    }

    /// A file of the page. The browser holds a certificate that can pay: so nobody may frame the page, and it may
    /// neither run other scripts nor make markup of a text.
    static func page(_ name: String, type: String) -> Route {
        Route { _, _ in
            var response = HTTPResponse(Embedded.text("gateway/\(name)"), type: "\(type); charset=utf-8")
            let policy =
                "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; "
                + "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'"
            response.headers.add(contentsOf: [
                ("Content-Security-Policy", policy), ("X-Content-Type-Options", "nosniff"),
                ("Referrer-Policy", "no-referrer"), ("Cross-Origin-Opener-Policy", "same-origin"),
            ])
            return response
        }
    }
}

extension Gateway {
    static let routes = HTTPRoutes<Route>([
        "PUT /v1/payments/*": Route(query: ["wait", "confirmNew"]) { try await $0.payments.pay($1) },
        "GET /v1/payments/*": Route { try await $0.payments.show($1) },
        "PUT /v1/payments/*/authorisation": Route(query: ["wait"], kind: .authorisation) {
            try await $0.authorisations.respond($1)
        },
        "PUT /v1/payments/*/cancellation": Route(query: ["wait"]) { try await $0.payments.cancel($1) },
        "POST /v1/payments": Route(query: ["wait", "confirmNew"], bodyLimit: 2 << 20, list: "payments") {
            try await $0.payments.payMany($1)
        },
        "GET /v1/authorisations": Route(query: ["participant", "wait", "format"], kind: .authorisation) {
            try await $0.authorisations.poll($1)
        },
        "POST /v1/authorisations": Route(query: ["wait"], bodyLimit: 512 << 10, kind: .authorisation, list: "responses")
        {
            try await $0.authorisations.respondToMany($1)
        },

        "PUT /v1/recalls/*": Route(query: ["wait"]) { try await $0.notices.recall($1) },
        "PUT /v1/refusals/*": Route(query: ["wait"]) { try await $0.notices.refuseRequest($1) },
        "PUT /v1/refunds/*": Route(query: ["wait"]) { try await $0.refunds.refund($1) },
        "PUT /v1/agreements/*": Route(query: ["wait", "confirmNew"]) { try await $0.payments.sign($1) },
        "GET /v1/agreements": Route(query: ["participant", "after"]) { try await $0.agreements.list($1) },
        "PUT /v1/agreement-ends/*": Route(query: ["wait"]) { try await $0.agreements.end($1) },

        ISO20022Requests.route: Route(query: ["wait", "confirmNew"], bodyLimit: XMLElement.maximumBytes) {
            await $0.iso20022.respond($1)
        },

        "PUT /v1/messages/*/*": Route { try await $0.payments.putMessage($1) },
        "GET /v1/messages/*/*": Route { try await $0.payments.getMessage($1) },

        "GET /v1/events": Route(query: ["participant", "after", "last", "wait", "format"], kind: .poll) {
            try await $0.events.poll($1)
        },
        "GET /v1/statements/*/*": Route(query: ["format"], kind: .statement) {
            try await $0.statements.statement($1, format: $1.choice("format", of: ["json", "csv", "camt.053"]))
        },
        // A generated client knows one type of response for each operation.
        "GET /v1/statements/*/*/csv": Route(kind: .statement) { try await $0.statements.statement($1, format: "csv") },
        "GET /v1/statements/*/*/camt.053": Route(kind: .statement) {
            try await $0.statements.statement($1, format: "camt.053")
        },

        "GET /v1/caller": Route { try await $0.directory.caller($1) },
        "GET /v1/positions/*": Route { try await $0.directory.position($1) },
        "GET /v1/windows": Route { gateway, _ in try await gateway.directory.windows() },
        "GET /v1/participants": Route(query: ["after"]) { try await $0.directory.participants($1) },
        "PUT /v1/merchants/*": Route(query: ["participant"]) { try await $0.directory.putMerchant($1) },
        "GET /v1/merchants/*": Route { try await $0.directory.getMerchant($1) },

        "PUT /v1/bills/*": Route { try await $0.bills.registerBill($1) },
        "GET /v1/bills/*": Route(query: ["wait"]) { try await $0.bills.showBill($1) },
        "GET /v1/bills/*/code.svg": Route { try await HTTPResponse(picturing: $0.bills.billCode($1)) },
        "PUT /v1/bills/*/payer-code": Route { try await $0.bills.sendPayerCode($1) },
        "PUT /v1/bills/*/closure": Route(query: ["wait"]) { try await $0.bills.closeBill($1) },
        "GET /v1/merchants/*/code": Route { try await HTTPResponse(json: ["code": $0.bills.staticCode($1)]) },
        "GET /v1/merchants/*/code.svg": Route { try await HTTPResponse(picturing: $0.bills.staticCode($1)) },

        "POST /v1/codes/read": Route { try await $0.bills.readCode($1) },
        "POST /v1/quotes": Route(query: ["participant"]) { try await $0.exchanges.quote($1) },
        "PUT /v1/exchanges/*": Route(query: ["wait", "confirmNew"]) { try await $0.exchanges.payExchange($1) },
        "GET /v1/exchanges/*": Route { try await $0.exchanges.showExchange($1) },

        "POST /v1/statements/*/*/reconciliation": Route(query: ["partial"], bodyLimit: 128 << 20, kind: .statement) {
            try await $0.statements.reconcile($1)
        },
        "POST /v1/batches": Route(
            query: ["participant", "preview", "confirm", "total", "format", "wait"], bodyLimit: 8 << 20, kind: .batch
        ) {
            try await $0.batches.pay($1)
        },

        "GET /": .page("page.html", type: "text/html"),
        "GET /page.css": .page("page.css", type: "text/css"),
        "GET /page.js": .page("page.js", type: "text/javascript"),
        "GET /v1/openapi.yaml": Route { _, _ in HTTPResponse(Embedded.text("openapi.yaml"), type: "application/yaml") },
    ])

    /// - Parameter caller: what the caller's verified certificate proves.
    package func respond(to request: HTTPRequest, from caller: Authority) async -> HTTPResponse {
        do {
            let (route, call) = try route(request, from: caller)
            guard await inbox.halt == nil else { throw Problem.halted }
            return try await route.handler(self, call)
        } catch let error as HTTPError {
            return HTTPResponse(error)
        } catch {
            return HTTPResponse(Problem(error))
        }
    }

    @inline(never)
    private func route(_ request: HTTPRequest, from caller: Authority) throws -> (Route, Call) {
        guard !caller.isEmpty else { throw Problem(.forbidden, "your certificate has no role in this cluster") }
        guard !request.isFromAnotherOrigin else { throw Problem(.forbidden, "pages of other origins may not call") }
        let (route, parameters) = try Self.routes.match(request)
        if let unknown = request.firstQueryName(notIn: route.query) {
            let known = route.query.isEmpty ? "none" : "only " + route.query.joined(separator: ", ")
            throw Problem(
                parameter: String(unknown.prefix(64)), "there is no such parameter; this route takes \(known)")
        }
        return (
            route, Call(request: request, caller: caller, parameters: parameters, members: members, list: route.list)
        )
    }
}

extension HTTPRequest {
    /// A browser shows its certificate whichever page makes the request. Another site may only link to our page.
    fileprivate var isFromAnotherOrigin: Bool {
        if head.method == .GET, path == "/" { return false }
        var own: String { "https://\(head.headers.first(name: "Host") ?? "")" }
        return head.headers["Origin"].contains { $0 != own }
            || head.headers["Sec-Fetch-Site"].contains { $0 != "same-origin" && $0 != "none" }
    }
}
