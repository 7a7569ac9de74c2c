import SuanpanClearingModel
import SuanpanRaft

/// Checks each change of members when its leader proposes it. A learner may vote without the old entries only if the
/// shard lacks a voter, or if the voter that goes has been silent for `deadAfter`.
struct KeptEntries: Invariant {
    static let rule =
        "no move lowers the copies of a kept entry below the replicas wanted "
        + "(docs/internals/consensus.md#the-cluster-map)"
    private(set) var tally = Tally()

    /// `learner` becomes a voter, and `leaver` will go for it.
    mutating func promoted(_ learner: NodeTrack, for leaver: NodeTrack, _ iteration: GroupIteration) -> String? {
        let shard = iteration.shard
        guard let first = iteration.engine.firstKeptEntry(of: shard) else { return nil }
        if learner.wasDamaged || leaver.wasDamaged {
            tally.unknown += 1
            return nil
        }
        tally.checks += 1
        let place = "shard \(shard): \(learner.replica) is promoted in place of \(leaver.replica)"
        // Without its sorted runs, a replica cannot find the kept entries. After a restart it may lack some during log
        // replay.
        if let engine = learner.engine, engine.missingRunRecords(of: shard) > 0,
            engine.applied(in: shard) ?? .zero >= iteration.before?.raft.membershipIndex ?? .zero,
            leaver.engine?.missingRunRecords(of: shard) == 0
        {
            return "\(place), and lacks the sorted runs of \(engine.missingRunRecords(of: shard)) ordinals"
        }
        // Raft itself brings the entries after the start of the learner's log.
        var index = learner.log.start(of: shard)
        while index >= first, index > .zero {
            if !learner.wasGiven(index, of: shard), leaver.log.entry(of: shard, at: index) != nil {
                return "\(place), and was never given entry \(index). Entries are kept from \(first) on"
            }
            index = index.previous
        }
        return nil
    }

    /// A voter is removed although its disk was not replaced.
    mutating func removed(_ voter: ReplicaID, wanted: Int, _ iteration: GroupIteration) -> String? {
        tally.checks += 1
        if iteration.membership.voters.count >= wanted { return nil }
        return "shard \(iteration.shard): \(iteration.replica) removes \(voter), which leaves \(iteration.membership) "
            + "of \(wanted) replicas"
    }
}

extension Checker {
    /// A leader has proposed another membership.
    func checkMove(_ iteration: GroupIteration, before: Membership) {
        report(MapConverges.self, mapConverges.proposed(iteration))
        let map = iteration.engine.map
        let after = iteration.membership
        let wanted = map.wanted(iteration.shard)
        if let gone = before.voters.first(where: { !after.isVoter($0) }),
            gone.incarnation >= self.map.incarnation(of: gone.node)
        {
            report(KeptEntries.self, keptEntries.removed(gone, wanted: wanted.count, iteration))
        }
        guard after.voters.count > wanted.count,
            let learner = after.voters.first(where: { !before.isVoter($0) }).flatMap(track)
        else { return }
        // The leader's clock may be a tenth too fast.
        let silence = MonotonicTime.Span(nanoseconds: map.deadAfter.nanoseconds / 10 * 8)
        let leavers = before.voters.filter { !wanted.contains($0.node) }.compactMap(track)
        func isLive(_ leaver: NodeTrack) -> Bool {
            leaver === iteration.track || iteration.track.heardAt[leaver.replica].map { now - $0 < silence } ?? false
        }
        guard let leaver = leavers.first, leavers.allSatisfy(isLive) else { return }
        report(KeptEntries.self, keptEntries.promoted(learner, for: leaver, iteration))
    }

    /// Bytes of another node's process have reached a node.
    func heard(_ sender: NodeID, by node: NodeID) {
        guard let sender = track(sender), sender.engine != nil else { return }
        track(node)?.heardAt[sender.replica] = now
    }
}
