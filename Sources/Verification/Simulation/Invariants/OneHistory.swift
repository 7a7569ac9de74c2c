import SuanpanAudit
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanEngine
import SuanpanRaft
import SuanpanWire

/// Knows where the history of a shard has gone back, and which committed entries were lost there.
struct OneHistory: Invariant {
    static let rule =
        "a recovery loses only what every usable survivor and the backup lack, no disk that it has given up enters its "
        + "epoch, and each subscriber is told what is lost (docs/internals/recovery.md#epochs)"
    private(set) var tally = Tally()
    /// For each shard, the last epoch in which it continued from one replica; 0 = it never did.
    private(set) var lostIn: [Epoch]
    /// For the shards whose operators have given up old entries or sorted runs: the last entry that this may concern.
    var givenUpThrough: [ShardID: LogIndex] = [:]
    /// For each shard, the index and term of every entry that was committed and is lost.
    private var lost: [[LogIndex: [Term]]]

    init(shards: Int) {
        lostIn = Array(repeating: .zero, count: shards)
        lost = Array(repeating: [:], count: shards)
    }

    func isLost(_ index: LogIndex, _ term: Term, of shard: ShardID) -> Bool {
        lost[shard.position][index]?.contains(term) ?? false
    }

    /// A shard continues with a log that has its committed entries up to `shared`.
    ///
    /// - Parameter witnesses: who had committed entries, and up to where.
    mutating func wentBack(
        _ shard: ShardID, in epoch: Epoch, to shared: LogIndex, of reference: ReferenceLog,
        witnesses: [(name: String, held: LogIndex)]
    ) -> String? {
        tally.checks += 1
        lostIn[shard.position] = epoch
        for (offset, entry) in reference.entries.enumerated().dropFirst(Int(shared.rawValue)) {
            lost[shard.position][LogIndex(UInt64(offset + 1)), default: []].append(entry.term)
        }
        return witnesses.first { $0.held > shared }.map {
            "shard \(shard) goes on after entry \(shared) in epoch \(epoch), although \($0.name) has \($0.held)"
        }
    }

    /// A disk has entered an epoch, or starts in it.
    mutating func entered(_ map: ClusterMap, _ track: NodeTrack) -> String? {
        let before = ClusterMap.epoch(of: track.mapNumber)
        guard track.mapNumber > 0, before < map.epoch else { return nil }
        tally.checks += 1
        if map.survivors.contains(where: { $0.replica == track.replica && $0.since <= before }) { return nil }
        return "\(track.replica) goes from epoch \(before) to \(map.epoch), whose recovery has given it up"
    }

    /// A subscriber has received the first frame of an epoch, and has taken back what it was told to.
    ///
    /// - Parameter difference: between all that it has now, and the surviving history.
    mutating func resubscribed(in epoch: Epoch, difference: String?) -> String? {
        tally.checks += 1
        return difference.map { "a subscriber has resubscribed in epoch \(epoch); \($0)" }
    }
}

// Lets the checker follow a history that goes back.
//
// The first commit of a lost shard in a new epoch shows which log was chosen. The checker then cuts its reference back
// to the last entry that both share, and builds the model again from what is left of all shards. From then on every
// rule holds as before. Only replicas and replies that still belong to the lost history are left out.
extension Checker {
    /// Cuts the reference back, if this replica is the first one that has committed something since a loss.
    func followLoss(_ iteration: GroupIteration) {
        let shard = iteration.shard
        let commit = iteration.raft.commit
        guard iteration.raft.term.epoch > oneHistory.lostIn[shard.position], iteration.raft.role == .leader,
            case let epoch = iteration.engine.map.lostIn(shard), epoch > oneHistory.lostIn[shard.position],
            let term = iteration.term(at: commit), term.epoch >= epoch,
            references[shard.position].entries.last?.term.epoch ?? .zero < epoch
        else { return }
        let reference = references[shard.position]
        var shared = min(commit, reference.committed)
        while shared > .zero, let term = iteration.term(at: shared), term != reference[shared].term {
            shared = shared.previous
        }
        let saved = offered[iteration.engine.map.lineage.newest.random]?.first { $0.shard == shard && isCommitted($0) }
        var witnesses = [(name: "the backup", held: saved?.index ?? .zero)]
        for track in tracks.compactMap({ $0 }) + former {
            guard var held = heldCommitted(of: shard, track)?.index else { continue }
            let isUsable = !track.wasDamaged && !track.wasRemoved[shard.position]
            if max(held, track.checkpoints[shard.position]) > shared { track.wasDamaged = true }
            // An entry that a later leader has committed may be in no log of that leader's term (Raft figure 8).
            while held > .zero, reference[held].committedIn != reference[held].term { held = held.previous }
            if isUsable, iteration.engine.map.survivors.contains(where: { $0.replica == track.replica }) {
                witnesses.append(("\(track.replica)", held))
            }
        }
        report(OneHistory.self, oneHistory.wentBack(shard, in: epoch, to: shared, of: reference, witnesses: witnesses))
        if shared < reference.committed { goBack(to: [(shard, shared)]) }
        if iteration.term(at: shared.next)?.epoch ?? epoch < epoch, shared < reference.committed {
            RareEvent.lostEntriesReplaced.happened()
        }
    }

