import SuanpanClearingModel
import SuanpanWire

/// What the tools need beyond one `send`: replies that come in pages, or from several shards.
extension SuanpanClient {
    /// All shards but the directory.
    package var clearingShards: [ShardID] { topology.placements.map(\.shard).filter { !$0.isDirectory } }

    /// The clearing shards, without those that a disaster recovery has left down. Those never reply.
    package func livingShards() async throws(ClientError) -> [ShardID] {
        let map = try await cluster().map
        return clearingShards.filter { !map.isDown($0) }
    }

    /// Queries the outcomes of payments. Returns them in the order of the ids. The ids may belong to different shards.
    ///
    /// - Parameter time: the longest time for each request; `nil` = the client's timeout.
    package func query(_ ids: [TransactionID], within time: Duration? = nil) async throws(ClientError) -> [Decision] {
        var replies = [Decision?](repeating: nil, count: ids.count)
        for (shard, positions) in Dictionary(grouping: ids.indices, by: { topology.slots.route(ids[$0]) }) {
            for start in stride(from: 0, to: positions.count, by: Limits.maximumRecords) {
                let part = positions[start...].prefix(Limits.maximumRecords)
                let decisions = try await send(Query(shard: shard, ids: part.map { ids[$0] }), within: time).decisions
                guard decisions.count == part.count else {
                    throw .outcomeUnknown(.noReply("\(decisions.count) decisions came for \(part.count) ids"))
                }
                for (position, decision) in zip(part, decisions) { replies[position] = decision }
            }
        }
        return replies.map { $0! }
    }

    // MARK: - Windows and days

    /// Applies an operation to the settlement windows; without one, only queries their state. Operations are
    /// idempotent: a retry gets `done` again.
    package func windows(_ operation: WindowOperation?) async throws(ClientError) -> WindowReply {
        try await send(WindowRequest(operation))
    }

