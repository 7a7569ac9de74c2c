import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import Testing

@Suite("Pages of participants")
struct DirectoryPageTests {
    /// Participants in any order: a sponsor may come long after the participants that it sponsors.
    private func people(_ random: inout SeededRandom) -> [Participant] {
        var people = (UInt32(1)...120).map { id in
            id <= 20 ? bank(id) : sponsored(id, by: 1 + UInt32(random.below(20)))
        }
        for last in people.indices.dropFirst() { people.swapAt(last, Int(random.below(UInt64(last + 1)))) }
        return people
    }

    @Test("leave a shard as a restart would, in whatever order they come", arguments: [UInt64(1), 2, 3])
    func anyOrder(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let driver = ShardDriver(shard: 1, shardCount: 3)
        driver.open(testDay)
        let people = people(&random)
        var decisions: [Decision] = []
        var sequence: UInt64 = 0
        var accepted = 0
        for start in stride(from: 0, to: people.count, by: 8) {
            driver.load(Array(people[start..<start + 8]))
            // A known participant changes too.
            var changed = random.pick(Array(people[...start]))
            changed.netDebitCap += random.below(1_000)
            driver.load([changed])

            let content = driver.ledger.encodeCheckpoint()
            let restored = try driver.ledger.restored(from: content)
            let known = people[..<(start + 8)].map(\.id)
            driver.entry(flush: true) { builder in
                for _ in 0..<40 {
                    sequence += 1
                    let (debtor, creditor) = (random.pick(known).rawValue, random.pick(known).rawValue)
                    builder.append(payment(debtor, creditor, 1 + random.below(900), sequence: sequence))
                }
            }
            accepted += driver.decisions.count { $0.outcome == .accepted }
            restored.apply(driver.log.last!, index: driver.index, term: driver.term, decisions: &decisions)
            // Decisions, and the batches with their lines in order.
            #expect(decisions == driver.decisions)
            #expect(restored.stateHash == driver.ledger.stateHash)
            for id in known { #expect(restored.position(of: id) == driver.ledger.position(of: id)) }
        }
        #expect(accepted > 30)
    }

    @Test("cost what they change, and not what there is")
    func cost() {
        func seconds(participants: UInt32) -> Double {
            let driver = ShardDriver(shardCount: 64)
            for first in stride(from: 1, through: participants, by: 500) {
                driver.load((first..<first + 500).map { bank($0) })
            }
            let start = threadTime()
            for id in 1...UInt32(200) { driver.load([bank(id, netDebitCap: 5), bank(participants + id)]) }
            return threadTime() - start
        }
        let (few, many) = (seconds(participants: 500), seconds(participants: 50_000))
        #expect(many < few * 20, "\(few) s with 500 participants, \(many) s with 50,000")
    }
}
