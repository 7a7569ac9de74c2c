import SuanpanClearingModel
import SuanpanWorkload
import Testing

@Suite("The accounts of a load")
struct AccountTests {
    /// Ten seconds at 20,000 payments a second.
    let load: [Instruction]

    init() throws { load = try Self.payments(200_000, seed: 1) }

    static func payments(_ count: Int, seed: UInt64) throws -> [Instruction] {
        var generator = try GeneratorTests.generator(seed: seed)
        return (0..<count).map { _ in
            _ = generator.next()
            return generator.instruction
        }
    }

    static func counts(_ tokens: [UInt64]) -> [UInt64: Int] {
        Dictionary(tokens.map { ($0, 1) }, uniquingKeysWith: +)
    }

    @Test("some customers come back, and very few are busy")
    func customers() {
        let counts = Self.counts(load.filter { $0.kind != .payout }.map(\.debtorAccount))
        #expect(counts[0] == nil && counts.count > 160_000)
        #expect((500...3_000).contains(counts.values.count { $0 > 1 }))
        #expect((1...10).contains(counts.values.count { $0 >= 10 }))
    }

    @Test("a merchant has one account, one acquirer and one category, and the largest has hundreds of payers")
    func merchants() throws {
        let purchases = load.filter { $0.merchant != 0 }
        #expect((148_000...155_000).contains(purchases.count) && purchases.allSatisfy { $0.kind != .payout })
        let merchants = Dictionary(grouping: purchases, by: \.merchant).values
        let isAlike = { (a: Instruction, b: Instruction) in
            a.creditor == b.creditor && a.creditorAccount == b.creditorAccount && a.purpose == b.purpose
        }
        #expect(merchants.allSatisfy { sales in sales.allSatisfy { isAlike($0, sales[0]) } })
        let largest = try #require(merchants.max { $0.count < $1.count })
        #expect(Set(largest.map(\.debtorAccount)).count > 500)
    }

    @Test("some honest accounts look suspicious: employers have many payees, and traders pass money on")
    func lookAlikes() {
        let paid = Self.counts(load.filter { $0.kind == .payout }.map(\.debtorAccount))
        let received = Self.counts(load.filter { $0.merchant == 0 }.map(\.creditorAccount))
        #expect((1...10).contains(paid.count { $0.value >= 20 && received[$0.key] == nil }))
        #expect((1...10).contains(received.count { $0.value >= 20 && paid[$0.key] != nil }))
    }

    @Test("a load with another seed has the same accounts")
    func fixed() throws {
        let other = try Self.payments(50_000, seed: 2)
        let busiest = { (load: [Instruction]) in
            Set(Self.counts(load.map(\.creditorAccount)).sorted { $0.value > $1.value }.prefix(2).map(\.key))
        }
        #expect(busiest(other) == busiest(load))
        #expect(Set(other.map(\.debtorAccount)).intersection(load.map(\.debtorAccount)).count > 400)
    }
}
