import Foundation
import Testing
import Yams

/// What `suanpan cluster generate` writes. Its commands run as far as they can without systemd, Docker and Kubernetes.
extension RealProcesses {
    private static let repository = URL(fileURLWithPath: #filePath).deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent().path

    /// Settings of a unit file, the last one of each name.
    private static func settings(_ unit: String) -> [String: String] {
        var settings: [String: String] = [:]
        for line in unit.split(separator: "\n") where !line.hasPrefix("#") {
            let parts = line.split(separator: "=", maxSplits: 1).map(String.init)
            if parts.count == 2 { settings[parts[0]] = parts[1] }
        }
        return settings
    }

    /// A value of a YAML document, as in `find("spec.containers.0.image", in: document)`.
    private static func find(_ path: String, in document: Any?) -> Any? {
        path.split(separator: ".").reduce(document) { value, key in
            guard let list = value as? [Any], let index = Int(key) else {
                return (value as? [String: Any])?[String(key)]
            }
            return list.indices.contains(index) ? list[index] : nil
        }
    }

    @Test func theUnitFileRunsANode() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        try cluster.mustRun([
            "cluster", "create", "--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "0",
        ])
        let port = try cluster.node(1).adminPort
        let generated = try cluster.generate("systemd")
        #expect(generated.code == 0, "\(generated)")
        let unit = Self.settings(cluster.text("../systemd/suanpan-node@.service"))
        let start = try #require(unit["ExecStart"]).split(separator: " ").map(String.init)
        #expect(start[0] == "/usr/local/bin/suanpan")
        // The node file is where docs/operating/deployment.md puts it.
        let config = try #require(start.last)
        let manual = try String(contentsOfFile: "\(Self.repository)/docs/operating/deployment.md", encoding: .utf8)
        #expect(manual.contains(config.replacingOccurrences(of: "%i", with: "3")))
        #expect(unit["ReadWritePaths"] == "/var/lib/suanpan")

        let machine = try Machine(beside: cluster)
        try machine.write("node-1/node.yaml", cluster.text("../systemd/node-1/node.yaml"))
        for name in ["ca.pem", "revoked.pem", "node-1.pem", "node-1.key"] {
            try machine.write("certificates/\(name)", cluster.text("certificates/\(name)"))
        }
        // The very line, with as little environment as systemd gives.
        let binary = try LocalCluster.binary()
        let line =
            ["env", "-i", "PATH=/usr/bin:/bin", binary]
            + start.dropFirst().map { machine.moved($0.replacingOccurrences(of: "%i", with: "1")) }
        let node = try cluster.launch(line)
        try cluster.mustRun(["cluster", "init"])
        try eventually("the node is healthy") { (try? HTTP.get("/healthz", port: port).status) == 200 }
        #expect(unit["ExecReload"] == "/bin/kill -HUP $MAINPID")
        node.signal(SIGHUP)
        try eventually("certificates reloaded") { node.error.contains("event=certificates_reloaded") }
        #expect(unit["KillSignal"] == "SIGTERM")
        node.signal(SIGTERM)
        let timeout = try #require(unit["TimeoutStopSec"].flatMap { Double($0) })
        #expect(try node.wait(seconds: timeout).code == 0)

        // A damaged data directory ends with a code after which systemd does not start it again and again.
        try FileManager.default.removeItem(atPath: machine.moved("/var/lib/suanpan/node-1/identity"))
        let lost = try cluster.launch(line).wait()
        let final = try #require(unit["RestartPreventExitStatus"]).split(separator: " ").compactMap { Int32($0) }
        #expect(final.contains(lost.code) && lost.code == 78, "\(lost)")
        #expect(final.contains(try cluster.launch([binary, "node"]).wait().code), "usage")
    }

