import Foundation
import Testing

/// What subscribers, the gateway and the export make of lost payments.
extension RealProcesses {
    /// Three payments are lost, with the cut-off of their window. Six new ones take their place, one under a lost id.
    @Test func everybodyIsToldOfLostPaymentsAndGoesOn() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, gateways: 1)
        defer { cluster.end() }
        let (payer, payee) = (try cluster.gateway(as: 3001), try cluster.gateway(as: 3002))
        func pay(_ references: [Int]) throws {
            for reference in references {
                try eventually("payment \(reference)") {
                    try payer.transfer("\(reference)", reference, to: 3002).json["outcome"] as? String == "accepted"
                }
            }
        }
        /// The lines of a subscriber, until it has so many.
        func subscribe(from cursor: String, lines count: Int) throws -> [String] {
            let subscriber = try cluster.start("payment", "subscribe", "all", "--from", cursor, "--json")
            defer { subscriber.end() }
            try subscriber.awaitWhileRunning("\(count) lines") { subscriber.out.count { $0 == "\n" } >= count }
            return subscriber.out.split(separator: "\n").map(String.init)
        }
        func restartAll(meanwhile script: String) throws {
            try cluster.kill(.all)
            for node in 1...3 {
                let done = try cluster.launch(["sh", "-ec", "cd \(cluster.path)/node-\(node); \(script)"]).wait()
                try #require(done.code == 0, "\(done)")
            }
            try cluster.restart(.all)
            try cluster.awaitCaughtUp()
        }
        let exporter = try cluster.start("oversight", "export")
        try pay([1])
        try restartAll(meanwhile: "cp -a data old")

        try pay([10, 20, 30])
        try cluster.mustRun(["window", "cut-off"])
        var reader = EventReader(payee)
        #expect(try reader.next(4).count == 4)
        #expect(try payee.statement(1).json["credits"] as? String == "61")
        let before = try subscribe(from: "start", lines: 4)
        let cursor = String(try #require(before.last?.firstMatch(of: /"cursor": "(.*)"/)).1)
        try exporter.awaitWhileRunning("window 1") { exporter.out.contains("window 1 is complete: 4 outcomes") }

        try restartAll(meanwhile: "rm -r data; mv old data")
        try cluster.mustRun(["admin", "recover", "--accept-loss", "--copied-back"])
        let new = [20, 100, 200, 300, 400, 500]
        try pay(new)
        try cluster.mustRun(["window", "cut-off"])

        let events = try reader.next(9)
        #expect(events.map(\.summary) == [30, 20, 10].map { "lost \($0)" } + new.map { "credit \($0)" })
        #expect(events.prefix(3).allSatisfy { $0.was == "credit" })
        let statement = try payee.statement(1)
        #expect(statement.json["credits"] as? String == "1521", "\(statement)")

        let after = try subscribe(from: cursor, lines: 7)
        #expect(after.count == 7 && after[0].hasPrefix(#"{"lostAfter": "#), "\(after)")
        let journal = try cluster.file("heard.json", (before + after).map { $0 + "\n" }.joined())
        try cluster.mustRun(["audit", "--notifications", journal])

        try exporter.awaitWhileRunning("window 1 again") { exporter.out.contains("window 1 is complete: 7 outcomes") }
        #expect(exporter.out.contains("has lost 3 outcomes") && !exporter.out.contains("gap"), "\(exporter.out)")
        let query = "SELECT (SELECT sum(amount) FROM payments) AS paid, (SELECT sum(amount) FROM lost) AS lost"
        #expect(try cluster.mustRun(["oversight", "sql", "--csv", query]).out == "paid,lost\n1521,60\n")
    }
}
