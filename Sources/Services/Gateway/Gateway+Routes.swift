import NIOHTTP1
import SuanpanClearingModel
import SuanpanEmbedded
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanISO20022

/// One operation of docs/reference/openapi.yaml.
struct Route: Sendable {
    typealias Handler = @Sendable (Gateway, Call) async throws -> HTTPResponse

    /// The query parameters that it takes.
    let query: [String]
    /// The longest body, in bytes.
    let bodyLimit: Int
    let handler: Handler

    init(query: [String] = [], bodyLimit: Int = Message.maximumBytes, _ handler: @escaping Handler) {
        self.query = query
        self.bodyLimit = bodyLimit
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
        "PUT /v1/payments/*": Route(query: ["wait"]) { try await $0.pay($1) },
        "GET /v1/payments/*": Route { try await HTTPResponse($0.paymentWithRefunds(of: $1)) },
        "PUT /v1/payments/*/authorisation": Route(query: ["wait"]) { try await $0.authorise($1) },
        "PUT /v1/payments/*/cancellation": Route(query: ["wait"]) { try await $0.cancel($1) },

        "PUT /v1/recalls/*": Route(query: ["wait"]) { try await $0.recall($1) },
        "PUT /v1/refusals/*": Route(query: ["wait"]) { try await $0.refuseRequest($1) },
        "PUT /v1/refunds/*": Route(query: ["wait"]) { try await $0.refund($1) },
        "PUT /v1/agreements/*": Route(query: ["wait"]) { try await $0.sign($1) },
        "GET /v1/agreements": Route(query: ["participant", "after"]) { try await $0.agreements($1) },
        "PUT /v1/agreement-ends/*": Route(query: ["wait"]) { try await $0.endAgreement($1) },

        iso20022Route: Route(query: ["wait"], bodyLimit: XMLElement.maximumBytes) { await $0.iso20022($1) },

        "PUT /v1/messages/*/*": Route { try await $0.putMessage($1) },
        "GET /v1/messages/*/*": Route { try await $0.getMessage($1) },

        "GET /v1/events": Route(query: ["participant", "after", "last", "wait", "format"]) {
            try await $0.events($1)
        },
        "GET /v1/statements/*/*": Route(query: ["format"]) {
            try await $0.statement($1, format: $1.choice("format", of: ["json", "csv", "camt.053"]))
        },
        // A generated client knows one type of response for each operation.
        "GET /v1/statements/*/*/csv": Route { try await $0.statement($1, format: "csv") },
        "GET /v1/statements/*/*/camt.053": Route { try await $0.statement($1, format: "camt.053") },

        "GET /v1/caller": Route { try await $0.caller($1) },
        "GET /v1/positions/*": Route { try await $0.position($1) },
        "GET /v1/windows": Route { gateway, _ in try await gateway.windows() },
        "GET /v1/participants": Route(query: ["after"]) { try await $0.participants($1) },
        "PUT /v1/merchants/*": Route(query: ["participant"]) { try await $0.putMerchant($1) },
        "GET /v1/merchants/*": Route { try await $0.getMerchant($1) },

        "PUT /v1/bills/*": Route { try await $0.registerBill($1) },
        "GET /v1/bills/*": Route(query: ["wait"]) { try await $0.showBill($1) },
        "GET /v1/bills/*/code.svg": Route { try await HTTPResponse(picturing: $0.billCode($1)) },
        "PUT /v1/bills/*/payer-code": Route { try await $0.sendPayerCode($1) },
        "PUT /v1/bills/*/closure": Route(query: ["wait"]) { try await $0.closeBill($1) },
        "GET /v1/merchants/*/code": Route { try await HTTPResponse(json: ["code": $0.staticCode($1)]) },
        "GET /v1/merchants/*/code.svg": Route { try await HTTPResponse(picturing: $0.staticCode($1)) },

        "POST /v1/codes/read": Route { try await $0.readCode($1) },
        "POST /v1/quotes": Route(query: ["participant"]) { try await $0.quote($1) },
        "PUT /v1/exchanges/*": Route(query: ["wait"]) { try await $0.payExchange($1) },
        "GET /v1/exchanges/*": Route { try await $0.showExchange($1) },

        "POST /v1/statements/*/*/reconciliation": Route(query: ["partial"], bodyLimit: 8 << 20) {
            try await $0.reconcile($1)
        },
        "POST /v1/batches": Route(
            query: ["participant", "preview", "confirm", "total", "format", "wait"], bodyLimit: 8 << 20
        ) {
            try await $0.payBatch($1)
        },

        "GET /": .page("page.html", type: "text/html"),
        "GET /page.css": .page("page.css", type: "text/css"),
        "GET /page.js": .page("page.js", type: "text/javascript"),
        "GET /v1/openapi.yaml": Route { _, _ in HTTPResponse(Embedded.text("openapi.yaml"), type: "application/yaml") },
    ])

    /// The longest body of a request with this head, in bytes.
    package static func bodyLimit(of head: HTTPRequestHead) -> Int {
        (try? routes.match(HTTPRequest(head: head)))?.route.bodyLimit ?? Message.maximumBytes
    }

    /// - Parameter caller: what the caller's verified certificate proves.
    package func respond(to request: HTTPRequest, from caller: Authority) async -> HTTPResponse {
        do {
            let (route, call) = try route(request, from: caller)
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
        if let unknown = request.queryNames.first(where: { !route.query.contains($0) }) {
            let known = route.query.isEmpty ? "none" : "only " + route.query.joined(separator: ", ")
            throw Problem(
                parameter: String(unknown.prefix(64)), "there is no such parameter; this route takes \(known)")
        }
        return (route, Call(request: request, caller: caller, parameters: parameters, members: members))
    }
}

extension HTTPRequest {
    /// A browser shows its certificate whichever page makes the request. Another site may only link to our page.
    fileprivate var isFromAnotherOrigin: Bool {
        if head.method == .GET, path == "/" { return false }
        let own = "https://\(head.headers.first(name: "Host") ?? "")"
        return head.headers["Origin"].contains { $0 != own }
            || head.headers["Sec-Fetch-Site"].contains { $0 != "same-origin" && $0 != "none" }
    }
}
