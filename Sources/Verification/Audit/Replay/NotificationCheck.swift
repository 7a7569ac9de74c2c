import SuanpanClearingModel

/// Compares a journal of subscribers with the decisions of the replay. Payer, payee and instructing participant are
/// notified of an accepted payment, each of them once. Only the instructing participant is notified of a rejected one.
/// Deposits and withdrawals have no payee. Bills and claims have no instructing participant.
///
/// The journal contains results. A reservation is no result, but its end is one. A notification that its subscriber
/// was later told to be lost does not count.
struct NotificationCheck {
    private static let hearers = ["payer", "payee", "institution"]
    private static let payee: UInt8 = 0b010

    let journal: JournalFile
    let replay: Replay
    let findings: Findings

    func run(_ progress: (String, Double) -> Void) {
        // For each shard, who was notified of each of its records. The bits are those of `JournalLine.roles`.
        var roles = replay.shards.map { [UInt8](repeating: 0, count: $0.model?.outcomes.ordinals.count ?? 0) }
        let losses = Dictionary(grouping: journal.losses(), by: \.shard)
        journal.forEachLine(of: "notifications", progress: progress) { line in
            let isTakenBack = losses[line.shard]?.contains {
                $0.subscriber == line.subscriber && $0.number > line.number && $0.lostAfter! < line.ledgerTime
            }
            if isTakenBack != true { check(line, &roles) }
        }
        for (shard, roles) in zip(replay.shards, roles) where !findings.isCancelled() { findMissing(shard, roles) }
    }

    /// The parties to notify of a record with this outcome.
    private static func audience(_ code: UInt8) -> UInt8 {
        guard let outcome = Outcome(rawValue: code), outcome.isKept, outcome != .reserved else { return 0 }
        return outcome.isAccepted ? 0b111 : 0b100
    }

    private static func names(_ bits: UInt8) -> String {
        hearers.indices.filter { bits >> $0 & 1 == 1 }.map { hearers[$0] }.joined(separator: " and ")
    }

    private func check(_ line: JournalLine, _ roles: inout [[UInt8]]) {
        findings.report.notifications += 1
        let shard = replay.shard(line.shard)
        // Either the entry is past its retention, or nobody knows what the log has there.
        if let shard, line.index <= shard.start || !shard.isComplete { return }
        if let shard, replay.isBackup, line.index > shard.index { return }
        let mayBeLost = shard?.model?.epoch(thatLost: line.ledgerTime) != nil
        let slot = Int(clamping: line.slot)
        guard let outcomes = shard?.model?.outcomes, case .decided(let code?) = line.answer,
            let ordinal = outcomes.ordinal(index: line.index, slot: slot), outcomes[ordinal] == code,
            outcomes.id(index: line.index, slot: slot) == line.id,
            !mayBeLost || outcomes.head(index: line.index)?.ledgerTime == line.ledgerTime
        else {
            if mayBeLost { return }
            return wrong(line, "a subscriber got this notification for \(line.place), which decided something else")
        }
        let audience = Self.audience(code)
        let hearers = line.roles ?? audience
        guard hearers != 0, hearers & ~audience == 0 else {
            return wrong(line, "sent to a participant that it does not concern")
        }
        let place = Int(line.shard) - 1
        let at = Int(ordinal - outcomes.ordinals.lowerBound)
        let again = roles[place][at] & hearers
        if again != 0 { wrong(line, "notified twice to its \(Self.names(again))") }
        roles[place][at] |= hearers
    }

    private func wrong(_ line: JournalLine, _ why: String) {
        findings.report.wrongNotifications += 1
        findings.problem("\(journal.name(line)): \(why)")
    }

    private func findMissing(_ shard: ShardReplay, _ roles: [UInt8]) {
        guard shard.isComplete, let outcomes = shard.model?.outcomes else {
            return findings.unchecked(
                "\(shard.log.name): not replayed to its end, so its notifications cannot be checked")
        }
        for (ordinal, roles) in zip(outcomes.ordinals, roles) {
            var missing = Self.audience(outcomes[ordinal]) & ~roles
            guard missing != 0, let place = outcomes.place(of: ordinal) else { continue }
            let record = outcomes.instruction(at: place)
            if record?.id.instructing == ParticipantID.none, outcomes[ordinal] != Outcome.accepted.rawValue { continue }
            if record?.kind?.isCash == true { missing &= ~Self.payee }
            guard missing != 0 else { continue }
            findings.report.missingNotifications += 1
            let id = record?.id.description ?? "a payment"
            let outcome = Outcome(rawValue: outcomes[ordinal])!.name
            findings.problem(
                "\(shard.log.name), entry \(place.index), slot \(place.slot): \(id) is \(outcome), and nobody notified "
                    + "its \(Self.names(missing))")
        }
    }
}
