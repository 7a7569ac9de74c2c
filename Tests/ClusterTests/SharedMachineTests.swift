import Foundation
import Testing

/// Several nodes on a machine.
extension RealProcesses {
    /// All nodes are in one data centre, so only their machines keep the replicas apart.
    @Test func paymentsSurviveAMachineWithSeveralNodes() throws {
        let cluster = try LocalCluster.up(nodes: 6, shards: 2, "--nodes-per-machine", "2", "--cities", "1x1")
        defer { cluster.end() }
        try cluster.run("cluster", "status").expect(0, "m3")
        try cluster.run("fault", "kill", "machine:m9").expect(64, "machines are m1, m2, m3")
        try cluster.run("admin", "decommission", "machine:m1").expect(1, "add a machine in Beijing")
        try cluster.mustRun(["admin", "add-node", "--machine", "m3", "--no-rebalance"])
        try cluster.mustRun(["admin", "decommission", "1"])
        #expect(try cluster.status().shards.allSatisfy { $0.replicas.contains(2) && !$0.replicas.contains(7) })

        try cluster.mustRun(["fault", "kill", "machine:m3"])
        #expect(try cluster.status().nodes.filter { $0.pid == nil }.map(\.id) == [5, 6, 7])
        try cluster.awaitLeaders()
        try cluster.submit(Payment(sequence: 1)).expect(0, "accepted")
        try cluster.mustRun(["cluster", "restart", "machine:m3"])
        try cluster.expectValidAudit()
    }

    @Test func theFilesOfMachinesWithSeveralNodes() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let nodes = zip(1...6, [1, 1, 2, 2, 3, 3]).map {
            "  - {id: \($0), city: Beijing, dataCentre: A, machine: m\($1), address: 198.51.100.\($1)}\n"
        }
        let text = "version: 1\nshards: 1\nreplicas: 3\nnodes:\n" + nodes.joined()
        func create(_ text: String) throws -> Outcome {
            try cluster.run("cluster", "create", "--topology", cluster.file("plan.yaml", text), "--participants", "0")
        }
        let placements = "placements: [{shard: 0, nodes: [1, 3, 5]}, {shard: 1, nodes: [1, 3, 4]}]\n"
        try create(text + placements).expect(78, "nodes 3 and 4 are both on machine m2")
        try create(text.replacing("m3", with: "m2")).expect(78, "3 replicas do not fit on 2 machines")
        try create(text.replacing("m3", with: "M2")).expect(78, "small letters")
        try create(text.replacing("6, city: Beijing", with: "6, city: Xian")).expect(78, "in two data centres")
        try create(text).expect(0, "deployment.md")

        try cluster.generate("systemd").expect(0, "machine-m2/suanpan-nodes.target")
        let target = cluster.text("../systemd/machine-m2/suanpan-nodes.target")
        #expect(target.matches(of: /Wants=suanpan-node@(\d)/).map(\.1) == ["3", "4"])
        let files = [3, 4].map { cluster.text("../systemd/machine-m2/node-\($0)/node.yaml") }.joined()
        let own = files.matches(of: /(?m)^(?:listen|adminPort|metrics|data):.*\D(\d+)"?$/).map(\.1)
        #expect(Set(own).count == 8, "each node has its own ports and folder: \(files)")
    }
}
