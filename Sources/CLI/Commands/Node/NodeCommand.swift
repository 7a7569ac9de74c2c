import ArgumentParser
import Logging
import SuanpanConfiguration
import SuanpanNode
import SuanpanSupervisor
import SuanpanText

extension LogFormat: ExpressibleByArgument {}

struct NodeCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "node", abstract: "Run one node in the foreground, as systemd or Kubernetes would.",
        discussion: """
            The node logs to standard error. SIGTERM stops it gracefully. It reloads changed certificate files by \
            itself within a second, and at once after SIGHUP.

            On an empty disk it waits until 'cluster init' has bootstrapped its cluster, or until the cluster admits it.

            Examples:
              suanpan cluster create --nodes 1 --shards 1 --replicas 1 --dir single
              suanpan node --config single/node-1/node.yaml --log-format json
            """)

    @Option(help: "The node's file (node.yaml).", completion: .file(extensions: ["yaml"])) var config: String
    @Option(help: "The format of the log (default: logFormat in node.yaml, or text).") var logFormat: LogFormat?

    func run() throws {
        let file = try NodeFile(path: config)
        let directory = config.lastIndex(of: "/").map { config[..<$0] } ?? "."
        var configuration = NodeConfiguration(
            node: file.node, listen: (file.listen.address, file.listen.port), adminPort: file.adminPort,
            dataDirectory: file.data,
            certificates: NodeConfiguration.CertificateFiles(
                authority: file.authority, certificate: file.certificate, key: file.key, revoked: file.revoked),
            faultsFile: file.allowFaults ? "\(directory)/faults.json" : nil,
            metrics: file.metrics.map { (address: $0.address, port: $0.port) },
            version: Suanpan.version)
        if file.hasSmallDisk { configuration.disk = NodeFile.smallDisk }
        configuration.comparedAfter = Supervisor.comparedAfterOfParent
        let logLevel = Logger.Level(rawValue: file.logLevel) ?? .info
        try ClearingNode.run(configuration, logLevel: logLevel, logFormat: logFormat ?? file.logFormat)
    }
}
