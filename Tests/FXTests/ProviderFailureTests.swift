import Foundation
import SuanpanClearingModel
import SuanpanFX
import Testing

/// The provider is killed between any two steps, records and feeds are late, its file is replaced by an older one,
/// days end, participants are suspended, payers cancel, and payees refund in parts.
struct ProviderFailureTests {
    /// Yen, euro and dinar have 0, 2 and 3 decimals.
    private static let pairs: [(UInt16, UInt16)] = [(978, 156), (392, 414), (414, 392), (392, 156)]

    @Test(arguments: 0..<12 as Range<UInt64>)
    func nobodyPaysForNothing(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let (from, to) = Self.pairs[Int(seed) % Self.pairs.count]
        // Some ledgers allow refunds for so few days that the provider needs payouts.
        let world = try ProviderWorld(
            from: from, to: to, fee: 300, products: ProductLimits(refundDays: seed % 3 == 0 ? 1 : 30))
        var (sources, wrong, backup) = ([Instruction](), [Instruction](), Data())
        func due(_ source: Instruction) -> UInt64 {
            source.amount * (source.order!.amount - world.kept(source)) / source.order!.amount
        }
        func calm() throws {
            for _ in 0..<3 {
                try world.run()
                world.pass(70)
            }
            try world.run()
        }
        for _ in 0..<800 {
            let some = sources.isEmpty ? nil : sources[Int(random.below(UInt64(sources.count)))]
            switch random.below(100) {
            case 0..<5: sources.append(try world.order(1_000 + random.below(900_000)))
            case 5:
                let quote = try world.rates.quote(amount: 500_000, from: from, to: to, at: world.now)
                wrong.append(try world.order(500_000, price: quote.price - 1))
            case 6..<16:
                guard let some, case let kept = world.kept(some), kept > 0 else { break }
                world.refund([1, kept, 1 + random.below(kept), 1 + random.below(kept)][Int(random.below(4))], of: some)
            case 16: if let last = sources.last { world.decide(.queryOrVoid(last.id)) }
            case 17..<21: world.pass([1, 1, 1, 2, 4, 80][Int(random.below(6))])
            case 21..<25:
                let id = ParticipantID(3 + UInt32(random.below(4)))
                world.set(id, random.below(12) == 0 ? .suspended : .active)
            case 25..<28: try world.turn(commits: false)
            case 28..<31:
                // It is killed after the sync: before it sends, or before the replies come.
                if random.below(2) == 0 { world.underWay = [] }
                world.replies = []
            case 31: backup = try world.restart()
            case 32: try world.restart(from: backup)
            case 33:
                // The cluster keeps the days of all that is open, and of all that is newer than the backup.
                try calm()
                try world.run(days: 1)
                backup = try world.restart()
            case 34..<37: if let step = world.late.popLast() { world.decide(step.record) }
            case 37..<60: try world.turn(lines: { _ in Int(random.below(8)) })
            default:
                guard !world.underWay.isEmpty else { break }
                let step = world.underWay.remove(at: Int(random.below(UInt64(world.underWay.count))))
                world.replies.append((step, world.decide(step.record)))
                guard let source = sources.first(where: { $0.id == step.exchange }) else { break }
                try #require(world.kept(source) == 0 || world.outcome(of: source.id) == .accepted)
                try #require(world.repaid(source) <= due(source))
            }
        }
        for id in 3...6 as ClosedRange<UInt32> { world.set(ParticipantID(id), .active) }
        try calm()

        let paid = sources.filter { world.outcome(of: $0.id) == .accepted }
        #expect(paid.count > 3 && paid.contains { world.repaid($0) > 0 })
        for source in paid {
            #expect(world.repaid(source) == due(source), "\(String(describing: try? world.file.exchange(source.id)))")
        }
        #expect(!wrong.contains { world.outcome(of: $0.id) == .accepted || world.kept($0) > 0 })
        // No money has moved beside the exchanges, and none is reserved.
        let prices = paid.reduce(0) { $0 + Int128($1.amount - due($1)) }
        let amounts = paid.reduce(0) { $0 + Int128(world.kept($1)) }
        let positions = (3...6).map { ParticipantID($0) }.map { id in
            Int128(world.sum { $0.creditor == id }) - Int128(world.sum { $0.id.debtor == id })
        }
        #expect(world.ledger.reservationCount == 0)
        #expect(positions == [-prices, prices, -amounts, amounts])
        for state in [Exchange.State.owed, .unpaid, .inDoubt, .reserved] {
            #expect(try world.file.count(state) == 0, "\(state)")
        }
    }
}
