import ArgumentParser
import SuanpanCards
import SuanpanCommandSupport
import SuanpanHTTP
import SuanpanMeters
import SuanpanService
import SuanpanTLS

/// `--admin`, for commands that run until they are stopped.
struct MetricsOption: ParsableArguments {
    @Option(help: "Where to serve /metrics, as HOST:PORT (default: nowhere).") var admin: CardAddress?

    /// Does the work, and meanwhile serves the page if the option is given.
    func serving(
        _ page: @escaping @Sendable () -> MetricsText, while work: @escaping @Sendable () async throws -> Void
    ) async throws {
        guard let admin else { return try await work() }
        do {
            try await AdminServer.serve(
                ["GET /metrics": { HTTPResponse(page().text, type: MetricsText.contentType) }], address: admin.host,
                port: admin.port
            ) { port in
                Terminal.note("metrics are at http://\(admin.host):\(port)/metrics")
                try await work()
            }
        } catch let error as SocketError {
            throw Failure.configuration("cannot listen on \(admin): \(error). Give another --admin")
        }
    }
}
