import ClearingModel
import Client
import NIOCore
import NIOPosix
import TLS
import Wire

/// Why a call of `SuanpanClient` has no result.
package enum ClientError: Error, Sendable, CustomStringConvertible {
    /// The cluster has refused the request. Nothing was decided or changed.
    case refused(Refusal)
    /// No reply came in time. The cluster may have carried out the request, so retry or query it.
    case noReply([String])
    case badReply(WireError)
    /// The client has too many open requests, or it does not know the node.
    case notTaken

    package var description: String {
        switch self {
        case .refused(let refusal): "refused: \(refusal.message.isEmpty ? refusal.code.reason : refusal.message)"
        case .noReply(let errors):
            "timed out; the request may have been carried out" + (errors.last.map { " (\($0))" } ?? "")
        case .badReply(let error): "a reply that cannot be read: \(error)"
        case .notTaken: "the request was not taken"
        }
    }
}

/// The nodes refuse the client, because its topology is not the cluster's. Unlike a `ClientError`, this never passes.
package struct TopologyMismatch: Error, Sendable, CustomStringConvertible {
    package let description: String
}

/// A client for commands, with its own event loop. Each call blocks until its result arrives.
package final class SuanpanClient: Sendable {
    private let group: MultiThreadedEventLoopGroup
    private let worker: NIOLoopBound<Worker>
    private let loop: any EventLoop
    package let topology: ClusterTopology
    /// The longest time that a call may take.
    package let timeoutSeconds: Double

    package convenience init(
        topology: ClusterTopology, credentials: TLSCredentials, timeoutSeconds: Double = 10
    ) throws {
        try self.init(
            topology: topology, identities: [ClientIdentity(credentials: credentials)], timeoutSeconds: timeoutSeconds)
    }

    /// - Parameter identities: certificates for subscriptions. All other calls use the first one.
    package init(topology: ClusterTopology, identities: [ClientIdentity], timeoutSeconds: Double = 10) throws {
        self.timeoutSeconds = timeoutSeconds
        self.topology = topology
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = group.next()
        do {
            worker = try loop.submit {
                let worker = Worker()
                var configuration = ClientConfiguration()
                configuration.keepAllConnected = false
                configuration.maximumPending = 65_536
                worker.driver = try ClientDriver(
                    loop: loop, topology: topology, identities: identities, configuration: configuration, owner: worker)
                worker.driver.start()
                return NIOLoopBound(worker, eventLoop: loop)
            }.wait()
        } catch {
            try? group.syncShutdownGracefully()
            throw error
        }
        self.group = group
        self.loop = loop
    }

    /// Says goodbye to the nodes and ends the event loop. Call once, after all other calls.
    package func close() {
        let worker = worker
        try? loop.submit { worker.value.driver.close() }.wait()
        try? group.syncShutdownGracefully()
    }

    // MARK: - Payments

    /// Submits payments. Returns one result for each, in the same order.
    package func submit(_ instructions: [Instruction]) throws -> [Completion] {
        if instructions.isEmpty { return [] }
        let (worker, span) = (worker, timeout())
        return try loop.flatSubmit { worker.value.submit(instructions, within: span) }.wait()
    }

    /// Queries the outcomes of payments. Returns them in the order of the ids. The ids may belong to different shards.
    ///
    /// - Parameter seconds: the longest time for each shard; `nil` = `timeoutSeconds`.
    package func query(_ ids: [TransactionID], within seconds: Double? = nil) throws -> [Decision] {
        var replies = [Decision?](repeating: nil, count: ids.count)
        let byShard = Dictionary(grouping: ids.indices) { topology.slots.route(ids[$0]) }
        for (shard, positions) in byShard.sorted(by: { $0.key < $1.key }) {
            for start in stride(from: 0, to: positions.count, by: Limits.maximumRecords) {
                let part = positions[start..<min(start + Limits.maximumRecords, positions.count)]
                let decisions = try send(Query(shard: shard, ids: part.map { ids[$0] }), within: seconds).decisions
                guard decisions.count == part.count else {
                    throw ClientError.badReply(.invalid(field: "decision count", value: UInt64(decisions.count)))
                }
                for (position, id) in part.enumerated() { replies[id] = decisions[position] }
            }
        }
        return replies.map { $0! }
    }

    package func position(of participant: ParticipantID) throws -> PositionReply {
        try send(PositionRequest(participant: participant))
    }

    // MARK: - Windows

    /// Applies an operation to the settlement windows; without one, only queries their state. Operations are
    /// idempotent: a retry gets `done` again.
    package func windows(_ operation: WindowOperation? = nil) throws -> WindowReply {
        try send(WindowRequest(operation))
    }

    /// A shard's report of a window, with all rows that the certificate may see. Window 0 only queries the shard's
    /// window state.
    package func report(of shard: ShardID, window: WindowID) throws -> ReportReply {
        var whole: ReportReply = try send(ReportRequest(shard: shard, window: window))
        while whole.hasMore, let last = whole.rows.last {
            let page: ReportReply = try send(ReportRequest(shard: shard, window: window, after: last.participant))
            // Meanwhile the shard may have forgotten the report.
            guard page.result == .found else { return page }
            whole.rows += page.rows
            whole.hasMore = page.hasMore
        }
        return whole
    }

    /// The window state of each clearing shard, in the order of the shards. `nil` = no leader has replied within two
    /// seconds. All shards are queried at once.
    ///
    /// - Throws: `ClientError.refused` if a node has too many connections to take this client.
    package func windowStatuses() throws -> [(shard: ShardID, reply: ReportReply?)] {
        let shards = topology.placements.map(\.shard).filter { !$0.isDirectory }
        let replies = shards.map { start(ReportRequest(shard: $0, window: .zero), within: 2) }
        return try zip(shards, replies).map { shard, reply -> (shard: ShardID, reply: ReportReply?) in
            do {
                return (shard, try ReportReply.decode(try reply.wait()))
            } catch ClientError.refused(let refusal) where refusal.code == .tooManyConnections {
                throw ClientError.refused(refusal)
            } catch {
                return (shard, nil)
            }
        }
    }

    // MARK: - Subscriptions

    /// Subscribes to a participant's notifications, until `close`.
    ///
    /// - Parameters:
    ///   - participant: `none` = all participants that the certificate names; for a regulator, everybody.
    ///   - identity: the position of the certificate with which to subscribe.
    ///   - handler: is called on the client's event loop. While it works, the client reads nothing more.
    package func subscribe(
        to participant: ParticipantID, filter: FeedFilter = .results, from cursor: FeedCursor, identity: Int = 0,
        _ handler: @escaping @Sendable (FeedEvent) -> Void
    ) {
        let worker = worker
        loop.execute {
            worker.value.subscribe(to: participant, filter: filter, from: cursor, identity: identity, handler)
        }
    }

    // MARK: - The cluster

    /// Fetches one node's view of the cluster. Any node can reply; the client tries the leader of the directory first.
    package func cluster() throws -> ClusterReply { try send(ClusterRequest()) }

    package func openDays(of shard: ShardID) throws -> ClosedRange<BusinessDay>? {
        let reply: ClusterReply = try send(ClusterRequest(to: .leader(shard)))
        return reply.groups.first { $0.shard == shard }?.openDays
    }

    /// The business day for a new payment in this shard: today, or the first open day if today was closed early.
    package func payableDay(of shard: ShardID) throws -> BusinessDay {
        let today = topology.calendar.day(at: Clocks.wall())
        return max(today, try openDays(of: shard)?.lowerBound ?? today)
    }

    package func cluster(node: NodeID) throws -> ClusterReply { try send(ClusterRequest(to: .node(node))) }

    /// Sends changes to the directory, in order. Many changes need several requests, each of which is atomic. Nothing
    /// is sent after a refused one.
    ///
    /// - Returns: the last reply, whose failures have their positions in `changes`; and how many changes were applied.
    package func change(_ changes: [DirectoryChange]) throws -> (reply: DirectoryChangeReply, applied: Int) {
        var reply = DirectoryChangeReply(version: .zero)
        var applied = 0
        for request in DirectoryChangeRequest.requests(for: changes) where reply.failures.isEmpty {
            reply = try send(request)
            reply.failures = reply.failures.map { .init(change: $0.change + applied, error: $0.error) }
            if reply.failures.isEmpty { applied += request.changes.count }
        }
        return (reply, applied)
    }

    /// Returns all items of one subject.
    package func list(_ subject: DirectoryListRequest.Subject) throws -> [DirectoryChange] {
        var items: [DirectoryChange] = []
        var cursor: UInt64 = 0
        repeat {
            let reply: DirectoryListReply = try send(DirectoryListRequest(subject, cursor: cursor))
            items += reply.items
            cursor = reply.next
        } while cursor != 0
        return items
    }

    /// All profiles, in ascending order of their participants.
    package func profiles() throws -> [ParticipantProfile] {
        try list(.profiles).compactMap { if case .profile(let one) = $0 { one } else { nil } }
    }

    /// The participant's profile; `nil` if the directory has none.
    package func profile(of id: ParticipantID) throws -> ParticipantProfile? {
        guard id != .none else { return nil }
        let reply: DirectoryListReply = try send(
            DirectoryListRequest(.profiles, cursor: UInt64(id.rawValue) - 1, maximumItems: 1))
        guard case .profile(let profile)? = reply.items.first, profile.participant == id else { return nil }
        return profile
    }

    /// All merchants, in ascending order of their ids.
    package func merchants() throws -> [Merchant] {
        try list(.merchants).compactMap { if case .merchant(let one) = $0 { one } else { nil } }
    }

    /// The merchant with this number; `nil` if the directory has none.
    package func merchant(_ id: MerchantID) throws -> Merchant? {
        guard id != .zero else { return nil }
        let reply: DirectoryListReply = try send(
            DirectoryListRequest(.merchants, cursor: id.rawValue - 1, maximumItems: 1))
        guard case .merchant(let merchant)? = reply.items.first, merchant.id == id else { return nil }
        return merchant
    }

    /// Sends an operator's command. If the reply is lost, the command is not sent again.
    package func operate(_ operation: Operation, at target: RequestTarget) throws -> OperateReply {
        guard case .node(let node) = target else { return try send(OperateRequest(operation)) }
        return try send(OperateRequest(operation, at: node))
    }

    // MARK: - Calls

    private func timeout(_ seconds: Double? = nil) -> MonotonicTime.Span {
        .milliseconds(UInt64(max(seconds ?? timeoutSeconds, 0.001) * 1_000))
    }

    package func send<R: Request>(_ request: R, within seconds: Double? = nil) throws -> R.Reply {
        let body = try start(request, within: seconds).wait()
        do { return try R.Reply.decode(body) } catch { throw ClientError.badReply(error) }
    }

    private func start(_ request: some Request, within seconds: Double?) -> EventLoopFuture<[UInt8]> {
        let (worker, span) = (worker, timeout(seconds))
        return loop.flatSubmit { worker.value.call(request, within: span) }
    }
}

