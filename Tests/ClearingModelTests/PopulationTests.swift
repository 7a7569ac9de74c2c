import SuanpanClearingModel
import Testing

@Suite("A generated population")
struct PopulationTests {
    @Test("the shares are those of a national network", arguments: [Population.minimumCount, 100, 3_000, 20_000])
    func shares(count: Int) {
        let population = Population.generate(count: count, seed: 7)
        #expect(population.participants.map(\.id.rawValue) == (1...UInt32(count)).map { $0 })
        #expect(abs(population.banks.reduce(0) { $0 + $1.share } - 1) < 1e-9)
        #expect(abs(population.instructing.reduce(0) { $0 + $1.share } - 1) < 1e-9)
        #expect(population.permissions.count == 16)
        #expect(population.participants.filter { $0.kind == .settlementAgent }.map(\.id.rawValue) == [UInt32(count)])
        #expect(population.certified.map(\.rawValue).sorted() == Array(1...16) + [UInt32(count)])
        for (a, b) in zip(population.banks, population.banks.dropFirst()) { #expect(a.share >= b.share) }
        if count >= 3_000 {
            #expect(abs(population.banks[0].share - 0.265) < 1e-9)
            #expect(abs(population.instructing[1].share - 0.40) < 1e-9)
        }
        #expect(population == Population.generate(count: count, seed: 7))
    }

    @Test("the largest fit a slot map, and no shard carries much more than the largest bank")
    func slotMap() {
        let population = Population.generate()
        let largest = population.largest
        #expect(largest.first?.participant == population.banks[0].participant)
        #expect(largest.count >= 9 && largest.count < 20)
        let map = SlotMap(shardCount: 6, largest: largest)
        var load = [Double](repeating: 0, count: 7)
        for bank in population.banks {
            load[Int(map.home(of: bank.participant).rawValue)] += bank.share * (1 - Population.payoutShare)
        }
        for one in population.instructing {
            load[Int(map.home(of: one.participant).rawValue)] += one.share * Population.payoutShare
        }
        #expect(load.dropFirst().max()! < 0.25)
    }

    @Test("larger payments need authorisation, if the cluster has banks", arguments: [false, true])
    func floorLimits(banksAuthorise: Bool) {
        let permissions = Population.generate(banksAuthorise: banksAuthorise).permissions
        let amount = banksAuthorise ? Population.smallAmount : Limits.maximumAmount
        #expect(permissions.allSatisfy { $0.floorLimit == amount && $0.maximumAmount == Limits.maximumAmount })
    }

    @Test("net debit caps last")
    func ampleCaps() {
        for participant in Population.generate().participants where participant.kind != .settlementAgent {
            #expect(participant.netDebitCap >= 10 * Limits.maximumAmount)
            #expect(participant.netDebitCap <= Limits.maximumNetDebitCap)
        }
    }

    @Test("one large payment reaches the smallest realistic cap, but an hour of load reaches none")
    func realisticCaps() {
        let population = Population.generate(caps: .realistic)
        let caps = Dictionary(uniqueKeysWithValues: population.participants.map { ($0.id, Double($0.netDebitCap)) })
        #expect(population.banks.compactMap { caps[$0.participant] }.min()! < 20_000_000)
        // At 20,000 payments a second, with the load's mean amounts, and without any credit.
        let payments = 20_000.0 * 3_600
        for bank in population.banks { #expect(caps[bank.participant]! > payments * bank.share * 9_000) }
        for one in population.instructing {
            #expect(caps[one.participant]! > payments * one.share * Population.payoutShare * 328_000)
        }
    }

    @Test("names and test BICs are valid and distinct", arguments: [3_000, Limits.maximumParticipants])
    func profiles(count: Int) {
        let profiles = Population.generate(count: count).profiles
        #expect(profiles.allSatisfy { $0.error == nil && $0.name.count <= 20 && Array($0.bic)[7] == "0" })
        #expect(Set(profiles.map(\.name)).count == count && Set(profiles.map(\.bic)).count == count)
    }
}
