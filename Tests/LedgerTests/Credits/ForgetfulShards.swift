import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// Some shards that pay each other over a network that loses, repeats and reorders. Now and then a shard goes back to
/// an earlier state, as after the loss of its newest disks.
struct ForgetfulShards {
    /// What is left of a shard if it loses everything after this moment.
    private struct Saved {
        var content: CheckpointContent
        var index: LogIndex
        var term: Term
        var paid: [Instruction]
    }

    private var random: SeededRandom
    private(set) var shards: [ShardDriver]
    private let slots: SlotMap
    /// The accepted payments that each shard still knows.
    private var paid: [[Instruction]]
    private var saved: [Saved]
    private var batches: [CreditBatch] = []
    private var confirmations: [CreditConfirmation] = []
    private var sequence: UInt64 = 0
    private var openWindow: UInt32 = 1
    private var epoch: UInt16 = 0

    private static let netDebitCap: UInt64 = 1 << 40
    private static let participants: [Participant] =
        (1...16).map { bank($0, netDebitCap: netDebitCap) }
        + (1...8).map { sponsored(1, by: $0, netDebitCap: netDebitCap) }

    init(seed: UInt64, count: Int) {
        random = SeededRandom(seed: seed)
        let slots = SlotMap(shardCount: count)
        self.slots = slots
        shards = (1...count).map { ShardDriver(shard: UInt16($0), shardCount: count, slots: slots) }
        for shard in shards {
            shard.load(Self.participants)
            shard.open(testDay)
        }
        paid = Array(repeating: [], count: count)
        saved = []
        for place in shards.indices { saved.append(state(of: place)) }
    }

    private func state(of place: Int) -> Saved {
        let driver = shards[place]
        return Saved(
            content: driver.ledger.encodeCheckpoint(), index: driver.index, term: driver.term, paid: paid[place])
    }

    // MARK: Histories

    mutating func step() {
        let place = Int(random.below(UInt64(shards.count)))
        if random.chance(3), openWindow < 55 { openWindow += 1 }
        if random.chance(5) { shards[place].term = shards[place].term.next }
        pay(place)
        passMessages()
        if random.chance(5) { saved[place] = state(of: place) }
    }

    /// One entry with payments, and with whatever has arrived for the shard.
    private mutating func pay(_ place: Int) {
        let (driver, shard) = (shards[place], shards[place].ledger.shard)
        let debtors = Self.participants.map(\.id).filter { slots.home(of: $0) == shard }
        let records = (0..<Int(random.below(8))).compactMap { _ -> Instruction? in
            guard !debtors.isEmpty else { return nil }
            let (debtor, creditor) = (random.pick(debtors), random.pick(Self.participants).id)
            sequence += 1
            return payment(debtor.rawValue, creditor.rawValue, 1 + random.below(1_000), sequence: sequence)
        }
        let arrived = batches.filter { $0.destination == shard }
        let taken = arrived.isEmpty ? [] : (0..<Int(random.below(6))).map { _ in random.pick(arrived) }
        let confirmed = confirmations.filter { $0.source == shard }.suffix(Int(random.below(3)))
        if random.chance(20) { driver.setWindows(open: openWindow) }
        let decisions = driver.entry(flush: random.chance(40)) { builder in
            for record in records { builder.append(record) }
            for batch in taken { _ = builder.add(batch) }
            for confirmation in confirmed { _ = builder.add(confirmation) }
        }
        for (record, decision) in zip(records, decisions) where decision.outcome == .accepted {
            paid[place].append(record)
        }
    }

    /// Leaders send what is not confirmed. The network keeps, repeats and drops it.
    private mutating func passMessages() {
        for driver in shards {
            for other in shards where other !== driver {
                let shard = other.ledger.shard
                for batch in driver.ledger.unconfirmedBatches(to: shard) where random.chance(30) {
                    batches.append(batch)
                }
                if let confirmation = driver.ledger.confirmation(for: shard), random.chance(30) {
                    confirmations.append(confirmation)
                }
            }
        }
        batches.removeAll { _ in random.chance(20) }
        confirmations.removeAll { _ in random.chance(20) }
    }

    /// A shard loses its newest entries.
    ///
    /// - Returns: how many accepted payments are lost.
    mutating func lose(_ place: Int) throws -> Int {
        let old = saved[place]
        let driver = ShardDriver(
            try shards[place].ledger.restored(from: old.content))
        (driver.index, driver.term) = (old.index, old.term.next)
        shards[place] = driver
        defer { paid[place] = old.paid }
        return paid[place].count - old.paid.count
    }

    /// Each shard begins the next epoch with its next entry. Batches of earlier epochs are still on their way.
    mutating func beginEpoch() {
        epoch += 1
        for driver in shards { driver.term = Term.start(of: Epoch(epoch)).next }
    }

    // MARK: Checks

    /// Everything arrives. Then all windows but the open one are closed, and no credits are left.
    func settleDown() {
        for _ in 0..<40 {
            for driver in shards { driver.setWindows(open: openWindow) }
            shards.deliverCredits()
        }
        for driver in shards {
            #expect(driver.ledger.haltedStreams.isEmpty)
            #expect(!driver.ledger.hasOpenCredits && !driver.ledger.hasClosableCredits)
            #expect(driver.ledger.closedThrough.rawValue == openWindow - 1)
        }
    }

    private func ledger(of participant: ParticipantID) -> ShardLedger {
        shards[Int(slots.home(of: participant).rawValue) - 1].ledger
    }

    /// What each participant may still pay, and what it has paid and received in each window.
    var money: [[Int128]] {
        Self.participants.map { participant in
            let position = ledger(of: participant.id).position(of: participant.id)
            return [position.available] + position.rows.flatMap { [$0.postedDebits, $0.postedCredits] }
        }
    }

    /// Compares the positions with the payments that the debtors' shards still know.
    func expectOnlyKnownPayments() throws {
        var wanted: [ParticipantID: Int128] = [:]
        for record in paid.joined() {
            wanted[record.id.debtor, default: 0] -= Int128(record.amount)
            wanted[record.creditor, default: 0] += Int128(record.amount)
        }
        for id in Self.participants.map(\.id) {
            let position = ledger(of: id).position(of: id)
            let net = position.rows.reduce(Int128(0)) { $0 + $1.postedCredits - $1.postedDebits }
            #expect(net == wanted[id, default: 0], "participant \(id)")
            // A sponsor pays for those that it sponsors.
            let group = Self.participants.map(\.id).filter { $0 == id || $0.sponsor == id }
            let available = group.reduce(Int128(Self.netDebitCap)) { $0 + wanted[$1, default: 0] }
            #expect(position.available == available, "participant \(id)")
        }
        try expectEqualRestores()
    }

    /// Ends the open window, and then expects that each later one sums to 0, and all earlier ones together.
    mutating func expectOneDifference() throws {
        settleDown()
        let last = try #require(shards.compactMap(\.ledger.epochStarts.last?.window).max())
        openWindow += 1
        settleDown()
        for window in last.rawValue..<openWindow {
            let reports = try shards.map { try #require($0.ledger.cumulativeReport(through: WindowID(window))) }
            #expect(reports.flatMap(\.rows).reduce(0) { $0 + $1.net } == 0, "through window \(window)")
        }
    }

    func expectEqualRestores() throws {
        for driver in shards {
            let content = driver.ledger.encodeCheckpoint()
            let restored = try driver.ledger.restored(from: content)
            #expect(restored.encodeState() == content.state)
        }
    }
}
