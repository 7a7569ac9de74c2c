import Foundation
import Testing

/// What a script relies on: all commands take the same ids and durations, and print JSON.
extension RealProcesses {
    @Test func commandsAgreeWithEachOther() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, gateways: 1)
        defer { cluster.end() }
        for party in 1...2 { try cluster.addToGateway(party) }
        func json(_ line: String) throws -> [String: Any] {
            let outcome = try cluster.mustRun(line.components(separatedBy: " ") + ["--json"])
            #expect(!outcome.json.isEmpty, "\(outcome)")
            return outcome.json
        }
        let day = Payment(sequence: 1).id.day.compactText
        let id = "17-1-\(day)-INV42"
        for status in ["decided", "duplicate"] {
            let paid = try json("pay --id \(id) --creditor 2 --amount 52.00")
            #expect(paid["id"] as? String == id && paid["status"] as? String == status)
        }
        #expect(try json("payment \(id)")["refunded"] as? Int == 0)
        for name in ["A", "A", "B"] { _ = try json("payment refund \(id) --amount 10.00 --id 2-2-\(day)-\(name)") }
        #expect(try cluster.run("payment", "refund", id).code == 1)
        let found = try json("payment \(id)")
        #expect(found["refunded"] as? Int == 2_000 && found["areRefundsComplete"] as? Bool == true)
        #expect(try cluster.run("payment", id, "--as", "2").out.contains("CNY 20.00 of CNY 52.00"))
        #expect(try json("payment \(id) --as 1")["refunds"] == nil)
        #expect(try json("payment resume \(id)")["id"] as? String == id)

        #expect(try json("window cut-off")["open"] as? Int == 2)
        #expect(try json("participants fund 17 1.00")["amount"] as? Int == 100)
        #expect(try json("window calendar hold")["isApplied"] as? Bool == true)
        #expect(try json("fault kill 3")["nodes"] as? [Int] == [3])
        #expect(try json("cluster restart 3")["nodes"] as? [Int] == [3])

        let consoles = try (1...2).map { _ in try cluster.start("console") }
        for console in consoles { try console.awaitWhileRunning("its address") { console.out.hasSuffix("\n") } }
        for console in consoles { console.end() }
    }
}
