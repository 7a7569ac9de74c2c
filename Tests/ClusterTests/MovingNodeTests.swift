import Foundation
import Testing

extension RealProcesses {
    /// Each node in turn gets another IP address while payments go on.
    @Test func nodesThatMoveAreFoundByTheirNames() throws {
        let cluster = try LocalCluster.forOtherMachines(
            address: { "node-\($0)" }, keys: ", port: 7401, adminPort: 7411", participants: 30)
        defer { cluster.end() }
        let machines = try Machines(of: cluster)
        try machines.awaitHealth()

        let load = try Load(cluster, rate: 500, seconds: 120)
        try load.awaitSecond(1)
        for node in 1...3 {
            let start = Date()
            try machines.move(node)
            print("node \(node) is in sync at its new address after", Date().timeIntervalSince(start), "s")
        }
        load.interrupt()
        let result = try load.finish()
        #expect(result.code == 130, "\(result)")
        try cluster.expectValid(journal: load.journal, acknowledged: try Journal.read(load.journal))
    }

    /// A cache keeps the old address of node 1, which leads a shard. Later no name is known at all, and a node stalls.
    @Test func aStaleOrFailingNameServiceStopsNothing() throws {
        let cluster = try LocalCluster.forOtherMachines(
            address: { "node-\($0)" }, keys: ", port: 7401, adminPort: 7411", participants: 30)
        defer { cluster.end() }
        let machines = try Machines(of: cluster)
        try machines.awaitHealth()
        let load = try Load(cluster, rate: 100, seconds: 300)
        try load.awaitSecond(1)

        try machines.move(1, isPublished: false)
        try eventually("node 1 hands over", seconds: 60) {
            machines.log(of: 1).contains("event=unreachable_by_clients")
        }
        try machines.loseNames()
        try machines.stall(2)
        // New commands know no earlier address.
        try machines.writeHosts()
        load.interrupt()
        let result = try load.finish()
        #expect(result.code == 130, "\(result)")
        try cluster.expectValid(journal: load.journal, acknowledged: try Journal.read(load.journal))
    }

    /// Strangers must not keep out a node that has just started or moved.
    @Test func aNodeIsKnownByItsNameBeforeItCalls() throws {
        let cluster = try LocalCluster.forOtherMachines(address: { "node-\($0)" })
        defer { cluster.end() }
        let hosts = try cluster.file("hosts", "127.0.0.1 node-1 node-2 node-3\n")
        let mount = try cluster.launch(["mount", "--bind", hosts, "/etc/hosts"]).wait()
        #expect(mount.code == 0, "\(mount)")
        func start(_ node: Int) throws -> Child {
            try cluster.launch([
                LocalCluster.binary(), "node", "--config", "\(cluster.directory)/node-\(node)/node.yaml",
            ])
        }
        // On one machine, they would all want the same port for their metrics.
        for file in (1...3).map({ "node-\($0)/node.yaml" }) {
            try cluster.put(file, cluster.text(file).replacing(/metrics: .*\n/, with: ""))
        }
        let firstNodes = try (1...3).map(start)
        try cluster.mustRun(["cluster", "init"])
        for node in firstNodes { node.end() }
        try Data("192.0.2.2 node-2\n192.0.2.3 node-3\n".utf8).write(to: URL(fileURLWithPath: hosts))
        let node = try start(1)
        try eventually("node 1 listens") {
            guard node.isRunning else { throw Failure("\(try node.wait())") }
            return node.error.contains("event=started")
        }
        // Not a new file, because /etc/hosts is a mount of this one.
        try Data("192.0.2.2 node-2\n127.0.0.1 node-3\n".utf8).write(to: URL(fileURLWithPath: hosts))
        // This caller says nothing. After 5 s, node 1 hangs up, and its log says whose address that was.
        _ = try cluster.launch(["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/7401 && cat <&3"]).wait()
        try eventually("the log names node 3") { node.error.contains("the address of node 3") }
    }
}

/// Three nodes, each with a network of its own, as on a machine of its own. A bridge joins them, and the network of the
/// cluster's commands.
///
/// All of it belongs to the namespaces of the cluster and of the nodes, so it ends with their processes.
final class Machines {
    private let cluster: LocalCluster
    private let hasServiceManager: Bool
    private let hosts: String
    private var nodes: [Child] = []
    /// TEST-NET-1 (RFC 5737): nobody's.
    private var addresses = [1: "192.0.2.1", 2: "192.0.2.2", 3: "192.0.2.3"]

