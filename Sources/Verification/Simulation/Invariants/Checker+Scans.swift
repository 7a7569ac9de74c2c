import SuanpanClearingModel

// Checks that run once a second and at the end.
extension Checker {
    /// Runs about once in a simulated second. Checks the money of all shards, the whole states of one shard, the files
    /// of one node and the memory of every node.
    package func interval() {
        guard violation == nil else { return }
        let running = checkRunningNodes()
        if !shards.isEmpty { compareStates(of: shards[intervals % shards.count], running) }
        let present = tracks.compactMap { $0 }
        if !present.isEmpty { scan(present[intervals % present.count]) }
        for track in running { checkRepair(track) }
        intervals += 1
    }

    /// Runs at the end, after the liveness phase. Checks everything once more, and every acknowledged outcome.
    package func finished() {
        guard violation == nil else { return }
        isOver = true
        let running = checkRunningNodes()
        for shard in shards { compareStates(of: shard, running) }
        for track in tracks.compactMap({ $0 }) {
            track.log.forgetScan()
            scan(track)
        }
        report(RefusalIsFinal.self, refusalIsFinal.finished(replay, lostIn: shards.map(wentBackIn)))
        for id in realTimeOrder.ids where violation == nil { find(id, running) }
    }

    /// Checks the money of all shards and the memory of every node that runs. Returns these nodes.
    private func checkRunningNodes() -> [NodeTrack] {
        if agreesOnLosses { report(CreditConservation.self, creditConservation.balance(replay)) }
        let running = tracks.compactMap { $0?.engine == nil ? nil : $0 }
        for track in running {
            report(BoundedMemory.self, boundedMemory.holds(track.replica, track.engine!.inspectResources()))
            checkRuns(of: track)
        }
        return running
    }

    /// Credit streams that are not finished, for reports. When the cluster is at rest there are none: every debit
    /// was credited, and both shards know it.
    var creditsUnderWay: [String] {
        let clearing = shards.filter { !$0.isDirectory }
        return clearing.flatMap { source -> [String] in
            var list = replay.hasBatchedAll(source) ? [] : ["shard \(source) owes credits"]
            for destination in clearing {
                let (closed, applied, confirmed) = replay.stream(from: source, to: destination)
                guard closed != applied || closed != confirmed else { continue }
                list.append(
                    "credits from shard \(source) to \(destination): closed \(closed), applied \(applied), confirmed "
                        + "\(confirmed)")
            }
            return list
        }
    }

    /// Payments that await authorisation, for reports. When the cluster is at rest there are none.
    var reservationsLeft: [String] {
        shards.filter { !$0.isDirectory && replay.reservations(of: $0) > 0 }.map {
            "\(replay.reservations(of: $0)) payments are reserved in shard \($0)"
        }
    }

    /// Compares whole states of one shard. A replica that has applied every committed entry is compared with the model.
    /// Replicas are compared with each other at the newest applied index, now or when they reach it.
    private func compareStates(of shard: ShardID, _ running: [NodeTrack]) {
        let held = running.filter { !isAstray($0, in: shard) }.compactMap { track in
            track.engine?.applied(in: shard).map { (track: track, applied: $0) }
        }
        guard let newest = held.map(\.applied).max(), newest > .zero else { return }
        var isCompared = false
        for (track, applied) in held where applied == newest {
            guard let engine = track.engine, let hash = engine.stateHash(of: shard) else { continue }
            report(EqualStates.self, equalStates.whole(track.replica, shard, at: applied, hash: hash))
            guard !shard.isDirectory, !isCompared, applied == references[shard.position].committed,
                let state = engine.encodedState(of: shard)
            else { continue }
            isCompared = true
            report(LedgerModel.self, ledgerModel.whole(track.replica, shard, applied, state.bytes, replay))
            engine.forEachAvailable(in: shard) { participant, available in
                if mayOweNothing(participant, in: shard) {
                    report(PrefundedOnly.self, prefundedOnly.available(track.replica, participant, available))
                }
                let wasLowered = available < 0 && replay.wasLowered(participant, in: shard)
                report(
                    PositionLimits.self,
                    positionLimits.available(track.replica, shard, participant, available, wasLowered: wasLowered))
            }
        }
    }

    /// Reads a node's files with the audit's decoder. Somebody must have written every entry in them. If the files say
    /// that an entry is committed, it must be the entry that was committed.
    private func scan(_ track: NodeTrack) {
        track.files.refresh()
        let isReadable = track.log.scan(track.files) { shard, index, entry, isCommitted in
            guard violation == nil else { return }
            let known = tables[shard.position].find(index, entry.term)
            report(
                LogMatching.self,
                logMatching.found(entry, shard, index, on: track.replica, known: known, wasHarmed: track.wasDamaged))
            // Disks that were given up may commit more of a history that is lost.
            let isLeft = track.wasDamaged && entry.term.epoch < oneHistory.lostIn[shard.position]
            if isCommitted, !entry.isDamaged, !isLeft {
                report(
                    CommittedNeverChanges.self,
                    committedNeverChanges.found(
                        track.replica, shard, index, entry.term, reference: references[shard.position]))
            }
        }
        guard !track.wasDamaged else { return }
        let isUnreadable = !isReadable && track.last.contains { $0 != nil }
        report(
            DurableRecords.self,
            durableRecords.decoded(track.replica, fault: isUnreadable ? "no log can be read" : track.log.problem))
    }

    /// Queries every replica that has applied an acknowledged decision for the id's outcome.
    private func find(_ id: TransactionID, _ running: [NodeTrack]) {
        guard let known = realTimeOrder[id] else { return }
        // Perhaps no client knows how a reserved payment has ended.
        let end = known.outcome == .reserved ? replay.decision(of: id, in: known.shard) : nil
        var isKnown = false
        for track in running {
            guard let engine = track.engine, let group = track.last[known.shard.position], group.applied >= known.index,
                engine.applied(in: known.shard) ?? .zero >= known.index, !isAstray(track, in: known.shard)
            else { continue }
            isKnown = true
            // If ids share fingerprints, the index may have found another id.
            let hit = engine.indexHit(of: id, in: known.shard, files: track.files.disk.contents)
            if hit == nil, track.isDamaged || engine.missingRunRecords(of: known.shard) > 0 { continue }
            var outcome = known.outcome
            if let end, let applied = engine.applied(in: known.shard), applied >= end.index { outcome = end.outcome }
            report(
                AcknowledgedOutcomes.self,
                acknowledgedOutcomes.kept(
                    id, outcome, by: track.replica, indexed: collides && hit != nil ? outcome : hit?.outcome,
                    isExpired: hit == nil && engine.isExpired(id, in: known.shard)))
        }
        if !isKnown { acknowledgedOutcomes.nobodyKnows() }
    }
}
