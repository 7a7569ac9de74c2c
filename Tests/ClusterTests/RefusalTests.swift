import Foundation
import Testing

extension RealProcesses {
    @Test func whatMustNotStart() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let binary = try LocalCluster.binary()
        func node(_ file: String) throws -> Outcome { try cluster.launch([binary, "node", "--config", file]).wait() }

        let second = try node("\(cluster.directory)/node-1/node.yaml")
        #expect(second.code == 1 && second.error.contains("is in use by process"), "\(second)")

        let twice = try cluster.run("cluster", "up")
        #expect(twice.code == 1 && twice.error.contains("runs already"), "\(twice)")

        let ports = try [2, 3].map { try cluster.node($0).listener }
        try cluster.down()
        let text = cluster.text("node-1/node.yaml")
        let other = "\(cluster.directory)/node-1/other.yaml"
        try text.replacingOccurrences(of: "data: data", with: "data: ../node-2/data")
            .write(toFile: other, atomically: true, encoding: .utf8)
        let foreign = try node(other)
        #expect(foreign.code == 78 && foreign.error.contains("belongs to node 2, this is node 1"), "\(foreign)")

        let blockers = try ports.map { try RawSocket(listeningOn: $0.address, port: $0.port) }
        let taken = try cluster.run("cluster", "up")
        for port in ports {
            #expect(taken.code == 78 && taken.error.contains("\(port.address):\(port.port)"), "\(taken)")
        }
        let alone = try node("\(cluster.directory)/node-2/node.yaml")
        #expect(alone.code == 1 && alone.error.contains("port \(ports[0].port) of \(ports[0].address)"), "\(alone)")
        withExtendedLifetime(blockers) {}
        #expect(cluster.processes.isEmpty)
    }

    @Test func clustersMadeAtTheSameMoment() throws {
        let clusters = try (0..<3).map { _ in try LocalCluster() }
        defer { for cluster in clusters { cluster.end() } }
        let starts = try clusters.map {
            try $0.start("cluster", "up", "--detach", "--nodes", "1", "--shards", "1", "--replicas", "1")
        }
        for start in starts {
            let outcome = try start.wait(seconds: 120)
            #expect(outcome.code == 0, "\(outcome)")
        }
        let ports = try clusters.map { try $0.node(1).listener.port }
        #expect(Set(ports).count == clusters.count)
    }

    @Test func theTopologyOfAnotherCluster() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.down()
        let topology = cluster.text("topology.yaml")
        let id = try #require(topology.split(separator: "\n").first { $0.hasPrefix("cluster:") })
        try topology.replacingOccurrences(of: id, with: "cluster: \"0123456789abcdef0123456789abcdef\"")
            .write(toFile: "\(cluster.path)/topology.yaml", atomically: true, encoding: .utf8)
        let refused = try cluster.run("cluster", "up")
        #expect(refused.code == 78 && refused.error.contains("has changed 'cluster'"), "\(refused)")
        #expect(cluster.processes.isEmpty)
    }

    @Test(arguments: [
        // An unknown key, a number out of range, nodes that are too few, broken YAML.
        ("version: 1\nshards: 2\nreplicas: 3\nreplica: 3\nnodes: []\n", "4:1"),
        ("version: 1\nshards: 999\nreplicas: 1\nnodes:\n  - {id: 1, city: A, dataCentre: B}\n", "2:9"),
        ("version: 1\nshards: 2\nreplicas: 3\nnodes:\n  - {id: 1, city: A, dataCentre: B}\n", "3:11"),
        ("version: 1\nshards: 2\nreplicas: 2\nnodes:\n  - {id: 1, city: A, dataCentre: B}\n", "3:11"),
        ("version: 1\nshards: [2\nreplicas: 3\n", "3:"),
    ])
    func aBrokenTopology(text: String, position: String) throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let file = try cluster.file("topology.yaml", text)
        let refused = try cluster.run("cluster", "up", "--topology", file)
        #expect(refused.code == 78 && refused.error.contains("\(file):\(position)"), "\(refused)")
        #expect(!FileManager.default.fileExists(atPath: cluster.path))
    }

    @Test(arguments: [
        (["cluster", "up", "--nodes", "3", "--replicas", "5"], 64, "5"),
        (["cluster", "up", "--nodes", "3", "--sites", "4x2"], 64, "site"),
        (["cluster", "up", "--nodes", "none"], 64, "--nodes"),
        (["cluster", "up", "--retained-days", "0"], 64, "--retained-days 0: give 1 to 30"),
        (["cluster", "up", "--no-such-option"], 64, "--no-such-option"),
        (["cluster", "up", "--topology", "/no/such/file"], 78, "/no/such/file"),
        (["load", "--rate", "many"], 64, "many"), (["demo", "--rate", "0"], 64, "give 1000 to"),
        (["demo", "--duration", "1s"], 64, "give 3s to"),
        (["simulate", "bank", "--outage", "0s-5s"], 69, "cluster up"),
        (["simulate", "bank", "--participants", "17,021"], 64, "--participants '021' is not a participant's id"),
        (["simulate", "bank", "--late", "2"], 64, "--late"),
        (["simulate", "bank", "--decline", "0.1:gift"], 64, "The reasons are accountInsufficientFunds, "),
        (["simulate", "bank", "--tail", "200ms"], 64, "--latency"),
        (["simulate", "bank", "--outage", "20s-10s"], 64, "the earlier time first"),
        (["pay", "--creditor", "1", "--amount", "-5"], 64, "--amount"),
        (["payment", "17-1-20269999-1"], 64, "17-1-20269999-1"),
        (["cluster", "status"], 69, "cluster up"), (["cluster", "down"], 69, "cluster up"),
        (["cluster", "kill", "leader:1"], 69, "cluster up"), (["load"], 69, "cluster up"),
        (["participants", "position", "1"], 69, "cluster up"), (["audit"], 69, "cluster up"),
        (["window", "schedule", "soon"], 64, "give whole seconds"), (["window", "show", "0"], 64, "numbered from 1"),
        (["participants", "fund", "17", "0.00", "--currency", "CNY"], 64, "amount 0.00: out of range"),
        (["settle"], 69, "cluster up"),
        (["participants", "withdraw", "17", "0.05"], 69, "cluster up"), (["window", "cut-off"], 69, "cluster up"),
        (["simulate", "central-bank", "--lose-replies", "101"], 64, "give 0 to 100"),
        (
            ["window", "reconcile", "/no/such/file", "--participant", "1", "--window", "1"], 64,
            "/no/such/file cannot be read"
        ),
        (
            ["window", "reconcile", "/", "--participant", "1", "--window", "1"], 64,
            "/ cannot be read: it is a directory"
        ),
        (["window", "statement", "17", "--window", "0"], 64, "numbered from 1"),
        (["settle", "--file", "settlement.txt"], 64, "--file settlement.txt: the name must end in .csv or .xml"),
        // Found before the work: without a cluster it would be 69.
        (["audit", "--journal", "/no/such/file"], 64, "'--journal <journal>': it cannot be read"),
        (["load", "--series", "/no/such/folder/file"], 64, "--series /no/such/folder/file cannot be written"),
        (["load", "--journal", "/"], 64, "--journal / cannot be written"),
    ])
    func aCommandThatCannotBe(arguments: [String], code: Int32, text: String) throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let refused = try cluster.run(arguments)
        #expect(refused.code == code && refused.error.contains(text) && refused.out.isEmpty, "\(refused)")
    }
}
