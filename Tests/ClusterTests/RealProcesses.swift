import Foundation
import SuanpanTestKit
import Testing

/// Clusters of real processes on real disks that need the machine for themselves, most of them because their speed is
/// measured. One test runs at a time.
@Suite(.serialized, .needsCluster)
struct TimedProcesses {
    /// Lets the disk finish the writes of the build, and the deletions of the previous test. Otherwise the kernel does
    /// that during this test. It can delay the syncs of all nodes by 300 ms, which the test would measure.
    init() { sync() }
}

/// Clusters of real processes on real disks, with injected faults. As many tests run at a time as the machine has
/// cores.
@Suite(.needsCluster)
struct RealProcesses {
    @Test func aPaymentFromStartToEnd() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let status = try cluster.status()
        #expect(status.nodes.map(\.id) == [1, 2, 3])
        #expect(status.nodes.allSatisfy { $0.state == "running" && !$0.city.isEmpty && !$0.dataCentre.isEmpty })
        #expect(Set(status.nodes.compactMap(\.pid) + [try cluster.supervisor()]) == Set(cluster.processes))
        #expect(status.shards.map(\.id) == [1, 2, 3, 4])
        #expect(status.shards.allSatisfy { $0.term > 0 && Set($0.replicas) == [1, 2, 3] })
        try cluster.awaitLeaders()

        // What the Tab key asks for after 'suanpan fault kill '.
        let query = ["---completion", "fault", "kill", "--", "positional@0", "3", "0"]
        let offered = try cluster.mustRun(query + ["suanpan", "fault", "kill", ""])
        #expect(offered.out == "1\n2\n3\nall\nrandom\n", "\(offered)")

        let payment = Payment(debtor: 17, sequence: 42, creditor: 2, amount: 5_200)
        let first = try cluster.submit(payment)
        #expect(first.code == 0, "\(first)")
        #expect(first.json["id"] as? String == "\(payment.id)")
        #expect(first.json["outcome"] as? String == "accepted")
        #expect(first.json["status"] as? String == "decided")
        let index = first.json["index"] as? Int

        let again = try cluster.submit(payment)
        #expect(again.code == 0, "\(again)")
        #expect(again.json["status"] as? String == "duplicate")
        #expect(again.json["index"] as? Int == index, "the same id gets the original answer")

        let altered = try cluster.run(["pay"] + payment.altered(amount: 5_201).arguments)
        #expect(altered.code == 1)
        #expect(altered.out.contains("AM05") && altered.out.contains("--authorise"), "\(altered)")

        let asked = try cluster.run("payment", "\(payment.id)", "--json")
        #expect(asked.code == 0 && asked.json["index"] as? Int == index, "\(asked)")
        // Nobody knows any more what was paid on that day.
        #expect(try cluster.run("payment", "17-1-20200101-1").code == 2)

        #expect(try cluster.position(of: 17) == (5_200, 0))
        try eventually("the credit on the creditor's shard") { try cluster.position(of: 2) == (0, 5_200) }

        // The command shows an example, which works as it is.
        let example = try #require(try cluster.run("pay").error.split(separator: "\n").last).split(separator: " ")
        let paid = try cluster.launch([LocalCluster.binary()] + example.dropFirst().map(String.init)).wait()
        #expect(paid.code == 0, "\(paid)")

        try cluster.down()
        #expect(cluster.processes.isEmpty)
        #expect(
            try cluster.run("pay", "--debtor", "17", "--instructing", "1", "--creditor", "2", "--amount", "0.01").code
                == 69)
        try cluster.mustRun(["cluster", "purge"])
        #expect(!FileManager.default.fileExists(atPath: cluster.path))
    }
}
