import NIOPosix
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanFX
import SuanpanGatewayModel
import SuanpanSQL
import Synchronization

/// Runs an `ExchangeBook` against the cluster.
///
/// ```
///  events, replies ──▶ one transaction: book them, take the steps, move the cursors ──▶ sync ──▶ send the steps
/// ```
final class FXProvider: Sendable {
    /// What the metrics say of the provider.
    struct Status: Sendable {
        var isRunning = false
        /// The amounts owed, in minor units, by currency.
        var owed: [UInt16: UInt64] = [:]
        /// Since when the oldest exchange needs attention.
        var since: WallTime?
    }

    /// What has arrived since the last transaction.
    private struct Input {
        var lines: [PaymentNotification] = []
        var replies: [(ExchangeBook.Step, RecordResult)] = []
        var cursors: [ParticipantID: FeedCursor] = [:]
        var gaps: Set<ParticipantID> = []
        /// A business day that the cluster has opened.
        var day = BusinessDay.none
    }

    /// A participant's feed is in another epoch than its cursor.
    private struct NewEpoch: Error { let participant: ParticipantID }

    private let owner: Exchanges
    private let worker: Worker<ExchangeFile>
    private let rates: RateFile
    private let currencies: [ParticipantID: UInt16]
    private let input = Mutex(Input())
    private let arrivals = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// Runs the provider whenever no other gateway does, until the task is cancelled.
    static func run(for owner: Exchanges) async {
        guard let settings = owner.context.exchange else { return }
        var last = (error: "", count: 0)
        while !Task.isCancelled {
            do {
                try await FXProvider(owner, settings)?.serve()
            } catch {
                last = ("\(error)", last.error == "\(error)" ? last.count + 1 : 1)
                // A cluster that starts needs some seconds for its leaders and its participants.
                if last.count == (error is StoreError ? 1 : 20), !Task.isCancelled {
                    owner.log.write(.providerFailed, ["error": "\(error)"])
                }
            }
            owner.providerStatus.withLock { $0 = Status() }
            try? await Task.sleep(for: .milliseconds(250))
        }
    }

    /// `nil` = another gateway runs the provider.
    private init?(_ owner: Exchanges, _ settings: ExchangeSettings) async throws {
        let claimed = try await NIOThreadPool.singleton.runIfActive {
            try ExchangeFile.acquire(settings.file).map(Worker.init)
        }
        guard let claimed else { return nil }
        var currencies: [ParticipantID: UInt16] = [:]
        for id in settings.participants {
            guard let position = try await owner.members[id]?.client.position(of: id), position.status != nil else {
                throw Problem(.unavailable, "the cluster has no participant \(id), which gateway.yaml names")
            }
            currencies[id] = position.currency
        }
        self.owner = owner
        worker = claimed
        rates = settings.rates
        self.currencies = currencies
    }

    private func serve() async throws {
        owner.log.write(.providerStarted)
        do { try await work() } catch let news as NewEpoch { try await enterEpoch(as: news.participant) }
    }

    private func work() async throws {
        try await withThrowingDiscardingTaskGroup { group in
            for participant in currencies.keys { group.addTask { try await self.follow(participant) } }
            var lookedAt = ContinuousClock.now - .seconds(1)
            var savedAt = ContinuousClock.now
            // Each shard sends a batch every second. So this loop needs no timer for the steps that become due.
            for await _ in arrivals.stream {
                let isLook = lookedAt.duration(to: .now) >= .seconds(1)
                guard isLook || input.withLock({ !$0.lines.isEmpty || !$0.replies.isEmpty }) else { continue }
                // Others' payments move the cursors too. That is worth a sync only now and then.
                let savesCursors = savedAt.duration(to: .now) >= .seconds(10)
                if savesCursors { savedAt = .now }
                let steps = try await commit(savesCursors: savesCursors, prunes: isLook)
                for (sender, steps) in Dictionary(grouping: steps, by: { $0.record.authoriser ?? $0.record.id.debtor })
                {
                    group.addTask { await self.send(steps, as: sender) }
                }
                guard isLook else { continue }
                lookedAt = .now
                let status = try await worker.run { [currencies] in try Status($0, currencies: currencies.values) }
                owner.providerStatus.withLock { $0 = status }
            }
        }
    }

    private func follow(_ participant: ParticipantID) async throws {
        // An error here cancels only the other children of the group. The loop in its body must end too.
        defer { arrivals.continuation.finish() }
        guard let client = owner.members[participant]?.client else { throw CancellationError() }
        let stored = try await worker.run { try $0.cursor(of: participant) }.flatMap(FeedCursor.init)
        let start = stored ?? .start(of: client.topology)
        for try await batch in client.events(of: participant, filter: .all.subtracting(.notices), from: start) {
            guard batch.cursor.epoch(of: batch.shard) == start.epoch(of: batch.shard) else {
                throw NewEpoch(participant: participant)
            }
            input.withLock {
                $0.lines += batch.events
                $0.cursors[participant] = batch.cursor
                $0.day = batch.events.last { $0.decision.outcome == .accepted }?.payment.id.day ?? $0.day
                if batch.mayHaveGaps { $0.gaps.insert(participant) }
            }
            arrivals.continuation.yield()
            // A backlog waits in the cluster, not in memory.
            while input.withLock({ $0.lines.count }) > 2_000 { try await Task.sleep(for: .milliseconds(5)) }
        }
        throw CancellationError()
    }

