import ArgumentParser
import NIOCore
import NIOHTTP1
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanProducts
import SuanpanText
import SuanpanWorkspace

/// Calls a gateway over HTTPS, with one participant's certificate.
struct GatewayClient {
    /// The gateway says that a request is wrong, and has decided nothing.
    struct Refusal: Error, Decodable {
        struct Field: Decodable {
            let pointer: String?
            let detail: String
        }
        let code, detail: String
        let errors: [Field]?

        var kind: Problem.Code? { Problem.Code(rawValue: code) }
        /// The wrong field of the body, as in `#/code`.
        var pointer: String? { errors?.first?.pointer }
        /// What is wrong, without the name of the field.
        var reason: String { errors?.first?.detail ?? detail }

        var failure: Failure {
            switch kind {
            case .idConflict: Failure(.idConflict, reason)
            case .billPaid, .billClaimed, .billClosed: Failure(.billRefused, "nothing was paid now, because \(reason)")
            case .notFound: Failure(.notFound, reason)
            case .expired: Failure(.expired, reason)
            default: pointer == "#/code" ? Failure(.invalidQRCode, reason) : Failure(.refused, detail)
            }
        }
    }

    static var addressHelp: ArgumentHelp {
        "The gateway to call, as in https://localhost:7400 (default: one of this workspace)."
    }

    private let http: HTTPClient
    private let timeout: Duration

    /// - Parameters:
    ///   - participant: `nil` = any key of the workspace, for what every caller may read.
    ///   - address: `nil` = a gateway that runs in the workspace.
    init(as participant: ParticipantID?, _ options: PaymentOptions, address: String? = nil) throws {
        let workspace = options.workspace
        let address = try address ?? Self.address(for: participant, in: workspace)
        guard let parts = address.wholeMatch(of: /https:\/\/(.+):([0-9]+)\/?/), let port = UInt16(parts.2) else {
            throw Failure.usage("--gateway: give https://HOST:PORT")
        }
        let certificates = workspace.certificates
        if let participant, !certificates.participants.contains(participant) {
            throw Failure.noCertificate(of: participant, in: workspace)
        }
        let names = certificates.participants.map { Certificates.name(of: $0) } + ["regulator", "operator"]
        let name =
            participant.map { Certificates.name(of: $0) }
            ?? names.first { (try? Access.identity($0, workspace)) != nil } ?? names[0]
        http = try HTTPClient(
            host: String(parts.1), port: Int(port), credentials: Access.identity(name, workspace).credentials)
        timeout = .seconds(15) + options.timeout.duration
    }

    private static func address(for participant: ParticipantID?, in workspace: Workspace) throws -> String {
        let running = workspace.runningGateways().values.compactMap { $0?.address }.min()
        guard running != nil || workspace.hasCluster else { throw Failure.noCluster(workspace: workspace.root) }
        let elsewhere = "--gateway names one on another machine"
        if let participant,
            (try? workspace.gatewayFile())?.participants.contains(where: { $0.id == participant }) == false
        {
            throw Failure.configuration(
                "no gateway of this workspace serves participant \(participant), so nothing was sent: the operator "
                    + "adds it with 'suanpan gateway add \(participant)', or \(elsewhere)")
        }
        if let running { return running }
        throw Failure(.unavailable, "no gateway runs here: 'suanpan gateway' starts one, or \(elsewhere)")
    }

    func close() { http.close() }

    /// Returns the body of the response.
    ///
    /// - Throws: `refused` if the gateway says that this request has decided nothing, and that it is wrong.
    @discardableResult
    func call(_ method: HTTPMethod, _ path: String, _ body: (any Encodable)? = nil) async throws -> [UInt8] {
        do { return try await send(method, path, body) } catch let refusal as Refusal {
            throw Failure(.refused, refusal.detail)
        }
    }

    /// The same for a caller that tells one ``Refusal`` from another.
    ///
    /// - Parameter wait: how long the gateway may wait for an outcome. It waits for a minute at most.
    func send(_ method: HTTPMethod, _ path: String, _ body: (any Encodable)? = nil, wait: Duration? = nil) async throws
        -> [UInt8]
    {
        let seconds = wait.map { min(max(($0 + .milliseconds(999)).components.seconds, 0), 60) }
        let query = seconds.map { "?wait=\($0)" } ?? ""
        let request = HTTPRequest(method, path + query, body: body.map { JSON.text($0) } ?? "")
        let response: HTTPResponse
        do { response = try await http.send(request, timeout: timeout + .seconds(seconds ?? 0)) } catch {
            throw Failure(.unavailable, "the gateway has not replied (\(error)): see 'suanpan cluster status'")
        }
        let bytes = Array(response.body.readableBytesView)
        if response.status.code < 300 { return bytes }
        let refusal = try JSON.decode(Refusal.self, from: bytes)
        if response.status.code < 500, response.status != .tooManyRequests { throw refusal }
        throw Failure.unavailable(refusal.detail)
    }

    /// Gets what the path names. `nil` = the gateway knows no such thing.
    func find(_ path: String) async throws -> [UInt8]? {
        do { return try await send(.GET, path) } catch let refusal as Refusal where refusal.kind == .notFound {
            return nil
        }
    }
}

/// What a gateway knows about its caller, and about the directory.
extension GatewayClient {
    struct Caller: Decodable {
        struct Profile: Decodable {
            let participant: ParticipantID
            let codePrefix: String?
        }
        let day: String
        let participants: [Profile]
    }
    private struct Position: Decodable { let currency: String }
    private struct Shop: Decodable {
        let category, name, city: String
        let acquirer: ParticipantID
        let country, latinName, latinCity: String?
    }

    func caller() async throws -> Caller { try await JSON.decode(Caller.self, from: call(.GET, "/v1/caller")) }

    /// An id with the gateway's business day and a random reference.
    func newID(debtor: ParticipantID, instructing: ParticipantID) async throws -> String {
        try await "\(debtor)-\(instructing)-\(caller().day)-\(UInt64.random(in: 1..<1 << 47))"
    }

    /// The caller's own currency.
    func currency(of participant: ParticipantID) async throws -> UInt16 {
        let position = try await JSON.decode(Position.self, from: call(.GET, "/v1/positions/\(participant)"))
        if let currency = CurrencyCode(text: position.currency) { return currency.number }
        throw Failure.unknownParticipant(participant)
    }

    /// Throws the gateway's advice if it does not serve the caller. To such a caller, look-ups only say "not found".
    func requireMember(_ participant: ParticipantID) async throws { _ = try await currency(of: participant) }

    /// A merchant's acquirer, and what its codes show. Its account and its status are not filled in.
    func merchant(_ id: MerchantID) async throws -> Merchant {
        guard let bytes = try await find("/v1/merchants/\(id)") else { throw Failure(.unknownMerchant(id)) }
        let shop = try JSON.decode(Shop.self, from: bytes)
        return Merchant(
            id: id, acquirer: shop.acquirer, account: 0, category: UInt16(shop.category) ?? 0, name: shop.name,
            city: shop.city, country: shop.country ?? "", latinName: shop.latinName ?? "",
            latinCity: shop.latinCity ?? "")
    }
}

extension String {
    /// The text as one part of a URL.
    var percentEncoded: String { utf8.map { "%" + $0.zeroPadded(2, radix: 16) }.joined() }
}
