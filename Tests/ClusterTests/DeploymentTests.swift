import Foundation
import Testing
import Yams

/// What `suanpan cluster generate` writes. Tests/System/machines-test.sh runs it on real systemd and Docker.
extension RealProcesses {
    private static let repository = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent().path

    @Test func aNodeTellsSystemdOnlyOfAStartThatWorks() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        try cluster.mustRun(["cluster", "create", "--nodes", "3", "--shards", "1", "--participants", "0"])
        let listen = """
            my $socket = IO::Socket::UNIX->new(Type => SOCK_DGRAM, Local => shift) or die; $| = 1;
            print "listening\\n"; print "$_\\n" while defined $socket->recv($_, 99)
            """
        let path = "\(cluster.root)/notify"
        let systemd = try cluster.launch(["perl", "-MIO::Socket", "-e", listen, path])
        try eventually("the socket") { systemd.out.contains("listening") }
        func start(_ node: Int) throws -> Child {
            let file = "\(cluster.directory)/node-\(node)/node.yaml"
            return try cluster.launch(["env", "NOTIFY_SOCKET=\(path)", LocalCluster.binary(), "node", "--config", file])
        }
        var starts: Int { systemd.out.ranges(of: "READY=1\n").count }

        let nodes = try (1...3).map(start)
        try eventually("three nodes that wait on empty disks") { starts == 3 }
        try cluster.mustRun(["cluster", "init"])
        for node in nodes {
            try eventually("a started node") { node.error.contains("event=started") }
            node.signal(SIGTERM)
            #expect(try node.wait().code == 0)
        }
        try "damaged".write(toFile: "\(cluster.directory)/node-2/data/identity", atomically: true, encoding: .utf8)
        #expect(try start(2).wait().code == 78 && starts == 3)
        _ = try start(1)
        try eventually("a node that has loaded its disk without peers") { starts == 4 }
    }

    @Test func generatedFilesKeepEveryOption() throws {
        let flags = ["--allow-faults", "--log-level", "debug", "--log-format", "json"]
        let cluster = try LocalCluster.forOtherMachines(flags: flags)
        defer { cluster.end() }
        for kind in ["systemd", "ansible"] { try cluster.generate(kind).expect(0, "suanpan-settle-") }
        let lines = cluster.text("../systemd/node-2/node.yaml").split(separator: "\n")
        for line in ["allowFaults: true", "logLevel: debug", "logFormat: json", "data: /var/lib/suanpan/node-2"] {
            #expect(lines.contains(line[...]))
        }
        #expect(cluster.text("../systemd/suanpan-clock.service").contains("\nRemainAfterExit=true\n"))
        for unit in ["node@", "gateway", "backup", "export"] {
            let text = cluster.text("../systemd/suanpan-\(unit).service")
            #expect(text.matches(of: /\n(Wants|After)=.* suanpan-clock\.service/).count == 2, "\(unit)")
        }
        let inventory = try Yams.compose(yaml: cluster.text("../ansible/inventory.yml"))?["all"]
        let host = inventory?["children"]?["nodes"]?["hosts"]?["node-2"]
        #expect(host?["ansible_host"]?.string == "198.51.100.2" && host?["suanpan_nodes"]?[0]?.int == 2)
        #expect(inventory?["vars"]?["suanpan_workspace"]?.string == cluster.directory)
    }

    @Test func theExporterNeedsOnlyTheRegulatorsCertificate() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, ownNetwork: true)
        defer { cluster.end() }
        for name in ["ca.pem", "regulator.pem", "regulator.key"] {
            _ = try cluster.file(name, cluster.text("certificates/\(name)"))
        }
        func start(_ words: String) throws -> Child {
            let arguments = words.components(separatedBy: " ") + ["--dir", "\(cluster.root)/export"]
            return try cluster.launch([LocalCluster.binary()] + arguments)
        }
        func run(_ words: String) throws {
            let outcome = try start(words).wait()
            try #require(outcome.code == 0, "\(outcome)")
        }
        let seed = try cluster.node(1).listener
        try run("cluster connect --address \(seed.address):\(seed.port) --certificates \(cluster.root)")
        let exporter = try start("oversight export --admin 127.0.0.1:7390")
        #expect(try cluster.submit(Payment(sequence: 1, creditor: 2)).code == 0)
        try cluster.mustRun(["window", "cut-off"])
        try exporter.awaitWhileRunning("the window") { exporter.out.contains("window 1 is complete") }
        try run("oversight check")
        try run("oversight block list")

        // The lag stays short while the cluster is idle, and grows when the exporter cannot know.
        var lag = 0.0
        try eventually("a lag that falls") {
            let before = lag
            lag = try Self.exportLag(cluster) ?? 0
            return lag > 0 && lag < before
        }
        try cluster.mustRun(["fault", "kill", "1"])
        try eventually("a lag that grows") { try Self.exportLag(cluster) ?? 0 > lag + 3 }
    }

    private static func exportLag(_ cluster: LocalCluster) throws -> Double? {
        let page = try cluster.launch(["curl", "-s", "http://127.0.0.1:7390/metrics"]).wait().out
        return page.firstMatch(of: /\nsuanpan_export_lag_seconds (\S+)/).flatMap { Double($0.1) }
    }

    /// They have four parts, as IPv4 addresses have, and differ only in the last one.
    @Test func aComposeFileNeedsAddressesAndNoNames() throws {
        let cluster = try LocalCluster.forOtherMachines(address: { "com.example.pay.node\($0)" })
        defer { cluster.end() }
        let refused = try cluster.generate("compose")
        #expect(refused.code == 78 && refused.error.contains("do not fit into one network of Docker"), "\(refused)")
    }

    @Test func monitoringOfOtherMachines() throws {
        let cluster = try LocalCluster.forOtherMachines()
        defer { cluster.end() }
        for kind in ["monitoring", "systemd"] { #expect(try cluster.generate(kind).code == 0) }
        #expect(cluster.text("../monitoring/prometheus.yml").contains("198.51.100.3:7421"))
        #expect(cluster.text("../systemd/node-3/node.yaml").contains("\nmetrics: \"198.51.100.3:7421\"\n"))
        // Whoever reads the alert does not have this variable.
        let program = ["env", "SUANPAN_DIR=\(cluster.directory)", try LocalCluster.binary()]
        let alerts = try cluster.launch(
            program + ["cluster", "generate", "monitoring", "--out", "\(cluster.root)/alerts"]
        ).wait()
        #expect(alerts.code == 0, "\(alerts)")
        #expect(cluster.text("../alerts/alerts.yml").contains("suanpan settle --dir \(cluster.directory)\""))
        #expect(cluster.text("../alerts/alerts.yml").contains("systemctl restart suanpan-node@"))
    }

    @Test func filesThatCannotBeGenerated() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        try cluster.mustRun(["cluster", "create", "--nodes", "3", "--shards", "1", "--participants", "0"])
        let topology = "\(cluster.directory)/topology.yaml"
        let plan = "\(Self.repository)/cluster/local-6.yaml"
        for (arguments, says) in [
            (["systemd", "--topology", "/no/such.yaml"], "/no/such.yaml: it cannot be read"),
            (["systemd", "--topology", plan], "'suanpan cluster create --topology "),
            (["systemd", "--topology", topology, "--out", "/dev/null/new"], "cannot make the directory /dev/null/new"),
            (["compose", "--topology", topology], "do not fit into one network of Docker"),
            (["ansible", "--topology", topology], "the nodes have loopback addresses"),
            (["monitoring", "--dir", "/no/such/cluster"], "there is no cluster in /no/such/cluster"),
            (["monitoring", "--dir", cluster.directory, "--topology", topology], "give --dir or --topology, not both"),
        ] {
            let refused = try cluster.launch([LocalCluster.binary(), "cluster", "generate"] + arguments).wait()
            #expect(refused.code != 0 && refused.error.contains(says), "\(refused)")
        }
        #expect(try cluster.generate("systemd").code == 0)
        let again = try cluster.generate("systemd")
        #expect(again.code == 64 && again.error.contains("suanpan-backup.service exists already"), "\(again)")
    }
}
