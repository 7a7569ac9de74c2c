import CSuanpanPlatform
import Logging
import SuanpanClient
import SuanpanHTTP
import SuanpanMeters
import SuanpanText

extension GatewayListener {
    var metrics: HTTPResponse {
        var page = MetricsText()
        page.add(Self.meters, of: self)
        return HTTPResponse(page.text, type: MetricsText.contentType)
    }

    fileprivate static var meters: [Meter<GatewayListener>] {
        [
            Meter("suanpan_gateway_requests_total", "Responses of the gateway.", by: ["route", "status"]) {
                for (kind, count) in $0.responses { $1.add(count, kind.route, "\(kind.status)") }
            },
            .histogram(
                "suanpan_gateway_request_seconds",
                "Time from a request's head to its response, without polls, batches and statements.", \.latency),
            Meter("suanpan_gateway_connections", "Open connections of callers.", \.connections.used),
            Meter("suanpan_gateway_open_requests", "Requests in progress, with waiting polls.", \.requests.used),
            Meter("suanpan_gateway_tls_refusals_total", "Connections that TLS has refused.", \.refusedHandshakes),
            Meter(
                "suanpan_gateway_limit_fill_ratio",
                "Utilisation of a limit of the gateway. At 1, the heaviest caller gets no more.", by: ["limit"]
            ) { listener, page in
                for quota in [
                    listener.connections, listener.requests, listener.bulkRequests, listener.bytes, listener.bulkBytes,
                    listener.largeBodies,
                ] {
                    page.add(quota.fill, quota.name)
                }
                for (name, fill) in listener.service.fills() { page.add(fill, name) }
                page.add(Double(listener.handshakeCount) / Double(listener.limits.handshakes), "handshakes")
            },
            Meter(
                "suanpan_gateway_check_failing",
                "1 while the gateway cannot use its store, cluster, certificates, rates or members.",
                by: ["check"]
            ) { for (check, failure) in $0.checks { $1.add(failure == nil ? 0 : 1, "\(check)") } },
            Meter("suanpan_gateway_store_errors_total", "Failed operations of the message store.") {
                $0.service.storeErrors()
            },
            Meter("suanpan_gateway_inbox_lag_seconds", "Time since the inbox was last known to have all events.") {
                $0.service.inboxLag()
            },
            Meter(
                "suanpan_gateway_certificate_expiry_seconds",
                "Time until the gateway's server certificate expires; negative afterwards.",
                \.tls.certificateSecondsLeft),
            Meter("suanpan_gateway_provider_running", "1 if this gateway runs the FX provider, and 0 if it could.") {
                $0.service.provider().map { $0.isRunning ? 1 : 0 }
            },
            Meter("suanpan_gateway_provider_owed_minor_units", "What the FX provider owes to payers.", by: ["currency"])
            {
                for (currency, sum) in $0.service.provider()?.owed ?? [:] { $1.add(sum, Money.letters(currency)) }
            },
            Meter(
                "suanpan_gateway_provider_unresolved_seconds",
                "Age of the oldest exchange that is owed, unpaid or in doubt."
            ) {
                $0.service.provider().map {
                    $0.since.map { (Double(Clocks.wall().rawValue) - Double($0.rawValue)) / 1e6 } ?? 0
                }
            },
            Meter("suanpan_gateway_cpu_seconds_total", "User and system CPU time of the gateway.") { _ in
                Double(suanpan_process_cpu_nanoseconds()) / 1e9
            },
            Meter("suanpan_gateway_resident_bytes", "Resident memory of the gateway.") { _ in suanpan_resident_bytes()
            },
        ]
    }
}

extension Metric {
    package static var gateway: [Metric] { GatewayListener.meters.map(\.metric) }
}

/// What the gateway's server writes to the log. No field has personal data.
package enum GatewayEvent: String, CaseIterable {
    case listening = "gateway_listening"
    case stopping = "gateway_stopping"
    case request = "gateway_request"
    case requestsOmitted = "gateway_requests_omitted"
    case tlsRefused = "gateway_tls_refused"
    case certificatesChanged = "gateway_certificates_reloaded"
    case participantsChanged = "gateway_participants_changed"
    case participantsKept = "gateway_participants_kept"
    case checkFailed = "gateway_check_failed"
    case checkPassed = "gateway_check_passed"
    case jobFailed = "gateway_job_failed"
    case statementDiffers = "gateway_statement_differs"
    case ratesKept = "gateway_rates_kept"
    case providerStarted = "gateway_provider_started"
    case providerFailed = "gateway_provider_failed"

    package var definition: (level: Logger.Level, message: String) {
        switch self {
        case .listening: (.info, "the gateway listens")
        case .stopping: (.info, "the gateway finishes its open requests, and stops")
        case .request: (.info, "a request")
        case .requestsOmitted: (.info, "too many requests to log each")
        case .tlsRefused: (.notice, "TLS has refused a caller of the gateway")
        case .certificatesChanged: (.info, "the gateway uses changed certificate files")
        case .participantsChanged: (.info, "the gateway uses the changed gateway.yaml")
        case .participantsKept: (.warning, "the gateway cannot use gateway.yaml, and keeps its participants")
        case .checkFailed: (.error, "the gateway cannot use its store, its cluster, or changed certificates or rates")
        case .checkPassed: (.info, "a check of the gateway passes again")
        case .jobFailed: (.warning, "a background job of the gateway has failed, and starts again")
        case .statementDiffers: (.error, "the inbox differs from a closed report: delete it, and run the audit")
        case .ratesKept: (.warning, "the gateway cannot use the changed file of rates, and keeps its rates")
        case .providerStarted: (.info, "this gateway runs the FX provider")
        case .providerFailed: (.error, "this gateway cannot run the FX provider, and keeps trying")
        }
    }
}

extension Logger {
    package func write(_ event: GatewayEvent, _ fields: Metadata = [:]) {
        let fields = fields.merging(["event": .string(event.rawValue)]) { $1 }
        log(level: event.definition.level, "\(event.definition.message)", metadata: fields)
    }
}
