import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

/// Some shards, the windows of the directory, and a central bank. Everything happens in random order: payments,
/// authorisations, deposits, withdrawals, cut-offs and settlements. Credits come late, repeated and out of order.
struct SettlementNetwork {
    private var random: SeededRandom
    private let shards: [ShardDriver]
    private var directory = WindowState.first
    /// The money of the direct participants, as the central bank has booked it.
    private var accounts: [ParticipantID: Int128] = [:]
    private var batches: [CreditBatch] = []
    private var confirmations: [CreditConfirmation] = []
    private var requests: [Instruction] = []
    private var sequence: UInt64 = 0
    /// What has happened, so that a test can say whether it has seen enough.
    private(set) var counts = (withdrawn: 0, refused: 0, due: 0, settled: 0)

    private static let banks = (UInt32(1)...8).map { ParticipantID($0) }
    private static let agent: UInt32 = 9
    private static let participants: [Participant] =
        banks.map { bank($0.rawValue, netDebitCap: netDebitCap(of: $0)) }
        + [sponsored(1, by: 1), sponsored(1, by: 2), sponsored(2, by: 2), sponsored(1, by: 4)]

    /// Every second bank pays only with its own money.
    private static func netDebitCap(of bank: ParticipantID) -> UInt64 { bank.rawValue % 2 == 1 ? 0 : 100 }

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        let count = Int(2 + random.below(3))
        let slots = SlotMap(shardCount: count)
        shards = (1...count).map { ShardDriver(shard: UInt16($0), shardCount: count, slots: slots) }
        let agent = Participant(id: ParticipantID(Self.agent), kind: .settlementAgent, currency: 156, netDebitCap: 0)
        for shard in shards {
            shard.load(Self.participants + [agent])
            shard.open(testDay)
        }
        for bank in Self.banks where Self.netDebitCap(of: bank) == 0 { move(.deposit, 200, of: bank) }
    }

    mutating func step() {
        switch random.below(20) {
        case 0:
            let next = WindowState(open: directory.open.next, settled: directory.settled)
            if next.isPossible { directory = next }
        case 1, 2: _ = settle()
        case 3: move(.deposit, 1 + random.below(100), of: random.pick(Self.banks))
        case 4, 5: move(.withdrawal, 1 + random.below(150), of: random.pick(Self.banks))
        case 6...8: respond()
        case 9, 10: entry(on: random.pick(shards))
        default: pay()
        }
        passMessages()
    }

    // MARK: Participants

    private mutating func pay() {
        let (debtor, creditor) = (random.pick(Self.participants).id, random.pick(Self.participants).id)
        guard debtor != creditor else { return }
        sequence += 1
        var record = payment(debtor.rawValue, creditor.rawValue, 1 + random.below(60), sequence: sequence)
        if random.chance(30) { record = record.withAuthorisation(timeout: Limits.longestTimeout) }
        if decide(record) == .reserved { requests.append(record) }
    }

    private mutating func respond() {
        guard !requests.isEmpty else { return }
        let request = requests.remove(at: Int(random.below(UInt64(requests.count))))
        _ = decide(random.chance(70) ? request.accepting : request.rejecting(.debitDeclined))
    }

    private mutating func move(_ kind: InstructionKind, _ amount: UInt64, of bank: ParticipantID) {
        sequence += 1
        let outcome = decide(cash(kind, amount, of: bank.rawValue, by: Self.agent, sequence: sequence))
        if kind == .deposit {
            #expect(outcome == .accepted)
            accounts[bank, default: 0] += Int128(amount)
        } else if outcome == .accepted {
            accounts[bank, default: 0] -= Int128(amount)
            counts.withdrawn += 1
        } else {
            counts.refused += 1
        }
        #expect(accounts[bank, default: 0] >= 0, "bank \(bank)")
    }

    // MARK: Shards

    private func home(of id: ParticipantID) -> ShardDriver {
        shards[Int(shards[0].ledger.slots.home(of: id).rawValue) - 1]
    }

    private mutating func decide(_ record: Instruction) -> Outcome? {
        entry(on: home(of: record.id.debtor), [record]).first?.outcome
    }

    /// One entry, with whatever has arrived for the shard.
    @discardableResult
    private mutating func entry(on driver: ShardDriver, _ records: [Instruction] = []) -> [Decision] {
        let shard = driver.ledger.shard
        let arrived = batches.filter { $0.destination == shard }
        let taken = arrived.isEmpty ? [] : (0..<Int(random.below(8))).map { _ in random.pick(arrived) }
        let confirmed = confirmations.filter { $0.source == shard }.suffix(Int(random.below(3)))
        if random.chance(15) { driver.sequence.windows = directory }
        let decisions = driver.entry(at: noon, flush: random.chance(40)) { builder in
            for record in records { builder.append(record) }
            for batch in taken { _ = builder.add(batch) }
            for confirmation in confirmed { _ = builder.add(confirmation) }
        }
        for bank in Self.banks where Self.netDebitCap(of: bank) == 0 && home(of: bank) === driver {
            #expect(driver.ledger.position(of: bank).available >= 0, "bank \(bank)")
        }
        return decisions
    }

    /// Leaders send what is not confirmed. The network loses, repeats and delays it.
    private mutating func passMessages() {
        for driver in shards {
            for other in shards where other !== driver {
                let shard = other.ledger.shard
                for batch in driver.ledger.unconfirmedBatches(to: shard) where random.chance(20) {
                    batches.append(batch)
                }
                if let confirmation = driver.ledger.confirmation(for: shard), random.chance(20) {
                    confirmations.append(confirmation)
                }
            }
        }
        batches.removeAll { _ in random.chance(20) }
        confirmations.removeAll { _ in random.chance(20) }
    }

    // MARK: The central bank

    /// Books the next window, if all shards have closed it.
    private mutating func settle() -> Bool {
        let window = directory.settled.next
        let reports = shards.compactMap { $0.ledger.report(of: window) }
        guard reports.count == shards.count else { return false }
        let rows = reports.flatMap { $0.rows }
        #expect(rows.reduce(Int128(0)) { $0 + $1.net } == 0, "window \(window)")
        for row in rows {
            let direct = row.participant.direct
            accounts[direct, default: 0] += row.net + Int128(row.due)
            // A participant owes no more than its net debit cap. With a cap of 0 it can always pay.
            let netDebitCap = direct == row.participant ? Self.netDebitCap(of: direct) : 0
            #expect(row.due <= UInt128(netDebitCap), "participant \(row.participant) in window \(window)")
            if row.due > 0 { counts.due += 1 }
        }
        for bank in Self.banks { #expect(accounts[bank, default: 0] >= 0, "bank \(bank) in window \(window)") }
        directory.settled = window
        counts.settled += 1
        return true
    }

    /// Everything arrives, and every window but the open one is settled. Then the shards and the central bank agree.
    mutating func finish() {
        for _ in 0..<100 {
            for driver in shards { driver.sequence.windows = directory }
            shards.deliverCredits()
            while settle() {}
        }
        #expect(directory.settled.next == directory.open)
        for driver in shards { #expect(driver.ledger.haltedStreams.isEmpty) }
        for bank in Self.banks {
            let group = Self.participants.map(\.id).filter { $0.direct == bank }
            let positions = group.map { home(of: $0).ledger.position(of: $0) }
            let money = positions.reduce(Int128(0)) { $0 + $1.prefunded + $1.settled }
            #expect(money == accounts[bank], "bank \(bank)")
        }
    }
}

@Suite("Settlement over several shards")
struct SettlementNetworkTests {
    @Test(
        "positions add up to 0, and whoever has prefunded and has no net debit cap can always pay",
        arguments: [UInt64(1), 2, 3, 4, 5, 6, 7, 8])
    func history(seed: UInt64) {
        var network = SettlementNetwork(seed: seed)
        for _ in 0..<1_500 { network.step() }
        network.finish()
        let counts = network.counts
        #expect(counts.withdrawn > 10 && counts.refused > 10 && counts.due > 0 && counts.settled > 10, "\(counts)")
    }
}
