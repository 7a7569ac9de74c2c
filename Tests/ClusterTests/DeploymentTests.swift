import Foundation
import Testing
import Yams

/// What `suanpan cluster generate` writes. Its commands run as far as they can without systemd and Docker.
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
        #expect(start[0] == "suanpan")
        #expect(unit["ReadWritePaths"] == "/var/lib/suanpan")

        let machine = try Machine(beside: cluster)
        try machine.write("/etc/suanpan/node-1/node.yaml", cluster.text("../systemd/node-1/node.yaml"))
        for name in ["ca.pem", "revoked.pem", "node-1.pem", "node-1.key"] {
            try machine.write("/etc/suanpan/certificates/\(name)", cluster.text("certificates/\(name)"))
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

    @Test func theBackupUnitRunsWithOnlyItsFiles() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, ownNetwork: true)
        defer { cluster.end() }
        #expect(try cluster.generate("systemd").code == 0)
        let machine = try Machine(beside: cluster, name: "vault")
        let certificates = ["ca.pem", "revoked.pem", "backup.pem", "backup.key"].map { "certificates/\($0)" }
        for name in ["topology.yaml"] + certificates {
            try machine.write("/var/lib/suanpan/backup/\(name)", cluster.text(name))
        }
        let start = try #require(Self.settings(cluster.text("../systemd/suanpan-backup.service"))["ExecStart"])
        let arguments = start.components(separatedBy: " ").dropFirst().map(machine.moved)
        let backup = try cluster.launch(machine.isolated(["env", "-i", LocalCluster.binary()] + arguments))
        try backup.awaitWhileRunning("a backup that can be restored") { try cluster.backupAge() != nil }
    }

    @Test func theExportUnitNeedsOnlyTheRegulatorsCertificate() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, ownNetwork: true)
        defer { cluster.end() }
        #expect(try cluster.generate("systemd").code == 0)
        let machine = try Machine(beside: cluster, name: "regulator")
        for name in ["ca.pem", "regulator.pem", "regulator.key"] {
            try machine.write("/etc/suanpan/\(name)", cluster.text("certificates/\(name)"))
        }
        func start(_ words: String) throws -> Child {
            let arguments = words.components(separatedBy: " ").map(machine.moved)
            return try cluster.launch(machine.isolated([LocalCluster.binary()] + arguments))
        }
        func run(_ words: String) throws {
            let outcome = try start("\(words) --dir /var/lib/suanpan/export").wait()
            try #require(outcome.code == 0, "\(outcome)")
        }
        let node = try #require(
            Self.find("nodes.0", in: Yams.load(yaml: cluster.text("topology.yaml"))) as? [String: Any])
        try run("cluster connect --seed \(node["address"]!):\(node["port"]!) --certificates /etc/suanpan")
        let unit = try #require(Self.settings(cluster.text("../systemd/suanpan-export.service"))["ExecStart"])
        let exporter = try start(String(unit.trimmingPrefix("suanpan ")))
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
        try cluster.mustRun(["cluster", "kill", "1"])
        try eventually("a lag that grows") { try Self.exportLag(cluster) ?? 0 > lag + 3 }
    }

    private static func exportLag(_ cluster: LocalCluster) throws -> Double? {
        let page = try cluster.launch(["curl", "-s", "http://127.0.0.1:7390/metrics"]).wait().out
        return page.firstMatch(of: /\nsuanpan_export_lag_seconds (\S+)/).flatMap { Double($0.1) }
    }

    @Test func systemdFindsTheUnitsHardened() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        for unit in [
            "suanpan-node@.service", "suanpan-gateway.service", "suanpan-backup.service", "suanpan-export.service",
        ] {
            let file = "\(Self.repository)/cluster/systemd/\(unit)"
            // The threshold is in tenths: an exposure of at most 2.4.
            let judged = try cluster.launch(["systemd-analyze", "security", "--offline=true", "--threshold=24", file])
                .wait()
            #expect(judged.code == 0 && judged.out.contains("Overall exposure level"), "\(judged)")
        }
    }

    /// The commands of the section "Several machines" and the rows of its table, in their order.
    private static func stepsForSeveralMachines() throws -> [String] {
        let page = try String(contentsOfFile: "\(repository)/docs/operating/deployment.md", encoding: .utf8)
        let sections = page.components(separatedBy: "\n## ").filter { $0.hasPrefix("Several machines\n") }
        let section = try #require(sections.first)
        var steps: [String] = []
        var isCode = false
        for line in section.components(separatedBy: "\n").map({ $0.trimmingCharacters(in: .whitespaces) }) {
            if line == "```" {
                isCode.toggle()
            } else if isCode || line.hasPrefix("| `") {
                steps.append(line)
            } else {
                steps += quoted(in: line).filter { $0.hasPrefix("suanpan ") || $0.hasPrefix("systemctl ") }
            }
        }
        return steps
    }

    /// The parts of a line of Markdown that stand between backticks.
    private static func quoted(in line: String) -> [String] {
        line.components(separatedBy: "`").enumerated().filter { $0.offset % 2 == 1 }.map { $0.element }
    }

    /// Each machine has a network of its own, and sees only the files that the page copies to it.
    @Test func thePageForSeveralMachinesLeadsToAPayment() throws {
        let cluster = try LocalCluster(ownNetwork: true)
        defer { cluster.end() }
        let binary = try LocalCluster.binary()
        let plan = try cluster.planForOtherMachines(address: { "node-\($0)" }, keys: ", port: 7401, adminPort: 7411")
        let network = try Machines(beside: cluster)
        let machines = try (1...3).map { try Machine(beside: cluster, name: "machine-\($0)") }
        func run(_ command: [String]) throws {
            let outcome = try cluster.launch(command).wait()
            try #require(outcome.code == 0, "\(outcome)")
        }
        func read(_ name: String) throws -> String {
            try String(contentsOfFile: "\(cluster.root)/\(name)", encoding: .utf8)
        }
        func operate(_ words: [String]) throws {
            try run(["env", "-u", "SUANPAN_DIR", "-C", cluster.root, binary] + words)
        }

        for step in try Self.stepsForSeveralMachines() {
            let words = step.components(separatedBy: " ")
            switch words[0] {
            case "suanpan":
                try operate(words.dropFirst().map { $0 == "FILE" ? plan : $0 })
            case "useradd":
                // A test must not add a user to its machine.
                #expect(words.last == "suanpan")
            case "install":
                let unowned = step.replacingOccurrences(of: " -o suanpan -g suanpan", with: "")
                for machine in machines { try run(["sh", "-c", machine.moved(unowned)]) }
            case "|":
                for (node, machine) in zip(1...3, machines) {
                    // Either a file and its copy, or files, their folder, and the folder of their copies.
                    var names = Self.quoted(in: step.replacingOccurrences(of: "node-3", with: "node-\(node)"))
                    let (to, from) = (names.removeLast(), names.removeLast())
                    if names.isEmpty { try machine.write(to, read(from)) }
                    for name in names { try machine.write("\(to)/\(name)", read("\(from)/\(name)")) }
                }
            case "systemctl":
                let name = try #require(words.last).replacingOccurrences(of: "@3", with: "@.service")
                let unit = Self.settings(try read("systemd/\(name)"))
                let start = try #require(unit["ExecStart"])
                for (node, machine) in zip(1...3, machines) {
                    let arguments: [String] = start.components(separatedBy: " ").dropFirst().map {
                        machine.moved($0.replacingOccurrences(of: "%i", with: "\(node)"))
                    }
                    try network.start(node, machine.isolated(["env", "-i", binary] + arguments))
                }
            default:
                throw Failure("the test cannot follow '\(step)'")
            }
        }
        for machine in machines {
            let files = try FileManager.default.subpathsOfDirectory(atPath: machine.root)
            #expect(files.filter { $0.hasSuffix(".key") }.count == 1, "\(files)")
        }
        let participants = "id,kind,currency,netDebitCapDecimal\n1,bank,CNY,100.00\n2,bank,CNY,100.00\n"
        try operate(["participants", "import", cluster.file("participants.csv", participants)])
        try operate(["participants", "certify", "1"])
        try operate(["pay", "--debtor", "1", "--instructing", "1", "--creditor", "2", "--amount", "52.00"])
    }

    /// The nodes run beside each other, in a network that has their addresses. Each sees only its container's mounts.
    @Test func theComposeFileRunsACluster() throws {
        let cluster = try LocalCluster.forOtherMachines()
        defer { cluster.end() }
        let generated = try cluster.generate("compose")
        #expect(generated.code == 0, "\(generated)")
        let file = try Yams.load(yaml: cluster.text("../compose/compose.yaml"))
        let services = try #require(Self.find("services", in: file) as? [String: [String: Any]])
        #expect(services.keys.sorted() == ["backup", "export", "node-1", "node-2", "node-3"])
        let network = Self.find("networks.nodes.ipam.config.0", in: file) as? [String: String]
        #expect(network == ["subnet": "198.51.100.0/24", "gateway": "198.51.100.254"])

        for service in services.values {
            let address = try #require(Self.find("networks.nodes.ipv4_address", in: service) as? String)
            let added = try cluster.launch(["ip", "address", "add", address, "dev", "lo"]).wait()
            #expect(added.code == 0, "\(added)")
        }
        for folder in ["backup", "oversight"] {
            try FileManager.default.createDirectory(
                atPath: "\(cluster.directory)/\(folder)", withIntermediateDirectories: true)
        }
        func start(_ name: String, as holder: String? = nil, settings: [String], data: String) throws {
            let service = try #require(services[name])
            let holder = holder ?? name
            #expect(service["read_only"] as? Bool == true)
            #expect(service["cap_drop"] as? [String] == ["ALL"])
            #expect(service["security_opt"] as? [String] == ["no-new-privileges:true"])
            var binds: [(source: String, target: String, isReadOnly: Bool)] = []
            for volume in try #require(service["volumes"] as? [[String: Any]]) {
                let source = try #require(volume["source"] as? String)
                let target = try #require(volume["target"] as? String)
                binds.append((source, target, volume["read_only"] as? Bool == true))
            }
            let certificates = ["ca.pem", "revoked.pem", "\(holder).pem", "\(holder).key"].map { "certificates/\($0)" }
            let readable = (settings + certificates).map { "\(cluster.directory)/\($0)" }
            #expect(binds.filter { $0.isReadOnly }.map { $0.source } == readable)
            #expect(binds.filter { !$0.isReadOnly }.map { $0.source } == ["\(cluster.directory)/\(data)"])

            // Unless the service has an entry point of its own, that of the image runs the program.
            let entryPoint = service["entrypoint"] as? [String] ?? ["suanpan"]
            let arguments = try #require(service["command"] as? [String])
            let command = entryPoint + arguments
            #expect(service["user"] is String)
            let container = try Machine(beside: cluster, name: name)
            let binary = try LocalCluster.binary()
            let here: [String] = command.map { word in
                word.replacing(/(^|\s)(suanpan|\/)/) { $0.1 + ($0.2 == "/" ? container.root + "/" : binary) }
            }
            _ = try cluster.launch(container.isolated(here, binds: binds))
        }
        for node in 1...3 { try start("node-\(node)", settings: ["node-\(node)/node.yaml"], data: "node-\(node)/data") }
        try start("backup", settings: ["topology.yaml"], data: "backup")
        try cluster.mustRun(["cluster", "init"])
        try start("export", as: "regulator", settings: [], data: "oversight")
        try eventually("the exporter's metrics") { try Self.exportLag(cluster) != nil }
        for (name, service) in services where name.hasPrefix("node") {
            let check = try #require(Self.find("healthcheck.test", in: service) as? [String])
            #expect(check[0] == "CMD")
            try eventually("\(name) is healthy") { try cluster.launch(Array(check.dropFirst())).wait().code == 0 }
        }
        // An operator reaches the nodes from outside.
        try cluster.mustRun(["window", "calendar"])
        try eventually("a backup that can be restored") { try cluster.backupAge() != nil }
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
        ] {
            let refused = try cluster.launch([LocalCluster.binary(), "cluster", "generate"] + arguments).wait()
            #expect(refused.code != 0 && refused.error.contains(says), "\(refused)")
        }
        #expect(try cluster.generate("systemd").code == 0)
        let again = try cluster.generate("systemd")
        #expect(again.code == 64 && again.error.contains("suanpan-backup.service exists already"), "\(again)")
    }
}
