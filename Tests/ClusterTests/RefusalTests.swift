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

        let twice = try cluster.run("cluster", "up", "--allow-faults")
        #expect(twice.code == 1 && twice.failure == .alreadyRunning, "\(twice)")
        try cluster.run("cluster", "purge").expect(1, "still runs: stop it first")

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
}
