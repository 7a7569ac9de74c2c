import Foundation
import Testing

/// `suanpan chaos run` on a cluster of its own. Whatever happens, it leaves no process and no fault behind.
private final class Chaos {
    private static let scenario = """
        version: 1
        name: short
        cluster: {nodes: 3, shards: 4}
        load: {rate: 500, steady: 2s}
        faults:
          - {at: 2s, kill: leader:busiest, for: 1s}
          - {after: 1, pause: leader:busiest, for: 1s}

        """

    let place: LocalCluster
    let child: Child
    var run: String { "\(place.root)/run" }

    var junit: String { (try? String(contentsOfFile: "\(place.root)/run.xml", encoding: .utf8)) ?? "" }

    init(_ flags: [String] = []) throws {
        place = try LocalCluster()
        let file = try place.file("short.yaml", Self.scenario)
        let files = ["--out", "\(place.root)/run", "--junit", "\(place.root)/run.xml"]
        child = try place.launch([LocalCluster.binary(), "chaos", "run", file] + files + flags)
    }

    func hasFile(_ name: String) -> Bool { FileManager.default.fileExists(atPath: "\(run)/\(name)") }

    func awaitFault(_ number: Int) throws { try awaitLine("fault \(number) begins") }

    func awaitLine(_ text: String) throws {
        try eventually("'\(text)'", seconds: 120) {
            guard child.isRunning else { throw Failure("the run is over already: \(try child.wait())") }
            return child.error.contains(text)
        }
    }
}

extension TimedProcesses {
    /// In both, a shard loses its quorum although its leader lives.
    @Test(arguments: [
        ("{nodes: 6, shards: 2}", "[{at: 2s, kill: [1, 4, 6], for: 4s}]\nexpect: {kill: {outage: 2s}}", true),
        ("{nodes: 3, shards: 1}", "[{at: 2s, kill: follower:1, for: 4s}, {at: 2s, kill: follower:1, for: 4s}]", false),
    ])
    func aLostQuorumIsMeasured(cluster: String, faults: String, hasLimit: Bool) throws {
        let place = try LocalCluster()
        defer { place.end() }
        let load = "{rate: 500, steady: 2s, mix: transfers}"
        let file = try place.file(
            "s.yaml", "version: 1\nname: s\ncluster: \(cluster)\nload: \(load)\nfaults: \(faults)")
        let arguments = ["chaos", "run", file, "--out", "\(place.root)/run", "--json"]
        let outcome = try place.launch([LocalCluster.binary()] + arguments).wait(seconds: 180)
        #expect(outcome.json["longestOutageMs"] as? Double ?? 0 > 3_500, "\(outcome)")
        #expect(outcome.json["safety"] as? String == "valid" && outcome.code == (hasLimit ? 1 : 0), "\(outcome)")
    }

