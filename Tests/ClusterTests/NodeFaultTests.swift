import Foundation
import SuanpanClearingModel
import SuanpanClient
import SuanpanTLS
import SuanpanWire
import Testing

/// Nodes that break themselves when an operator asks for it, and cities that are far apart.
extension RealProcesses {
    @Test func aNodeStaysPartitionedWhenItStartsAgain() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1, "--allow-faults")
        defer { cluster.end() }
        try cluster.mustRun(["fault", "partition", "3"])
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

        try cluster.mustRun(["fault", "heal"])
        try cluster.awaitPeers([1, 2], of: 3, revision: 2)
    }
}

/// These await replies. Beside tests that block their threads, they would go on only after their lease has ended.
extension TimedProcesses {
    @Test func aPartitionOfClientsSparesOperatorsAndEndsByItself() async throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1", "--allow-faults")
        defer { cluster.end() }
        var faults = NodeFaults()
        faults.revision = 2
        faults.areClientsPartitioned = true
        var lease = FaultLease(faults, owner: 1)
        try await cluster.send(lease)
        let submission = try cluster.start(["pay", "--json", "--timeout", "60s"] + Payment(sequence: 1).arguments)
        try eventually("the node holds what the client sends") { try cluster.faults(of: 1)?.delayedBytes ?? 0 > 0 }
        #expect(submission.isRunning, "\(submission.out)\(submission.error)")

        // Neither another operator nor an old request ends it.
        try await cluster.send(lease)
        let other = await #expect(throws: NodeError.self) {
            try await cluster.send(FaultLease(NodeFaults(), owner: 2))
        }
        #expect(other?.description.contains("another command injects faults now") == true)
        try await cluster.send(FaultLease(NodeFaults(), owner: 1))
        #expect(try cluster.faults(of: 1)?.revision == 2)

        lease.milliseconds = 100
        try await cluster.send(lease)
        let outcome = try submission.wait()
        #expect(outcome.code == 0, "\(outcome)")
        try await cluster.send(FaultLease(NodeFaults(), owner: 2))
    }

    @Test func aNodeThatTakesNoFaults() async throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        for subject in [NodeRequest.Subject.fault, .crash] {
            let error = await #expect(throws: NodeError.self) { try await cluster.send(subject) }
            #expect(error?.description.contains("fault injection is disabled") == true)
        }
        let regulator = await #expect(throws: NodeError.self) { try await cluster.send(.events, as: "regulator") }
        #expect(regulator?.description.contains("only an operator") == true)
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        #expect(try cluster.faults(of: 1) == nil)
    }
}

extension RealProcesses {
    /// A node that starts with a full disk ends. Nobody else would start it again.
    @Test func aNodeThatCannotStartComesBackWithItsDisk() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, "--allow-faults")
        defer { cluster.end() }
        try cluster.mustRun(["fault", "disk", "2", "--full"])
        try cluster.mustRun(["fault", "kill", "2"])
        _ = try cluster.run("cluster", "restart", "2")
        try eventually("the end of the node with the full disk") { try cluster.node(2).state == "stopped" }
        try cluster.mustRun(["fault", "heal"])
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
    fileprivate func send(_ lease: FaultLease) async throws {
        try await send(.fault, String(decoding: JSONEncoder().encode(lease), as: UTF8.self))
    }

    /// Sends a request to node 1.
    fileprivate func send(_ subject: NodeRequest.Subject, _ argument: String = "", as name: String = "operator")
        async throws
    {
        let files = ["ca.pem", "\(name).pem", "\(name).key"].map { Array(text("certificates/\($0)").utf8) }
        let credentials = TLSCredentials(
            authorityPEM: files[0], certificatePEM: files[1], keyPEM: files[2], revokedPEM: nil)
        let (listener, cluster) = (
            try node(1).listener, try #require(report(of: node(1)).flatMap { ClusterID($0.cluster) })
        )
        let endpoint = NodeEndpoint(host: listener.address, port: Int(listener.port), of: cluster) { credentials }
        _ = try await endpoint.send(NodeRequest(subject, argument, to: NodeID(1)), within: .seconds(10))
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
