import ArgumentParser
import ClearingModel
import CommandSupport
import Configuration
import LocalCluster
import Logging
import Node
import Text

extension LogFormat: ExpressibleByArgument {}

struct NodeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "Run one node in the foreground, as systemd or Kubernetes would.",
        discussion: """
            The node logs to standard error. SIGTERM stops it gracefully, and SIGHUP reloads its certificates.

            Examples:
              suanpan cluster create --nodes 1 --shards 1 --replicas 1 --dir single
              suanpan node --config single/node-1/node.yaml --log-format json
            """)

    @Option(help: "The node's file (node.yaml).", completion: .file(extensions: ["yaml"])) var config: String
    @Flag(help: "Format the node's empty data directory, then exit.") var format = false
    @Option(
        in: 1...UInt32.max,
        help: "With --format: 1 for a node of a new cluster; after a lost disk a number that the node never had.")
    var incarnation: UInt32?
    @Option(help: "The format of the log (default: logFormat in node.yaml, or text).") var logFormat: LogFormat?

    func run() throws {
        guard format == (incarnation != nil) else {
            throw FlagError(
                format
                    ? "--format needs --incarnation: 1 for a node of a new cluster; after a lost disk, one more than "
                        + "the node's last, because with its old number the node would seem to have the lost data"
                    : "--incarnation goes with --format: a node that starts reads it from its disk")
        }
        let file = try NodeFile(path: config)
        if let incarnation {
            let replica = ReplicaID(node: file.node, incarnation: Incarnation(incarnation))
            try DataFormat.write(file.data, try Self.topology(of: file, config), replica)
            Terminal.out("\(file.data) now belongs to node \(replica.node), incarnation \(replica.incarnation)")
            return
        }
        let logLevel = Logger.Level(rawValue: file.logLevel) ?? .info
        try ClearingNode.run(file.node, logLevel: logLevel, logFormat: logFormat ?? file.logFormat) {
            let topology = try Self.topology(of: file, config)
            let identity = try DataFormat.read(file.data, cluster: topology.cluster, node: file.node)
            try OriginalTopology(in: file.data).check(topology, from: file.topology)
            let directory = config.lastIndex(of: "/").map { config[..<$0] } ?? "."
            return NodeConfiguration(
                node: file.node, incarnation: identity.incarnation, topology: topology, dataDirectory: file.data,
                certificates: NodeConfiguration.CertificateFiles(
                    authority: file.authority, certificate: file.certificate, key: file.key, revoked: file.revoked),
                faultsFile: file.allowFaults ? "\(directory)/faults.json" : nil,
                metrics: file.metrics.map { (address: $0.address, port: $0.port) },
                version: Suanpan.configuration.version)
        }
    }

    private static func topology(of file: NodeFile, _ path: String) throws(ConfigurationError) -> ClusterTopology {
        let topology = try TopologyFile.topology(path: file.topology)
        guard topology.node(file.node) != nil else {
            throw ConfigurationError(
                file: path, problem: "node \(file.node) is not in \(file.topology)",
                remedy: "its nodes are \(topology.nodes.map { $0.id.description }.joined(separator: ", "))")
        }
        return topology
    }
}
