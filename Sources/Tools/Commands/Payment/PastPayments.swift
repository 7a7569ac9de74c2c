import ClearingModel
import Client
import CommandSupport
import LocalCluster
import SuanpanClient
import Synchronization
import Wire

/// Replays the notifications of shards, from the oldest payment that they keep. `read` stops where their logs end now.
///
/// ```
///   subscription from now on    ──▶ where each shard's log ends
///   subscription from the start ──▶ payments ──▶ collected, until they are complete or the end is reached
/// ```
final class PastPayments<Collected: Sendable>: Sendable {
    private struct State {
        /// `nil` = it was taken, and later payments do not matter.
        var collected: Collected?
        /// The end of each shard's log when the reading began.
        var ends: [ShardID: Ordinal] = [:]
        /// How far each shard's notifications have come.
        var received: [ShardID: Ordinal] = [:]
        /// The shards that have sent something since the last call of `takeSilent`.
        var active: Set<ShardID> = []
        var isExpired = false
        var refusal: Refusal?

        func isAtEnd(of shards: [ShardID]) -> Bool {
            shards.allSatisfy { shard in
                guard let end = ends[shard] else { return false }
                return received[shard] ?? .zero >= end
            }
        }

        /// The shards whose payments are missing, and that have sent nothing since the last call. A node that serves
        /// the subscription sends a heartbeat every second.
        mutating func takeSilent(of shards: [ShardID]) -> [ShardID] {
            defer { active = [] }
            return shards.filter { !active.contains($0) && !isAtEnd(of: [$0]) }
        }

        /// How much of the shards' logs was read.
        func percent(of shards: [ShardID]) -> UInt64 {
            var (all, read) = (UInt64(0), UInt64(0))
            for shard in shards {
                let end = ends[shard]?.rawValue ?? 0
                all += end
                read += min(end, received[shard]?.rawValue ?? 0)
            }
            return read * 100 / max(all, 1)
        }
    }

    private let state: Mutex<State>
    private let shards: [ShardID]
    private let workspace: Workspace
    private let collect: @Sendable (inout Collected, [FeedLine]) -> Void

    /// Keeps receiving payments until the client is closed.
    ///
    /// - Parameters:
    ///   - participant: whose payments to receive; `none` = all that the certificate may see.
    ///   - collect: adds payments to what was collected. It is called on the client's event loop.
    init(
        of participant: ParticipantID, _ filter: FeedFilter, from shards: [ShardID], in workspace: Workspace,
        _ client: SuanpanClient, into start: Collected,
        _ collect: @escaping @Sendable (inout Collected, [FeedLine]) -> Void
    ) {
        state = Mutex(State(collected: start))
        self.shards = shards
        self.workspace = workspace
        self.collect = collect
        let now = FeedCursor(client.topology, from: Subscribe.now)
        var past = now
        for shard in shards { past.pass(FeedPart(shard: shard, lines: [], next: .zero, isExpired: false)) }
        client.subscribe(to: participant, filter: filter, from: now) { [self] event in mark(event) }
        client.subscribe(to: participant, filter: filter, from: past) { [self] event in receive(event) }
    }

    /// Takes the same parameters as `init`, and returns what was collected. If too many commands read at the same time,
    /// this one waits.
    ///
    /// - Parameter isComplete: whether nothing more is wanted; `nil` = everything is wanted.
    /// - Returns: `isExpired` says that payments may be missing, because the cluster no longer keeps their day.
    static func read(
        of participant: ParticipantID, _ filter: FeedFilter, from shards: [ShardID], in workspace: Workspace,
        into start: Collected, until isComplete: (@Sendable (Collected) -> Bool)? = nil,
        _ collect: @escaping @Sendable (inout Collected, [FeedLine]) -> Void
    ) throws -> (collected: Collected, isExpired: Bool) {
        let timeout = Deadline(seconds: 30)
        while true {
            do {
                // Its subscriptions end only when the client is closed.
                let client = try Access.asRegulator(workspace)
                defer { client.close() }
                let reader = PastPayments(
                    of: participant, filter, from: shards, in: workspace, client, into: start, collect)
                try reader.catchUp(until: isComplete)
                return reader.take()
            } catch ClientError.refused(let why) where why.code == .tooManySubscriptions && !timeout.hasPassed {
                Terminal.note("too many commands read payments now: this one waits")
                Deadline.pause(milliseconds: 1_000)
            }
        }
    }

