import ClearingModel
import Ledger
import Raft

// Checks that run after each turn of a node.
extension Checker {
    /// A turn of the node has ended, including `endIteration`. None of its effects has been carried out yet.
    ///
    /// The cost depends on what has changed. For an unchanged group only a stamp is compared.
    public func turned(_ node: NodeID, engine: any EngineView) {
        guard violation == nil, let track = track(node), track.engine != nil else { return }
        for place in 0..<engine.inspectedGroups {
            let stamp = engine.inspectionStamp(place)
            if track.stamps[place] == stamp { continue }
            track.stamps[place] = stamp
            let now = engine.inspectGroup(place)
            let before = track.last[now.shard.position]
            if let before, before == now { continue }
            look(GroupTurn(track: track, engine: engine, now: now, before: before))
            track.last[now.shard.position] = now
            if violation != nil { return }
        }
    }

    private func look(_ turn: GroupTurn) {
        let (track, now, before, shard) = (turn.track, turn.now, turn.before, turn.shard.position)
        report(IndexOrder.self, indexOrder.turned(turn))
        report(RecoveryHasCause.self, recoveryHasCause.turned(turn, isNew: track.isNew(turn)))
        if track.wasDamaged, !now.raft.fence.isEmpty { track.isDamaged = true }
        if let before {
            report(NothingGoesBack.self, nothingGoesBack.turned(turn, before: before))
        } else {
            report(KeptOverRestarts.self, keptOverRestarts.started(turn, held: heldCommitted(of: now.shard, track)))
            report(NothingGoesBack.self, nothingGoesBack.started(turn, durable: track.durableVotes[shard].term))
            // After the settlement of its doubt this replica may contradict its forgotten vote. `ElectionSafety` and
            // `LeaderCompleteness` check that the forgotten vote was worthless by then.
            if track.isDamaged, now.raft.fence.contains(.noVote) { track.forgetVote(of: now) }
        }
        if before == nil || before!.raft.term != now.raft.term || before!.raft.vote != now.raft.vote {
            report(VoteOnce.self, voteOnce.turned(turn, known: &track.votes[shard]))
        }
        guard violation == nil else { return }
        let reaches = max(now.raft.commit, now.commit)
        if reaches > references[shard].committed { commit(through: reaches, turn) }
        guard violation == nil else { return }
        if now.raft.role == .leader {
            report(MembershipAfterCommit.self, membershipAfterCommit.leads(turn))
            lead(turn)
        }
        if before?.raft.membershipIndex != now.raft.membershipIndex { changeMembership(turn) }
        report(
            CommittedNeverChanges.self,
            committedNeverChanges.learned(turn, after: before?.commit ?? now.raft.start, reference: references[shard]))
        if before?.applied != now.applied || before?.runningHash != now.runningHash { applied(turn) }
    }

    private func lead(_ turn: GroupTurn) {
        if let before = turn.before?.raft, before.role == .leader, before.term == turn.raft.term {
            if before.lastIndex == turn.raft.lastIndex, before.lastTerm == turn.raft.lastTerm { return }
            return report(LeaderAppendOnly.self, leaderAppendOnly.leads(turn, before: before))
        }
        report(ElectionSafety.self, electionSafety.elected(turn))
        report(ElectedByQuorum.self, electedByQuorum.elected(turn, ballot: { self.ballot(of: $0, for: turn) }))
        let reference = references[turn.shard.position]
        report(LeaderCompleteness.self, leaderCompleteness.elected(turn, reference: reference))
    }

    private func changeMembership(_ turn: GroupTurn) {
        let (raft, before, shard) = (turn.raft, turn.before?.raft, turn.shard.position)
        if let known = turn.track.memberships[shard], raft.role == .leader, raft.membershipIndex > known.index,
            before?.term == raft.term, before?.role == .leader, turn.term(at: raft.membershipIndex) == raft.term
        {
            report(MembershipSteps.self, membershipSteps.proposed(turn, before: known))
        }
        turn.track.memberships[shard] = (raft.membershipIndex, turn.membership)
    }

