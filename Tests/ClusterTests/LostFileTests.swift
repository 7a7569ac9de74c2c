import Foundation
import Testing

extension RealProcesses {
    /// Only nodes 1 and 2 have the payment, and node 2 loses it with the end of its log.
    @Test(arguments: [false, true])
    func aShardWaitsForTheOnlyWholeLog(isRemoved: Bool) throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        func segment(_ number: Int) -> String { "\(cluster.path)/node-2/data/segment-000000000\(number).log" }
        func cut(_ path: String) throws { try #require(truncate(path, 32_768) == 0) }
        // After a first cut, node 2 goes on in a second segment. Filling the first one would take 256 MB.
        try cluster.kill(.node(2))
        try cut(segment(1))
        try cluster.mustRun(["cluster", "heal"])
        try cluster.awaitHealth("healthy: ", code: 0)

        try cluster.kill(.node(3))
        try cluster.awaitLeaders()
        for sequence: UInt64 in 1...10 { try #require(cluster.submit(Payment(sequence: sequence)).code == 0) }
        try cluster.mustRun(["cluster", "kill", "1,2"])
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
}
