import SuanpanAudit
import SuanpanClearingModel
import SuanpanWire

/// The position of a record in a shard's log.
struct LogSlot: Comparable {
    var index: UInt64
    var slot: Int
    static let start = LogSlot(index: 0, slot: 0)
    static func < (a: LogSlot, b: LogSlot) -> Bool { (a.index, a.slot) < (b.index, b.slot) }
}

/// Checks that each shard and the directory are linearizable, by the order in which clients send requests and get
/// replies.
struct RealTimeOrder: Invariant {
    static let rule =
        "if a payment was acknowledged before another one was sent, it comes first in the shard's log, and later "
        + "queries and positions include it; a page of the directory, or its windows, show one state between request "
        + "and reply (Raft thesis §6.4)"
    private(set) var tally = Tally()

    /// What a client has learned about an id. A final outcome replaces `reserved`.
    struct Acknowledged {
        var shard: ShardID
        var outcome: Outcome
        var index: LogIndex
        var at: MonotonicTime
    }

    /// For each shard, the newest position that any client has observed.
    private var observed: [LogSlot]
    /// For each id, the newest position in its shard that any client had observed when the id was first sent.
    private var sentAfter: [TransactionID: LogSlot] = [:]
    private var sentIDs: [TransactionID] = []
    private var acknowledged: [TransactionID: Acknowledged] = [:]
    /// In the order of their first acknowledgement.
    private(set) var ids: [TransactionID] = []

    init(shards: Int) { observed = Array(repeating: .start, count: shards) }

    subscript(id: TransactionID) -> Acknowledged? { acknowledged[id] }

    /// A client sends an id. Only the first time counts.
    mutating func sent(_ id: TransactionID, to shard: ShardID) {
        guard sentAfter[id] == nil else { return }
        sentAfter[id] = observed[shard.position]
        sentIDs.append(id)
    }

    /// A client learned where an id was decided. `isOwn` means that the client's own record decided it.
    mutating func observed(
        _ id: TransactionID, _ decision: Decision, _ shard: ShardID, isOwn: Bool, at now: MonotonicTime
    ) -> String? {
        let place = LogSlot(index: decision.index, slot: Int(decision.slot))
        defer { observed[shard.position] = max(observed[shard.position], place) }
        let known = acknowledged[id]?.outcome
        if let outcome = decision.outcome, outcome.isKept, known == nil || known == .reserved && outcome != .reserved {
            acknowledged[id] = Acknowledged(shard: shard, outcome: outcome, index: LogIndex(decision.index), at: now)
            if known == nil { ids.append(id) }
        }
        guard isOwn, let after = sentAfter[id] else { return nil }
        tally.checks += 1
        if place > after { return nil }
        return
            "\(id) was decided in entry \(place.index), slot \(place.slot) of shard \(shard); when it was first sent "
            + "a client had observed entry \(after.index), slot \(after.slot)"
    }

    /// A shard has lost its entries after this one.
    mutating func forget(after index: LogIndex, of shard: ShardID, _ slots: SlotMap) {
        let end = LogSlot(index: index.rawValue, slot: .max)
        observed[shard.position] = min(observed[shard.position], end)
        for id in sentIDs where slots.route(id) == shard { sentAfter[id] = sentAfter[id].map { min($0, end) } }
        for id in ids where acknowledged[id]!.shard == shard && acknowledged[id]!.index > index {
            acknowledged[id] = nil
        }
        ids = ids.filter { acknowledged[$0] != nil }
    }

    func observed(of shard: ShardID) -> LogIndex { LogIndex(observed[shard.position].index) }

    /// A position was read after entry `applied`. When the client asked for it, some client had already observed entry
    /// `after`.
    mutating func position(
        _ participant: ParticipantID, _ shard: ShardID, at applied: LogIndex, after: LogIndex, committed: LogIndex
    ) -> String? {
        tally.checks += 1
        observed[shard.position] = max(observed[shard.position], LogSlot(index: applied.rawValue, slot: .max))
        if applied >= after, applied <= committed { return nil }
        return
            "the position of participant \(participant) was reported as of entry \(applied) of shard \(shard), "
            + "which has committed \(committed); when it was requested a client had observed entry \(after)"
    }

    /// A query did not find an id, or found that it is reserved.
    mutating func found(
        _ outcome: Outcome?, of id: TransactionID, _ shard: ShardID, sentAt: MonotonicTime
    ) -> String? {
        guard let known = acknowledged[id], known.at < sentAt, known.outcome != outcome else { return nil }
        tally.checks += 1
        return
            "a query of \(id), sent at \(sentAt), found \(outcome?.name ?? "nothing"); it was acknowledged as "
            + "\(known.outcome.name) in entry \(known.index) of shard \(shard) at \(known.at)"
    }

    /// A client got a page of the directory. It must continue the page before, without a gap or a repetition.
    ///
    /// - Parameter states: all that the directory had between the request and the reply.
    mutating func listed(
        _ page: DirectoryListReply, for read: DirectoryRead, during states: ArraySlice<ReplayedDirectory>
    ) -> String? {
        tally.checks += 1
        let size = read.request.maximumItems
        for state in states where state.version == page.version {
            let rest = state.items(of: read.request.subject).drop { item in
                read.last.map { item.placeInList <= $0.placeInList } ?? false
            }
            if rest.prefix(size).elementsEqual(page.items), (rest.count > size) == (page.next != 0) { return nil }
        }
        return
            "a page of \(read.request.subject) has version \(page.version) and \(page.items); the directory had no "
            + "such page while the request was open, in versions \(states.map(\.version))"
    }

    /// A client got the directory's windows.
    ///
    /// - Parameter states: all that the directory had between the request and the reply.
    mutating func windows(_ windows: WindowState, during states: ArraySlice<ReplayedDirectory>) -> String? {
        tally.checks += 1
        if states.contains(where: { $0.windows == windows }) { return nil }
        return "the directory reported \(windows); while the request was open, it had \(states.map(\.windows))"
    }
}