    @Test func everyLostLeaderHasAFailoverTimeAndAnOutageHasOneRow() throws {
        let place = try LocalCluster()
        defer { place.end() }
        let scenario = """
            version: 1
            name: s
            cluster: {nodes: 3, shards: 3}
            load: {rate: 300, steady: 2s}
            faults:
              - {at: 2s, kill: 3, for: 6s}
              - {at: 3s, clock: {node: 1, ahead: 200ms}, for: 4s}
              - {at: 4s, partition: {from: 1, to: 2}, for: 3s}
            expect: {kill: {outage: 2s}}
            """
        let arguments = ["chaos", "run", try place.file("s.yaml", scenario), "--out", "\(place.root)/run"]
        let outcome = try place.launch([LocalCluster.binary()] + arguments + ["--unlimited", "--json"])
            .wait(seconds: 180)
        let rows = try #require(outcome.json["faults"] as? [[String: Any]], "\(outcome)")
        let failovers = rows.map { $0["failoversMs"] as? [Double] ?? [] }
        // Each node leads one shard. Without a quorum, no shard keeps its leader.
        #expect(failovers.map(\.count) == [1, 0, 3] && failovers[2].allSatisfy { $0 > 2_900 }, "\(outcome)")
        let reasons = outcome.json["reasons"] as? [String] ?? []
        #expect(
            outcome.code == 1 && reasons.first?.contains(/^fault 3 stopped.*that of fault 1$/) == true, "\(outcome)")
        let story = outcome.json["story"] as? [String] ?? []
        #expect(story.contains { $0.contains("leadership lost: no quorum replied") }, "\(outcome)")
    }

    @Test(arguments: [("kill", 1), ("pause", 2)])
    func httpsStopsWithItsLastGateway(fault: String, count: Int) throws {
        let place = try LocalCluster()
        defer { place.end() }
        let scenario = """
            version: 1
            name: s
            cluster: {nodes: 3, shards: 1}
            load: {rate: 0, steady: 2s}
            gateways: {count: \(count), rate: 20}
            faults: [{at: 2s, \(fault): gateway:1, for: 12s}]
            expect: {\(fault) gateway: {outage: 10s}}
            """
        let arguments = ["chaos", "run", try place.file("s.yaml", scenario), "--out", "\(place.root)/run", "--json"]
        let outcome = try place.launch([LocalCluster.binary()] + arguments).wait(seconds: 180)
        #expect(outcome.json["safety"] as? String == "valid" && outcome.code == (count == 1 ? 1 : 0), "\(outcome)")
    }

    @Test func aSeriesOfSeedsOnTheClusterThatIsNamed() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let (out, junit) = ("\(cluster.root)/runs", "\(cluster.root)/runs.xml")
        let other = try cluster.run("chaos", "run", "leader-faults")
        #expect(other.code == 64 && other.error.contains("cluster of its own"), "\(other)")
        let flags = [
            "--seed", "1", "--count", "2", "--for", "10s", "--rate", "200", "--out", out, "--junit", junit,
        ]
        let outcome = try cluster.start(["chaos", "run", "--json"] + flags).wait(seconds: 240)
        #expect(try cluster.status().nodes.contains { $0.accepted ?? 0 > 0 }, "\(outcome)")
        #expect(try FileManager.default.contentsOfDirectory(atPath: out).sorted() == ["seed-1", "seed-2"])
        let xml = try String(contentsOfFile: junit, encoding: .utf8)
        #expect(xml.matches(of: /classname="seed [12]" name="safety"\/>/).count == 2, "\(xml)")
    }

    @Test func aScenarioWithAVerdict() throws {
        let chaos = try Chaos()
        defer { chaos.place.end() }
        let outcome = try chaos.child.wait(seconds: 120)
        // On a busy machine the baseline may not be steady.
        #expect(Load.ends.contains(outcome.code), "\(outcome)")
        #expect(
            outcome.error.contains("fault 2 is over") && !outcome.error.contains("'settle' was killed"), "\(outcome)")
        #expect(["run.json", "scenario.yaml", "report.html"].allSatisfy { chaos.hasFile($0) })
        #expect(chaos.place.processes.isEmpty)
        // A run that is inconclusive keeps its cluster.
        if outcome.code == 0 { #expect(!chaos.hasFile("cluster") && !chaos.hasFile("journal.jsonl")) }

        let again = try chaos.place.launch([LocalCluster.binary(), "chaos", "report", chaos.run, "--json"]).wait()
        #expect(again.code == outcome.code, "\(again)")
        let faults = try #require(again.json["faults"] as? [[String: Any]], "\(again)")
        #expect(faults.map { $0["injected"] as? Bool } == [true, true], "\(again)")
        #expect(again.json["lost"] as? Int == 0 && again.json["duplicated"] as? Int == 0, "\(again)")
        // By default, every part of the main path happens and is checked.
        let counts = (again.json["mainPath"] as? [String: Any])?["counts"] as? [String: Int]
        #expect(counts?.values.count { $0 > 0 } == 6 && !outcome.out.contains("unchecked"), "\(again)")
    }
}

extension RealProcesses {
    @Test func anInterruptedScenario() throws {
        let chaos = try Chaos()
        defer { chaos.place.end() }
        try chaos.awaitFault(1)
        chaos.child.signal(SIGINT)
        let outcome = try chaos.child.wait()
        #expect(outcome.code == 130 && outcome.out.contains("short"), "\(outcome)")
        #expect(chaos.place.processes.isEmpty && !chaos.hasFile("cluster"))
    }

    @Test(arguments: [false, true])
    func aRunThatIsTerminatedAtItsStartLeavesAReport(isSeries: Bool) throws {
        let chaos = try Chaos(isSeries ? ["--count", "3"] : [])
        defer { chaos.place.end() }
        try chaos.awaitLine("of memory")
        chaos.child.signal(SIGTERM)
        let outcome = try chaos.child.wait()
        #expect(outcome.code == 130 && chaos.junit.contains("the ledger was not audited"), "\(outcome)")
        #expect(["run.json", "report.html"].allSatisfy { chaos.hasFile(isSeries ? "run-1/\($0)" : $0) })
        #expect(chaos.junit.contains("2 of 3 runs never began") == isSeries && chaos.place.processes.isEmpty)
    }

