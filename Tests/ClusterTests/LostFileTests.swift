import Foundation
import SuanpanWire
import Testing

extension RealProcesses {
    /// Only nodes 1 and 2 have the payment, and node 2 loses it with the end of its log.
    @Test(arguments: [false, true])
    func aShardWaitsForTheOnlyWholeLog(isRemoved: Bool) throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        func segment(_ number: Int) -> String { "\(cluster.path)/node-2/data/segment-000000000\(number).log" }
        func cut(_ path: String) throws { try #require(truncate(path, 32_768) == 0) }
        // After a first cut, node 2 goes on in a second segment. Filling the first one would take 64 MB.
        try cluster.kill(.node(2))
        try cut(segment(1))
        try cluster.mustRun(["fault", "heal"])
        try cluster.awaitHealth("healthy: ", code: 0)

        try cluster.kill(.node(3))
        try cluster.awaitLeaders()
        for sequence: UInt64 in 1...10 { try #require(cluster.submit(Payment(sequence: sequence)).code == 0) }
        try cluster.mustRun(["fault", "kill", "1,2"])
        if isRemoved { try FileManager.default.removeItem(atPath: segment(2)) } else { try cut(segment(2)) }
        try cluster.mustRun(["cluster", "restart", "2,3"])
        try eventually("both nodes give up on a leader") {
            try (2...3).allSatisfy { try cluster.node($0).notVoting.contains { $0.reason.why == "it has no leader" } }
        }
        let status = try cluster.run("cluster", "status")
        #expect(status.code == 5 && !status.out.contains("wipe"), "\(status)")

        try cluster.restart(.node(1))
        try cluster.awaitHealth("healthy: ", code: 0)
        #expect(try cluster.submit(Payment(sequence: 10)).json["status"] as? String == "duplicate")
        try cluster.expectValidAudit()
    }

    @Test func runningNodesNoticeThatTheirFilesAreGone() throws {
        let cluster = try LocalCluster.up(nodes: 5, shards: 1)
        defer { cluster.end() }
        let (files, name) = (FileManager.default, "segment-0000000001.log")
        func data(_ node: Int) -> String { "\(cluster.path)/node-\(node)/data" }
        try files.removeItem(atPath: data(1))
        try files.moveItem(atPath: data(2), toPath: data(2) + ".moved")
        try #require(truncate("\(data(3))/\(name)", 8_192) == 0)
        // A tool that restores files puts a copy in the place of the file.
        try files.copyItem(atPath: "\(data(4))/\(name)", toPath: "\(data(4))/copy")
        try #require(rename("\(data(4))/copy", "\(data(4))/\(name)") == 0)
        for node in 1...4 {
            try eventually("the end of node \(node)") { try cluster.node(node).state == "stopped" }
            #expect(cluster.log(of: node).contains("\(name) was removed, replaced or cut short"))
        }
        #expect(try cluster.node(5).state == "running")
    }

    /// Nodes 2 and 3 go on from an old image, without ten payments that nodes 1 and 2 have acknowledged.
    @Test func aForkIsNamedAndRecovered() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        let (files, data) = (FileManager.default, "\(cluster.path)/node-2/data")
        func pay(_ numbers: ClosedRange<UInt64>) throws {
            for number in numbers { try #require(cluster.submit(Payment(sequence: number)).code == 0) }
        }
        try cluster.mustRun(["fault", "kill", "all"])
        try files.copyItem(atPath: data, toPath: data + ".image")
        try cluster.mustRun(["cluster", "restart", "1,2"])
        try pay(1...10)
        // A replica notes on its disk once a second what is committed, and shows that nowhere.
        Thread.sleep(forTimeInterval: 2)
        try cluster.mustRun(["fault", "kill", "1,2"])
        try files.removeItem(atPath: data)
        try files.moveItem(atPath: data + ".image", toPath: data)
        // With a witness of the ten payments, the two would decide nothing.
        try files.removeItem(atPath: "\(cluster.path)/witness.json")
        try cluster.mustRun(["cluster", "restart", "2,3"])
        try pay(11...13)

        _ = try cluster.run("cluster", "restart", "1")
        try eventually("the fork in the status") { try cluster.run("cluster", "status").out.contains("has forked") }
        #expect(try !cluster.run("cluster", "status").out.contains("wipe"))
        #expect(try cluster.metrics(of: 2).keys.contains { $0.hasPrefix("suanpan_fork_index") })
        #expect(try cluster.run("cluster", "restart", "1", "--wipe").failure == .wouldLoseData)
        try pay(14...14)
        try cluster.mustRun(["window", "cut-off"])
        let refused = try cluster.run("settle")
        #expect(refused.code != 0 && refused.failure == .forked, "\(refused)")
        let branches = try cluster.run("audit", "--json").json["branches"] as? [[String: Any]]
        #expect(branches?.map { ($0["payments"] as? [Any])?.count } == [4, 10])

        #expect(try cluster.run("admin", "recover").out.contains("given up on"))
        try cluster.mustRun(["admin", "recover", "--accept-loss"])
        try cluster.settleDifference()
        try cluster.kill(.node(1))
        try files.moveItem(atPath: "\(cluster.path)/node-1/data", toPath: "\(cluster.root)/kept")
        try cluster.restart(.node(1))
        try cluster.awaitHealth("healthy: ", code: 0)
        try cluster.expectValidAudit()
    }

    @Test func aScrubMendsABitInASealedSegment() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        let (payment, data) = (Payment(sequence: 1), "\(cluster.path)/node-2/data")
        try #require(cluster.submit(payment).code == 0)
        try eventually("a second segment", seconds: 120) {
            try cluster.mustRun([
                "load", "--rate", "200000", "--batch", "1000", "--for", "2s", "--mix", "transfers",
            ])
            return FileManager.default.fileExists(atPath: "\(data)/segment-0000000002.log")
        }
        let file = try #require(FileHandle(forUpdatingAtPath: "\(data)/segment-0000000001.log"))
        let offset = try #require(file.read(upToCount: 4 << 20)?.firstRange(of: payment.idBytes)).lowerBound
        try file.seek(toOffset: UInt64(offset))
        try file.write(contentsOf: [payment.idBytes[0] ^ 1])
        try file.close()
        func scrub() throws -> [Int?]? {
            let text = try cluster.mustRun(["admin", "scrub", "--json"]).out
            return try (JSONSerialization.jsonObject(with: Data(text.utf8)) as? [[String: Any]])?.map {
                $0["damaged"] as? Int
            }
        }
        #expect(try scrub() == [0, 1, 0])
        try eventually("the repair") {
            try cluster.report(of: cluster.node(2)).map { $0.repairedEntries + $0.backfilledEntries } == 1
        }
        #expect(try scrub() == [0, 0, 0])
    }

    @Test func aBankThatWasSuspendedWhileItsShardWasDownPaysNoMore() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        let home = try #require(cluster.submit(Payment(sequence: 1)).json["shard"] as? Int)
        let node = try cluster.awaitLeader(of: home)
        try cluster.kill(.node(node))
        let changes = [
            ["participants", "set", "17", "--status", "suspended"],
            ["oversight", "block", "add", "18", "--token", "5"],
        ]
        for change in try changes.map(cluster.start) { try change.wait().expect(2, "not yet in use in shard \(home)") }
        let waiting = try (2...6).map { try cluster.start(["pay", "--json"] + Payment(sequence: $0).arguments) }
        try cluster.restart(.node(node))
        for outcome in try waiting.map({ try $0.wait() }) {
            #expect((outcome.json["outcome"] as? String).map { $0 != "accepted" } == true, "\(outcome)")
        }
        for change in changes { try cluster.mustRun(change) }
    }
}
