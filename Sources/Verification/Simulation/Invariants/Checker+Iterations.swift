import SuanpanClearingModel
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

// Checks that run after each iteration of a node.
extension Checker {
    /// A loop iteration of the node has ended, including `endIteration`. None of its effects has been carried out yet.
    ///
    /// The cost depends on what has changed. For an unchanged group only a stamp is compared.
    package func turned(_ node: NodeID, engine: any EngineView) {
        guard violation == nil, let track = track(node), track.engine != nil else { return }
        if engine.mapNumber != track.mapNumber { follow(engine.map, track) }
        if engine.inspectedGroups != track.places.count { track.regroup(engine) }
        for place in track.places.indices {
            let stamp = engine.inspectionStamp(place)
            if track.stamps[place] == stamp { continue }
            track.stamps[place] = stamp
            let now = engine.inspectGroup(place)
            if now.shard != track.places[place] {
                track.regroup(engine)
                return turned(node, engine: engine)
            }
            // A replica may be removed and wake again between two iterations.
            if now.raft.fence.contains(.noState), track.last[now.shard.position]?.raft.fence.contains(.noState) == false
            {
                track.sleep(now.shard)
            }
            let before = track.last[now.shard.position]
            if let before, before == now { continue }
            let iteration = GroupIteration(track: track, engine: engine, now: now, before: before)
            followLoss(iteration)
            guard !isAstray(now, engine) else {
                track.forgetGroup(now.shard.position)
                continue
            }
            look(iteration)
            track.last[now.shard.position] = now
            if violation != nil { return }
        }
    }

    private func look(_ iteration: GroupIteration) {
        let track = iteration.track
        let now = iteration.now
        let before = iteration.before
        let shard = iteration.shard.position
        report(IndexOrder.self, indexOrder.turned(iteration))
        if before == nil { report(ElectionSafety.self, electionSafety.woke(iteration)) }
        let isNew = track.isNew(iteration)
        let votes = members[shard].isVoter(track.replica)
        report(RecoveryHasCause.self, recoveryHasCause.turned(iteration, isNew: isNew, votes: votes))
        if track.wasDamaged, !now.raft.fence.isEmpty { track.isDamaged = true }
        if let before {
            report(NothingGoesBack.self, nothingGoesBack.turned(iteration, before: before))
        } else {
            let held = track.committedBeforeLoss.removeValue(forKey: now.shard) ?? heldCommitted(of: now.shard, track)
            report(KeptOverRestarts.self, keptOverRestarts.started(iteration, held: held))
            report(NothingGoesBack.self, nothingGoesBack.started(iteration, durable: track.durableVotes[shard].term))
            // After its recovery grant this replica may contradict its forgotten vote. `ElectionSafety` and
            // `LeaderCompleteness` check that the forgotten vote was worthless by then.
            if track.isDamaged, now.raft.fence.contains(.noVote) { track.forgetVote(of: now) }
        }
        if before == nil || before!.raft.term != now.raft.term || before!.raft.vote != now.raft.vote {
            report(VoteOnce.self, voteOnce.turned(iteration, known: &track.votes[shard]))
        }
        guard violation == nil else { return }
        let reaches = max(now.raft.commit, now.commit)
        if reaches > references[shard].committed { commit(through: reaches, iteration) }
        guard violation == nil else { return }
        if now.raft.role == .leader {
            report(MembershipAfterCommit.self, membershipAfterCommit.leads(iteration))
            lead(iteration)
        }
        if before?.raft.membershipIndex != now.raft.membershipIndex { changeMembership(iteration) }
        report(
            CommittedNeverChanges.self,
            committedNeverChanges.learned(
                iteration, after: before?.commit ?? now.raft.start, reference: references[shard]))
        if before?.applied != now.applied || before?.runningHash != now.runningHash { applied(iteration) }
    }

    private func lead(_ iteration: GroupIteration) {
        if let before = iteration.before?.raft, before.role == .leader, before.term == iteration.raft.term {
            if before.lastIndex == iteration.raft.lastIndex, before.lastTerm == iteration.raft.lastTerm { return }
            return report(LeaderAppendOnly.self, leaderAppendOnly.leads(iteration, before: before))
        }
        report(ElectionSafety.self, electionSafety.elected(iteration))
        report(
            ElectedByQuorum.self, electedByQuorum.elected(iteration, ballot: { self.ballot(of: $0, for: iteration) }))
        // The first leader of a lost shard may lack entries. `OneHistory` says which ones.
        guard iteration.engine.map.lostIn(iteration.shard) <= oneHistory.lostIn[iteration.shard.position] else {
            return
        }
        let reference = references[iteration.shard.position]
        report(LeaderCompleteness.self, leaderCompleteness.elected(iteration, reference: reference))
    }

