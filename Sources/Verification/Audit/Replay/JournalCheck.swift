import SuanpanClearingModel
import SuanpanText

/// Compares the journal of a load generator with the decisions of the replay.
final class JournalCheck {
    private let journal: JournalFile
    private let replay: Replay
    private let findings: Findings
    /// How many acknowledged decisions each epoch has lost.
    private var lostIn: [Epoch: Int] = [:]
    /// How many came after the end of a backup.
    private var afterEnd = 0

    init(journal: JournalFile, replay: Replay, findings: Findings) {
        self.journal = journal
        self.replay = replay
        self.findings = findings
    }

    func run(_ progress: (String, Double) -> Void) {
        var beforeStart = 0
        // Acknowledged payments whose id was accepted before, as shard and ordinal.
        var duplicated: Set<[UInt64]> = []
        journal.forEachLine(of: "payments", progress: progress) { line in
            switch line.answer {
            case .decided(let code): confirm(line, code, &beforeStart, &duplicated)
            case .refused: findings.report.refused += 1
            case .unknown: resolve(line)
            }
        }
        findings.report.duplicated = UInt64(duplicated.count)
        for (epoch, count) in lostIn.sorted(by: { $0.key < $1.key }) {
            findings.note(
                "\(journal.path): epoch \(epoch) has lost \(count.counted("acknowledged decision")). Their "
                    + "institutions must send them again; --lost lists them")
        }
        if afterEnd > 0 {
            findings.unchecked(
                "\(journal.path): the backup ends before \(afterEnd.counted("acknowledged decision")). A restore "
                    + "would lose them; --lost lists them")
        }
        guard beforeStart > 0 else { return }
        findings.unchecked(
            "\(journal.path): \(beforeStart) acknowledged decisions are in entries that no node has any more")
    }

    private func name(_ line: JournalLine) -> String { journal.name(line) }

    /// Checks that an acknowledged decision is in the committed log, at the same position, with the same id and the
    /// same outcome.
    private func confirm(_ line: JournalLine, _ code: UInt8?, _ beforeStart: inout Int, _ twice: inout Set<[UInt64]>) {
        findings.report.acknowledged += 1
        guard let shard = replay.shard(line.shard), let model = shard.model, line.slot < UInt64(Limits.maximumRecords)
        else { return lose(line, "there is no shard \(line.shard)", in: nil) }
        guard line.index > shard.start else { return beforeStart += 1 }
        let outcomes = model.outcomes
        let slot = Int(line.slot)
        guard let ordinal = outcomes.ordinal(index: line.index, slot: slot) else {
            return lose(line, "the log has no such record", in: shard)
        }
        guard let id = outcomes.id(index: line.index, slot: slot), let head = outcomes.head(index: line.index) else {
            return findings.unchecked(
                "\(name(line)): entry \(line.index) of shard \(line.shard) cannot be read any more")
        }
        guard id == line.id else { return lose(line, "the record there is \(TransactionID(id))", in: shard) }
        if head.ledgerTime != line.ledgerTime, model.epoch(thatLost: line.ledgerTime) != nil {
            return lose(line, "the record there is a repeat", in: shard)
        }
        if head.ledgerTime != line.ledgerTime || UInt64(head.window) != line.window {
            findings.problem(
                "\(name(line)): acknowledged with ledger time \(line.ledgerTime) and window \(line.window), entry "
                    + "\(line.index) of shard \(line.shard) has \(head.ledgerTime) and \(head.window)")
        }
        let found = outcomes[ordinal]
        if found == 0 {
            let decision = outcomes.find(line.id).flatMap(outcomes.place)
            let place = decision.map { "entry \($0.index), slot \($0.slot)" } ?? "an entry before the replay's start"
            let last = model.outcome(of: line.id)
            let accepted = Outcome.accepted.rawValue
            if code == accepted, last == accepted { twice.insert([line.shard, ordinal]) }
            findings.problem(
                "\(name(line)): acknowledged as decided (\(Self.outcome(code))) in \(line.place), but the id was "
                    + "decided in \(place) (\(Self.outcome(last ?? 0)))")
        } else if let code, code != found {
            findings.problem(
                "\(name(line)): acknowledged as \(Self.outcome(code)), the replay of \(line.place) gives "
                    + Self.outcome(found))
        } else if found == Outcome.dayClosed.rawValue, let earlier = model.outcome(of: line.id) {
            // The payer may have paid again under another id.
            findings.problem(
                "\(name(line)): acknowledged as dayClosed, but the id was decided while its day was open "
                    + "(\(Self.outcome(earlier)))")
        }
    }

    private static func outcome(_ code: UInt8?) -> String {
        guard let code else { return "idConflict" }
        return Outcome(rawValue: code)?.name ?? "outcome \(code)"
    }

    private func lose(_ line: JournalLine, _ why: String, in shard: ShardReplay?) {
        if let shard, !shard.isComplete {
            return findings.unchecked(
                "\(name(line)): shard \(line.shard) was not replayed up to entry \(line.index), or no quorum of "
                    + "its logs could be read")
        }
        findings.report.missing += 1
        findings.report.lost.append(TransactionID(line.id))
        if let epoch = shard?.model?.epoch(thatLost: line.ledgerTime) { return lostIn[epoch, default: 0] += 1 }
        if replay.isBackup, line.ledgerTime > shard?.model?.ledgerTime ?? .max { return afterEnd += 1 }
        let elsewhere = shard?.log.node(with: line.id, index: line.index, slot: Int(line.slot))
        findings.problem(
            "\(name(line)): acknowledged in \(line.place), and \(why): an acknowledged decision is lost"
                + (elsewhere.map { "; it is in the log of node \($0)" } ?? ""))
    }

    /// Finds out what happened to an attempt without a reply. A payment that is still reserved is not accepted.
    private func resolve(_ line: JournalLine) {
        let owner = replay.topology.slots.route(TransactionID(line.id))
        let model = replay.shard(UInt64(owner.rawValue))?.model
        switch model?.outcome(of: line.id) {
        case nil where model?.wouldKnow(line.id) == false:
            findings.unchecked("\(name(line)): it has no reply, and may have been decided before the replay's start")
        case nil: findings.report.unknownNeverDecided += 1
        case Outcome.accepted.rawValue?: findings.report.unknownAccepted += 1
        default: findings.report.unknownRejected += 1
        }
    }
}
