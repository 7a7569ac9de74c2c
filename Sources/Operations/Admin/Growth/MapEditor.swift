import Glibc
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanGrowth
import SuanpanWire
import SuanpanWorkspace

/// Adds nodes, decommissions them, and rebalances: for commands, the console and experiments.
///
/// ```
/// plan ──▶ carryOut: start and probe new nodes, edit the map ──▶ watch
/// ```
/// The cluster does the moves by itself, so nobody has to watch. Errors are `Failure`s. Unless one says that the
/// outcome is unknown, nothing was changed.
package struct MapEditor: Sendable {
    private let admin: Admin
    package var workspace: Workspace { admin.workspace }
    private let client: SuanpanClient
    private let progress: @Sendable (String) -> Void

    /// - Parameter progress: gets texts for people.
    package init(_ admin: Admin, progress: @escaping @Sendable (String) -> Void = { _ in }) throws {
        self.admin = admin
        self.progress = progress
        client = try admin.asOperator()
    }

    /// What the directory's leader knows. The workspace follows its map.
    package func census() async throws -> Census {
        let census = try await querying { try await client.send(CensusRequest()) }
        try workspace.follow(census.map)
        return census
    }

    /// Plans a change and carries it out, for a caller that shows no preview. Does not wait for the moves.
    @discardableResult
    package func begin(_ change: MapChange) async throws -> GrowthPlan {
        let plan = try await plan(change)
        try await carryOut(plan)
        return plan
    }

    // MARK: - Plans

    /// Says what a change would do, or throws an error if it is wrong or could not finish. Changes nothing.
    package func plan(_ change: MapChange) async throws -> GrowthPlan {
        // During an election, a decommission would seem to have no end.
        var census = try await census()
        try await waitUntil(every: .milliseconds(200), for: .seconds(3)) {
            let areLed = census.map.topology.placements.allSatisfy { census.leader(of: $0.shard) != nil }
            // A node that has just restarted has not reported yet.
            if areLed, change != .upgrade || census.nodesWithoutMap.isEmpty { return true }
            census = try await self.census()
            return false
        }
        let map = census.map
        let ports = PortReservation()
        func plan(_ edit: MapEdit, _ preview: Preview? = nil) -> GrowthPlan {
            GrowthPlan(
                change: change, edit: edit, isUnderWay: preview == nil, before: map,
                preview: preview ?? Preview(census), ports: ports)
        }
        let edit: MapEdit
        switch change {
        case .add(let wanted, let rebalance):
            if let earlier = try workspace.state().unwatched, earlier.wanted == wanted {
                let repeated = plan(.add(earlier.ids.compactMap(map.topology.node), rebalance: rebalance))
                if repeated.added.count == wanted.count, try !repeated.isFinished(in: census) { return repeated }
            }
            guard admin.processes != nil || wanted.allSatisfy({ $0.address != nil }) else {
                throw Self.refusal("the nodes do not run on this machine: give the new node's --address")
            }
            edit = .add(try workspace.complete(wanted, in: map, ports: ports), rebalance: rebalance)
        case .decommission(let nodes):
            edit = .decommission(nodes)
            // When an interrupted command is repeated, some of its nodes may already have left the map.
            let left = nodes.filter { map.topology.node($0) != nil || map.incarnation(of: $0) == .zero }
            if left.allSatisfy(map.leaving.contains) { return plan(edit) }
        case .keep(let nodes): edit = .keep(nodes)
        case .rebalance(let isWanted):
            edit = .rebalance(isWanted)
            if map.wantsRebalance == isWanted { return plan(edit) }
        case .deadAfter(let seconds): edit = .deadAfter(seconds: seconds)
        case .upgrade:
            edit = .upgrade(census.reports.map(\.highestVersion).reduce(.highest, max))
            if edit.isContained(in: census) { return plan(edit) }
        case .readdress(let nodes):
            edit = .readdress(nodes)
            if edit.isContained(in: census) { return plan(edit) }
        }
        do throws(MapEditError) {
            return plan(edit, try census.applying(edit).preview)
        } catch {
            throw Self.refusal(error.description)
        }
    }

    package static func refusal(_ reason: String) -> Failure {
        Failure(.mapChangeRefused, "\(reason). Nothing was changed")
    }

    private static let conflict = refusal("another operator has changed the map meanwhile: check it, and try again")

    // MARK: - Edits

    /// Starts the new nodes that belong here, checks that all new nodes reply and are empty, and edits the map. A
    /// cancellation does not interrupt that.
    package func carryOut(_ plan: GrowthPlan) async throws {
        guard !plan.isUnderWay else { return }
        try await Task { plan.added.isEmpty ? try await send(plan) : try await add(plan) }.value
    }

    /// Writes certificate and `node.yaml` of nodes that somebody else starts. The map stays as it is.
    package func prepare(_ plan: GrowthPlan) async throws {
        let lock = try await lockNewNodes()
        defer { close(lock) }
        for node in plan.added { try workspace.writeFiles(of: node, beside: plan.before.topology, isForHere: false) }
    }

    /// Two commands at once choose the same id. The second must not touch the files of the first.
    private func lockNewNodes() async throws -> Int32 {
        try await onThread { [workspace] in try workspace.lock(workspace.certificates.lockFile) }
    }

    private func add(_ plan: GrowthPlan) async throws {
        let lock = try await lockNewNodes()
        defer { close(lock) }
        guard try await census().map.edits == plan.before.edits else { throw Self.conflict }
        var made: [(node: NodeID, hadCertificate: Bool)] = []
        do {
            for node in plan.started {
                made.append((node.id, FileStore.exists(workspace.certificates.key(Certificates.name(of: node.id)))))
                try workspace.writeFiles(of: node, beside: plan.before.topology, isForHere: true)
                try await admin.processes?.start(node: node.id)
                progress("node \(node.id): started on \(node.address):\(node.port)")
            }
            for node in plan.added { try await requireEmpty(node, isStarting: plan.started.contains(node)) }
            try await send(plan)
        } catch {
            // After a timeout, the edit may still add the nodes to the map.
            if (error as? Failure)?.code == .timeout { throw error }
            for (node, hadCertificate) in made {
                try? await admin.processes?.retire(node)
                try? workspace.removeFiles(of: node, withCertificate: !hadCertificate)
            }
            throw error
        }
    }

    private func requireEmpty(_ node: TopologyNode, isStarting: Bool) async throws {
        let probe = try NodeProbe(workspace)
        var reason = ""
        let reply = try await poll(for: isStarting ? .startTimeout : .seconds(2)) { () -> BootstrapReply? in
            do throws(Failure) {
                return try await probe.inspect(node)
            } catch {
                guard error.code == .nodeUnreachable else { throw Self.refusal("\(error)") }
                reason = "\(error)"
            }
            if isStarting { try admin.processes?.requireAlive(node.id) }
            return nil
        }
        guard let reply else {
            let hasFiles = FileStore.exists(workspace.nodeFile(node.id))
            let advice =
                hasFiles ? "check that it runs" : "'admin add-node --prepare' writes the files with which it starts"
            throw Self.refusal("\(reason); \(advice)")
        }
        guard reply.state == .empty else {
            throw Self.refusal("node \(node.id) has data: start it on an empty data directory")
        }
    }

    /// - Throws: `Failure.timeout` if the outcome is unknown.
    private func send(_ plan: GrowthPlan, attempts: Int = 5) async throws {
        let reply: MapEditReply
        let after: Census?
        do {
            reply = try await client.send(MapEditRequest(plan.edit, after: plan.before.edits))
            after = reply.result == .conflict ? try await census() : try? await census()
        } catch ClientError.refused(let refusal) {
            throw Self.refusal(
                "the cluster refuses: \(refusal.message.isEmpty ? refusal.code.reason : refusal.message)")
        } catch {
            throw Failure.timeout(
                waitingFor: "the directory", client.timeout,
                state: "the outcome is unknown; 'suanpan cluster status' shows it")
        }
        switch reply.result {
        case .done: break
        case .refused:
            // The directory checks what the plan has checked, so the cluster has changed since. Usually a shard was
            // between two leaders. Planning again waits for that, and throws if the reason lasts.
            guard attempts > 1, plan.added.isEmpty else { throw Self.refusal(reply.message) }
            _ = try await self.plan(plan.change)
            try await send(plan, attempts: attempts - 1)
        // After a failover, the client sends the edit again, and it conflicts with its own first try.
        case .conflict: guard let after, plan.edit.isContained(in: after) else { throw Self.conflict }
        }
    }

    // MARK: - Progress

    /// Waits until a change has had its full effect: new nodes have joined, replicas have moved, and the supervisor has
    /// stopped dropped nodes. It also waits while the directory is unavailable. A cancellation ends only the wait.
    ///
    /// - Parameter report: is called about four times a second.
    /// - Returns: the last census.
    @discardableResult
    package func watch(_ plan: GrowthPlan, report: (GrowthProgress) -> Void = { _ in }) async throws -> Census {
        var first: (progress: GrowthProgress, at: ContinuousClock.Instant)?
        while true {
            do {
                let census = try await client.send(CensusRequest())
                try workspace.follow(census.map)
                // A new leader of the directory may have an older map for a moment.
                if census.map.edits >= plan.before.edits + (plan.isUnderWay ? 0 : 1) {
                    if try plan.isFinished(in: census) { return try await finish(plan, census) }
                    var now = GrowthProgress(census, since: first.map { ($0.progress, .now - $0.at) })
                    if now.blockers.isEmpty { first = first ?? (now, .now) }
                    if let absent = plan.added.first(where: { census.report(of: $0.id) == nil }) {
                        now.blockers = ["node \(absent.id) has not joined yet"]
                        now.secondsLeft = nil
                    }
                    if plan.change == .upgrade, case let late = census.nodesWithoutMap, !late.isEmpty {
                        now.blockers = ["the new map is not stored yet on \(late.named)"]
                    }
                    report(now)
                }
            } catch let error as ClientError where error.isTransient {
                try admin.requireRunning()
                progress("waiting for the directory: \(error)")
            }
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    private func finish(_ plan: GrowthPlan, _ census: Census) async throws -> Census {
        if case .decommission(let nodes) = plan.edit, let processes = admin.processes, try processes.nodes() != nil {
            for node in nodes { try await processes.retire(node) }
        }
        try workspace.update { if $0.unwatched?.ids == plan.added.map(\.id) { $0.unwatched = nil } }
        return census
    }

    /// Notes that a command stops watching. If it is repeated while the change is under way, it adds no more nodes.
    package func stopWatching(_ plan: GrowthPlan) throws(Failure) {
        guard case .add(let wanted, _) = plan.change else { return }
        try workspace.update { $0.unwatched = ClusterState.Addition(wanted: wanted, ids: plan.added.map(\.id)) }
    }
}