    /// This replica is the first one that regards these entries as committed. They become the reference, and the model
    /// applies them.
    private func commit(through index: LogIndex, _ turn: GroupTurn) {
        let (shard, replica) = (turn.shard, turn.replica)
        while references[shard.position].committed < index {
            let next = references[shard.position].committed.next
            guard let term = turn.term(at: next) else {
                return report(
                    StateMachineSafety.self,
                    "shard \(shard): \(replica) has a state up to entry \(index), of which nobody was seen to commit "
                        + "\(next)")
            }
            guard let entry = tables[shard.position].find(next, term) else {
                return report(
                    CommittedOnQuorum.self,
                    "shard \(shard): \(replica) takes entry \(next) of term \(term) for committed, which no disk was "
                        + "given")
            }
            if entry.kind == EntryKind.data.rawValue {
                let ordinal = shard.isDirectory ? .zero : replay.nextOrdinal(of: shard)
                replay.apply(entry.payload, shard: shard, index: next, term: term)
                report(LedgerModel.self, replay.problem)
                if !shard.isDirectory { lookAtRecords(of: shard, from: ordinal) }
                if !shard.isDirectory { lookAtTime(of: entry.payload, shard, term) }
            }
            references[shard.position].append(
                ReferenceLog.Entry(term: term, committedIn: turn.raft.term, modelHash: replay.runningHash(of: shard)))
        }
        let term = references[shard.position][index].term
        let earlier = index < turn.raft.membershipIndex ? turn.track.memberships[shard.position]?.membership : nil
        if turn.raft.role == .leader { report(CommitsOwnTerm.self, commitsOwnTerm.committed(turn, index, term)) }
        report(
            CommittedOnQuorum.self,
            committedOnQuorum.committed(
                turn, index, term, earlier: earlier, holding: { self.holding($0, shard, index, term) }))
    }

    private func lookAtTime(of payload: UnsafeRawBufferPointer, _ shard: ShardID, _ term: Term) {
        guard violation == nil, let header = EntryHeader.peek(payload) else { return }
        let ids = (0..<header.recordCount).map {
            payload.loadUnaligned(fromByteOffset: EntryHeader.recordOffset($0), as: Instruction.self).id
        }
        report(TimeoutsRun.self, timeoutsRun.committed(header, ids: ids, shard: shard, term: term, at: now))
    }

    private func applied(_ turn: GroupTurn) {
        let (now, shard) = (turn.now, turn.shard.position)
        report(StateMachineSafety.self, stateMachineSafety.applied(turn, reference: references[shard]))
        guard violation == nil, now.applied > .zero else { return }
        if !now.shard.isDirectory {
            report(EqualStates.self, equalStates.applied(turn, reference: &references[shard]))
            report(LedgerModel.self, ledgerModel.applied(turn, reference: references[shard]))
            if turn.before?.runningHash != now.runningHash {
                compareStreams(turn)
                compareReports(turn)
            }
        }
        if equalStates.wantsWhole(now.shard, at: now.applied), let hash = turn.engine.stateHash(of: now.shard) {
            report(EqualStates.self, equalStates.whole(turn.replica, now.shard, at: now.applied, hash: hash))
        }
    }

    private func compareStreams(_ turn: GroupTurn) {
        let shard = turn.shard
        turn.engine.forEachStream(of: shard) { other, now in
            let before = turn.track.streams[shard.position][other.position]
            guard now != before else { return }
            turn.track.streams[shard.position][other.position] = now
            if now.applied != before.applied {
                let model = replay.stream(from: other, to: shard)
                report(
                    CreditStreamOrder.self,
                    creditStreamOrder.incoming(turn, from: other, before: before, now: now.applied, model: model))
            }
            if now.closed != before.closed || now.confirmed != before.confirmed {
                let model = replay.stream(from: shard, to: other)
                report(
                    CreditStreamOrder.self,
                    creditStreamOrder.outgoing(turn, to: other, before: before, now: now, model: model))
            }
        }
    }
}