    /// The journal becomes a pipe without a writer, so that the audit never ends.
    @Test func aLongAuditShowsProgressAndCanBeTerminated() throws {
        let chaos = try Chaos(["--only", "1"])
        defer { chaos.place.end() }
        try chaos.awaitFault(1)
        try #require(unlink("\(chaos.run)/journal.jsonl") == 0 && mkfifo("\(chaos.run)/journal.jsonl", 0o600) == 0)
        try chaos.awaitLine("auditing the nodes' logs\n    3 s: ")
        // timeout(1) sends its signal twice.
        for _ in 0..<2 {
            chaos.child.signal(SIGTERM)
            try eventually("the signal has arrived") {
                let status = try? String(contentsOfFile: "/proc/\(chaos.child.pid)/status", encoding: .utf8)
                return status?.contains(/ShdPnd:\s0+\n/) ?? true
            }
        }
        let outcome = try chaos.child.wait()
        #expect(outcome.code == 130 && chaos.hasFile("report.html") && !chaos.hasFile("cluster"), "\(outcome)")
        #expect(chaos.junit.contains("the ledger was not audited") && !chaos.junit.contains("were not checked"))
    }

    @Test func aRunIsRefusedOrEndedEarlyOnASmallDisk() throws {
        let place = try LocalCluster(diskMegabytes: 3_000)
        defer { place.end() }
        func start(seconds: Int) throws -> Child {
            let load = "load: {rate: 200, steady: 1s, for: \(seconds)s}"
            let file = try place.file("s.yaml", "version: 1\nname: s\ncluster: {nodes: 3, shards: 2}\n\(load)\n")
            return try place.launch([LocalCluster.binary(), "chaos", "run", file, "--out", "\(place.directory)/run"])
        }
        let refused = try start(seconds: 3_000).wait()
        let fitting = try #require(
            refused.error.firstMatch(of: /end after (\d+) s/).flatMap { Int($0.1) }, "\(refused)")
        #expect(refused.code == 78 && !refused.error.contains("making a cluster"), "\(refused)")

        let child = try start(seconds: fitting)
        try child.awaitWhileRunning("the load") { child.error.contains("\n2 s:") }
        let shrunk = try place.launch(["mount", "-o", "remount,size=600m", place.directory]).wait()
        try #require(shrunk.code == 0, "\(shrunk)")
        let outcome = try child.wait(seconds: 120)
        #expect(outcome.code == 2 && outcome.out.contains("the load was ended early"), "\(outcome)")
        #expect(outcome.out.contains("0 lost, 0 duplicated"), "\(outcome)")
        #expect(!FileManager.default.fileExists(atPath: "\(place.path)/run/cluster"))
    }

    @Test func aScenarioWhoseRunnerIsKilled() throws {
        let chaos = try Chaos()
        defer { chaos.place.end() }
        try chaos.awaitFault(2)
        chaos.child.signal(SIGKILL)
        #expect(try chaos.child.wait().code == 128 + SIGKILL)
        try eventually("all processes have ended", seconds: 60) { chaos.place.processes.isEmpty }
    }

    /// While the central bank is down, somebody adds a minor unit to an account there. Nothing else may be wrong.
    @Test func aBankAndTheCentralBankFail() throws {
        let place = try LocalCluster()
        defer { place.end() }
        let scenario = """
            version: 1
            name: outside
            cluster: {nodes: 3, shards: 2}
            load: {rate: 500, steady: 2s}
            windows: 1s
            faults:
              - {at: 2s, kill: bank:17, for: 2s}
              - {at: 2s, kill: central-bank, for: 4s}

            """
        let arguments = ["chaos", "run", try place.file("s.yaml", scenario), "--out", "\(place.root)/run", "--json"]
        let child = try place.launch([LocalCluster.binary()] + arguments)
        try eventually("the bank is back", seconds: 120) { child.error.contains("fault 1 ends") }
        let books = "\(place.root)/run/cluster/central-bank.json"
        let text = try String(contentsOfFile: books, encoding: .utf8)
        try text.replacing(/("money" ?: ?)(\d+)/, maxReplacements: 1) { "\($0.1)\(Int($0.2)! + 1)" }
            .write(toFile: books, atomically: true, encoding: .utf8)
        let outcome = try child.wait(seconds: 180)
        let errors = (outcome.json["mainPath"] as? [String: Any])?["errors"] as? [String: String]
        #expect(outcome.code == 1 && errors?.count == 1, "\(outcome)")
        #expect(errors?["settlement"]?.contains("at the central bank, but") == true, "\(outcome)")
        #expect(outcome.json["lost"] as? Int == 0 && outcome.json["duplicated"] as? Int == 0, "\(outcome)")
        let faults = try #require(outcome.json["faults"] as? [[String: Any]], "\(outcome)")
        #expect(faults.map { $0["injected"] as? Bool } == [true, true], "\(outcome)")
        #expect(outcome.error.contains("fault 1 is over") && outcome.error.contains("fault 2 is over"), "\(outcome)")
        #expect(place.processes.isEmpty)
    }
}
