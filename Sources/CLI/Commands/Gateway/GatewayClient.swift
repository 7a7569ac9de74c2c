import ArgumentParser
import NIOCore
import NIOHTTP1
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanHTTP
import SuanpanText
import SuanpanWorkspace

/// Calls a gateway over HTTPS, with one participant's certificate.
struct GatewayClient {
    private struct Refusal: Decodable { let detail: String }

    static var addressHelp: ArgumentHelp {
        "The gateway to call, as in https://localhost:7400 (default: one of this workspace)."
    }

    private let http: HTTPClient
    private let timeout: Duration

    /// - Parameter address: `nil` = a gateway that runs in the workspace.
    init(as participant: ParticipantID, _ options: PaymentOptions, address: String? = nil) throws {
        let workspace = options.workspace
        guard let address = address ?? workspace.runningGateways().values.compactMap({ $0?.address }).min() else {
            guard workspace.hasCluster else { throw Failure.noCluster(workspace: workspace.root) }
            throw Failure(.unavailable, "no gateway runs: see 'suanpan cluster status'")
        }
        guard let parts = address.wholeMatch(of: /https:\/\/(.+):([0-9]+)\/?/), let port = UInt16(parts.2) else {
            throw Failure.usage("--gateway: give https://HOST:PORT")
        }
        http = try HTTPClient(
            host: String(parts.1), port: Int(port),
            credentials: workspace.certificates.credentials(Certificates.name(of: participant)))
        timeout = .seconds(15) + options.timeout.duration
    }

    func close() { http.close() }

    /// Returns the body of the response.
    ///
    /// - Throws: `refused` if the gateway says that this request has decided nothing, and that it is wrong.
    @discardableResult
    func call(_ method: HTTPMethod, _ path: String, _ body: (any Encodable)? = nil) async throws -> [UInt8] {
        let request = HTTPRequest(method, path, body: body.map { JSON.text($0) } ?? "")
        let response = try await http.send(request, timeout: timeout)
        let bytes = Array(response.body.readableBytesView)
        if response.status.code < 300 { return bytes }
        let detail = try JSON.decode(Refusal.self, from: bytes).detail
        let isWrong = response.status.code < 500 && response.status != .tooManyRequests
        throw isWrong ? Failure(.refused, detail) : .unavailable(detail)
    }
}

extension String {
    /// The text as one part of a URL.
    var percentEncoded: String { utf8.map { "%" + $0.zeroPadded(2, radix: 16) }.joined() }
}
