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
import SuanpanTestAccounts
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
package final class Gateway: Sendable {
    /// The client for queries that every certificate may make.
    let reader: SuanpanClient
    let key: AccountKey
    /// `nil` = the stand-in takes test accounts for real ones, as it must in a deployed cluster.
    let testAccounts: TestAccountTokens?
    let messages: MessageStore
    let inbox: Inbox
    let log: Logger
    let feeds = Mutex<[MemberFeed]>([])
    /// The members whose stand-in the ledger has confirmed.
    let protected = Mutex<Set<ParticipantID>>([])
    /// The last accepted refunds that went through this gateway. Its inbox may not have them yet.
    let newRefunds = Mutex<[(line: PaymentNotification, until: ContinuousClock.Instant)]>([])
    let noticeQuota = Mutex(NoticeQuota())
    let eventPages = Turns()
    /// Limits the transactions in the ISO 20022 messages in progress. Even a short message can have a thousand.
    let transactions = Mutex(Quota("transactions", (each: 4_096, all: 32_768)))
    /// The participants of the callers whose batches are running.
    let uploading = Mutex<Set<ParticipantID>>([])
    /// `nil` = ISO 20022 messages are not validated.
    let schemas: Schemas?
    /// `nil` = there is no FX provider.
    let exchange: ExchangeSettings?
    let provider = Mutex(FXProvider.Status())
    let cardNetworks: [ParticipantID]
    let faults: (any FaultSource)?
    let agentCache = AgentCache()
    /// The banks' repair addresses, and when each must be read again.
    let repairURLs = Mutex<[ParticipantID: (url: String, until: ContinuousClock.Instant)]>([:])
    private let roster: Mutex<[ParticipantID: Member]>

    package init(
        members: [ParticipantID: Member], reader: SuanpanClient, key: AccountKey, messages: MessageStore, inbox: Inbox,
        schemas: Schemas? = nil, exchange: ExchangeSettings? = nil, cardNetworks: [ParticipantID] = [],
        hasTestAccounts: Bool = false, faults: (any FaultSource)? = nil, log: Logger
    ) {
        roster = Mutex(members)
        self.reader = reader
        self.key = key
        testAccounts = hasTestAccounts ? TestAccountTokens(key: key) : nil
        self.messages = messages
        self.inbox = inbox
        self.schemas = schemas
        self.exchange = exchange
        self.cardNetworks = cardNetworks
        self.faults = faults
        self.log = log
    }

    package var members: [ParticipantID: Member] {
        get { roster.withLock { $0 } }
        set {
            roster.withLock { $0 = newValue }
            protected.withLock { $0 = $0.filter { newValue[$0]?.standsIn == true } }
        }
    }

    /// The business day by this machine's clock. No id or record may depend on it.
    var today: BusinessDay { reader.topology.calendar.day(at: Clocks.wall()) }

    /// The days for which the store takes messages. The cluster keeps no earlier day, and has opened no later one.
    var messageDays: ClosedRange<BusinessDay> {
        let today = today
        return today.before(
            UInt16(MessageStore.keptDays))...BusinessDay(today.rawValue + UInt16(Limits.maximumOpenDays))
    }

    /// Adds their messages to the lines. A message that does not fit its record counts as missing.
    func views(of lines: [PaymentNotification]) async throws -> [PaymentView] {
        let providers = exchange?.participants ?? []
        let keys = lines.map(\.payment).compactMap { record in
            record.messageDigest.map {
                MessageKey(id: record.sourceLegID(ifPaidBy: providers) ?? record.id, digest: $0)
            }
        }
        var rows = keys.isEmpty ? [] : try await messages.get(keys)[...]
        var views = [PaymentView]()
        var shops = [MerchantID: Merchant]()
        for line in lines {
            let bytes = line.payment.messageDigest == nil ? nil : rows.removeFirst()
            var message = bytes.flatMap { Message(bytes: $0, of: line.payment, key: key, providers: providers) }
            if line.payment.sourceLegID != nil, let id = message?.destination?.merchantID {
                if shops[id] == nil { shops[id] = try await reader.merchant(id) }
                message?.checkMerchant(shops[id], paidBy: line.payment)
            }
            views.append(PaymentView(line.payment, line.decision, message: message))
        }
        return views
    }

    /// Looks up a payment for some participants.
    ///
    /// - Parameter clients: their certificates may show more than the participants may see.
    /// - Throws: `notFound` if the id has no outcome, or if none of them is its party. Nobody can tell which it is.
    func payment(_ id: PaymentID, seenBy parties: [ParticipantID], with clients: [SuanpanClient]) async throws
        -> PaymentView
    {
        var asked: Set<ObjectIdentifier> = []
        for client in clients where asked.insert(ObjectIdentifier(client)).inserted {
            guard let status = try await client.payment(id.transaction), let record = status.instruction else {
                continue
            }
            guard parties.contains(where: PaymentView(record, status.decision, message: nil).isVisible) else { break }
            let message = try await views(of: [PaymentNotification(status.decision, record)])[0].message
            guard id.names(record, message: message) else { break }
            return PaymentView(record, status.decision, message: message, id: id)
        }
        throw Problem.noSuchPayment
    }
}

extension Problem {
    static let noSuchPayment = Problem(
        .notFound,
        "the cluster knows no payment of yours with this id. It may still be on its way: only its cancellation is final"
    )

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
            self.init(.tooManyRequests, "a participant stores at most \(error.bytes >> 20) MiB of messages a day here")
        case is StoreError: self.init(.unavailable, "the gateway's store is unavailable: send the same request again")
        case ClientError.refused(let refusal) where refusal.code == .unavailableForGood:
            self.init(.unavailable, "\(refusal.code.reason). An earlier try may have been accepted: ask the operator")
        case ClientError.refused(let refusal):
            self.init(.unavailable, "the cluster is unavailable (\(refusal.code.reason)): send the same request again")
        default: self.init(.unavailable, "the cluster has not replied: send the same request again")
        }
    }

    static let collision = Problem(
        .referenceCollision, "another reference has the same sequence. Nothing is paid: take another reference")
}