    /// The nodes run beside each other, in a network that has their addresses.
    @Test func theComposeFileRunsACluster() throws {
        let cluster = try LocalCluster.forOtherMachines()
        defer { cluster.end() }
        let generated = try cluster.generate("compose")
        #expect(generated.code == 0, "\(generated)")
        let file = try Yams.load(yaml: cluster.text("../compose/compose.yaml"))
        let services = try #require(Self.find("services", in: file) as? [String: [String: Any]])
        #expect(services.keys.sorted() == ["node-1", "node-2", "node-3"])
        let network = Self.find("networks.nodes.ipam.config.0", in: file) as? [String: String]
        #expect(network == ["subnet": "198.51.100.0/24", "gateway": "198.51.100.254"])

        for service in services.values {
            let address = try #require(Self.find("networks.nodes.ipv4_address", in: service) as? String)
            let added = try cluster.launch(["ip", "address", "add", address, "dev", "lo"]).wait()
            #expect(added.code == 0, "\(added)")
        }
        for service in services.values {
            let volume = Self.find("volumes.0", in: service) as? [String: String]
            #expect(volume == ["type": "bind", "source": cluster.directory, "target": "/cluster"])
            let command = try #require(service["command"] as? [String])
            #expect(command[0] == "suanpan" && service["user"] is String)
            let here = command.dropFirst().map { $0.replacingOccurrences(of: "/cluster", with: cluster.directory) }
            _ = try cluster.launch([LocalCluster.binary()] + here)
        }
        try cluster.mustRun(["cluster", "init"])
        for (name, service) in services {
            let check = try #require(Self.find("healthcheck.test", in: service) as? [String])
            #expect(check[0] == "CMD")
            try eventually("\(name) is healthy") { try cluster.launch(Array(check.dropFirst())).wait().code == 0 }
        }
        // An operator reaches the nodes from outside.
        try cluster.mustRun(["window", "calendar"])
    }

    /// They have four parts, as IPv4 addresses have, and differ only in the last one.
    @Test func aComposeFileNeedsAddressesAndNoNames() throws {
        let cluster = try LocalCluster.forOtherMachines(address: { "com.example.pay.node\($0)" })
        defer { cluster.end() }
        let refused = try cluster.generate("compose")
        #expect(refused.code == 78 && refused.error.contains("do not fit into one network of Docker"), "\(refused)")
    }

