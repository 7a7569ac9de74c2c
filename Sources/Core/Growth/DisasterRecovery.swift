import SuanpanClearingModel
import SuanpanWire

/// The steps of `admin recover` and of a restore (docs/internals/recovery.md#epochs).
///
/// ```
///   survey ──▶ confirm ──▶ every survivor takes the epoch's map ──▶ choose ──▶ restore ──▶ lead ──▶ done
/// ```
/// Nothing is changed before `confirm`. If it is interrupted later, the next recovery begins another epoch.
package struct DisasterRecovery: Sendable {
    /// What a verified backup has.
    package struct Backup: Hashable, Sendable {
        /// Its newest map, with the highest incarnations that any of its logs names.
        package var map: ClusterMap
        /// How far each shard can be restored on an empty disk, and what it then lacks.
        package var ends: [LogEnd]
        package var missing: [ShardID: MissingPast] = [:]
        package var stretches: [SavedStretch] = []
        /// The epochs of which it has a map.
        package var epochs: [EpochID] = []
        package var isReadOnly = false

        package init(map: ClusterMap, ends: [LogEnd]) {
            self.map = map
            self.ends = ends
        }
    }

    package struct Plan: Hashable, Sendable {
        /// The first map of the new epoch.
        package let map: ClusterMap
        package fileprivate(set) var sources: [Source]
        /// Why each of the shards that stay down does: `nothingLeft` or `noPlace`.
        package let down: [Refusal]
        /// The disks that must never run again.
        package let lostDisks: [ReplicaID]
        /// The replicas with other committed entries than their shard's source, and where their logs end. The end is
        /// `nil` if the disk is gone.
        package let forks: [ClusterMap.Fork: LogEnd?]
    }

    /// Only `overtaken` can come after `confirm`.
    package enum Refusal: Error, Hashable, Sendable {
        /// These nodes neither reply nor are named as lost. They may have what the others lack, or still decide.
        case silent([NodeID])
        /// The node is named as lost, and runs with its data.
        case running(NodeID)
        /// The node runs on a disk that was replaced, or that an earlier disaster recovery has given up.
        case givenUp(NodeID)
        /// The node's disk is of an epoch that the backup does not record, or of a sibling epoch. It may be left from a
        /// rehearsal.
        case otherHistory(NodeID, EpochID)
        /// Neither a node nor the backup has a usable replica.
        case nothingLeft(ShardID)
        /// No node has the shard, and none of these nodes runs on an empty disk to take it.
        case noPlace(ShardID, [NodeID])
        /// The node is from another bootstrap than the others, or than the backup.
        case otherBootstrap(NodeID)
        /// The program of this node does not know the version of the data. Without a node, it is this program.
        case oldProgram(NodeID?, ClusterVersion)
        /// The epochs, or the room for losses in the map, are used up.
        case exhausted
        /// Another recovery has begun, a chosen replica was damaged meanwhile, or a node that was offered an
        /// incarnation is still or again empty. Begin anew.
        case overtaken
    }

    package enum Step: Hashable, Sendable {
        /// Send this to the node, and call `heard`.
        case send(RecoveryRequest, TopologyNode)
        /// Wait a moment, and call `resume`.
        case pause
        /// Show the plan. To proceed, record its epoch at the central bank, and call `confirm`.
        case confirm(Plan)
        /// Give the source's node the data of the backup that it lacks, and call `restored`.
        case restore(Source, TopologyNode)
        /// Every shard works in this plan's epoch; `nil` = nothing was lost, and nothing was changed.
        case done(Plan?)
        case refused(Refusal)
    }

    private enum Phase { case surveying, fencing, leading }

    /// An election takes one or two seconds. A shard that has no leader for this long will not get one by itself.
    package static let outage = MonotonicTime.Span.seconds(6)
    /// How long a node may stay empty after it was offered an incarnation.
    private static let storing = MonotonicTime.Span.seconds(2)

    /// Whether a central bank may have booked deposits or withdrawals. Then the recovered shards wait for them.
    package var hasCentralBank = false
    /// The earlier recoveries of this workspace. Confirm a plan only if no other one was added meanwhile: then the
    /// epochs of one workspace are never siblings.
    package var earlier = RecoveryRecord()
    package private(set) var step: Step
    private var phase = Phase.surveying
    private let lost: [NodeID]
    let backup: Backup?
    private let isForced: Bool
    private let recorded: Epoch
    private let number: UInt64
    private let began: MonotonicTime
    private var now: MonotonicTime
    /// The nodes of the newest known map.
    private var nodes: [TopologyNode]
    /// The nodes that this round has asked, and the replies of those that have replied.
    private var asked: [NodeID] = []
    private(set) var replies: [RecoveryReply] = []
    private(set) var plan: Plan?
    private var sources: [Source] = []
    private var unrestored: ArraySlice<Source> = []
    /// The empty nodes that were sent the map with their incarnation, whether or not they have replied.
    private var offered: [NodeID] = []
    /// The end of the first pause after the offers. Until then, `now` is from before the confirmation.
    private var offeredAt: MonotonicTime?

    /// - Parameters:
    ///   - nodes: some nodes of the cluster. Their map names the others.
    ///   - lost: the nodes whose disks are gone. One that runs on an empty disk need not be named.
    ///   - isForced: whether an epoch begins also if every shard has a leader.
    ///   - recorded: the newest epoch that the central bank or a witness knows.
    ///   - number: random.
    package init(
        nodes: [TopologyNode], lost: [NodeID], backup: Backup? = nil, isForced: Bool = false, recorded: Epoch,
        number: UInt64, now: MonotonicTime
    ) {
        self.nodes = nodes
        self.lost = lost
        self.backup = backup
        self.isForced = isForced
        self.recorded = recorded
        self.number = number
        self.now = now
        began = now
        step = .pause
        advance()
    }

    // MARK: Inputs

    /// - Parameter reply: `nil` = none has come.
    package mutating func heard(_ reply: RecoveryReply?) {
        guard case .send(let request, _) = step else { preconditionFailure("nothing was sent") }
        asked.append(request.node)
        if let map = request.map, !offered.contains(request.node),
            map.survivors.contains(where: { $0.replica.node == request.node && $0.since == map.epoch })
        {
            offered.append(request.node)
        }
        if let reply { replies.append(reply) }
        advance()
    }

    package mutating func resume(now: MonotonicTime) {
        precondition(step == .pause, "there was no pause")
        self.now = now
        if offeredAt == nil, !offered.isEmpty { offeredAt = now }
        beginRound(phase)
    }

    package mutating func confirm() {
        guard case .confirm(let plan) = step else { preconditionFailure("there is no plan") }
        self.plan = plan
        beginRound(.fencing)
    }

    package mutating func restored() {
        guard case .restore = step else { preconditionFailure("nothing was to be restored") }
        unrestored.removeFirst()
        beginRound(.leading)
    }

    /// Whether every survivor has entered the new epoch. From then on the date may be confirmed, because no shard can
    /// decide anything in the old one.
    package var hasFenced: Bool { phase == .leading }

    /// What the last round has found unfinished, for people.
    package private(set) var waitingFor = "the nodes"

    // MARK: Rounds

    private mutating func beginRound(_ phase: Phase) {
        self.phase = phase
        asked = []
        replies = []
        advance()
    }

    private mutating func advance() {
        if let map = plan?.map ?? newestMap { nodes = map.topology.nodes }
        func site(_ node: NodeID) -> TopologyNode? { nodes.first { $0.id == node } }
        if let source = unrestored.first, let node = site(source.node) { return step = .restore(source, node) }
        // Once a shard has a leader again, empty disks join it, and soon belong to its quorum.
        let wanted = (phase == .fencing ? plan?.map.survivors.map(\.replica.node) : nil) ?? nodes.map(\.id)
        if let next = wanted.first(where: { !asked.contains($0) }).flatMap(site) {
            let leads = sources.filter { $0.node == next.id }.map(\.shard)
            // The disk that took the incarnation may be lost by now, and the next one must not take it too. An empty
            // disk ignores a map that comes with shards to lead.
            let map = offered.contains(next.id) && leads.isEmpty ? nil : plan?.map
            var request = RecoveryRequest(to: next.id, map: map, leads: leads)
            request.saved = backup?.stretches ?? []
            return step = .send(request, next)
        }
        replies.removeAll { site($0.replica.node) == nil }
        do throws(Refusal) {
            if let plan { try follow(plan) } else { step = try endSurvey() }
        } catch {
            step = .refused(plan == nil ? error : .overtaken)
        }
    }

    private var newestMap: ClusterMap? {
        // If a node's map and the backup's have the same number, prefer the node's: it has the present addresses.
        (replies.map(\.map) + [backup?.map]).compactMap { $0 }.max { $0.number < $1.number }
    }

    /// The replies of the nodes that have a disk with data.
    var survivors: [RecoveryReply] { replies.filter { $0.map != nil } }

    private func hasQuorum(_ replica: RecoveryReply.Replica) -> Bool {
        survivors.count { replica.voters.contains($0.replica) } > replica.voters.count / 2
    }

    /// A node that has just lost the others still leads for a moment. Such a leader does not count.
    private func leader(of shard: ShardID) -> RecoveryReply.Replica? {
        survivors.compactMap { $0[shard] }.first { $0.leads && hasQuorum($0) }
    }

    /// The parent of the next epoch: the newest one of the workspace, the backup and the disks. They must all be of one
    /// history.
    private func parent() throws(Refusal) -> Lineage {
        var parent = earlier.lineage
        if let saved = backup?.map.lineage, !parent.continues(saved) { parent = saved }
        for reply in survivors {
            guard let map = reply.map else { continue }
            let own = map.lineage
            guard isRecorded(map), !own.isSibling(of: parent) else {
                throw .otherHistory(reply.replica.node, own.newest)
            }
            if own.continues(parent) { parent = own }
        }
        return parent
    }

    /// Whether a disk with this map may be joined with the backup. To descend from the backup's epoch is not enough:
    /// the disk of a rehearsal does so too.
    private func isRecorded(_ map: ClusterMap) -> Bool {
        guard let backup, map.epoch > .zero else { return true }
        // If the backup has gone on in the epoch before a restore, the real cluster has outlived that restore.
        let isOutlived = map.losses.contains { loss in
            loss.epoch == map.restoredIn && !loss.isDown
                && backup.ends.contains { $0.shard == loss.shard && $0.term.epoch < loss.epoch && $0.index > loss.kept }
        }
        if isOutlived { return false }
        if backup.epochs.contains(map.lineage.newest) { return true }
        // A restore from this very backup would have written to it, if it could.
        return earlier.unsaved.contains(map.lineage.newest) && (backup.isReadOnly || map.restoredIn <= backup.map.epoch)
    }

    private mutating func endSurvey() throws(Refusal) -> Step {
        let parent = try parent()
        let silent = nodes.map(\.id).filter { node in !replies.contains { $0.replica.node == node } }
        let unnamed = silent.filter { !lost.contains($0) }
        // A node may still read its log.
        let mayWait = now - began < Self.outage
        guard let map = newestMap else {
            guard unnamed.isEmpty || !mayWait else { return .pause }
            throw unnamed.isEmpty ? .nothingLeft(.directory) : .silent(unnamed)
        }
        let shards = map.topology.placements.map(\.shard)
        let leaderless = shards.filter { leader(of: $0) == nil }
        let mayElect = leaderless.contains { shard in survivors.contains { $0[shard].map(hasQuorum) ?? false } }
        // An earlier disaster recovery may have given every shard a leader, and still be unfinished.
        let isUnfinished = shards.contains { leader(of: $0).map { $0.epoch < map.epoch } ?? false }
        if mayWait, leaderless.contains(where: mayRepair) { return .pause }
        if mayWait, mayElect || (leaderless.isEmpty ? isUnfinished : !unnamed.isEmpty) { return .pause }
        // The central bank or the backup may know an epoch that was interrupted, or that old disk images lack.
        let epoch = max(parent.newest.number, recorded)
        let lostShards = shards.filter { leader(of: $0)?.isStuck ?? true || !forks(of: $0, map).isEmpty }
        let needsEpoch = isForced || isUnfinished || survivors.allSatisfy { $0.map?.epoch != epoch }
        guard needsEpoch || !lostShards.isEmpty else { return .done(nil) }
        guard unnamed.isEmpty else { throw .silent(unnamed) }
        for reply in survivors {
            let node = reply.replica.node
            if lost.contains(node) { throw .running(node) }
            if reply.map?.bootstrapID != map.bootstrapID { throw .otherBootstrap(node) }
            // Only a node's map proves that a disk was given up. All disks may be older than the backup.
            let own = survivors.compactMap(\.map).max { $0.number < $1.number } ?? map
            guard own.admits(reply.replica, from: reply.map?.epoch ?? .zero),
                reply.replica.incarnation >= own.incarnation(of: node)
            else { throw .givenUp(node) }
        }
        guard epoch < .last else { throw .exhausted }
        let plan = try makePlan(for: lostShards, in: epoch.next, after: map)
        // Without a shard that can pay, or with the same shards as before, another epoch would help nobody.
        let changesNothing = !needsEpoch && plan.sources.isEmpty && lostShards == map.downShards
        if let reason = plan.down.first, changesNothing || plan.down.count == shards.count - 1 { throw reason }
        return .confirm(plan)
    }

    func forks(of shard: ShardID, _ map: ClusterMap) -> [ClusterMap.Fork] {
        (map.forks + survivors.filter { $0.map?.epoch == map.epoch }.flatMap(\.forks)).filter { $0.shard == shard }
    }

    /// The version of the next epoch: the highest that a survivor or the backup requires.
    private func nextVersion() throws(Refusal) -> ClusterVersion {
        let version = (replies.map(\.map) + [backup?.map]).compactMap { $0?.requiredVersion }.reduce(.lowestSpoken, max)
        guard version.isKnown else { throw .oldProgram(nil, version) }
        if let old = replies.first(where: { $0.highestVersion < version }) {
            throw .oldProgram(old.replica.node, version)
        }
        return version
    }

    private func makePlan(for lost: [ShardID], in epoch: Epoch, after old: ClusterMap) throws(Refusal) -> Plan {
        var map = old
        map.requiredVersion = try nextVersion()
        // A lost leader may have written this version already. Its credits must not wait for the reports of lost nodes.
        map.activeVersion = map.requiredVersion
        var sources: [Source] = []
        var down: [Refusal] = []
        for shard in lost {
            do throws(Refusal) { sources.append(try choose(shard, old)) } catch {
                if shard.isDirectory { throw error }
                // It never begins empty: the other shards would take back all that it has ever paid them.
                var loss = ClusterMap.Loss(shard, in: epoch, kept: LogIndex(.max))
                loss.isDown = true
                if !old.isDown(shard) { map.losses.append(loss) }
                down.append(error)
            }
        }
        map.number = Term.start(of: epoch).next.rawValue
        map.lineage = Lineage(try parent().epochs + [EpochID(epoch, random: number)])
        if survivors.isEmpty { map.restoredIn = epoch }
        map.losses += sources.map { source in
            var loss = ClusterMap.Loss(source.shard, in: epoch, kept: source.end.index)
            loss.givesUpPast = source.missing != .blank
            let usable = survivors.compactMap { $0[source.shard] }.filter(\.isUsable)
            // A backup has only committed entries.
            if !source.needsBackup, let best = usable.max(by: { $0.applied < $1.applied }) {
                loss.certain = best.applied
                loss.certainAt = best.end.ledgerTime
            }
            for stretch in backup?.stretches ?? []
            where source.usesBackup && !source.shard.isDirectory && stretch.end.shard == source.shard
                && stretch.end.ledgerTime == source.end.ledgerTime && stretch.next > loss.certain
            {
                loss.certain = stretch.next
                loss.certainAt = stretch.end.ledgerTime
            }
            // Subscribers may have followed the other side of a fork.
            for fork in forks(of: source.shard, old) where !fork.shard.isDirectory && fork.certain <= loss.certain {
                loss.certain = fork.certain
                loss.certainAt = fork.certainAt
            }
            return loss
        }
        var givenUp: [ClusterMap.Fork: LogEnd?] = [:]
        for source in sources {
            for fork in forks(of: source.shard, old) where fork.replica.node != source.node {
                givenUp.updateValue(survivors.first { $0.replica == fork.replica }?[fork.shard]?.end, forKey: fork)
            }
        }
        // On old disk images, a shard has lost entries although it has a leader.
        let areAllHit = isForced || survivors.allSatisfy { $0.map?.epoch.next != epoch }
        map.transfersLostIn = old.topology.placements.map(\.shard).map { shard in
            let isHit = areAllHit || sources.contains { $0.shard == shard }
            return hasCentralBank && isHit && !shard.isDirectory ? epoch : old.lostTransfersIn(shard)
        }
        map.forks = []
        map.survivors = []
        var lostDisks: [ReplicaID] = []
        for node in old.topology.nodes.map(\.id) {
            if let reply = survivors.first(where: { $0.replica.node == node }), let own = reply.map {
                map.give(reply.replica)
                map.survivors.append(ClusterMap.Survivor(reply.replica, since: own.epoch))
                continue
            }
            lostDisks.append(ReplicaID(node: node, incarnation: old.incarnation(of: node)))
            let next = ReplicaID(node: node, incarnation: old.incarnation(of: node).next)
            map.give(next)
            // Other empty disks join by themselves, when their shards have a leader.
            if sources.contains(where: { $0.node == node || $0.helper == node }) {
                map.survivors.append(.init(next, since: epoch))
            }
        }
        var bytes = WireWriter()
        map.encode(into: &bytes)
        guard bytes.count < Limits.maximumSectionBytes - 8 else { throw .exhausted }
        return Plan(map: map, sources: sources, down: down, lostDisks: lostDisks, forks: givenUp)
    }

    private mutating func follow(_ plan: Plan) throws(Refusal) {
        let map = plan.map
        let epoch = plan.map.epoch
        let entered = survivors.filter { $0.map?.epoch ?? .zero >= epoch }
        guard entered.allSatisfy({ $0.map?.lineage == map.lineage }) else { throw .overtaken }
        if let offeredAt, now - offeredAt >= Self.storing,
            replies.contains(where: { $0.map == nil && offered.contains($0.replica.node) })
        {
            throw .overtaken
        }
        step = .pause
        if phase == .fencing {
            // A node that is still in the old epoch could form a quorum with a lost disk that comes back.
            if let late = map.survivors.first(where: { !entered.map(\.replica).contains($0.replica) }) {
                return waitingFor = "node \(late.replica.node) has not taken the new map"
            }
            // Choose the sources again: the logs could still grow until every survivor had entered the new epoch.
            sources = try plan.sources.map { source throws(Refusal) in try choose(source.shard, map) }
            guard zip(sources, plan.sources).allSatisfy({ !$0.end.isBehind($1.end) }) else { throw .overtaken }
            unrestored = (sources.compactMap(helperRestore) + sources.filter(\.usesBackup))[...]
            return beginRound(.leading)
        }
        // A disk that was given up may still run.
        replies = entered
        // The directory begins the epoch after all others.
        let shards = map.topology.placements.map(\.shard)
        guard let late = shards.last(where: { !map.isDown($0) && leader(of: $0)?.epoch != epoch }) else {
            var done = plan
            done.sources = sources
            return step = .done(done)
        }
        let name = late.isDirectory ? "the directory" : "shard \(late)"
        waitingFor = name + (leader(of: late) == nil ? " has no leader" : " has not begun epoch \(epoch)")
    }
}
