import Foundation
import Testing

/// Settlement after a shard has lost most of its disks.
extension RealProcesses {
    /// The shard loses a withdrawal, and a payment in a window that is settled. The shard of the creditor keeps it.
    @Test func settlementGoesOnWithOneDifference() throws {
        let cluster = try LocalCluster.up(nodes: 6, shards: 4)
        defer { cluster.end() }
        let shards = try cluster.status().shards
        func replicas(of participant: Int) throws -> [Int] {
            let home = try cluster.mustRun(["participants", "position", "\(participant)", "--json"]).json["shard"]
            return try #require(shards.first { $0.id == home as? Int }).replicas
        }
        let (kept, lost) = try { (all: [Int]) in (all[0], all.dropFirst()) }(replicas(of: 17))
        let creditor = try #require(try (2...8).first { try !lost.allSatisfy(replicas(of: $0).contains) })
        try cluster.mustRun(["participants", "fund", "17", "10.00"])
        try cluster.pay([Payment(debtor: 17, sequence: 1, creditor: creditor, amount: 100)])
        try cluster.awaitCaughtUp()

        try cluster.kill(.node(kept))
        try cluster.awaitLeaders()
        try cluster.mustRun(["participants", "withdraw", "17", "4.00"])
        try cluster.pay([Payment(debtor: 17, sequence: 2, creditor: creditor, amount: 5_000)])
        try cluster.mustRun(["window", "cut-off"])
        try cluster.mustRun(["settle"])
        #expect(try cluster.centralBank() == [creditor: 5_100, 17: 0])
        let follower = try cluster.start("settle", "--follow")
        try cluster.mustRun(["fault", "kill", lost.map { "\($0)" }.joined(separator: ",")])
        for node in lost { try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data") }
        try cluster.restart(.node(kept))
        try cluster.mustRun(["admin", "recover", "--accept-loss"])
        try cluster.mustRun(["admin", "reopen", "--force"])
        #expect(try cluster.run("cluster", "status").out.contains("the difference after the loss is not booked"))

        let shown = try cluster.run("settle", "--confirm", "0000000000000000")
        let cells = shown.out.split(separator: "\n").map { $0.split(separator: " ") }
        #expect(
            shown.code == 1 && cells.contains { $0.first == "17" && $0.suffix(2) == ["50.00", "-45.00"] }, "\(shown)")
        #expect(cells.contains { $0.first == "\(creditor)" && $0.suffix(2) == ["-50.00", "0.00"] }, "\(shown)")
        let digest = try #require(shown.error.firstMatch(of: /settle --confirm (\w+)/), "\(shown)").1
        try follower.awaitWhileRunning("the same difference") { follower.error.contains("--confirm \(digest)") }
        #expect(try cluster.centralBank() == [creditor: 5_100, 17: 0])
        let booked = try cluster.mustRun(["settle", "--confirm", "\(digest)"])
        #expect(booked.out.contains("all windows up to 2 are settled"), "\(booked)")
        #expect(booked.out.contains("returned CNY 45.00"), "\(booked)")

        try cluster.pay([Payment(debtor: 17, sequence: 3, creditor: creditor, amount: 30)])
        try cluster.mustRun(["window", "cut-off"])
        try follower.awaitWhileRunning("the next window") { follower.out.contains("window 3 is settled") }
        #expect(try cluster.centralBank() == [creditor: 130, 17: 470])
        try eventually("the ledger has the same") { try [creditor, 17].map(cluster.money) == [130, 470] }

        // Window 1 adds up to 50.00, and has only the payment that is left.
        let window = try cluster.mustRun(["window", "positions", "1"])
        #expect(window.error.contains("older than the last loss"), "\(window)")
        let statement = try cluster.mustRun(["window", "statement", "\(creditor)", "--window", "1"])
        #expect(statement.out.split(separator: "\n").count == 2, "\(statement)")
        #expect(statement.error.contains("do not add up"), "\(statement)")
        try cluster.expectValidAudit()
    }
}