    /// Forgets what the cluster has lost, and takes all cursors into the new epoch, in one transaction. The provider
    /// then starts again, and reads the rest from its feeds.
    private func enterEpoch(as participant: ParticipantID) async throws {
        func client(_ ids: ParticipantID...) throws -> SuanpanClient {
            guard let client = ids.lazy.compactMap({ self.owner.members[$0]?.client }).first else {
                throw CancellationError()
            }
            return client
        }
        let own = try client(participant)
        let now = owner.context.clock()
        let topology = own.topology
        let shards = try await own.livingShards()
        var cursors = try await worker.run { [currencies] file in
            try currencies.keys.reduce(into: [ParticipantID: FeedCursor]()) {
                $0[$1] = try file.cursor(of: $1).flatMap(FeedCursor.init) ?? .start(of: topology)
            }
        }
        // The exchanges are of the newest epoch of any cursor. A participant that is new here has an older one.
        var lost = [Fork]()
        var asked = [[UInt16]: Fork]()
        for shard in shards {
            let newest = cursors.values.map { $0.epoch(of: shard) }.max() ?? .zero
            let present = try await own.report(of: shard, window: .zero).epoch
            for (id, cursor) in cursors where cursor.epoch(of: shard) < present {
                let old = cursor.epochID(of: shard)
                let key = [shard.rawValue, old.number.rawValue]
                if asked[key] == nil { asked[key] = try await own.fork(of: shard, from: old) }
                cursors[id]?.enter(asked[key]!)
            }
            if let fork = asked[[shard.rawValue, newest.rawValue]] { lost.append(fork) }
        }
        // An id may be of the day before, and a leg may be decided on the day after its id.
        let day = topology.calendar.day(at: lost.map(\.time).min() ?? now).before(2)
        var refunded: [TransactionID] = []
        for refund in try await worker.run({ try $0.refunds(since: day) }) where !lost.isEmpty {
            guard shards.contains(topology.slots.route(refund.id)) else { continue }
            let party = currencies[refund.id.debtor] == nil ? refund.original.debtor : refund.id.debtor
            if try await client(party, participant).hasLost(refund.id) { refunded.append(refund.original) }
        }
        try await worker.run { [cursors, lost, refunded] file in
            try file.change {
                let book = ExchangeBook(file, at: now)
                for leg in refunded { try book.noteLostRefund(of: leg) }
                for state in Exchange.State.allCases {
                    try file.scan(state, since: day) {
                        try book.forget($0, after: lost, in: topology.slots)
                        return true
                    }
                }
                for (id, cursor) in cursors { try file.save(cursor: cursor.description, of: id) }
            }
        }
    }

    private func commit(savesCursors: Bool, prunes: Bool) async throws -> [ExchangeBook.Step] {
        let input = input.withLock { exchange(&$0, with: Input(cursors: $0.cursors, day: $0.day)) }
        let now = owner.context.clock()
        let today = owner.today
        return try await worker.run { [currencies, rates] file in
            try file.change {
                let book = ExchangeBook(file, currencies: currencies, rates: rates.table(at: now), at: now)
                let declines = try input.lines.compactMap(book.receive)
                for (step, result) in input.replies { try book.receive(result, of: step) }
                for participant in input.gaps { try book.noteGap(of: participant, on: today) }
                let hasNews = !input.lines.isEmpty || !input.gaps.isEmpty
                for (participant, cursor) in input.cursors where savesCursors || hasNews {
                    guard try file.cursor(of: participant) != cursor.description else { continue }
                    try file.save(cursor: cursor.description, of: participant)
                }
                // This machine's clock may be wrong, and so may one shard's.
                if prunes { try file.prune(on: min(today, input.day)) }
                return try declines + book.takeSteps()
            }
        }
    }

    private func send(_ steps: [ExchangeBook.Step], as sender: ParticipantID) async {
        // Without a result, the steps come again.
        let client = owner.members[sender]?.client
        guard let results = try? await client?.submit(steps.map(\.record), within: .seconds(2)) else { return }
        input.withLock { $0.replies += zip(steps, results.map(\.result)) }
        arrivals.continuation.yield()
    }
}

extension FXProvider.Status {
    fileprivate init(_ file: ExchangeFile, currencies: some Sequence<UInt16>) throws {
        self.init(isRunning: true, since: try file.unresolvedSince())
        for currency in currencies { owed[currency] = try file.owed(in: currency) }
    }
}