    /// Waits until everything is collected that was decided before. Ctrl-C ends the wait with an error, and so does a
    /// shard without a leader.
    ///
    /// - Parameter isComplete: whether nothing more is wanted; `nil` = everything is wanted.
    func catchUp(until isComplete: (@Sendable (Collected) -> Bool)? = nil) throws {
        // A replica may lag a little behind the one that has reported where its log ends.
        var timeout: Deadline?
        var nextReport = Deadline(seconds: 3)
        while true {
            if let isComplete, state.withLock({ $0.collected.map(isComplete) ?? true }) { return }
            try requireSubscription()
            if Interrupts.count > 0 { throw LaunchError.interrupted }
            if state.withLock({ $0.isAtEnd(of: shards) }) {
                guard isComplete != nil else { return }
                let last = timeout ?? Deadline(seconds: 3)
                timeout = last
                if last.hasPassed { return }
            } else if nextReport.hasPassed {
                try requireLeaders()
                nextReport = Deadline(seconds: 3)
                let percent = state.withLock { $0.percent(of: shards) }
                Terminal.note("reading the payments that the cluster keeps: \(percent)%")
            }
            Deadline.pause(milliseconds: 5)
        }
    }

    /// Throws an error if a shard is silent because it has no leader.
    private func requireLeaders() throws {
        let silent = state.withLock { $0.takeSilent(of: shards) }
        guard !silent.isEmpty else { return }
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        let leaderless = try client.windowStatuses().filter { $0.reply == nil && silent.contains($0.shard) }.map(
            \.shard)
        guard leaderless.isEmpty else {
            throw LaunchError.unavailable("no leader in \(leaderless.named)", in: workspace)
        }
    }

    /// Throws an error if the subscription was refused.
    func requireSubscription() throws {
        if let refusal = state.withLock({ $0.refusal }) { throw ClientError.refused(refusal) }
    }

    /// Works with what was collected until now. Do not call it after `take`.
    func use<Result: Sendable>(_ work: (inout Collected) -> Result) -> Result {
        state.withLock { work(&$0.collected!) }
    }

    /// Nothing is collected after this. So nobody copies what was collected: it may be millions of payments.
    private func take() -> (collected: Collected, isExpired: Bool) {
        state.withLock { state in
            defer { state.collected = nil }
            return (state.collected!, state.isExpired)
        }
    }

    /// Notes where a shard's log ends. Later payments do not matter.
    private func mark(_ event: FeedEvent) {
        guard case .received(let part) = event else { return receive(event) }
        state.withLock { state in
            if state.ends[part.shard] == nil { state.ends[part.shard] = part.next }
        }
    }

    private func receive(_ event: FeedEvent) {
        state.withLock { state in
            switch event {
            case .refused(var refusal):
                if refusal.code == .tooManySubscriptions {
                    refusal.message = "too many commands read payments now: run the command again in a minute"
                }
                state.refusal = refusal
            case .received(let part):
                state.active.insert(part.shard)
                if state.collected != nil { collect(&state.collected!, part.lines) }
                state.received[part.shard] = part.next
                if part.isExpired { state.isExpired = true }
            }
        }
    }
}

/// Finds the last record of a payment or note in the log of its shard. A query returns only the outcome.
func findRecord(of id: TransactionID, in workspace: Workspace) throws -> FeedLine {
    let shard = try workspace.topology().slots.route(id)
    let found = try PastPayments.read(
        of: id.instructing, .instructed, from: [shard], in: workspace, into: FeedLine?.none, until: { $0 != nil }
    ) { found, lines in
        if let line = lines.last(where: { $0.payment.id == id }) { found = line }
    }.collected
    guard let found else {
        throw LaunchError.failed(
            "no shard has the record of \(id) any more: the cluster no longer keeps its business day")
    }
    return found
}
