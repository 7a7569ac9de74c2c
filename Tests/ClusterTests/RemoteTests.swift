import Foundation
import Testing

/// The tools on a machine that has only a seed and certificates. Each node has a network namespace of its own, so no
/// admin port can be reached.
extension TimedProcesses {
    @Test func theToolsWorkFromAnotherMachine() throws {
        let cluster = try LocalCluster.forOtherMachines(
            address: { "node-\($0)" }, keys: ", port: 7401, adminPort: 7411", participants: 30,
            flags: ["--allow-faults"])
        defer { cluster.end() }
        let machines = try Machines(of: cluster, hasServiceManager: true)
        try machines.awaitHealth()

        let (far, keys) = ("\(cluster.root)/far", "\(cluster.root)/keys")
        let temporary = "\(cluster.root)/temporary"
        try FileManager.default.createDirectory(atPath: temporary, withIntermediateDirectories: true)
        func start(_ words: [String]) throws -> Child {
            try cluster.launch(["env", "TMPDIR=\(temporary)", LocalCluster.binary()] + words + ["--dir", far])
        }
        func run(_ words: String...) throws -> Outcome { try start(words).wait(seconds: 120) }
        func copy(_ isMeant: (String) -> Bool) throws {
            try FileManager.default.createDirectory(atPath: keys, withIntermediateDirectories: true)
            for name in try FileManager.default.contentsOfDirectory(atPath: "\(cluster.path)/certificates")
            where isMeant(name) {
                try FileManager.default.copyItem(
                    atPath: "\(cluster.path)/certificates/\(name)", toPath: "\(keys)/\(name)")
            }
        }

        // An operator's certificate is enough to watch, and to inject faults.
        try copy { ["ca.pem", "operator.pem", "operator.key"].contains($0) }
        let nobody = try run("cluster", "connect", "--address", "node-2:7", "--certificates", keys)
        #expect(nobody.code == 1 && nobody.error.contains("node-2:7: "), "\(nobody)")
        let connected = try run("cluster", "connect", "--address", "node-2:7401", "--certificates", keys)
        try #require(connected.code == 0, "\(connected)")
        let status = try run("cluster", "status", "--wait", "60s")
        #expect(status.code == 0 && status.out.contains("node-3:7401"), "\(status)")
        let up = try run("cluster", "up", "--detach")
        #expect(up.code != 0 && up.failure == .nodesElsewhere, "\(up)")

        let logs = try start(["cluster", "logs", "3", "--follow", "--lines", "1000"])
        try logs.awaitWhileRunning("the earlier lines") { logs.out.contains("event=node_waiting") }
        let console = try start(["console", "--port", "7390"])
        try console.awaitWhileRunning("the console") { console.out.hasSuffix("\n") }
        let token = "X-Suanpan-Token: \(console.out.drop { $0 != "#" }.dropFirst().dropLast())"
        func curl(_ path: String, _ flags: String...) throws -> Child {
            let headers = [token, "Origin: http://127.0.0.1:7390", "Content-Type: application/json"].flatMap {
                ["-H", $0]
            }
            return try cluster.launch(["curl", "-sN", "http://127.0.0.1:7390\(path)"] + headers + flags)
        }
        let page = try curl("/events")
        try page.awaitWhileRunning("the health on the page") { page.out.contains("9 of 9") }
        let injected = try curl("/faults", "-d", #"{"partition": {"clients": 3}}"#).wait()
        #expect(injected.out.contains("between node 3 and all clients"), "\(injected)")
        try logs.awaitWhileRunning("the fault") { logs.out.contains(#"injected="clients are partitioned""#) }
        console.signal(SIGINT)
        #expect(try console.wait().code == 130)
        try logs.awaitWhileRunning("its end") { logs.out.contains(#"healed="clients are partitioned""#) }
        logs.signal(SIGINT)

        // Payments need the certificates of participants.
        try copy { $0.hasPrefix("participant-") }
        let load = try run("load", "--rate", "100", "--for", "1s", "--json", "--journal", "\(cluster.root)/sent")
        #expect(Load.ends.contains(load.code) && load.json["accepted"] as? Int ?? 0 > 0, "\(load)")

        let scenario = try cluster.file(
            "far.yaml",
            """
            version: 1
            name: far
            load: {rate: 100, steady: 1s, mix: transfers}
            faults:
              - {at: 1s, partition: leader:busiest, for: 1s}
              - {after: 1, kill: leader:busiest, for: 500ms}
              - {after: 2, pause: 1, for: 1s}
              - after: 2
                for: 100ms
                command:
                  node: 2
                  run: test "$SUANPAN_NODE_HOSTS ${SUANPAN_NODE_PIDS-unset}" = "node-2 unset"
                  undo: "true"

            """)
        let words = ["chaos", "run", scenario, "--allow-commands", "--out", "\(cluster.root)/run"]
        let refused = try start(words).wait(seconds: 120)
        #expect(refused.code == 78 && refused.error.contains("add --without 3"), "\(refused)")
        let chaos = try start(words + ["--without", "3", "--json"]).wait(seconds: 120)
        // On a busy machine the baseline may not be steady.
        #expect(Load.ends.contains(chaos.code) && chaos.json["lost"] as? Int == 0, "\(chaos)")
        let faults = chaos.json["faults"] as? [[String: Any]]
        #expect(faults?.map { $0["injected"] as? Bool } == [true, true, true], "\(chaos)")
        let downtimes = faults?.dropFirst().first?["downtimes"] as? [[String: Any]]
        #expect(downtimes?.map { $0["isOver"] as? Bool } == [true], "\(chaos)")
        #expect(chaos.out.contains("no audit has checked") && chaos.out.contains("backup.pem"), "\(chaos)")

        // With the certificate for a backup, the run is audited. The cluster must not go on expecting that backup.
        try copy { $0.hasPrefix("backup.") }
        let audited = try run("chaos", "run", scenario, "--only", "1", "--out", "\(cluster.root)/audited", "--json")
        #expect(audited.json["safety"] as? String == "valid" && audited.json["duplicated"] as? Int == 0, "\(audited)")
        #expect(!audited.out.contains("left out") && !audited.out.contains("no replica"), "\(audited)")
        #expect(try run("cluster", "status", "--json").json["backup"] == nil)

        // A query finds this payment accepted. Only the audit sees that the log has another decision.
        let sent = try String(contentsOfFile: "\(cluster.root)/sent", encoding: .utf8).split(separator: "\n")
        let line = try #require(sent.first { $0.contains("accepted") })
        let forged = try cluster.file("forged", "\(line)\n\(line.replacing("accepted", with: "debitDeclined"))\n")
        let wrong = try start(["chaos", "run", scenario, "--only", "1", "--out", "\(cluster.root)/wrong", "--json"])
        try wrong.awaitWhileRunning("the fault") { wrong.error.contains("fault 1 begins") }
        try #require(rename(forged, "\(cluster.root)/wrong/journal.jsonl") == 0)
        let found = try wrong.wait(seconds: 120)
        #expect(found.code == 1 && found.json["lost"] as? Int == 0 && found.out.contains("audit found"), "\(found)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: temporary).isEmpty)

        let plan = try run(
            "plan", "--for", "30s", "--mix", "transfers", "--slo", "p50=2s", "--errors", "10%", "--peak", "100",
            "--https", "0%", "--out", "\(cluster.root)/plan.json")
        #expect(plan.out.hasPrefix("This cluster carried the peak of 100 TPS with a node lost."), "\(plan)")
        #expect(plan.out.contains(plan.code == 0 ? "3 machines for the" : "self-check is"), "\(plan)")
        // All nodes are in one city.
        #expect(plan.error.contains("With a node lost: "), "\(plan)")
    }
}
