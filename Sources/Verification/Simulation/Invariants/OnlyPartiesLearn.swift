import SuanpanAudit
import SuanpanClearingModel
import SuanpanWire

/// Compares each reply with the certificate of the client that gets it.
struct OnlyPartiesLearn: Invariant {
    static let rule =
        "only debtor, creditor and instructing participant learn an outcome, and a fetch returns the record in the log "
        + "to exactly those who may read it"
    private(set) var tally = Tally()

    /// Whether the client is no party of the record that has decided this id last.
    static func isStranger(_ client: Authority, to id: TransactionID, _ shard: ShardID, _ replay: LiveReplay) -> Bool {
        guard !client.maySee(id), let last = replay.decision(of: id, in: shard) else { return false }
        return !isCreditor(client, replay.instruction(of: shard, at: last.index, slot: last.slot))
    }

    /// Whether this is an inquiry, and the record that has decided its id last does not pay the bill that it names.
    static func missesBill(_ sent: Instruction, _ shard: ShardID, _ replay: LiveReplay) -> Bool {
        guard sent.kind == .inquiry, let last = replay.decision(of: sent.id, in: shard),
            let record = replay.instruction(of: shard, at: last.index, slot: last.slot)
        else { return false }
        return record.bill != sent.relatedID || record.acceptBy != sent.acceptBy
    }

    private static func isCreditor(_ client: Authority, _ record: Instruction?) -> Bool {
        record.map { client.mayInstruct($0.creditor) } ?? false
    }

    /// A reply names a position in the log. The record there is the client's own, or one that pays it.
    mutating func answered(
        _ sent: Instruction, _ decision: Decision, to client: Authority, _ replay: LiveReplay
    ) -> String? {
        guard !client.maySee(sent.id) else { return nil }
        tally.checks += 1
        let named = replay.instruction(of: decision.shard, at: LogIndex(decision.index), slot: Int(decision.slot))
        // Whoever inquires learns that an id is void. That record has nothing but the id.
        if sent.kind == .inquiry, named == .queryOrVoid(sent.id) { return nil }
        if decision.status == .decided ? named == sent : Self.isCreditor(client, named) { return nil }
        return "\(client.participants) answered \(sent.id), and learned of entry \(decision.index), slot "
            + "\(decision.slot) of shard \(decision.shard)"
    }

    /// `AcknowledgedOutcomes` checks that the reply names the right position.
    mutating func fetched(_ id: TransactionID, _ reply: FetchReply, by client: Authority, _ replay: LiveReplay)
        -> String?
    {
        tally.checks += 1
        let decision = reply.decision
        let what = "\(client.participants.prefix(3)) fetched \(id)"
        guard decision.status == .decided else {
            let isBlank =
                decision.outcome == .unsupported && decision.index == 0 && decision.slot == 0
                && decision.ledgerTime == .zero
            return isBlank && reply.payment == nil ? nil : "\(what), and got traces of a record that was not found"
        }
        let record = replay.instruction(of: decision.shard, at: LogIndex(decision.index), slot: Int(decision.slot))
        guard client.maySee(id) || Self.isCreditor(client, record) else { return "\(what), and is no party" }
        let wasRequested =
            record?.authorisedBy == .creditor && (decision.outcome == .reserved || record?.act?.isEnd == true)
        let wasTold = record?.kind == .notice && decision.outcome == .noted
        let mayRead = client.maySee(id) || decision.outcome == .accepted || wasRequested || wasTold
        if reply.payment == (mayRead ? record : nil) { return nil }
        return what + (mayRead ? ", and did not get the record in the log" : ", and got a record that never reached it")
    }
}
