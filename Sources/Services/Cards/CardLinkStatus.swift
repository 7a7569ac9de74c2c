import Logging
import SuanpanClearingModel
import SuanpanClient
import SuanpanHTTP
import SuanpanMeters

/// What a link shows on its admin port.
struct CardLinkStatus: Sendable {
    var isSignedOn = false
    var hasGap = false
    var backlog: [CardRow.State: (count: UInt64, since: WallTime)] = [:]
    var events: [CardEvent: Int] = [:]

    fileprivate static var meters: [Meter<CardLinkStatus>] {
        let states = CardRow.State.allCases.filter { !$0.isFinished }
        return [
            Meter("suanpan_card_signed_on", "1 while the card link is signed on at its issuer.") {
                $0.isSignedOn ? 1 : 0
            },
            Meter("suanpan_card_rows", "Unfinished payments and refunds of the card link.", by: ["state"]) {
                for state in states { $1.add($0.backlog[state]?.count ?? 0, "\(state)") }
            },
            Meter("suanpan_card_oldest_row_seconds", "Age of the card link's oldest unfinished row.") { status in
                let now = Clocks.wall()
                return (now.milliseconds - (status.backlog.values.map(\.since) + [now]).min()!.milliseconds) / 1_000
            },
            Meter("suanpan_card_gap", "1 if the card link has missed events, until an operator closes the gap.") {
                $0.hasGap ? 1 : 0
            },
            Meter("suanpan_card_events_total", "Log events of the card link.", by: ["event"]) {
                for event in CardEvent.allCases { $1.add($0.events[event] ?? 0, event.rawValue) }
            },
        ]
    }

    var metrics: HTTPResponse {
        var page = MetricsText()
        page.add(Self.meters, of: self)
        return HTTPResponse(page.text, type: MetricsText.contentType)
    }

    var health: HTTPResponse {
        isSignedOn ? HTTPResponse("ok\n") : HTTPResponse("issuer: not signed on\n", status: .serviceUnavailable)
    }
}

extension Metric {
    package static var cardLink: [Metric] { CardLinkStatus.meters.map(\.metric) }
}

/// What the card link writes to the log. No field has a token, or bytes that the issuer has sent.
package enum CardEvent: String, CaseIterable, Sendable {
    case started = "card_link_started"
    case signedOn = "card_signed_on"
    case disconnected = "card_issuer_unreachable"
    case refused = "card_message_refused"
    case clusterFailed = "card_subscription_failed"
    case unresolved = "card_row_unresolved"
    case gap = "card_events_missing"
    case lost = "card_payment_lost"

    package var definition: (level: Logger.Level, message: String) {
        switch self {
        case .started: (.info, "the card link responds to authorisation requests")
        case .signedOn: (.info, "the card link has signed on")
        case .disconnected: (.warning, "the card link has no connection to its issuer, and declines all payments")
        case .refused: (.notice, "the card link has refused a message of its issuer")
        case .clusterFailed: (.warning, "the card link's subscription has failed, and starts again")
        case .unresolved: (.error, "a card payment or refund needs an operator")
        case .lost:
            (.error, "the ledger has lost a card payment, which stays open until its sender repeats or voids it")
        case .gap: (.error, "the card link has missed events, so the issuer's books may differ from the ledger")
        }
    }
}

extension Logger {
    func write(_ event: CardEvent, _ fields: [String: String]) {
        let fields = fields.merging(["event": event.rawValue]) { $1 }
        log(level: event.definition.level, "\(event.definition.message)", metadata: fields.mapValues { .string($0) })
    }
}
