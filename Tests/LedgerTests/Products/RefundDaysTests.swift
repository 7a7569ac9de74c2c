import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// Bank 2 has paid 1,000 to bank 1 three times a day. Bank 1 gives it back in parts, for as long as it may.
private struct RefundWorld {
    static let paid: UInt64 = 1_000
    static let days = 30

    var random: SeededRandom
    let driver = ShardDriver(
        options: LedgerOptions(products: ProductLimits(refundDays: RefundWorld.days)).with(runRecords: 8))
    /// What was given back of each payment, also of those that the shard has forgotten.
    var refunded: [TransactionID: UInt64] = [:]
    var reached: Set<Outcome> = []
    /// Refunds that wait for bank 2, and the last moment for its response.
    private var waiting: [(refund: Instruction, deadline: UInt64)] = []
    private var day = testDay
    private var clock = noon.rawValue
    private var sequence: UInt64 = 0

    init(seed: UInt64) {
        random = SeededRandom(seed: seed)
        driver.load([bank(1), bank(2)])
    }

    /// The refunds that still wait have no time left. Some of their payments cannot be refunded any more.
    mutating func openDay() {
        let yesterday = day
        day = day.next
        clock = day.start(offsetMinutes: 480).rawValue + 12 * 3_600_000_000
        driver.open(day)
        while !waiting.isEmpty { end(waiting.removeFirst()) }
        driver.entry { _ = $0.add(Marker.closeDay(yesterday)) }
    }

    mutating func step() throws {
        clock += 2_000_000 + random.below(4_000_000)
        if random.chance(5) { try driver.restart() }
        if random.chance(20) { driver.sequence.horizon = driver.highestHorizon }
        if random.chance(20) { driver.release() }
        if !waiting.isEmpty, random.chance(35) {
            return end(waiting.remove(at: Int(random.below(UInt64(waiting.count)))))
        }
        let age = UInt16(random.below(35))
        let original = payment(2, 1, Self.paid, sequence: random.below(3), day: day.before(age))
        var refunds = [refund(of: original)]
        if random.chance(40) { refunds[0] = refunds[0].withAuthorisation(.creditor, timeout: 100) }
        // Two programs at the same time.
        if random.chance(30) { refunds.append(refund(of: original)) }
        let decisions = driver.decide(refunds, at: WallTime(clock))
        for (refund, decision) in zip(refunds, decisions) {
            let outcome = take(refund)
            #expect(decision.outcome == outcome && decision.status == .decided, "\(refund)")
        }
    }

    private mutating func refund(of original: Instruction) -> Instruction {
        sequence += 1
        let id = payment(1, 2, 0, sequence: sequence, day: day).id
        return .refund(1 + random.below(500), of: original, id: id)
    }

    /// What must become of a refund.
    private mutating func take(_ refund: Instruction) -> Outcome {
        let original = refund.relatedID
        let sum = refunded[original, default: 0] + refund.amount
        let outcome: Outcome
        if original.day <= day.before(UInt16(Self.days)) {
            outcome = .notRefundable
        } else if sum > Self.paid {
            outcome = .refundExceeded
        } else {
            refunded[original] = sum
            outcome = !refund.needsAuthorisation ? .accepted : .reserved
        }
        if outcome == .reserved { waiting.append((refund, clock + 10_000_000)) }
        reached.insert(outcome)
        return outcome
    }

    /// Bank 2 approves or declines, bank 1 cancels its refund, or the authorisation times out.
    private mutating func end(_ request: (refund: Instruction, deadline: UInt64)) {
        let (refund, isLate) = (request.refund, clock > request.deadline)
        let ends: [(record: Instruction, outcome: Outcome)] = [
            (refund.accepting, .accepted), (refund.rejecting(.creditorAccountClosed), .creditorAccountClosed),
            (.queryOrVoid(refund.id), .voided),
        ]
        var (record, outcome) = random.pick(ends)
        if isLate {
            outcome = .creditorTimeout
            if random.chance(50) { record = refund.expiring }
        }
        let decision = driver.decide(record, at: WallTime(clock))
        #expect(decision.outcome == outcome && decision.status == .decided, "\(record)")
        if outcome != .accepted { refunded[refund.relatedID, default: 0] -= refund.amount }
        reached.insert(outcome)
    }
}

@Suite("Refunds over many business days")
struct RefundDaysTests {
    @Test("a shard adds them up like a dictionary that forgets nothing", arguments: [UInt64(1), 2, 3])
    func days(seed: UInt64) throws {
        var world = RefundWorld(seed: seed)
        for _ in 0..<40 {
            world.openDay()
            for _ in 0..<60 { try world.step() }
        }
        let sum = world.refunded.values.reduce(0, +)
        #expect(world.driver.money(1)[0] == 1_000_000 - Int128(sum))
        #expect(world.driver.runs.found.contains(.refunds) && world.driver.ledger.firstKept(.refunds) > .zero)
        #expect(
            world.reached == [
                .accepted, .reserved, .refundExceeded, .notRefundable, .creditorTimeout, .creditorAccountClosed,
                .voided,
            ])
    }
}
