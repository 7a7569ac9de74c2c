import Logging
import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanFX
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanHTTP
import SuanpanISO20022
import SuanpanSQL
import Synchronization

/// A participant for which the gateway acts.
package struct Member: Sendable {
    /// The client that acts for the member. Its certificate names the participant.
    package let client: SuanpanClient
    /// Whether the gateway responds to the participant's authorisation requests.
    package let standsIn: Bool

    package init(client: SuanpanClient, standsIn: Bool) {
        self.client = client
        self.standsIn = standsIn
    }
}

/// The FX provider of the gateways. Each gateway quotes for it, and one runs it.
package struct ExchangeSettings: Sendable {
    /// Members, one for each currency.
    let participants: [ParticipantID]
    let rates: RateFile
    /// The path of the provider's file.
    let file: String

    package init(participants: [ParticipantID], rates: RateFile, file: String) {
        self.participants = participants
        self.rates = rates
        self.file = file
    }
}

/// Lets participants take part over HTTP. It is a client of the cluster, and decides nothing.
///
/// ```
///  bank ── HTTPS ──▶ gateway ══ client protocol ══▶ cluster     decides, and keeps the money
///                       ├── messages    names and account numbers; shared by all gateways
///                       └── inbox       the events of its members; a cache
/// ```
/// Id and record are a pure function of the request, so any gateway takes any retry. Nodes see only the gateway's
/// certificate. So each route repeats the node's checks for its caller (see ``Call``).
///
/// Each subject has an owner, which keeps its state, and calls only the owners that are made before it.
package final class Gateway: GatewayPart {
    let context: GatewayContext
    let authorisations: Authorisations
    let feeds: Feeds
    let refunds: Refunds
    let notices: Notices
    let bills: Bills
    let payments: Payments
    let batches: Batches
    let agreements: Agreements
    let exchanges: Exchanges
    let iso20022: ISO20022Requests
    let events: Events
    let statements: Statements
    let directory: DirectoryPages
    /// The members whose stand-in the ledger has confirmed.
    let protected = Mutex<Set<ParticipantID>>([])

    /// - Parameters:
    ///   - schemas: `nil` = ISO 20022 messages are not validated.
    ///   - clock: the wall clock, from which the gateway takes the business day.
    package init(
        members: [ParticipantID: Member], reader: SuanpanClient, key: AccountKey, messages: MessageStore, inbox: Inbox,
        schemas: Schemas? = nil, exchange: ExchangeSettings? = nil, cardNetworks: [ParticipantID] = [],
        hasTestAccounts: Bool = false, faults: (any FaultSource)? = nil,
        clock: @escaping @Sendable () -> WallTime = { Clocks.wall() }, log: Logger
    ) {
        context = GatewayContext(
            members: members, reader: reader, key: key, messages: messages, inbox: inbox, exchange: exchange,
            hasTestAccounts: hasTestAccounts, faults: faults, clock: clock, log: log)
        let lookups = Lookups(context: context)
        let submitter = Submitter(context: context, lookups: lookups, cardNetworks: cardNetworks)
        authorisations = Authorisations(context: context, lookups: lookups)
        feeds = Feeds(context: context, lookups: lookups, authorisations: authorisations)
        refunds = Refunds(context: context, lookups: lookups, submitter: submitter, feeds: feeds)
        notices = Notices(context: context, lookups: lookups, submitter: submitter, refunds: refunds)
        bills = Bills(context: context, submitter: submitter, notices: notices)
        payments = Payments(context: context, lookups: lookups, submitter: submitter, notices: notices, bills: bills)
        batches = Batches(context: context, submitter: submitter)
        agreements = Agreements(context: context, feeds: feeds, notices: notices)
        exchanges = Exchanges(context: context, lookups: lookups, submitter: submitter, bills: bills)
        iso20022 = ISO20022Requests(
            context: context, lookups: lookups, submitter: submitter, authorisations: authorisations, notices: notices,
            schemas: schemas)
        events = Events(context: context, lookups: lookups, bills: bills)
        statements = Statements(context: context, lookups: lookups, feeds: feeds)
        directory = DirectoryPages(context: context)
    }

    package var members: [ParticipantID: Member] {
        get { context.roster.withLock { $0 } }
        set {
            context.roster.withLock { $0 = newValue }
            protected.withLock { $0 = $0.filter { newValue[$0]?.standsIn == true } }
        }
    }

    /// Fills the inbox, responds to authorisation requests, runs the FX provider and deletes what is old, until the
    /// task is cancelled.
    package func follow() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.feeds.follow() }
            group.addTask { await self.feeds.endHalts() }
            group.addTask { await self.feeds.deleteOldDays() }
            group.addTask { await self.authorisations.dropEndedRequests() }
            group.addTask { await FXProvider.run(for: self.exchanges) }
        }
    }
}

extension Problem {
    static let noSuchPayment = Problem(
        .notFound,
        "the cluster knows no payment of yours with this id. It may still be on its way: only its cancellation is final"
    )

    static let noReply = Problem(.unavailable, "the cluster has not replied: send the same request again")

    static let halted = Problem(
        .unavailable,
        "the cluster has forgotten payments, and waits for its operator: send the same request again later")

    static let dayExpired = Problem(
        .expired,
        "the cluster no longer keeps the payments of this business day: read your statement. For a new payment, take "
            + "the day of GET /v1/caller")

    /// Says what an error of the cluster or the store means for a caller.
    init(_ error: any Error) {
        switch error {
        case let problem as Problem: self = problem
        case let error as HTTPError:
            self.init(Code.allCases.first { $0.row.status == error.status.code } ?? .malformed, error.description)
        case ClientError.outcomeUnknown(.expired): self = .dayExpired
        case ClientError.refused(let refusal) where refusal.code == .chooseAnotherSequence: self = .collision
        case let error as ShareExceeded:
            self.init(
                .tooManyRequests,
                "a participant stores at most \(error.bytes >> 20) MiB of messages a day here: the operator can raise "
                    + "'messageGiBPerDay' in gateway.yaml")
        case is StoreError: self.init(.unavailable, "the gateway's store is unavailable: send the same request again")
        case ClientError.refused(let refusal) where refusal.code == .unavailableForGood:
            self.init(.unavailable, "\(refusal.code.reason). An earlier try may have been accepted: ask the operator")
        case ClientError.refused(let refusal):
            self.init(.unavailable, "the cluster is unavailable (\(refusal.code.reason)): send the same request again")
        default: self = .noReply
        }
    }

    static let collision = Problem(
        .referenceCollision, "another reference has the same sequence. Nothing is paid: take another reference")
}
