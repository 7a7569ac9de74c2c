import SuanpanAudit
import SuanpanClearingModel

/// Compares every reply to a client with the committed log and with the model's decision.
struct AcknowledgedOutcomes: Invariant {
    static let rule =
        "every id has one final outcome for ever, perhaps after it was reserved, and every acknowledged outcome is in "
        + "the committed log"
    private(set) var tally = Tally()
    private(set) var decided: UInt64 = 0

    /// Checks the reply to a submitted instruction.
    mutating func answered(
        _ instruction: Instruction, _ decision: Decision, _ shard: ShardID, committed: LogIndex, _ replay: LiveReplay
    ) -> String? {
        tally.checks += 1
        if decision.status == .decided { decided += 1 }
        return Self.fault(instruction, decision, shard, committed, replay).map {
            "\(instruction.id) was answered \(Self.text(decision)), and \($0)"
        }
    }

    private static func text(_ decision: Decision) -> String {
        "\(decision.status.map { "\($0)" } ?? "answer \(decision.statusCode)"), "
            + "\(decision.outcome?.name ?? "outcome \(decision.outcomeCode)"), entry \(decision.index), slot "
            + "\(decision.slot) of shard \(decision.shard)"
    }

    private static func fault(
        _ instruction: Instruction, _ decision: Decision, _ shard: ShardID, _ committed: LogIndex, _ replay: LiveReplay
    ) -> String? {
        guard decision.shard == shard else { return "shard \(shard) decides this id" }
        guard let outcome = decision.outcome, let answer = decision.status else { return "a code is not known" }
        if instruction.kind == .queryOrVoid, outcome == .reserved { return "the reply to a void must be final" }
        let stored = { replay.instruction(of: shard, at: LogIndex(decision.index), slot: Int(decision.slot)) }
        switch answer {
        case .decided:
            let (record, fault) = place(instruction.id, decision, shard, committed, replay)
            guard let record else { return fault }
            guard let found = record.outcome else { return "another record had decided the id before" }
            guard found == outcome else { return "the model decides \(found.name)" }
            // This reply is final. So the id must not have another outcome from the time when its day was open.
            if outcome == .dayClosed, let earlier = replay.decision(of: instruction.id, in: shard) {
                return earlier.text
            }
            return stored() == instruction ? nil : "the record there has another body"
        case .duplicate, .idConflict:
            if let fault = difference(instruction.id, decision, shard, committed, replay) { return fault }
            guard let original = stored() else { return "the original cannot be read" }
            let isSame =
                original.kind == .queryOrVoid || instruction.kind == .queryOrVoid
                || haveSameBody(original, instruction)
                || instruction.kind == .inquiry && instruction.isSatisfied(by: original)
            return isSame == (answer == .duplicate) ? nil : "the original has \(isSame ? "the same" : "another") body"
        case .chooseAnotherSequence: return replay.decision(of: instruction.id, in: shard).map(\.text)
        case .expired: return expired(instruction.id, shard, replay)
        case .notFound, .needsDuplicateCheck: return "that answers no instruction"
        }
    }

    /// Whether two records are equal without their acts, timeouts and reasons, as a payment and its authorisation
    /// responses are. Of a signing and the bank's approval, only the approval has an agreement number.
    private static func haveSameBody(_ one: Instruction, _ other: Instruction) -> Bool {
        var one = withoutAct(one)
        let other = withoutAct(other)
        if one.kind == .sign, one.agreement == 0 || other.agreement == 0 { one.agreement = other.agreement }
        return one == other
    }

    private static func withoutAct(_ record: Instruction) -> Instruction {
        var body = record.with(.payment)
        body.timeoutOrReason = 0
        return body
    }

    /// Finds the record at the position that the reply names. Returns a problem if it is not committed or does not
    /// match.
    private static func place(
        _ id: TransactionID, _ decision: Decision, _ shard: ShardID, _ committed: LogIndex, _ replay: LiveReplay
    ) -> (record: ReplayedRecord?, fault: String?) {
        let index = LogIndex(decision.index)
        guard index <= committed else { return (nil, "only entries up to \(committed) are committed") }
        guard let record = replay.record(of: shard, at: index, slot: Int(decision.slot)) else {
            return (nil, "there is no such record")
        }
        guard record.id == id else { return (nil, "the record there is \(record.id)") }
        guard record.ledgerTime == decision.ledgerTime, record.window == decision.window.rawValue else {
            return (nil, "the entry has ledger time \(record.ledgerTime) and window \(record.window)")
        }
        return (record, nil)
    }

    /// Compares the reply with the id's decision in the log, which an earlier record may have caused. A reserved
    /// payment may have ended since the reply.
    private static func difference(
        _ id: TransactionID, _ decision: Decision, _ shard: ShardID, _ committed: LogIndex, _ replay: LiveReplay
    ) -> String? {
        guard let found = replay.decision(of: id, in: shard) else { return "nothing decided it before" }
        if decision.outcome == .reserved {
            let (record, fault) = place(id, decision, shard, committed, replay)
            return fault ?? (record?.outcome == .reserved ? nil : "the record there did not reserve it")
        }
        guard found.index == LogIndex(decision.index), found.slot == Int(decision.slot),
            found.outcome == decision.outcome
        else { return found.text }
        return place(id, decision, shard, committed, replay).fault
    }

    /// `expired` says nothing about the outcome. But it must not be the reply while the id's day is open.
    private static func expired(_ id: TransactionID, _ shard: ShardID, _ replay: LiveReplay) -> String? {
        replay.openDays(of: shard).contains(id.day) ? "its day is open" : nil
    }

    /// Checks the reply to a query that found the id.
    mutating func queried(
        _ id: TransactionID, _ decision: Decision, _ shard: ShardID, committed: LogIndex, _ replay: LiveReplay
    ) -> String? {
        tally.checks += 1
        let fault: String? =
            switch decision.status {
            case .expired: Self.expired(id, shard, replay)
            case .decided, .duplicate: Self.difference(id, decision, shard, committed, replay)
            default: "that answers no query"
            }
        return fault.map { "a query of \(id) was answered \(Self.text(decision)), and \($0)" }
    }

    /// Checks a reply that the records of the id's day are deleted.
    mutating func expired(_ id: TransactionID, _ shard: ShardID, _ replay: LiveReplay) -> String? {
        tally.checks += 1
        return Self.expired(id, shard, replay).map { "\(id) was called expired, and \($0)" }
    }

    /// At the end of a run, checks what a replica's index has for an acknowledged id.
    mutating func kept(
        _ id: TransactionID, _ outcome: Outcome, by replica: ReplicaID, indexed: Outcome?, isExpired: Bool
    ) -> String? {
        tally.checks += 1
        if indexed == outcome { return nil }
        // The index of this day was deleted, as intended.
        if indexed == nil, isExpired { return nil }
        return "\(id) was acknowledged as \(outcome.name); at the end \(replica) has "
            + (indexed.map { "\($0.name)" } ?? "no outcome of it")
    }

    /// At the end of a run, no replica was left that could know the id.
    mutating func nobodyKnows() { tally.unknown += 1 }
}

extension ReplayedDecision {
    var text: String { "the log decides \(outcome.name) in entry \(index), slot \(slot)" }
}
