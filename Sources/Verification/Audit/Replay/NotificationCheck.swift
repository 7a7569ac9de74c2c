import ClearingModel

/// Compares a journal of subscribers with the decisions of the replay. Payer, payee and instructing participant are
/// notified of an accepted payment, each of them once. Only the instructing participant is notified of a rejected one.
/// Deposits and withdrawals have no payee.
///
/// The journal contains results. A reservation is no result, but its end is one.
struct NotificationCheck {
    private static let hearers = ["payer", "payee", "institution"]
    private static let payee: UInt8 = 0b010

    private let journal: JournalFile
    private let replay: Replay
    private let findings: Findings
    /// For each shard, who was notified of each of its records. The bits are those of `JournalLine.roles`.
    private var roles: [[UInt8]]

    init(_ journal: JournalFile, replay: Replay, findings: Findings) {
        self.journal = journal
        self.replay = replay
        self.findings = findings
        roles = replay.shards.map { [UInt8](repeating: 0, count: $0.model?.outcomes.ordinals.count ?? 0) }
    }

    mutating func run() {
        journal.forEachLine { check($0) }
        for (shard, roles) in zip(replay.shards, roles) { findMissing(shard, roles) }
    }

    /// The parties to notify of a record with this outcome.
    private static func audience(_ code: UInt8) -> UInt8 {
        guard let outcome = Outcome(rawValue: code), outcome.isKept, outcome != .reserved else { return 0 }
        return outcome.isAccepted ? 0b111 : 0b100
    }

    private static func names(_ bits: UInt8) -> String {
        hearers.indices.filter { bits >> $0 & 1 == 1 }.map { hearers[$0] }.joined(separator: " and ")
    }

    private mutating func check(_ line: JournalLine) {
        findings.report.notifications += 1
        let shard = replay.shard(line.shard)
        // Either the entry is past its retention, or nobody knows what the log has there.
        if let shard, line.index <= shard.start || !shard.isComplete { return }
        let slot = Int(clamping: line.slot)
        guard let outcomes = shard?.model?.outcomes, case .decided(let code?) = line.answer,
            let ordinal = outcomes.ordinal(index: line.index, slot: slot), outcomes[ordinal] == code,
            outcomes.id(index: line.index, slot: slot) == line.id
        else {
            let place = "entry \(line.index), slot \(line.slot) of shard \(line.shard)"
            return wrong(line, "a subscriber got this notification for \(place), which decided something else")
        }
        let audience = Self.audience(code)
        let hearers = line.roles ?? audience
        guard hearers != 0, hearers & ~audience == 0 else {
            return wrong(line, "sent to a participant that it does not concern")
        }
        let (place, at) = (Int(line.shard) - 1, Int(ordinal - outcomes.ordinals.lowerBound))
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
            if missing & Self.payee != 0, Self.isCash(ordinal, outcomes) { missing &= ~Self.payee }
            guard missing != 0 else { continue }
            findings.report.missingNotifications += 1
            findings.problem(Self.text(missing, ordinal, outcomes, shard))
        }
    }

    private static func isCash(_ ordinal: UInt64, _ outcomes: OutcomeStore) -> Bool {
        let place = outcomes.place(of: ordinal) ?? (0, 0)
        let record = outcomes.read(Instruction.queryOrVoid(.none), index: place.index, slot: place.slot)
        return record?.kind?.isCash ?? false
    }

    private static func text(
        _ missing: UInt8, _ ordinal: UInt64, _ outcomes: OutcomeStore, _ shard: ShardReplay
    ) -> String {
        let place = outcomes.place(of: ordinal) ?? (0, 0)
        let id = outcomes.id(index: place.index, slot: place.slot).map { "\(TransactionID($0))" } ?? "a payment"
        let outcome = Outcome(rawValue: outcomes[ordinal])?.name ?? "decided"
        return
            "\(shard.log.name), entry \(place.index), slot \(place.slot): \(id) is \(outcome), and nobody notified its "
            + names(missing)
    }
}
