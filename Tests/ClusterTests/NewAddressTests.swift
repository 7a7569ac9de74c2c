import Foundation
import Testing

/// Nodes that are known by their IP addresses get other ones.
extension RealProcesses {
    @Test func aClusterComesBackWhenAllAddressesChange() throws {
        let site = try RenumberedSite()
        let cluster = site.cluster
        defer { cluster.end() }
        try site.connect(to: "198.51.100.1")

        try site.restart([1: "192.0.2.1", 2: "192.0.2.2", 3: "192.0.2.3"])
        let before = cluster.text("topology.yaml")
        try cluster.run("admin", "readdress", "1=192.0.2.1", "2=192.0.2.9").expect(1, "Nothing was changed")
        #expect(cluster.text("topology.yaml") == before)
        let command = ["admin", "readdress", "1=192.0.2.1", "2=192.0.2.2", "machine:node-3=192.0.2.3"]
        try cluster.mustRun(command)
        // The map has the addresses, so the nodes find each other without help.
        try site.restart([1: "192.0.2.1", 2: "192.0.2.2", 3: "192.0.2.3"])
        try cluster.mustRun(["cluster", "status", "--wait", "50s"])
        try cluster.submit(Payment(sequence: 2)).expect(0, "accepted")
        #expect(try cluster.position(of: 17).debits == 10_400)

        // Another workspace catches up by the same command. The move of one node is learnt from the others.
        try site.far(command).expect(0, "readdressed")
        try site.restart([2: "192.0.2.22"])
        try site.far(["admin", "readdress", "2=192.0.2.22"]).expect(0, "readdressed: node 2")
        try cluster.mustRun(["cluster", "status", "--wait", "50s"])
        #expect(cluster.text("topology.yaml").contains("192.0.2.22"))
    }

    /// Two disks are lost too, so the directory cannot take the addresses before the recovery.
    @Test func aConnectedWorkspaceRecoversAtNewAddresses() throws {
        let site = try RenumberedSite()
        let cluster = site.cluster
        defer { cluster.end() }
        try site.restart([1: "192.0.2.1", 2: "192.0.2.2", 3: "192.0.2.3"], emptying: [2, 3])
        try site.connect(to: "192.0.2.1")
        let command = ["admin", "readdress", "1=192.0.2.1", "2=192.0.2.2", "3=192.0.2.3"]
        let early = try site.far(command)
        #expect(early.failure == .unavailable && early.error.contains("admin recover"), "\(early)")
        try site.far(["admin", "recover", "--accept-loss"]).expect(0, "recovered")
        try site.far(command).expect(0, "readdressed")

        // The central bank's books are in the first workspace.
        try site.far(["simulate", "central-bank"]).expect(78, "in which the cluster was created")
        try cluster.mustRun(command)
        try eventually("the end of the wait") { try cluster.run("admin", "reopen").code == 0 }
        try cluster.submit(Payment(sequence: 2)).expect(0, "accepted")
        #expect(try cluster.position(of: 17).debits == 10_400)
        let shown = try cluster.run("settle")
        let digest = try #require(shown.error.firstMatch(of: /settle --confirm (\w+)/), "\(shown)").1
        try cluster.mustRun(["settle", "--confirm", "\(digest)"])
        #expect(cluster.text("central-bank.json").contains("visited"), "the books know the epoch by its id")
        try cluster.mustRun(["cluster", "status", "--wait", "50s"])
    }
}

/// Three nodes that are started by hand in a network of their own, and have one payment.
private final class RenumberedSite {
    let cluster: LocalCluster
    private var nodes: [Int: Child] = [:]

    init() throws {
        cluster = try LocalCluster.forOtherMachines(participants: 30, flags: ["--ports", "7400", "--gateways", "0"])
        // On the loopback device, this makes all addresses of a network usable.
        for network in ["198.51.100.254/24", "192.0.2.254/24"] {
            try #require(try cluster.launch(["ip", "address", "add", network, "dev", "lo"]).wait().code == 0)
        }
        try restart([1: "198.51.100.1", 2: "198.51.100.2", 3: "198.51.100.3"])
        try cluster.mustRun(["cluster", "init"])
        try cluster.submit(Payment(sequence: 1)).expect(0, "accepted")
        try cluster.mustRun(["cluster", "status", "--wait", "50s"])
    }

    /// Ends all these nodes, and then starts them at these addresses.
    func restart(_ addresses: [Int: String], emptying lost: [Int] = []) throws {
        for node in addresses.keys { nodes[node]?.end() }
        for node in lost { try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data") }
        for (node, address) in addresses {
            let file = "node-\(node)/node.yaml"
            try cluster.put(file, cluster.text(file).replacing(/\d+\.\d+\.\d+\.\d+/, with: address))
            let child = try cluster.launch([LocalCluster.binary(), "node", "--config", "\(cluster.directory)/\(file)"])
            nodes[node] = child
            try child.awaitWhileRunning("node \(node)") { child.error.contains(/event=(started|node_waiting)/) }
        }
    }

    func connect(to host: String) throws {
        let keys = "\(cluster.directory)/certificates"
        try far(["cluster", "connect", "--address", "\(host):7401", "--certificates", keys]).expect(0, "connected")
    }

    /// Runs a command in the workspace of `connect`.
    func far(_ words: [String]) throws -> Outcome {
        try cluster.launch([LocalCluster.binary()] + words + ["--dir", "\(cluster.root)/far"]).wait()
    }
}
