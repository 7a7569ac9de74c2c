import Logging
import SuanpanClearingModel
import SuanpanClient
import SuanpanDigests
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanTestAccounts
import Synchronization

/// What all parts of a gateway share: the cluster, the stores, the clock and the settings.
final class GatewayContext: Sendable {
    let roster: Mutex<[ParticipantID: Member]>
    /// The client for queries that every certificate may make.
    let reader: SuanpanClient
    let key: AccountKey
    let messages: MessageStore
    let inbox: Inbox
    /// `nil` = there is no FX provider.
    let exchange: ExchangeSettings?
    /// `nil` = the stand-in takes test accounts for real ones, as it must in a deployed cluster.
    let testAccounts: TestAccountTokens?
    let faults: (any FaultSource)?
    let clock: @Sendable () -> WallTime
    let log: Logger
    let agentCache = AgentCache()
    /// The latest day that a shard is known to have opened. A day never reopens, so this stays ahead of the clock after
    /// the cluster has run with a wrong date.
    let lastOpenDay = Mutex(BusinessDay.none)
    /// The payments of the bulk requests in progress, and the transactions of ISO 20022 messages.
    let transactions = ItemQuota("transactions")
    let askedBanks = AskedBanks()

    init(
        members: [ParticipantID: Member], reader: SuanpanClient, key: AccountKey, messages: MessageStore, inbox: Inbox,
        exchange: ExchangeSettings?, hasTestAccounts: Bool, faults: (any FaultSource)?,
        clock: @escaping @Sendable () -> WallTime, log: Logger
    ) {
        roster = Mutex(members)
        self.reader = reader
        self.key = key
        self.messages = messages
        self.inbox = inbox
        self.exchange = exchange
        testAccounts = hasTestAccounts ? TestAccountTokens(key: key) : nil
        self.faults = faults
        self.clock = clock
        self.log = log
    }
}

/// The owner of one subject of a gateway, such as its payments or its statements.
protocol GatewayPart: Sendable {
    var context: GatewayContext { get }
}

extension GatewayPart {
    var members: [ParticipantID: Member] { context.roster.withLock { $0 } }
    var reader: SuanpanClient { context.reader }
    var key: AccountKey { context.key }
    var messages: MessageStore { context.messages }
    var inbox: Inbox { context.inbox }
    var agentCache: AgentCache { context.agentCache }
    var log: Logger { context.log }

    /// The business day by this machine's clock. No id or record may depend on it.
    var today: BusinessDay { reader.topology.calendar.day(at: context.clock()) }

    /// The days for which the store takes messages. The cluster keeps no earlier day, and has opened no later one.
    var messageDays: ClosedRange<BusinessDay> {
        let today = today
        let last = BusinessDay(today.rawValue + UInt16(Limits.maximumOpenDays))
        return today.before(UInt16(MessageStore.keptDays))...max(last, context.lastOpenDay.withLock { $0 })
    }

    /// Finds the last day that ids may have now. It asks the shards before it leaves one of these ids out.
    func dayLimit(for ids: some Sequence<TransactionID>) async -> DayLimit {
        let now = context.clock()
        var limit = DayLimit(
            last: max(reader.topology.calendar.lastDay(soonAfter: now), context.lastOpenDay.withLock { $0 }))
        let late = ids.filter { $0.day > limit.last }
        if late.isEmpty { return limit }
        for shard in Set(late.map(reader.topology.slots.route)) where !shard.isDirectory {
            do {
                let day = try await reader.lastPayableDay(of: shard, at: now)
                context.lastOpenDay.withLock { $0 = max($0, day) }
                limit.last = max(limit.last, day)
            } catch {
                limit.failure = Problem(error)
            }
        }
        return limit
    }

    /// Asks a shard for its open days, and lets `messageDays` follow them.
    func openDays(of shard: ShardID) async throws -> ClosedRange<BusinessDay>? {
        let open = try await reader.openDays(of: shard)
        context.lastOpenDay.withLock { $0 = max($0, open?.upperBound ?? .none) }
        return open
    }
}

/// The last business day that is open, or about to open. The id of a later day can be neither paid nor cancelled yet,
/// so its sender could not end the doubt about it.
struct DayLimit {
    var last: BusinessDay
    /// Why a shard has not said whether it has opened a later day.
    var failure: Problem?

    /// Why this id must not be stored or sent.
    func problem(with id: TransactionID) -> Problem? {
        guard id.day > last else { return nil }
        let detail =
            "business day \(id.day.compactText) is not open yet, so nothing was sent, and there is nothing to cancel. "
            + "Take the day from GET /v1/caller"
        return failure ?? Problem(.invalid, parameter: "id", detail)
    }
}