/// The part of a `SuanpanClient` that runs on its event loop.
private final class Worker: ClientDriverOwner {
    var driver: ClientDriver!
    private var submits: [UInt64: (left: Int, completions: [Completion], promise: EventLoopPromise<[Completion]>)] = [:]
    private var calls: [UInt64: EventLoopPromise<[UInt8]>] = [:]
    private var listeners: [UInt64: @Sendable (FeedEvent) -> Void] = [:]
    private var lastToken: UInt64 = 0

    func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) {}

    func submit(_ instructions: [Instruction], within span: MonotonicTime.Span) -> EventLoopFuture<[Completion]> {
        let promise = driver.loop.makePromise(of: [Completion].self)
        lastToken += 1
        let now = Clocks.monotonic()
        let taken = driver.submit(instructions, identity: 0, deadline: now + span, token: lastToken, now: now)
        if taken == instructions.count {
            submits[lastToken] = (taken, [], promise)
        } else {
            promise.fail(ClientError.notTaken)
        }
        driver.scheduleIteration()
        return promise.futureResult
    }

    func call(_ request: some Request, within span: MonotonicTime.Span) -> EventLoopFuture<[UInt8]> {
        let promise = driver.loop.makePromise(of: [UInt8].self)
        lastToken += 1
        let now = Clocks.monotonic()
        let taken = driver.call(request, deadline: now + span, token: lastToken, now: now)
        if taken { calls[lastToken] = promise } else { promise.fail(ClientError.notTaken) }
        driver.scheduleIteration()
        return promise.futureResult
    }

    func subscribe(
        to participant: ParticipantID, filter: FeedFilter, from cursor: FeedCursor, identity: Int,
        _ handler: @escaping @Sendable (FeedEvent) -> Void
    ) {
        lastToken += 1
        listeners[lastToken] = handler
        driver.subscribe(
            to: participant, filter: filter, from: cursor, identity: identity, token: lastToken,
            now: Clocks.monotonic())
        driver.scheduleIteration()
    }

    func driver(_ driver: ClientDriver, ended output: ClientOutput) {
        for (token, event) in output.feeds { listeners[token]?(event) }
        for completion in output.completions {
            guard var submit = submits.removeValue(forKey: completion.token) else { continue }
            submit.completions.append(completion)
            submit.left -= 1
            if submit.left == 0, submit.completions.allSatisfy({ $0.result == .refused(.wrongCluster) }),
                let refusal = driver.core.topologyMismatch
            {
                submit.promise.fail(TopologyMismatch(description: refusal.message))
            } else if submit.left == 0 {
                submit.promise.succeed(submit.completions.sorted { $0.position < $1.position })
            } else {
                submits[completion.token] = submit
            }
        }
        for call in output.calls {
            guard let promise = calls.removeValue(forKey: call.token) else { continue }
            switch call.result {
            case .reply(_, let body): promise.succeed(body)
            case .refused(let refusal) where refusal.code == .wrongCluster:
                promise.fail(TopologyMismatch(description: refusal.message))
            case .refused(let refusal): promise.fail(ClientError.refused(refusal))
            case .unknown: promise.fail(ClientError.noReply(driver.errors))
            }
        }
    }
}
