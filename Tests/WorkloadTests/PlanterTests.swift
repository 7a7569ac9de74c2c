import SuanpanClearingModel
import SuanpanWorkload
import Testing

@Suite("Planted patterns")
struct PlanterTests {
    struct Account: Hashable {
        var participant: ParticipantID
        var token: UInt64
    }

    /// A planter against a ledger that decides each payment after 50 ms.
    struct Run {
        /// In the order of their outcomes. The times are milliseconds.
        var accepted: [(payment: Instruction, sent: UInt64, decided: UInt64)] = []
        var sent = 0
        var key: PlantedKey
        /// The rows of each attempt.
        var attempts: [(pattern: String, suspects: [Account], payment: String)] = []

        /// - Parameter decide: gets the number of a payment too.
        init(seed: UInt64, decide: (Instruction, Int) -> Outcome? = { _, _ in .accepted }) throws {
            let population = GeneratorTests.population
            var generator = try GeneratorTests.generator(mix: .clearing)
            var planter = try Planter(
                population: population, senders: population.instructing.map(\.participant), seconds: 10, seed: seed)
            var open: [(payment: Instruction, sent: UInt64, outcome: Outcome?)] = []
            for time in stride(from: UInt64(0), to: 10_000, by: 5) {
                while let (payment, identity) = planter.next(at: time * 1_000_000, from: &generator) {
                    #expect(payment.error == nil && payment.id.debtor != payment.creditor && payment.amount > 0)
                    #expect(GeneratorTests.everybody[identity] == [payment.id.instructing])
                    #expect(payment.needsAuthorisation || payment.id.debtor == payment.id.instructing)
                    open.append((payment, time, decide(payment, sent)))
                    sent += 1
                }
                while let first = open.first, first.sent + 50 <= time {
                    planter.ended(open.removeFirst().payment.id, first.outcome)
                    if first.outcome == .accepted { accepted.append((first.payment, first.sent, time)) }
                }
            }
            #expect(!planter.hasMore && open.isEmpty)
            key = planter.key
            let lines = key.csv.split(whereSeparator: \.isNewline).map { $0.split(separator: ",").map(String.init) }
            #expect(lines[0] == ["attempt", "pattern", "participant", "account", "payment"])
            for rows in Dictionary(grouping: lines.dropFirst(), by: \.[0]).values {
                let suspects = rows.map {
                    Account(participant: ParticipantID(UInt32($0[2])!), token: UInt64($0[3].dropFirst(2), radix: 16)!)
                }
                var seen: Set<Account> = []
                attempts.append((rows[0][1], suspects.filter { seen.insert($0).inserted }, rows[0][4]))
            }
        }

        func debits(of account: Account) -> [(payment: Instruction, sent: UInt64, decided: UInt64)] {
            accepted.filter { $0.payment.id.debtor == account.participant && $0.payment.debtorAccount == account.token }
        }

        func credits(of account: Account) -> [(payment: Instruction, sent: UInt64, decided: UInt64)] {
            accepted.filter {
                $0.payment.creditor == account.participant && $0.payment.creditorAccount == account.token
            }
        }

        /// Checks that the account pays only after all its money has arrived, and returns what it keeps.
        func balance(of account: Account) -> Int {
            let (credits, debits) = (credits(of: account), debits(of: account))
            #expect(debits.allSatisfy { debit in credits.allSatisfy { $0.decided <= debit.sent } })
            return credits.reduce(0) { $0 + Int($1.payment.amount) } - debits.reduce(0) { $0 + Int($1.payment.amount) }
        }
    }

    @Test(
        "each attempt of the key has its pattern, although banks decline a tenth",
        arguments: 1...5 as ClosedRange<UInt64>)
    func patterns(seed: UInt64) throws {
        let run = try Run(seed: seed) { _, number in number % 10 == 0 ? .accountInsufficientFunds : .accepted }
        #expect(run.key.complete == 35 && run.attempts.count == 35)
        let listed = run.key.csv.split(whereSeparator: \.isNewline).dropFirst().map { $0.split(separator: ",")[4] }
        #expect(Set(listed.map(String.init)) == Set(run.accepted.map { "\($0.payment.id)" }))
        #expect(Dictionary(grouping: run.attempts, by: \.pattern).values.map(\.count) == [5, 5, 5, 5, 5, 5, 5])
        for (pattern, suspects, id) in run.attempts {
            let named = try #require(run.accepted.first { "\($0.payment.id)" == id }).payment
            let debits = run.debits(of: suspects[0]).map(\.payment)
            let credits = run.credits(of: suspects[0]).map(\.payment)
            switch pattern {
            case "large-value": #expect(run.balance(of: suspects[1]) > 50_000_000)
            case "structuring": #expect(debits.count >= 3 && debits.allSatisfy { 4_000_000..<5_000_000 ~= $0.amount })
            case "fan-in":
                #expect(credits.count > 8 && credits[0] == named)
                #expect(suspects.allSatisfy { run.balance(of: $0) > 0 })
                // Each chain has three mules or more, and most of the money is at the ends.
                let ends = suspects.filter { run.debits(of: $0).isEmpty }
                #expect(suspects.count > 3 * ends.count && Set(suspects.map(\.participant)).count >= 3)
                #expect(ends.reduce(0) { $0 + run.balance(of: $1) } > named.amount / 2)
            case "fan-out":
                #expect(Set(debits.map(\.creditorAccount)).count >= 6 && run.balance(of: suspects[0]) > 0)
            case "cycle":
                #expect(suspects.count >= 3 && suspects.dropFirst().allSatisfy { run.balance(of: $0) > 0 })
                #expect(credits.map(\.debtorAccount) == [suspects.last?.token] && debits == [named])
            case "velocity": #expect(debits.count >= 15 && debits.allSatisfy { $0.merchant != 0 })
            default:
                #expect(pattern == "merchant-anomaly" && Set(credits.map(\.merchant)) == [named.merchant])
                #expect(named.merchant != 0 && credits[credits.count - 1].amount >= 10 * named.amount)
            }
        }
    }

    @Test("the same seed plants the same, and another seed has other suspects")
    func seeds() throws {
        let (first, other) = (try Run(seed: 1), try Run(seed: 2))
        #expect(try Run(seed: 1).key == first.key)
        #expect(Set(first.attempts.flatMap(\.suspects)).isDisjoint(with: other.attempts.flatMap(\.suspects)))
    }

    @Test("an attempt with an unknown outcome is not in the key")
    func unknown() throws {
        let run = try Run(seed: 1) { _, number in number == 100 ? nil : .accepted }
        #expect(run.key.complete == 34 && run.attempts.count == 34)
    }

    @Test("if everything is rejected, the attempts end, and the key is empty")
    func rejected() throws {
        let run = try Run(seed: 1) { _, _ in .debitDeclined }
        #expect(run.attempts.isEmpty && run.key.complete == 0 && run.sent < 35 * 25)
    }

    @Test("a load that is shorter than its attempts completes them, and counts their payments", arguments: [1, 50])
    func afterThePlan(batch: Int) async throws {
        let cluster = try LoopbackCluster()
        defer { try? cluster.stop() }
        var configuration = try LoadRunnerTests.configuration(cluster, .rate(100, seconds: 0.1))
        (configuration.plants, configuration.batch, configuration.authorisations) = (true, batch, .always)
        let result = try await LoadRunner.run(configuration)
        #expect(result.key?.complete == 35 && result.sent > 400 && result.accepted == result.sent)
    }
}
