import SuanpanClearingModel
import SuanpanClient
import SuanpanWire
import SuanpanWorkspace

/// The state of the whole cluster at one moment, from the reports of its nodes. Scripts may rely on its JSON.
package struct ClusterStatus: Codable, Hashable, Sendable {
    package enum NodeState: String, Codable, Sendable {
        case running
        /// The node reads its disk or waits with an empty one, or a command restarts it.
        case starting
        /// The node has not responded in time from here, but its peers hear it.
        case slow
        /// The node does not respond, although its process may be alive.
        case unresponsive
        case paused
        case stopped
    }

    package struct Node: Codable, Hashable, Sendable {
        package var id: NodeID
        @OrNull package var pid: Int32?
        package var state: NodeState
        package var city: String
        package var dataCentre: String
        /// `nil` = the node names none.
        package var machine: String?
        package var machineName: String { machine ?? TopologyNode.ownMachine(of: id) }
        package var address: String
        package var admin: String
        /// The shards in which this node is not voting, and why. Empty for a node that does not respond: it votes in no
        /// shard.
        package var notVoting: [NotVoting]
        /// Payments that this node has accepted since it started. `nil` for a node that does not respond.
        @OrNull package var accepted: UInt64?
        /// Replication lag in entries of the node's slowest replica, as the leaders know it; `nil` = some leader does
        /// not know it.
        @OrNull package var lag: UInt64?
        @OrNull package var freeBytes: UInt64?
        /// Why the node has no usable data, and what brings it back. `nil` = it has.
        @OrNull package var disk: NodeStatus.NotVoting?
        /// The effects of injected faults; `nil` if the node does not allow fault injection.
        package var faults: NodeFaultReport?
        /// `nil` for a node that does not respond.
        package var speed: NodeStatus.Speed?
        /// Why the other nodes refuse this node's certificate, and the command that makes a new one. `nil` = they
        /// accept it, or the node is in sync in all its shards.
        package var certificate: NodeStatus.NotVoting?
        /// The shards whose replica on this node is incomplete: its sorted runs are missing or damaged, or it lacks old
        /// entries that another replica has. `nil` = none.
        package var lacksRuns: [ShardID]?
        /// How many old log entries and records of sorted runs it still has to fetch. `nil` = none.
        package var toFetch: UInt64?
        /// The shards in which its replica has not applied what the leader has committed. `nil` = none.
        package var catchingUp: [ShardID]?
        /// Why it leaves its clients to others. `nil` = it serves them, or does not respond.
        package var clientTrouble: NodeStatus.ClientTrouble?
        /// How long the writes of its log wait, if its disk is slow; otherwise `nil`.
        package var slowSyncMs: Double?
        /// Whether its disk is so slow that a leader would give way.
        var hasStalledDisk: Bool { slowSyncMs ?? 0 >= Limits.slowSync.milliseconds }
        /// Why the node has sent no status, if its state does not say it.
        package var why: String?
        /// `nil` for a node that does not respond.
        package var versions: NodeStatus.Versions?
        /// The time that the node uses; `nil` = it does not respond, or runs release 0.1.0.
        package var clock: WallTime?
    }

    package struct NotVoting: Codable, Hashable, Sendable {
        package var shard: ShardID
        package var reason: NodeStatus.NotVoting
    }

    package struct Group: Codable, Hashable, Sendable {
        package var id: ShardID
        /// `nil` if no node that responds leads the group, and no quorum follows another one.
        @OrNull package var leader: NodeID?
        package var term: UInt64
        package var commit: UInt64
        /// The leader's applied index. Without a leader, the highest applied index that a replica reports.
        package var applied: UInt64
        /// The nodes with a replica, according to the leader. Without a leader, according to the voter that has
        /// committed most, or else to the topology. While a replica moves, the old one counts until the new one votes.
        package var replicas: [NodeID]
        /// The nodes that are still to get a replica, if the group has too few, as after a disaster recovery; otherwise
        /// `nil`.
        package var absent: [NodeID]?
        /// The version of the directory that the leader of this group has applied.
        package var directoryVersion: UInt64
        /// The first and the last open business day, as the leader knows them. `nil` = no day is open, or the group is
        /// the directory.
        package var openDays: [String]?
        /// The failover time of the shard's last change of leader; `nil` = not known.
        package var failoverMs: Double?
        /// The newest transfer of leadership that a running replica has begun; `nil` = none.
        package var handOver: NodeStatus.HandOver?
        /// True if the leader has been unable to decide for seconds; otherwise `nil`.
        package var isStalled: Bool?
        /// How far the leader is with windows and credits; `nil` without a leader, and for the directory.
        package var windows: NodeStatus.Windows?
        /// How far the group is committed; `nil` unless a ready leader and a quorum in its term have responded. So it
        /// is never that of a leader that was replaced before the survey.
        package var position: Witness.Position?
        /// True if the group awaits the date, and lacks entries that the backup has; otherwise `nil`.
        package var isBehindBackup: Bool?
    }

    /// One kind of blocker, with the message of the first shard that has it.
    package struct Blocked: Codable, Hashable, Sendable {
        /// Empty if it concerns no single shard.
        package var shards: [ShardID]
        package var reason: Blocker

        package init(shards: [ShardID] = [], _ reason: Blocker) {
            self.shards = shards
            self.reason = reason
        }
    }

    /// The process that simulates the banks.
    package struct Banks: Codable, Hashable, Sendable {
        /// `nil` if the process has ended.
        @OrNull package var pid: Int32?
        /// How many participants it authorises payments for: 0 if it has ended, and `nil` if it has just started.
        @OrNull package var authorising: Int?
        /// `true` if a signal has stopped the process.
        package var isPaused: Bool?

        package init(pid: Int32?, authorising: Int?) {
            self.pid = pid
            self.authorising = authorising
        }

        package var isReady: Bool { pid != nil && authorising != nil && isPaused != true }
    }

    /// A gateway of the supervisor.
    package struct Gateway: Codable, Hashable, Sendable {
        package var number: Int
        /// `nil` if the process has ended.
        @OrNull package var pid: Int32?
        /// The gateway's address; `nil` unless it listens.
        @OrNull package var address: String?
        package var admin: String
        /// `true` if a signal has stopped the process.
        package var isPaused: Bool?

        package init(number: Int, pid: Int32?, address: String?, admin: String) {
            self.number = number
            self.pid = pid
            self.address = address
            self.admin = admin
        }
    }

    /// The CPU limit of each node (`cluster up --cpus`).
    package struct CPULimit: Codable, Hashable, Sendable {
        /// How many cores a node may use.
        package var cpus: Double
        /// How long nodes were throttled, summed over all nodes and cores.
        package var throttledSeconds: Double

        package init(cpus: Double, throttledSeconds: Double) {
            self.cpus = cpus
            self.throttledSeconds = throttledSeconds
        }
    }

    /// A new process may take this long until it responds.
    private static let timeout = MonotonicTime.Span.seconds(10)

    package var nodes: [Node]
    package var shards: [Group]
    /// The group that stores participants and permissions.
    package var directory: Group
    /// `nil` if the cluster has no simulated banks, or if no node runs.
    package var banks: Banks?
    /// `nil` if no gateway was started, or if no node runs.
    package var gateways: [Gateway]?
    /// Whether the card link and its simulated issuer run. `nil` if they were not started, or if no node runs.
    package var isCardLinkReady: Bool?
    /// `nil` if the nodes have no CPU limit.
    package var cpuLimit: CPULimit?
    /// The injected faults, one text for each. `nil` = none.
    package var faults: [String]?
    /// Credits between shards that have stopped, one text for each stream. `nil` = none. Without them, no settlement
    /// window closes.
    package var stoppedCredits: [String]?
    /// What else keeps money from moving. `nil` = nothing.
    package var blockers: [Blocked]?
    /// The nodes that may decide payments apart from the cluster. `nil` = none.
    package var splits: [NodeStatus.Split]?
    /// `nil` = none.
    package var badLinks: [BadLink]?
    /// The last settled window; `nil` = no node responds.
    package var settledWindow: WindowID?
    /// `nil` = no node that responds knows of a backup.
    package var backup: NodeStatus.Backup?
    /// True if the nodes run on other machines; otherwise `nil`.
    package var isElsewhere: Bool?
    /// `nil` = no replica moves, and no node leaves or is dead. Or the directory has no leader.
    package var changes: Changes?

    /// - Parameters:
    ///   - processes: `nil` if the nodes run on other machines.
    ///   - replies: of the nodes that were queried.
    package static func of(
        _ topology: ClusterTopology, processes: [NodeID: NodeProcess]?, replies: Nodes.Replies<NodeStatus>
    ) -> ClusterStatus {
        let reports = replies.reports
        let views: [ShardID: [View]] = Dictionary(
            grouping: reports.flatMap { report in report.shards.map { (NodeID(report.node), $0) } },
            by: { ShardID($0.shard.id) })
        let groups = topology.placements.map { group($0, views[$0.shard] ?? [], replies: replies) }
        let groupsByID: [ShardID: Group] = Dictionary(uniqueKeysWithValues: groups.map { ($0.id, $0) })
        var nodes = topology.nodes.map { node -> Node in
            let process = processes?[node.id].flatMap { $0.pid != nil ? $0 : nil }
            let report = try? replies[node.id]?.get()
            let error: NodeError? = if case .failure(let error) = replies[node.id] { error } else { nil }
            let isRefused = if case .refused = error { true } else { false }
            let isHeard =
                error?.isTransient == true && !isRefused && reports.contains { $0.peers.contains(node.id.rawValue) }
            let nodeState: NodeState =
                if process?.isPaused == true {
                    .paused
                } else if let report, report.ready {
                    .running
                } else if processes?[node.id]?.isRestarting == true || report != nil || error?.state == .starting {
                    .starting
                } else if let process {
                    Clocks.monotonic() - process.started < timeout ? .starting : isHeard ? .slow : .unresponsive
                } else if processes == nil, isHeard {
                    .slow
                } else {
                    processes == nil ? error?.state ?? .stopped : .stopped
                }
            // A shard does not rely on a replica that is arriving, or that it has removed.
            let own = (report?.shards ?? []).filter { shard in
                let group = groupsByID[ShardID(shard.id)]
                return group?.leader == nil || group?.replicas.contains(node.id) == true
                    || group?.absent != nil
            }
            let lacking = own.filter { shard in
                func missing(_ node: NodeStatus?) -> Int {
                    node?.missingEntries.first { $0.shard == shard.id }?.entries ?? 0
                }
                guard missing(report) > 0 else { return shard.missingRunRecords != nil }
                let others = reports.filter { $0.shards.contains { $0.id == shard.id && $0.role != "learner" } }
                return shard.missingRunRecords != nil || others.contains { missing($0) < missing(report) }
            }.map { ShardID($0.id) }
            let catchingUp = own.filter { $0.isCatchingUp == true }.map { ShardID($0.id) }
            let toFetch =
                own.compactMap(\.missingRunRecords).reduce(0, +)
                + UInt64(report?.missingEntries.map(\.entries).reduce(0, +) ?? 0)
            return Node(
                id: node.id, pid: process?.pid, state: nodeState, city: node.city, dataCentre: node.dataCentre,
                machine: node.machine,
                address: "\(node.address):\(node.port)", admin: "http://127.0.0.1:\(node.adminPort)",
                notVoting: own.compactMap { shard in
                    shard.notVoting.map { NotVoting(shard: ShardID(shard.id), reason: $0) }
                },
                accepted: report?.accepted, lag: nil, freeBytes: report?.freeBytes, disk: nil, faults: report?.faults,
                speed: report?.speed, lacksRuns: lacking.isEmpty ? nil : lacking, toFetch: toFetch > 0 ? toFetch : nil,
                catchingUp: catchingUp.isEmpty ? nil : catchingUp, clientTrouble: report?.clientTrouble,
                slowSyncMs: report?.slowSyncMs,
                why: error?.state == nodeState && nodeState != .stopped && error != .timeout ? error?.description : nil)
        }
        let lags = lags(groups, reports: reports)
        for (index, node) in nodes.enumerated() {
            nodes[index].lag = lags[node.id]
            let report = reports.first { NodeID($0.node) == node.id }
            nodes[index].versions = report?.versions
            nodes[index].clock = report?.clock
        }
        var status = ClusterStatus(nodes: nodes, shards: Array(groups.dropFirst()), directory: groups[0])
        if processes == nil { status.isElsewhere = true }
        status.backup = reports.backup
        let badLinks = badLinks(in: reports)
        if !badLinks.isEmpty { status.badLinks = badLinks }
        let stopped = reports.stoppedCredits
        if !stopped.isEmpty { status.stoppedCredits = stopped.map(\.text) }
        let blockers = blockers(groups, views, reports: reports)
        if !blockers.isEmpty { status.blockers = blockers }
        status.settledWindow = reports.flatMap(\.shards).compactMap { $0.windows?.settled }.max().map(
            WindowID.init(rawValue:))
        return status
    }

    /// What one node says about its replica of a shard.
    private typealias View = (node: NodeID, shard: NodeStatus.Shard)

    private static func blockers(_ groups: [Group], _ views: [ShardID: [View]], reports: [NodeStatus]) -> [Blocked] {
        let reported = groups.flatMap { group -> [(shard: ShardID, blocker: Blocker)] in
            let view = views[group.id]?.first { $0.node == group.leader }?.shard
            return (view?.blockers ?? []).map { (group.id, $0) }
        }
        var found = Blocker.Kind.allCases.flatMap { kind -> [Blocked] in
            let same = reported.filter { $0.blocker.kind == kind }
            // The directory reports it, and is not blocked itself.
            if kind == .shardLost { return same.map { Blocked($0.blocker) } }
            // Each fork has its own entry and nodes.
            if kind == .forked { return same.map { Blocked(shards: [$0.shard], $0.blocker) } }
            return same.prefix(1).map { Blocked(shards: same.map(\.shard), $0.blocker) }
        }
        let jumped = reports.filter { $0.clockJumpSeconds != 0 }
        if let first = jumped.first {
            let nodes = jumped.map { NodeID($0.node) }
            let why = "the clock of \(nodes.named) has jumped by \(first.clockJumpSeconds) s, and the jump is ignored"
            let advice =
                "if the new time is wrong, set the clock; if it is right: suanpan cluster restart \(nodes.target)"
            found.append(Blocked(Blocker(.clockJumpIgnored, why, do: advice)))
        }
        return found
    }

    private static func group(
        _ placement: ShardPlacement, _ views: [View], replies: Nodes.Replies<NodeStatus>
    ) -> Group {
        // A leader that was paused still believes that it leads. So only a leader in the highest term counts.
        let leader = views.filter { $0.shard.isLeader }.max { $0.shard.term < $1.shard.term }
        let term = views.map(\.shard.term).max() ?? 0
        let followed =
            leader?.shard.term == term ? nil : followedLeader(views.filter { $0.shard.term == term }, replies)
        // Uses the members that the most advanced voter reports: the map may already want different nodes.
        let best = views.map(\.shard).filter { $0.role != "learner" }.max { $0.commit < $1.commit }?.replicas ?? []
        let isAsWanted = best.isEmpty || Set(best.map { NodeID($0.node) }) == Set(placement.nodes)
        let members = leader?.shard.replicas ?? (isAsWanted ? nil : best)
        let voters = members?.filter { $0.part == "voter" } ?? []
        let wanted = placement.nodes
        let replicas = (voters.count >= wanted.count ? voters : members)?.map { NodeID($0.node) } ?? wanted
        let current = views.filter { view in
            view.shard.term == term && voters.contains { NodeID($0.node) == view.node }
        }
        let hasQuorum = leader?.shard.term == term && current.count > voters.count / 2
        return Group(
            id: placement.shard, leader: leader?.shard.term == term ? leader?.node : followed?.node, term: term,
            commit: leader?.shard.commit ?? views.map(\.shard.commit).max() ?? 0,
            applied: leader?.shard.applied ?? views.map(\.shard.applied).max() ?? 0,
            replicas: replicas, absent: replicas.count < wanted.count ? wanted.filter { !replicas.contains($0) } : nil,
            directoryVersion: leader?.shard.directoryVersion ?? views.map(\.shard.directoryVersion).max() ?? 0,
            openDays: (followed ?? leader)?.shard.openDays, failoverMs: leader?.shard.failoverMs,
            handOver: views.compactMap(\.shard.handOver).max { $0.term < $1.term }, isStalled: leader?.shard.isStalled,
            windows: leader?.shard.windows, position: hasQuorum ? leader?.shard.position : nil,
            isBehindBackup: leader?.shard.isBehindBackup)
    }

    /// A leader that was asked in vain, but that a quorum follows, and the view of its most advanced follower.
    private static func followedLeader(
        _ views: [(node: NodeID, shard: NodeStatus.Shard)], _ replies: Nodes.Replies<NodeStatus>
    ) -> (node: NodeID, shard: NodeStatus.Shard)? {
        let followers = views.filter { node, shard in
            guard shard.role == "follower", shard.notVoting == nil, let leader = shard.leader else { return false }
            return (try? replies[node]?.get())?.peers.contains(leader) == true
        }
        // A term has one leader, and that one belongs to its own quorum.
        guard let best = followers.map(\.shard).max(by: { $0.applied < $1.applied }), let leader = best.leader,
            case .failure = replies[NodeID(leader)],
            followers.count + 1 > best.replicas.count(where: { $0.part == "voter" }) / 2
        else { return nil }
        return (NodeID(leader), best)
    }

    /// For each node, the lag of its slowest replica in entries. Only leaders know it. A new leader does not know it
    /// before the replica has responded. And what a leader knows of a node that knows no leader is about the
    /// node's previous process.
    private static func lags(_ groups: [Group], reports: [NodeStatus]) -> [NodeID: UInt64] {
        var leaders: [ShardID: NodeID] = [:]
        var members: [ShardID: [NodeID]] = [:]
        for group in groups {
            leaders[group.id] = group.leader
            members[group.id] = group.replicas
        }
        var lags: [NodeID: UInt64] = [:]
        var unknown: Set<NodeID> = []
        for report in reports {
            let own = report.shards.filter { members[ShardID($0.id)]?.contains(NodeID(report.node)) == true }
            if own.contains(where: { $0.leader == nil && leaders[ShardID($0.id)] != nil }) {
                unknown.insert(NodeID(report.node))
            }
            for shard in report.shards where leaders[ShardID(shard.id)] == NodeID(report.node) {
                let last = shard.replicas.map(\.match).max() ?? 0
                for replica in shard.replicas where members[ShardID(shard.id)]?.contains(NodeID(replica.node)) == true {
                    if replica.match == 0 { unknown.insert(NodeID(replica.node)) }
                    lags[NodeID(replica.node)] = max(lags[NodeID(replica.node)] ?? 0, last - replica.match)
                }
            }
        }
        return lags.filter { !unknown.contains($0.key) }
    }

    /// Whether a node runs, but is not in sync in some shard. If the other nodes stopped now, payments would wait for
    /// it.
    package func isBehind(_ node: Node) -> Bool { !shards(behindOn: node).isEmpty }

    /// The shards with a leader in which the replica of a running node is not in sync. A replica is in sync if its
    /// leader knows its log, if it keeps up with that leader, and if it fetches no sorted runs. A stalled disk keeps all
    /// replicas of its node from being in sync.
    package func shards(behindOn node: Node) -> [ShardID] {
        guard node.state == .running else { return [] }
        let own = groups.filter { $0.leader != nil && $0.replicas.contains(node.id) }
        if node.hasStalledDisk { return own.map(\.id) }
        let behind: Set<ShardID> = Set((node.catchingUp ?? []) + fetchingRuns(node))
        return own.filter { group in
            // A leader that is slow to reach has not said what it knows.
            let isUnknown = node.lag == nil && !nodes.contains { $0.id == group.leader && $0.state == .slow }
            return isUnknown || behind.contains(group.id)
        }.map(\.id)
    }

    /// The shards for which a node lacks sorted runs while another running node has a complete replica. Without a
    /// complete replica, waiting may not help, and the leader reports a blocker.
    func fetchingRuns(_ node: Node) -> [ShardID] {
        shards.filter { node.lacksRuns?.contains($0.id) == true && !wholeReplicas(of: $0).isEmpty }.map(\.id)
    }

    /// The shards of which other nodes lack sorted runs that only these nodes can send.
    package func shards(wholeOnlyOn ids: [NodeID]) -> [ShardID] {
        let fetching = Set(nodes.filter { !ids.contains($0.id) }.flatMap(fetchingRuns))
        return shards.filter { fetching.contains($0.id) && wholeReplicas(of: $0).allSatisfy(ids.contains) }
            .map(\.id)
    }

    private func wholeReplicas(of shard: Group) -> [NodeID] {
        nodes.filter { $0.state == .running && $0.lacksRuns?.contains(shard.id) != true }.map(\.id)
            .filter(shard.replicas.contains)
    }

    /// Whether a node takes faults of links, disks and clocks.
    package var allowsFaults: Bool { nodes.contains { $0.faults != nil } }

    /// All groups, the directory first.
    package var groups: [Group] { [directory] + shards }
    package var leaderless: [Group] { groups.filter { $0.leader == nil } }
    /// The shards that have a leader, and still cannot clear payments.
    var withoutDay: [Group] { shards.filter { $0.leader != nil && $0.openDays == nil } }

    /// The groups that do not use this version of the directory yet.
    package func groups(behind version: DirectoryVersion) -> [Group] {
        groups.filter { $0.leader == nil || $0.directoryVersion < version.rawValue }
    }
}

extension NodeError {
    /// What the error says about a node whose process nobody can see.
    fileprivate var state: ClusterStatus.NodeState {
        switch self {
        case .unreachable, .lost: .stopped
        case .refused(let refusal) where refusal.code == .unavailable: .starting
        case .refused, .certificate, .timeout: .unresponsive
        }
    }
}

extension [ClusterStatus.Group] {
    package var named: String { ShardList(map(\.id)).named }
}

extension [NodeStatus] {
    /// The youngest backup that any of these nodes knows of.
    var backup: NodeStatus.Backup? {
        compactMap(\.backup).min { ($0.ageSeconds ?? .infinity) < ($1.ageSeconds ?? .infinity) }
    }
}