    /// Runs the nodes from the cluster's directory, and bootstraps the cluster.
    ///
    /// - Parameter hasServiceManager: whether a node that ends starts again. Then no signal reaches the nodes.
    init(of cluster: LocalCluster, hasServiceManager: Bool = false) throws {
        self.cluster = cluster
        self.hasServiceManager = hasServiceManager
        hosts = try cluster.file("hosts", "")
        try writeHosts()
        try run("mount", "--bind", hosts, "/etc/hosts")
        try run("ip", "link", "add", "bridge-0", "type", "bridge")
        try run("ip", "address", "add", "192.0.2.254/24", "dev", "bridge-0")
        try run("ip", "link", "set", "bridge-0", "up")
        for node in 1...3 {
            let file = "\(cluster.directory)/node-\(node)/node.yaml"
            try start(node, [LocalCluster.binary(), "node", "--config", file])
        }
        try cluster.mustRun(["cluster", "init"])
    }

    /// Starts a node on an empty disk. The nodes must start in the order of their ids.
    func start(_ node: Int, _ program: [String]) throws {
        // The admin port needs the loopback address.
        let command =
            "ip link set lo up && "
            + (hasServiceManager ? #"while [ -e "$0" ]; do "$@"; sleep 1; done"# : #"exec "$@""#)
        let unshare = ["unshare", "--net"] + (hasServiceManager ? ["--pid", "--kill-child", "--mount-proc"] : [])
        let child = try cluster.launch(unshare + ["sh", "-c", command, cluster.root] + program)
        nodes.append(child)
        try eventually("node \(node) listens") {
            guard child.isRunning else { throw Failure("\(try child.wait())") }
            return child.error.contains("event=node_waiting")
        }
        try run("ip", "link", "add", "to-\(node)", "type", "veth", "peer", "name", "from-\(node)")
        try run("ip", "link", "set", "to-\(node)", "master", "bridge-0")
        try run("ip", "link", "set", "to-\(node)", "up")
        try run("ip", "link", "set", "from-\(node)", "netns", "\(child.pid)")
        try run("ip", "link", "set", "from-\(node)", "up", on: node)
        try run("ip", "address", "add", "\(addresses[node]!)/24", "dev", "from-\(node)", on: node)
    }

    /// Gives a node another address, and waits until all nodes are in sync again in all shards.
    ///
    /// - Parameter isPublished: whether the node's name leads to the new address.
    func move(_ node: Int, isPublished: Bool = true) throws {
        let logs = nodes.map(\.error.count)
        let old = addresses[node]!
        addresses[node] = "\(old)0"
        try run("ip", "address", "del", "\(old)/24", "dev", "from-\(node)", on: node)
        try run("ip", "address", "add", "\(addresses[node]!)/24", "dev", "from-\(node)", on: node)
        if isPublished { try writeHosts() }
        try awaitReturn(of: node, after: logs)
    }

    /// Stops a node until the others have ended their links to it, and waits until it is back.
    func stall(_ node: Int) throws {
        let logs = nodes.map(\.error.count)
        nodes[node - 1].signal(SIGSTOP)
        for other in 1...3 where other != node {
            try eventually("node \(other) misses node \(node)") {
                log(of: other).dropFirst(logs[other - 1]).hasEvent("link_timeout", "peer=node/\(node)")
            }
        }
        nodes[node - 1].signal(SIGCONT)
        try awaitReturn(of: node, after: logs)
    }

    func loseNames() throws { try Data("127.0.0.1 localhost\n".utf8).write(to: URL(fileURLWithPath: hosts)) }

    func log(of node: Int) -> String { nodes[node - 1].error }

    /// - Parameter logs: the lengths of the nodes' logs before.
    private func awaitReturn(of node: Int, after logs: [Int]) throws {
        for other in 1...3 where other != node {
            try eventually("node \(other) finds node \(node)") {
                nodes[other - 1].error.dropFirst(logs[other - 1]).hasEvent("peer_connected", "peer=\(node).1")
            }
        }
        try awaitHealth()
    }

    func awaitHealth() throws {
        for node in 1...3 {
            try eventually("node \(node) is healthy") {
                try command(["curl", "-fsS", "http://127.0.0.1:7411/healthz"], on: node).code == 0
            }
        }
    }

    func writeHosts() throws {
        let lines = addresses.map { "\($0.value) node-\($0.key)\n" }
        // Not a new file, because /etc/hosts is a mount of this one.
        try Data(("127.0.0.1 localhost\n" + lines.joined()).utf8).write(to: URL(fileURLWithPath: hosts))
    }

    private func run(_ words: String..., on node: Int? = nil) throws {
        let outcome = try command(words, on: node)
        guard outcome.code == 0 else { throw Failure("\(outcome)") }
    }

    /// - Parameter node: whose network the command sees; `nil` = that of the cluster's commands.
    private func command(_ words: [String], on node: Int?) throws -> Outcome {
        let network = node.map { ["nsenter", "--target", "\(nodes[$0 - 1].pid)", "--net"] } ?? []
        return try cluster.launch(network + words).wait()
    }
}