    private func changeMembership(_ iteration: GroupIteration) {
        let raft = iteration.raft
        let before = iteration.before?.raft
        let shard = iteration.shard.position
        if let known = iteration.track.memberships[shard], raft.role == .leader, raft.membershipIndex > known.index,
            before?.term == raft.term, before?.role == .leader, iteration.term(at: raft.membershipIndex) == raft.term
        {
            report(MembershipSteps.self, membershipSteps.proposed(iteration, before: known))
            checkMove(iteration, before: known.membership)
        }
        iteration.track.memberships[shard] = (raft.membershipIndex, iteration.membership)
    }

    /// This replica is the first one that regards these entries as committed. They become the reference, and the model
    /// applies them.
    private func commit(through index: LogIndex, _ iteration: GroupIteration) {
        let shard = iteration.shard
        let replica = iteration.replica
        while references[shard.position].committed < index {
            let next = references[shard.position].committed.next
            guard let term = iteration.term(at: next) else {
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
                commits.append((shard, next))
                if term.epoch > begun[shard.position] { begin(term.epoch, in: shard) }
                if agreesOnLosses { report(LedgerModel.self, replay.problem) }
                if shard.isDirectory { directoryChanged(isLoss: false) }
                if !shard.isDirectory { checkRecords(of: shard, from: ordinal) }
                if !shard.isDirectory { checkTime(of: entry.payload, shard, term) }
            }
            if entry.kind == EntryKind.configuration.rawValue,
                let membership = try? Membership(decoding: Slab(copying: entry.payload))
            {
                members[shard.position] = membership
            }
            references[shard.position].append(
                ReferenceLog.Entry(
                    term: term, committedIn: iteration.raft.term, modelHash: replay.runningHash(of: shard)))
        }
        let term = references[shard.position][index].term
        proposedMemberships[shard.position].removeAll { $0.index <= index || $0.term < term }
        let earlier =
            index < iteration.raft.membershipIndex ? iteration.track.memberships[shard.position]?.membership : nil
        if iteration.raft.role == .leader {
            report(CommitsOwnTerm.self, commitsOwnTerm.committed(iteration, index, term))
        }
        report(
            CommittedOnQuorum.self,
            committedOnQuorum.committed(
                iteration, index, term, earlier: earlier, holding: { self.holding($0, shard, index, term) }))
    }

    private func checkTime(of payload: UnsafeRawBufferPointer, _ shard: ShardID, _ term: Term) {
        guard violation == nil, let header = EntryHeader.peek(payload) else { return }
        let ids = (0..<header.recordCount).map {
            payload.loadUnaligned(fromByteOffset: EntryHeader.recordOffset($0), as: Instruction.self).id
        }
        report(TimeoutsRun.self, timeoutsRun.committed(header, ids: ids, shard: shard, term: term, at: now))
    }

    private func applied(_ iteration: GroupIteration) {
        let now = iteration.now
        let shard = iteration.shard.position
        report(StateMachineSafety.self, stateMachineSafety.applied(iteration, reference: references[shard]))
        guard violation == nil, now.applied > .zero else { return }
        if !now.shard.isDirectory {
            report(EqualStates.self, equalStates.applied(iteration, reference: &references[shard]))
            report(LedgerModel.self, ledgerModel.applied(iteration, reference: references[shard]))
            if iteration.before?.runningHash != now.runningHash {
                compareStreams(iteration)
                compareReports(iteration)
            }
        }
        if equalStates.wantsWhole(now.shard, at: now.applied), let hash = iteration.engine.stateHash(of: now.shard) {
            report(EqualStates.self, equalStates.whole(iteration.replica, now.shard, at: now.applied, hash: hash))
        }
    }

    private func compareStreams(_ iteration: GroupIteration) {
        let shard = iteration.shard
        iteration.engine.forEachStream(of: shard) { other, now in
            let before = iteration.track.streams[shard.position][other.position]
            guard now != before else { return }
            iteration.track.streams[shard.position][other.position] = now
            // Batches of an epoch before a loss may be known at one end only.
            let lostIn = max(oneHistory.lostIn[shard.position], oneHistory.lostIn[other.position])
            if now.applied != before.applied, now.applied.number.epoch >= lostIn {
                let model = replay.stream(from: other, to: shard)
                report(
                    CreditStreamOrder.self,
                    creditStreamOrder.incoming(iteration, from: other, before: before, now: now.applied, model: model))
            }
            if now.closed != before.closed || now.confirmed != before.confirmed, now.closed.epoch >= lostIn {
                let model = replay.stream(from: shard, to: other)
                report(
                    CreditStreamOrder.self,
                    creditStreamOrder.outgoing(iteration, to: other, before: before, now: now, model: model))
            }
        }
    }
}
