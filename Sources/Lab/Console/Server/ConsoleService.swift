import NIOCore
import NIOHTTP1
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanEmbedded
import SuanpanFaults
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanReports
import SuanpanScenarios
import SuanpanText
import SuanpanWorkload

/// What a request wants.
enum ConsoleRoute: Sendable {
    /// A file of the page. It holds no data, so everybody may have it.
    case file(HTTPResponse)
    case events
    case payment
    case preview
    case inject
    case heal
    case pay
    case cutOff
    case settle
    case startLoad
    case stopLoad
    case previewChange
    case change

    static let all = HTTPRoutes<ConsoleRoute>([
        "GET /": .file(.init(Embedded.text("console/console.html"), as: "text/html")),
        "GET /console.js": .file(.init(Embedded.text("console/console.js"), as: "text/javascript")),
        // The console has the colours and charts of the reports.
        "GET /console.css": .file(.init("\(Page.style.html)\n\(Embedded.text("console/console.css"))", as: "text/css")),
        "GET /events": .events, "GET /payment/*": .payment,
        "POST /faults/plan": .preview, "POST /faults": .inject, "DELETE /faults": .heal, "DELETE /faults/*": .heal,
        "POST /payments": .pay, "POST /load": .startLoad, "DELETE /load": .stopLoad,
        "POST /nodes/plan": .previewChange, "POST /nodes": .change, "POST /cut-off": .cutOff,
        "POST /settlement": .settle,
    ])
}

/// Responds to the requests of browsers.
struct ConsoleService: Sendable {
    private struct Injected: Encodable {
        let number: Int
        let text: String
    }

    let source: any ConsoleSource
    let gate: ConsoleGate
    let watch: ConsoleWatch

    func respond(to request: Result<HTTPRequest, HTTPError>, on connection: HTTPConnection) async {
        do {
            try await serve(request.get(), on: connection)
        } catch {
            let refusal = error as? HTTPError ?? HTTPError(.conflict, error.shown)
            let text = JSON.text(["error": refusal.description])
            connection.send(HTTPResponse(refusal, text: text, type: "application/json; charset=utf-8"))
        }
    }

    private func serve(_ request: HTTPRequest, on connection: HTTPConnection) async throws {
        let (route, parameters) = try gate.admit(request)
        let parameter = parameters.first ?? ""
        switch route {
        case .file(let file): connection.send(file)
        case .events: await watch.add(connection)
        case .payment:
            guard let id = PaymentID(parameter) else {
                throw HTTPError(.badRequest, "'\(parameter)' is no transaction id: \(PaymentID.form)")
            }
            connection.send(HTTPResponse(try await source.payment(id).html, as: "text/html"))
        case .preview: connection.send(.json(["effects": try await source.preview(fault(of: request))]))
        case .inject:
            let injected = try await source.inject(fault(of: request))
            connection.send(.json(Injected(number: injected.number, text: injected.text)))
        case .heal:
            let numbers = Int(parameter).map { [$0] } ?? []
            guard numbers.isEmpty == parameter.isEmpty else { throw HTTPError(.notFound, "no fault '\(parameter)'") }
            let ended = try await source.heal(numbers)
            connection.send(.json(["ended": ended.map(\.text)]))
        case .pay: connection.send(.json(["id": try await source.pay().description]))
        case .cutOff: connection.send(.json(["window": try await source.cutOff()]))
        case .settle: connection.send(.json(["windows": try await source.settle()]))
        case .startLoad:
            let rate = (try? JSON.decode([String: Int].self, from: request.body.readableBytesView))?["rate"]
            guard let plan = rate.flatMap(LoadButtons.plan) else {
                throw HTTPError(.badRequest, "give one of the rates \(LoadButtons.rates), as in {\"rate\": 1000}")
            }
            try await watch.startLoad(plan)
            connection.send(.json(["seconds": plan.totalSeconds]))
        case .stopLoad:
            await watch.stopLoad()
            connection.send(.json([String: Int]()))
        case .previewChange: connection.send(.json(["effects": try await source.preview(change(of: request))]))
        case .change:
            try await source.begin(change(of: request))
            connection.send(.json([String: Int]()))
        }
        if request.head.method != .GET { await watch.refresh() }
    }

    private func change(of request: HTTPRequest) throws(HTTPError) -> NodeChange {
        if let change = try? JSON.decode(NodeChange.self, from: request.body.readableBytesView) { return change }
        throw HTTPError(.badRequest, #"this is no change of the nodes: give one such as {"decommission": {"node": 3}}"#)
    }

    private func fault(of request: HTTPRequest) throws(HTTPError) -> Fault {
        do throws(ConfigurationError) {
            return try Fault(json: String(buffer: request.body))
        } catch {
            // The user has pressed a button. The position in the text would not help.
            throw HTTPError(.badRequest, "\(error.problem); \(error.remedy)")
        }
    }
}

extension HTTPResponse {
    fileprivate init(_ text: String, as type: String) { self.init(text, type: "\(type); charset=utf-8") }

    fileprivate static func json(_ value: some Encodable) -> HTTPResponse {
        HTTPResponse(JSON.text(value), as: "application/json")
    }
}
