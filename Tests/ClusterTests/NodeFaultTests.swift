import Foundation
import Testing
import Wire

/// Nodes that break themselves as their `faults.json` says, and cities that are far apart.
extension RealProcesses {
    @Test func aNodeStaysPartitionedWhenItStartsAgain() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1, "--allow-faults")
        defer { cluster.end() }
        try cluster.mustRun(["cluster", "partition", "3"])
        try cluster.awaitPeers([], of: 3, revision: 1)
        #expect(cluster.log(of: 3).contains("to node 1: partitioned"))

        try cluster.kill(.node(3))
        let connections = cluster.connections(inLogOf: 3)
        try cluster.restart(.node(3))
        try eventually("node 3 has called the others in vain") { try cluster.faults(of: 3)?.delayedBytes ?? 0 >= 4 }
        try cluster.awaitPeers([], of: 3, revision: 1)
        #expect(cluster.connections(inLogOf: 3) == connections)
        // Its leaders remember a process that had all entries. A rolling restart must not go on because of that.
        let status = try cluster.run("cluster", "status")
        #expect(status.code != 0 && !status.out.contains("healthy"), "\(status)")

        // A file that cannot be read changes nothing.
        try cluster.setFaults("{", of: 3)
        try eventually("node 3 complains") { cluster.log(of: 3).contains("event=faults_unreadable") }
        try cluster.awaitPeers([], of: 3, revision: 1)
        try cluster.setFaults(NodeFaults(), of: 3)
        try cluster.mustRun(["cluster", "heal"])
        try cluster.awaitPeers([1, 2], of: 3, revision: 0)
    }

    @Test func clientsThatArePartitionedFromANode() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1", "--allow-faults")
        defer { cluster.end() }
        var faults = NodeFaults()
        faults.revision = 1
        faults.areClientsPartitioned = true
        try cluster.setFaults(faults, of: 1)
        try cluster.awaitPeers([], of: 1, revision: 1)
        let submission = try cluster.start(["pay", "--json"] + Payment(sequence: 1).arguments)
        try eventually("the node holds what the client sends") { try cluster.faults(of: 1)?.delayedBytes ?? 0 > 0 }
        #expect(submission.isRunning, "\(submission.out)\(submission.error)")
        try cluster.setFaults(NodeFaults(), of: 1)
        let outcome = try submission.wait()
        #expect(outcome.code == 0, "\(outcome)")
    }

    @Test func aNodeThatTakesNoFaults() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        var faults = NodeFaults()
        faults.areClientsPartitioned = true
        try cluster.setFaults(faults, of: 1)
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        #expect(try cluster.faults(of: 1) == nil)
    }

    /// A node that starts with a full disk ends. Nobody else would start it again.
    @Test func aNodeThatCannotStartComesBackWithItsDisk() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, "--allow-faults")
        defer { cluster.end() }
        try cluster.mustRun(["cluster", "disk", "2", "--full"])
        try cluster.mustRun(["cluster", "kill", "2"])
        _ = try cluster.run("cluster", "restart", "2")
        try eventually("the end of the node with the full disk") { try cluster.node(2).state == "stopped" }
        try cluster.mustRun(["cluster", "heal"])
        try cluster.awaitHealth("healthy: ", code: 0)
    }

    @Test func citiesThatAreFarApart() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        try cluster.down()
        let latency = """
            latency:
              - {between: [Beijing, Shanghai], milliseconds: 20}
              - {between: [Beijing, Shenzhen], milliseconds: 20}
              - {between: [Shanghai, Shenzhen], milliseconds: 20}

            """
        try (cluster.text("topology.yaml") + latency).write(
            toFile: "\(cluster.path)/topology.yaml", atomically: true, encoding: .utf8)
        try cluster.upAgain()
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        // A node counts the entries that it has committed as the leader, and the leader may have changed.
        let metrics = try (1...3).map(cluster.metrics)
        let entries = metrics.compactMap { $0["suanpan_commit_seconds_count"] }.reduce(0, +)
        let seconds = metrics.compactMap { $0["suanpan_commit_seconds_sum"] }.reduce(0, +)
        // Each entry goes to another city, and its confirmation comes back.
        #expect(entries > 0 && seconds >= 0.04 * entries, "\(seconds) s for \(entries) entries")
    }
}

extension LocalCluster {
    /// Writes a node's `faults.json`, and signals the node.
    fileprivate func setFaults(_ faults: NodeFaults, of node: Int) throws {
        try setFaults(String(decoding: JSONEncoder().encode(faults), as: UTF8.self), of: node)
    }

    fileprivate func setFaults(_ text: String, of node: Int) throws {
        try text.write(toFile: "\(path)/node-\(node)/faults.json", atomically: true, encoding: .utf8)
        guard let pid = try self.node(node).pid else { throw Failure("node \(node) does not run") }
        Foundation.kill(pid, SIGUSR1)
    }

    fileprivate func faults(of node: Int) throws -> NodeFaultReport? { try report(of: self.node(node))?.faults }

    /// Waits until a node has faults with this revision, and connections to these nodes.
    fileprivate func awaitPeers(_ peers: [UInt32], of node: Int, revision: UInt64) throws {
        try eventually("node \(node) with faults \(revision) and connections to \(peers)") {
            let report = try report(of: self.node(node))
            return report?.faults?.revision == revision && report?.peers == peers
        }
    }

    /// How often a node has connected to another one since the cluster was made.
    fileprivate func connections(inLogOf node: Int) -> Int {
        log(of: node).components(separatedBy: "event=peer_connected").count
    }
}