    func goBack(to ends: [(shard: ShardID, shared: LogIndex)]) {
        for (shard, shared) in ends {
            (shard.isDirectory ? RareEvent.directoryEntriesLost : .shardEntriesLost).happened()
            references[shard.position].cut(after: shared)
            commits.removeAll { $0.shard == shard && $0.index > shared }
        }
        replay = newReplay()
        replay.announce(map.epoch)
        products.forget()
        closedWindows.forget()
        for (shard, index) in commits {
            let term = references[shard.position][index].term
            guard let payload = tables[shard.position].find(index, term)?.payload else { continue }
            let first = shard.isDirectory ? .zero : replay.nextOrdinal(of: shard)
            replay.apply(payload, shard: shard, index: index, term: term)
            if !shard.isDirectory { checkRecords(of: shard, from: first, isAgain: true) }
        }
        for (shard, shared) in ends { forget(after: shared, of: shard) }
    }

    private func forget(after shared: LogIndex, of shard: ShardID) {
        equalStates.forget(shard)
        if shard.isDirectory {
            directoryChanged(isLoss: true)
            return identifiersStay.forget(after: shared)
        }
        reports.cut(shard) { replay.report(of: shard, window: $0) != nil }
        // A position names the last entry with data, and the kept log may end with others.
        realTimeOrder.forget(after: commits.last { $0.shard == shard }?.index ?? .zero, of: shard, topology.slots)
        hasGoneBack?()
    }

    /// Whether this entry belongs to its shard's history.
    func isCommitted(_ end: LogEnd) -> Bool {
        let reference = references[end.shard.position]
        return end.index == .zero || end.index <= reference.committed && reference[end.index].term == end.term
    }

    /// Whether a replica still lives in a history that its shard has left.
    func isAstray(_ group: GroupInspection, _ engine: any EngineView) -> Bool {
        let shard = group.shard
        let lostIn = oneHistory.lostIn[group.shard.position]
        guard lostIn > .zero else { return false }
        // A state may reach further than a damaged log.
        let index = max(group.raft.commit, group.commit)
        guard let term = engine.term(of: shard, at: index) else { return group.raft.lastTerm.epoch < lostIn }
        return group.raft.term.epoch < lostIn || oneHistory.isLost(index, term, of: shard)
    }

    func isAstray(_ track: NodeTrack, in shard: ShardID) -> Bool {
        guard oneHistory.lostIn[shard.position] > .zero, let engine = track.engine else { return false }
        return (0..<engine.inspectedGroups).map(engine.inspectGroup).contains {
            $0.shard == shard && isAstray($0, engine)
        }
    }

    /// The last epoch that has begun with a shorter history of a shard. Old images have leaders, so the map records no
    /// loss for them.
    func wentBackIn(_ shard: ShardID) -> Epoch { max(oneHistory.lostIn[shard.position], oldImagesWait.nextEpoch) }

    /// Whether a reply was sent before the history of a shard went back.
    func isOutdated(_ shard: ShardID) -> Bool { replyEpoch < wentBackIn(shard) }

    /// Whether every shard has begun the epoch of the last loss. Before that, the shards contradict each other.
    var agreesOnLosses: Bool { begun.min() ?? .zero >= oneHistory.lostIn.max() ?? .zero }

    /// A subscriber has received the first frame of an epoch. `lines` are all that it has now.
    func resubscribed(
        after part: NotificationBatch, with lines: [PaymentNotification], _ listener: FeedInterest, hasGaps: Bool
    ) {
        guard violation == nil, !isOutdated(part.shard) else { return }
        let difference = notifiedPayments.observed(
            lines, of: part.shard, to: listener, from: .zero, next: part.next, isExpired: hasGaps, isAfterLoss: true,
            replay)
        report(OneHistory.self, oneHistory.resubscribed(in: part.epoch, difference: difference))
    }
}