    @Test func theKubernetesFilesFitTogether() throws {
        let cluster = try LocalCluster.forOtherMachines()
        defer { cluster.end() }
        // The command shows lines that only have to be pasted.
        let refused = try cluster.generate("kubernetes")
        let lines = try #require(refused.error.range(of: "nodes:\n"), "\(refused)")
        #expect(refused.code == 78 && refused.error.contains("address: \"suanpan-zone-2-0.suanpan\""), "\(refused)")
        let pasted = cluster.text("topology.yaml")
            .replacing(/nodes:\n(?:  .*\n)+/, with: refused.error[lines.lowerBound...], maxReplacements: 1)
        try pasted.write(toFile: "\(cluster.path)/topology.yaml", atomically: true, encoding: .utf8)
        let generated = try cluster.generate("kubernetes")
        #expect(generated.code == 0, "\(generated)")
        var documents: [String: Any] = [:]
        for file in ["configuration", "nodes"] {
            for document in try Yams.load_all(yaml: cluster.text("../kubernetes/\(file).yaml")) {
                #expect(Self.find("apiVersion", in: document) is String)
                let kind = try #require(Self.find("kind", in: document) as? String)
                let name = try #require(Self.find("metadata.name", in: document) as? String)
                documents["\(kind) \(name)"] = document
            }
        }
        let sets = ["StatefulSet suanpan-zone-1", "StatefulSet suanpan-zone-2"]
        let others = ["ConfigMap suanpan", "PodDisruptionBudget suanpan", "Service suanpan"]
        #expect(documents.keys.sorted() == (sets + others).sorted())

        let budget = Self.find("spec", in: documents["PodDisruptionBudget suanpan"])
        let all = try #require(Self.find("selector.matchLabels", in: budget) as? [String: String])
        #expect(Self.find("maxUnavailable", in: budget) as? Int == 1)
        let service = Self.find("spec", in: documents["Service suanpan"])
        #expect(Self.find("clusterIP", in: service) as? String == "None")
        #expect(Self.find("publishNotReadyAddresses", in: service) as? Bool == true)
        #expect(Self.find("selector", in: service) as? [String: String] == all)
        for (set, (zone, count)) in zip(sets, [("A", 2), ("B", 1)]) {
            let spec = Self.find("spec", in: documents[set])
            #expect(Self.find("serviceName", in: spec) as? String == "suanpan")
            #expect(Self.find("podManagementPolicy", in: spec) as? String == "Parallel")
            #expect(Self.find("replicas", in: spec) as? Int == count)
            let labels = try #require(Self.find("template.metadata.labels", in: spec) as? [String: String])
            #expect(Self.find("selector.matchLabels", in: spec) as? [String: String] == labels)
            #expect(all.allSatisfy { labels[$0.key] == $0.value }, "the budget counts all pods")
            let machines = Self.find("template.spec.nodeSelector", in: spec) as? [String: String]
            #expect(machines == ["topology.kubernetes.io/zone": zone])
            #expect(Self.find("volumeClaimTemplates.0.metadata.name", in: spec) as? String == "disk")
            #expect(Self.find("template.spec.containers.0.volumeMounts.0.name", in: spec) as? String == "disk")
        }
        #expect(!cluster.text("../kubernetes/nodes.yaml").contains("livenessProbe:"))

        // Node 3 finds its files by the name of its pod.
        let machine = try Machine(beside: cluster)
        let texts = try #require(Self.find("data", in: documents["ConfigMap suanpan"]) as? [String: String])
        let pod = Self.find("spec.template.spec", in: documents[sets[1]])
        func items(_ source: String) throws -> [[String: String]] {
            try #require(Self.find("volumes.0.projected.sources.\(source).items", in: pod) as? [[String: String]])
        }
        for item in try items("0.configMap") {
            try machine.write(item["path"] ?? "", texts[item["key"] ?? ""] ?? "")
        }
        for item in try items("1.secret") {
            try machine.write(item["path"] ?? "", cluster.text("certificates/\(item["key"] ?? "")"))
        }
        let programs = URL(fileURLWithPath: try LocalCluster.binary()).deletingLastPathComponent().path
        func run(_ command: [String]) throws -> Child {
            let here = command.map { machine.moved($0.replacingOccurrences(of: "$(POD)", with: "suanpan-zone-2-0")) }
            return try cluster.launch(["env", "PATH=\(programs):/usr/bin:/bin"] + here)
        }
        let node = try run(try #require(Self.find("containers.0.command", in: pod) as? [String]))
        try node.awaitWhileRunning("the wait of node 3") { node.error.hasEvent("node_waiting", "node=3") }
        let probe = try #require(Self.find("containers.0.readinessProbe.exec.command", in: pod) as? [String])
        #expect(try run(probe).wait().code == 22, "the node reports that it is not ready")
        node.signal(SIGTERM)
        #expect(try node.wait().code == 0)
    }

    @Test func monitoringOfOtherMachines() throws {
        let cluster = try LocalCluster.forOtherMachines()
        defer { cluster.end() }
        for kind in ["prometheus", "systemd"] { #expect(try cluster.generate(kind).code == 0) }
        #expect(cluster.text("../prometheus/prometheus.yml").contains("198.51.100.3:7421"))
        #expect(cluster.text("../systemd/node-3/node.yaml").contains("\nmetrics: \"198.51.100.3:7421\"\n"))
        // Whoever reads the alert does not have this variable.
        let program = ["env", "SUANPAN_DIR=\(cluster.directory)", try LocalCluster.binary()]
        let alerts = try cluster.launch(
            program + ["cluster", "generate", "alerts", "--output", "\(cluster.root)/alerts"]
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
            (["systemd", "--topology", "/no/such.yaml"], "/no/such.yaml: the topology file cannot be read"),
            (["systemd", "--topology", plan], "'suanpan cluster create --topology "),
            (["systemd", "--topology", topology, "-o", "/dev/null/new"], "cannot make the directory /dev/null/new"),
            (["compose", "--topology", topology], "do not fit into one network of Docker"),
            (["prometheus", "--dir", "/no/such/cluster"], "there is no cluster in /no/such/cluster"),
            (["alerts", "--dir", cluster.directory, "--topology", topology], "give --dir or --topology, not both"),
            (["kubernetes", "--topology", topology], "replace 'nodes' with these lines:\nnodes:\n  - id: 1\n"),
            (["kubernetes", "--topology", topology, "--image", ""], "--image is empty"),
        ] {
            let refused = try cluster.launch([LocalCluster.binary(), "cluster", "generate"] + arguments).wait()
            #expect(refused.code != 0 && refused.error.contains(says), "\(refused)")
        }
        #expect(try cluster.generate("systemd").code == 0)
        let again = try cluster.generate("systemd")
        #expect(again.code == 64 && again.error.contains("suanpan-gateway.service exists already"), "\(again)")
    }
}