    /// A shard's report of a window, with all rows that the certificate may see. Window 0 only queries the shard's
    /// window state.
    package func report(of shard: ShardID, window: WindowID) async throws(ClientError) -> ReportReply {
        var whole = try await send(ReportRequest(shard: shard, window: window))
        while whole.hasMore, let last = whole.rows.last {
            let page = try await send(ReportRequest(shard: shard, window: window, after: last.participant))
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
    /// - Throws: `refused` if a node has too many connections to take this client.
    package func windowStatuses() async throws(ClientError) -> [(shard: ShardID, reply: ReportReply?)] {
        let requests = clearingShards.map { ReportRequest(shard: $0, window: .zero) }
        var statuses: [(shard: ShardID, reply: ReportReply?)] = []
        for (shard, result) in zip(clearingShards, await send(all: requests, within: .seconds(2))) {
            switch result {
            case .failure(.refused(let refusal)) where refusal.code == .tooManyConnections: throw .refused(refusal)
            case .failure(.outcomeUnknown(.cancelled)): throw .outcomeUnknown(.cancelled)
            default: statuses.append((shard, try? result.get()))
            }
        }
        return statuses
    }

    /// Sends all requests at once. Returns their results in the same order.
    package func send<Sent: Request>(
        all requests: [Sent], within time: Duration? = nil
    ) async -> [Result<Sent.Reply, ClientError>] {
        await withTaskGroup(of: (Int, Result<Sent.Reply, ClientError>).self) { group in
            for (position, request) in requests.enumerated() {
                group.addTask {
                    do throws(ClientError) {
                        return (position, .success(try await self.send(request, within: time)))
                    } catch {
                        return (position, .failure(error))
                    }
                }
            }
            return await group.reduce(into: []) { $0.append($1) }.sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    package func openDays(of shard: ShardID) async throws(ClientError) -> ClosedRange<BusinessDay>? {
        try await send(ClusterRequest(to: .leader(shard))).groups.first { $0.shard == shard }?.openDays
    }

    /// The business day for a new payment in this shard: today, or the first open day if today was closed early.
    package func payableDay(of shard: ShardID) async throws(ClientError) -> BusinessDay {
        let today = topology.calendar.day(at: Clocks.wall())
        return max(today, try await openDays(of: shard)?.lowerBound ?? today)
    }

    /// The last business day that a shard has open, or is about to open.
    package func lastPayableDay(of shard: ShardID, at now: WallTime) async throws(ClientError) -> BusinessDay {
        let reply = try await send(ClusterRequest(to: .leader(shard)))
        let open = reply.groups.first { $0.shard == shard }?.openDays
        return max(reply.topology.calendar.lastDay(soonAfter: now), open?.upperBound ?? .none)
    }

    /// Like ``payableDay(of:)``, but tomorrow once `calendar open-next` has opened it. So a test can change the day.
    ///
    /// Only for local clusters. In a deployed one, a sender that builds an id again from the day would pay twice.
    package func testDay(of shard: ShardID) async throws(ClientError) -> BusinessDay {
        let today = topology.calendar.day(at: Clocks.wall())
        let reply = try await send(ClusterRequest(to: .leader(shard)))
        guard let open = reply.groups.first(where: { $0.shard == shard })?.openDays else { return today }
        let opened = min(reply.topology.calendar.overrides.openedThrough, open.upperBound, today.next)
        return max(today, open.lowerBound, opened)
    }

    // MARK: - The directory

    /// Sends changes to the directory, in order. Many changes need several requests, each of which is atomic. Nothing
    /// is sent after a refused one.
    ///
    /// - Returns: the last reply, whose failures have their positions in `changes`; and how many changes were applied.
    package func change(
        _ changes: [DirectoryChange]
    ) async throws(ClientError) -> (reply: DirectoryChangeReply, applied: Int) {
        var reply = DirectoryChangeReply(version: .zero)
        var applied = 0
        for request in DirectoryChangeRequest.requests(for: changes) where reply.failures.isEmpty {
            reply = try await send(request)
            reply.failures = reply.failures.map { .init(change: $0.change + applied, error: $0.error) }
            if reply.failures.isEmpty { applied += request.changes.count }
        }
        return (reply, applied)
    }

    /// Returns all items of one subject.
    package func list(_ subject: DirectoryListRequest.Subject) async throws(ClientError) -> [DirectoryChange] {
        var items: [DirectoryChange] = []
        var cursor: UInt64 = 0
        repeat {
            let reply = try await send(DirectoryListRequest(subject, cursor: cursor))
            items += reply.items
            cursor = reply.next
        } while cursor != 0
        return items
    }

    /// All participants of the directory, in ascending order of their ids.
    package func allParticipants() async throws(ClientError) -> [Participant] {
        try await list(.participants).compactMap { if case .participant(let one) = $0 { one } else { nil } }
    }

    /// The participant with this id; `nil` if the directory has none.
    package func participant(_ id: ParticipantID) async throws(ClientError) -> Participant? {
        guard case .participant(let one) = try await item(.participants, from: UInt64(id.rawValue)) else { return nil }
        return one.id == id ? one : nil
    }

    /// All profiles, in ascending order of their participants.
    package func profiles() async throws(ClientError) -> [ParticipantProfile] {
        try await list(.profiles).compactMap { if case .profile(let one) = $0 { one } else { nil } }
    }

    /// The participant's profile; `nil` if the directory has none.
    package func profile(of id: ParticipantID) async throws(ClientError) -> ParticipantProfile? {
        guard case .profile(let profile) = try await item(.profiles, from: UInt64(id.rawValue)) else { return nil }
        return profile.participant == id ? profile : nil
    }

    /// The participant whose payers show codes that begin with these two digits; `nil` if there is none.
    package func wallet(withPrefix prefix: String) async throws(ClientError) -> ParticipantID? {
        for case .profile(let one) in try await list(.wallets) where one.codePrefix == prefix { return one.participant }
        return nil
    }

    /// A bank's repair address; empty if it has none. Returns `nil` if the directory does not reply within a second,
    /// because the rejection that is to carry the address matters more.
    package func repairURL(of bank: ParticipantID) async -> String? {
        let request = DirectoryListRequest(.profiles, cursor: UInt64(bank.rawValue) &- 1, maximumItems: 1)
        guard let reply = try? await send(request, within: .seconds(1)) else { return nil }
        guard case .profile(let profile) = reply.items.first, profile.participant == bank else { return "" }
        return profile.repairURL
    }

    /// Adds or replaces a merchant as its acquirer. Returns why the directory has refused it; `nil` = it is done.
    package func change(own merchant: Merchant) async throws(ClientError) -> DirectoryError? {
        try await send(DirectoryChangeRequest(changes: [.ownMerchant(merchant)])).failures.first?.error
    }

    /// All merchants, in ascending order of their ids.
    package func merchants() async throws(ClientError) -> [Merchant] {
        try await list(.merchants).compactMap { if case .merchant(let one) = $0 { one } else { nil } }
    }

    /// The merchant with this number; `nil` if the directory has none.
    package func merchant(_ id: MerchantID) async throws(ClientError) -> Merchant? {
        guard case .merchant(let merchant) = try await item(.merchants, from: id.rawValue) else { return nil }
        return merchant.id == id ? merchant : nil
    }

    /// Those of these merchants that the directory has. Each look-up takes a round trip of the directory's quorum, so
    /// all are sent at once.
    package func merchants(_ ids: Set<MerchantID>) async throws(ClientError) -> [MerchantID: Merchant] {
        let requests = ids.map { DirectoryListRequest(.merchants, cursor: $0.rawValue &- 1, maximumItems: 1) }
        var found: [MerchantID: Merchant] = [:]
        for result in await send(all: requests) {
            if case .merchant(let one) = try result.get().items.first, ids.contains(one.id) { found[one.id] = one }
        }
        return found
    }

    /// The first item with this key or a higher one.
    private func item(
        _ subject: DirectoryListRequest.Subject, from key: UInt64
    ) async throws(ClientError) -> DirectoryChange? {
        key == 0 ? nil : try await send(DirectoryListRequest(subject, cursor: key - 1, maximumItems: 1)).items.first
    }

    // MARK: - Nodes

    /// One node's view of the cluster; `nil` = any node may reply.
    package func cluster(node: NodeID? = nil) async throws(ClientError) -> ClusterReply {
        try await send(ClusterRequest(to: node.map { .node($0) } ?? .anyNode))
    }
}

extension ClearingCalendar {
    /// The last business day that is open a minute from now. The minute covers the difference between two clocks.
    package func lastDay(soonAfter now: WallTime) -> BusinessDay {
        openDays(at: WallTime(now.rawValue + 60_000_000)).upperBound
    }
}
