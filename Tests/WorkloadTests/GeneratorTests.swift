import SuanpanClearingModel
import SuanpanFaults
import SuanpanSimulatedBanks
import SuanpanWorkload
import Testing

@Suite("Generated payments")
struct GeneratorTests {
    static let population = Population.generate()
    static var everybody: [[ParticipantID]] { population.instructing.map { [$0.participant] } }

    static func generator(
        _ identities: [[ParticipantID]] = everybody, mix: LoadMix = .transfers,
        authorisations: LoadAuthorisations = .mix,
        seed: UInt64 = 1
    ) throws -> PaymentGenerator {
        try #require(
            PaymentGenerator(
                population: population, identities: identities, mix: mix, authorisations: authorisations, seed: seed,
                day: BusinessDay(20_000), sequence: 5))
    }

    @Test("an alias table draws with its weights")
    func alias() {
        let weights = [0.5, 0.25, 0.125, 0, 0.125]
        let table = AliasTable(weights: weights)
        var random = SeededRandom(seed: 3)
        var counts = [Int](repeating: 0, count: weights.count)
        for _ in 0..<200_000 { counts[table.draw(&random)] += 1 }
        #expect(counts[3] == 0)
        for (weight, count) in zip(weights, counts) { #expect(abs(Double(count) / 200_000 - weight) < 0.005) }
    }

    @Test("skew, kinds and amounts are those of a national network")
    func skew() throws {
        var generator = try Self.generator()
        let count = 400_000
        var instructing: [ParticipantID: Int] = [:]
        var bankDebits: [ParticipantID: Int] = [:]
        var credits: [ParticipantID: Int] = [:]
        var kinds: [InstructionKind: Int] = [:]
        var merchant: [UInt64] = []
        var sum = 0.0
        var banks = 0
        for n in 0..<count {
            _ = generator.next()
            let payment = generator.instruction
            #expect(payment.error == nil && payment.amount > 0 && payment.id.sequence == UInt64(5 + n))
            #expect(payment.id.debtor != payment.creditor && payment.creditor != .none)
            instructing[payment.id.instructing, default: 0] += 1
            credits[payment.creditor, default: 0] += 1
            kinds[payment.kind!, default: 0] += 1
            sum += Double(payment.amount)
            if payment.kind == .payout {
                #expect(payment.id.debtor == payment.id.instructing)
            } else {
                bankDebits[payment.id.debtor, default: 0] += 1
                banks += 1
                merchant.append(payment.amount)
            }
        }
        let part = { (n: Int?, of: Int) in Double(n ?? 0) / Double(of) }
        #expect(abs(part(instructing[ParticipantID(1)], count) - 0.52) < 0.005)
        #expect(abs(part(instructing[ParticipantID(2)], count) - 0.40) < 0.005)
        #expect(abs(part(bankDebits[Self.population.banks[0].participant], banks) - 0.265) < 0.005)
        #expect(abs(part(kinds[.agreementDebit], count) - 60.0 / 89) < 0.005)
        #expect(abs(part(kinds[.payout], count) - 12.0 / 89) < 0.005)
        #expect(part((credits[ParticipantID(1)] ?? 0) + (credits[ParticipantID(2)] ?? 0), count) > 0.75)
        merchant.sort()
        #expect(abs(Double(merchant[merchant.count / 2]) - 2_500) < 60)
        #expect(abs(sum / Double(count) - 52_000) < 10_000)
    }

    @Test("only identities whose certificates are there are played")
    func identities() throws {
        var generator = try Self.generator([[ParticipantID(9)], [ParticipantID(3), ParticipantID(4)]])
        for _ in 0..<2_000 {
            guard case .payment(let identity) = generator.next() else { continue }
            let instructing = generator.instruction.id.instructing.rawValue
            #expect(instructing == 9 ? identity == 0 : identity == 1 && (3...4).contains(instructing))
        }
        #expect(
            PaymentGenerator(
                population: Self.population, identities: [[ParticipantID(500)]], mix: .transfers, seed: 1,
                day: BusinessDay(1), sequence: 0) == nil)
    }

    @Test("credits inside or across shards, over all creditors, differ in nothing else", arguments: [2, 3, 6, 12])
    func credits(shards: Int) throws {
        let slots = SlotMap(shardCount: shards, largest: Self.population.largest)
        let homes = Dictionary(grouping: Self.population.participants) { slots.home(of: $0.id) }
        var debtors: [LoadCredits: Set<ParticipantID>] = [:]
        for credits in [LoadCredits.inside, .across] {
            var generator = try #require(
                PaymentGenerator(
                    population: Self.population, identities: Self.everybody, mix: .transfers, credits: credits,
                    slots: slots, seed: 7, day: BusinessDay(20_000), sequence: 5))
            #expect(generator.canCredit)
            var creditors: Set<ParticipantID> = []
            for n in 0..<50_000 {
                _ = generator.next()
                let payment = generator.instruction
                let isInside = slots.route(payment.id) == slots.home(of: payment.creditor)
                #expect(isInside == (credits == .inside) && payment.creditor != payment.id.debtor)
                #expect(payment.error == nil && payment.id.sequence == UInt64(5 + n))
                creditors.insert(payment.creditor)
                debtors[credits, default: []].insert(payment.id.debtor)
            }
            #expect(creditors.count > 2_900)
        }
        for debtors in debtors.values {
            #expect(debtors.allSatisfy { homes[slots.home(of: $0)]!.count > 1 })
            #expect(debtors.count > 1_000)
        }
    }

    @Test("where nothing can cross, nothing is drawn")
    func noCredits() throws {
        for (credits, possible) in [(LoadCredits.inside, true), (.across, false), (.mix, true)] {
            let generator = try #require(
                PaymentGenerator(
                    population: Self.population, identities: Self.everybody, mix: .transfers, credits: credits,
                    slots: SlotMap(shardCount: 1), seed: 7, day: BusinessDay(20_000), sequence: 5))
            #expect(generator.canCredit == possible)
        }
    }

    @Test("the clearing mix has all kinds in the proportions of a national network, and 95% are accepted")
    func kinds() throws {
        var generator = try Self.generator(mix: .clearing)
        let steps = 200_000
        var kinds: [InstructionKind: Int] = [:]
        var paid: [TransactionID: Instruction] = [:]
        var (payments, accepted, wrong) = (0, 0, 0)
        for _ in 0..<steps {
            guard case .payment(let identity) = generator.next() else { continue }
            let payment = generator.instruction
            payments += 1
            kinds[payment.kind!, default: 0] += 1
            if payment.error != nil { wrong += 1 }
            if payment.kind == .refund {
                // The payee itself gives the money back.
                let original = paid[payment.relatedID]
                let isByPayee = payment.id.debtor == original?.creditor && payment.id.instructing == payment.id.debtor
                if !isByPayee || payment.amount != original?.amount { wrong += 1 }
                if payment.creditorAccount != original?.debtorAccount { wrong += 1 }
            }
            let isValid =
                payment.amount > 0 && payment.currency == Population.currency
                && payment.creditor.rawValue <= UInt32(Limits.maximumParticipants)
            let answers = BankBehaviour.usual.responses(to: payment, at: 0)
            guard isValid, payment.authoriser == nil || answers.first?.reason == nil else { continue }
            accepted += 1
            guard payment.authoriser != nil else { continue }
            paid[payment.id] = payment
            generator.accepted(payment.accepting, identity: identity)
        }
        #expect(wrong == 0)
        #expect(abs(Double(accepted) / Double(payments) - 0.95) < 0.005)
        let shares: [(kind: InstructionKind, share: Double)] = [
            (.agreementDebit, 0.6), (.qrMerchantPresented, 0.14 * 2 / 3), (.qrConsumerPresented, 0.14 / 3),
            (.payout, 0.12), (.gatewayPayment, 0.03), (.refund, 0.03),
        ]
        for (kind, share) in shares {
            let found = Double(kinds[kind] ?? 0) / Double(steps)
            #expect(abs(found / share - 1) < 0.1, "\(kind): \(found) instead of \(share)")
        }
        #expect((100...300).contains(kinds[.sign] ?? 0))
    }

    @Test("banks can tell the payments of a load, and decline no others by chance")
    func chanceIsForTheLoad() throws {
        var generator = try Self.generator(mix: .transfers, authorisations: .never)
        var banks = BankBehaviour()
        banks.declines = [.init(.accountBlocked, share: 1)]
        banks.declinesOnlyLoad = true
        var random = SeededRandom(seed: 1)
        for round in 0..<1_000 {
            _ = generator.next()
            var payment = generator.instruction
            #expect(banks.responses(to: payment, at: 0).first?.reason == .accountBlocked)
            payment.debtorAccount = round % 2 == 0 ? 0 : random.next()
            payment.creditorAccount = round % 3 == 0 ? 0 : random.next()
            #expect(banks.responses(to: payment, at: 0).first?.reason == nil)
        }
    }

    /// The banks decline 4% of the requests.
    @Test(
        "the clearing mix has queries, duplicates and invalid payments in proportion",
        arguments: [(LoadAuthorisations.mix, 1_300...1_700), (LoadAuthorisations.never, 4_200...4_800)])
    func clearing(authorisations: LoadAuthorisations, invalid: ClosedRange<Int>) throws {
        var generator = try Self.generator(mix: .clearing, authorisations: authorisations)
        var (queries, duplicates, declines) = (0, 0, 0)
        var seen: Set<TransactionID> = []
        for _ in 0..<100_000 {
            switch generator.next() {
            case .query(let id, _):
                #expect(seen.contains(id))
                queries += 1
            case .payment:
                let payment = generator.instruction
                if !seen.insert(payment.id).inserted { duplicates += 1 }
                let unknown = payment.creditor.rawValue > UInt32(Limits.maximumParticipants)
                if payment.amount == 0 || payment.currency != Population.currency || unknown { declines += 1 }
            }
        }
        #expect((4_700...5_300).contains(queries))
        #expect((230...380).contains(duplicates))
        #expect(invalid.contains(declines))
    }

    @Test(arguments: [LoadMix.transfers, .clearing], [0.1, 0.6, 0.83])
    func theLargestDebtorPaysItsShareOfAllPayments(mix: LoadMix, share: Double) throws {
        var population = Self.population
        try population.setLargestDebtor(share, mix: mix, credits: .mix, authorisations: .mix)
        var generator = try #require(
            PaymentGenerator(
                population: population, identities: Self.everybody, mix: mix, seed: 1, day: BusinessDay(20_000),
                sequence: 5))
        var paid: [ParticipantID: Double] = [:]
        for _ in 0..<100_000 {
            guard case .payment(let identity) = generator.next() else { continue }
            paid[generator.instruction.id.debtor, default: 0] += 1
            if generator.instruction.authoriser != nil { generator.accepted(generator.instruction, identity: identity) }
        }
        let largest = try #require(paid.max { $0.value < $1.value })
        #expect(largest.key == Self.population.banks[0].participant)
        #expect(abs(largest.value / paid.values.reduce(0, +) - share) < 0.005)
        #expect(population.participants == Self.population.participants, "no cap changes")
    }

    @Test(arguments: [(0.85, LoadCredits.mix, "9% to 83%"), (0.05, .mix, "9% to 83%"), (0.6, .across, "alone")])
    func aShareThatTheMixCannotReachIsRefused(share: Double, credits: LoadCredits, says: String) {
        var population = Self.population
        let error = #expect(throws: (any Error).self) {
            try population.setLargestDebtor(share, mix: .clearing, credits: credits, authorisations: .mix)
        }
        #expect("\(error as Any)".contains(says))
    }

    @Test func durationsAreReadFromText() {
        #expect(LoadPlan.seconds("500ms") == 0.5 && LoadPlan.seconds("1h") == 3_600 && LoadPlan.seconds("7") == 7)
        #expect(["0", "0ms", "0.0s", "0h", "-0s", "-1ms"].map(LoadPlan.seconds) == [0, 0, 0, 0, nil, nil])
        #expect(LoadPlan.seconds("10000000s") == 1e7 && LoadPlan.seconds("10000000h") == nil)
    }
}
