import SuanpanClearingModel
import SuanpanWire

// Checks requests of clients and their replies.
extension Checker {
    /// A client sends an instruction. This includes altered payments and ids of other clients.
    package func sent(_ instruction: Instruction) {
        realTimeOrder.sent(instruction.id, to: topology.slots.route(instruction.id))
        refusalIsFinal.sent(instruction.id)
        timeoutsRun.sent(instruction.id, at: now)
    }

    /// A client has learned that its instruction is refused: it was not decided, and never will be.
    ///
    /// - Parameter isCollision: the refusal rests on another id in the log, so a loss of that history undoes it.
    package func refused(_ instruction: Instruction, isCollision: Bool = false) {
        let shard = topology.slots.route(instruction.id)
        guard violation == nil, !isOutdated(shard) else { return }
        let epoch = isCollision ? replyEpoch : nil
        report(RefusalIsFinal.self, refusalIsFinal.refused(instruction.id, shard, byHistoryOf: epoch, replay))
    }

    /// A client has learned that the records of the id's day are deleted.
    package func expired(_ instruction: Instruction) {
        let shard = topology.slots.route(instruction.id)
        guard violation == nil, !isOutdated(shard) else { return }
        if givenUpOutcome(of: instruction.id) != nil { return }
        report(AcknowledgedOutcomes.self, acknowledgedOutcomes.expired(instruction.id, shard, replay))
    }

    /// The outcome of an id whose record the operators may have given up. A reply about it needs no position.
    private func givenUpOutcome(of id: TransactionID) -> Outcome? {
        let shard = topology.slots.route(id)
        guard let last = oneHistory.givenUpThrough[shard], let found = replay.decision(of: id, in: shard) else {
            return nil
        }
        return found.index <= last ? found.outcome : nil
    }

    /// Whether a reply has the right outcome, and lacks its position because the record was given up.
    private func isFromIndex(_ decision: Decision, of id: TransactionID) -> Bool {
        guard decision.index == 0, oneHistory.givenUpThrough[decision.shard] != nil else { return false }
        // The payment may have ended since.
        if decision.outcome == .reserved { return replay.decision(of: id, in: decision.shard) != nil }
        return givenUpOutcome(of: id).map { $0 == decision.outcome || decision.status == .expired } ?? false
    }

    /// A client got a reply to its instruction.
    ///
    /// - Parameter client: its certificate; `nil` = it may see everything.
    package func decided(_ instruction: Instruction, _ decision: Decision, for client: Authority? = nil) {
        let shard = topology.slots.route(instruction.id)
        guard violation == nil, !isOutdated(shard) else { return }
        if let client {
            report(OnlyPartiesLearn.self, onlyPartiesLearn.answered(instruction, decision, to: client, replay))
            // A third party learns what the log would say of an unknown id.
            let isUnknown = decision.outcome == .notReserved || decision.outcome == .dayClosed
            if isUnknown, OnlyPartiesLearn.isStranger(client, to: instruction.id, shard, replay) { return }
            if isUnknown, OnlyPartiesLearn.missesBill(instruction, shard, replay) { return }
        }
        if decision.status == .duplicate, isFromIndex(decision, of: instruction.id) { return }
        let committed = references[shard.position].committed
        report(
            AcknowledgedOutcomes.self,
            acknowledgedOutcomes.answered(instruction, decision, shard, committed: committed, replay))
        let isOwn = decision.status == .decided
        guard violation == nil, isOwn || decision.status == .duplicate || decision.status == .idConflict else { return }
        report(RealTimeOrder.self, realTimeOrder.observed(instruction.id, decision, shard, isOwn: isOwn, at: now))
    }

    /// A query was answered. `decision` is `nil` if the id is unknown.
    package func queried(_ id: TransactionID, _ decision: Decision?, sentAt: MonotonicTime) {
        let shard = topology.slots.route(id)
        guard violation == nil, !isOutdated(shard) else { return }
        guard let decision, decision.status != .notFound else {
            return report(RealTimeOrder.self, realTimeOrder.found(nil, of: id, shard, sentAt: sentAt))
        }
        if isFromIndex(decision, of: id) { return }
        let committed = references[shard.position].committed
        report(
            AcknowledgedOutcomes.self, acknowledgedOutcomes.queried(id, decision, shard, committed: committed, replay))
        guard violation == nil, decision.status != .expired else { return }
        if decision.outcome == .reserved {
            report(RealTimeOrder.self, realTimeOrder.found(.reserved, of: id, shard, sentAt: sentAt))
        }
        report(RealTimeOrder.self, realTimeOrder.observed(id, decision, shard, isOwn: false, at: now))
    }

    /// A fetch was answered. For a party it is a query too.
    package func fetched(_ id: TransactionID, _ reply: FetchReply, by client: Authority, sentAt: MonotonicTime) {
        guard violation == nil, !isOutdated(topology.slots.route(id)) else { return }
        report(OnlyPartiesLearn.self, onlyPartiesLearn.fetched(id, reply, by: client, replay))
        let isStranger = OnlyPartiesLearn.isStranger(client, to: id, topology.slots.route(id), replay)
        if reply.decision.status != .notFound || !isStranger { queried(id, reply.decision, sentAt: sentAt) }
    }

    /// A subscriber has received every event of its filter, from the ordinal `from` up to `next`.
    ///
    /// - Parameter isExpired: whether payments of forgotten days may be missing.
    package func observed(
        _ lines: [PaymentNotification], of shard: ShardID, to listener: FeedInterest, from: Ordinal, next: Ordinal,
        isExpired: Bool
    ) {
        guard violation == nil, !isOutdated(shard) else { return }
        report(
            NotifiedPayments.self,
            notifiedPayments.observed(
                lines, of: shard, to: listener, from: from, next: next, isExpired: isExpired,
                givenUpThrough: oneHistory.givenUpThrough[shard], replay))
    }

    /// The newest entry of a shard that any client has observed.
    package func observed(of shard: ShardID) -> LogIndex { realTimeOrder.observed(of: shard) }

    /// A client got a participant's position.
    ///
    /// - Parameter after: the value of `observed(of:)` for the participant's home shard when the request was sent.
    package func positionRead(_ participant: ParticipantID, _ reply: PositionReply, after: LogIndex) {
        let shard = topology.slots.home(of: participant)
        guard violation == nil, !isOutdated(shard) else { return }
        guard reply.shard == shard, reply.participant == participant else {
            return report(
                AcknowledgedOutcomes.self,
                "the position of participant \(participant) was reported by shard \(reply.shard) for "
                    + "\(reply.participant)"
            )
        }
        let committed = references[shard.position].committed
        report(
            RealTimeOrder.self,
            realTimeOrder.position(participant, shard, at: reply.applied, after: after, committed: committed))
        guard reply.applied == committed else { return }
        report(LedgerModel.self, ledgerModel.observed(reply, model: replay.position(of: participant, in: shard)))
    }
}
