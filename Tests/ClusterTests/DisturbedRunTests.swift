import Foundation
import Testing

extension LocalCluster {
    /// Starts a chaos run on this cluster. Its results are in a folder with its name, and in `NAME.xml`.
    fileprivate func startChaos(_ name: String, load: String = "rate: 300", faults: String) throws -> Child {
        let text = "version: 1\nname: \(name)\nload: {\(load), steady: 2s, mix: transfers}\nfaults: \(faults)\n"
        let files = ["--out", "\(root)/\(name)", "--junit", "\(root)/\(name).xml"]
        return try start(["chaos", "run", try file("\(name).yaml", text), "--json"] + files)
    }
}

extension Child {
    fileprivate func awaitLine(_ text: String) throws {
        try awaitWhileRunning("'\(text)'") { error.contains(text) }
    }

    /// The time is what is tested: no condition shows that a suspended process has missed its timer.
    fileprivate func standStill(seconds: Double) throws {
        try suspend()
        Thread.sleep(forTimeInterval: seconds)
        signal(SIGCONT)
    }
}

extension Outcome {
    fileprivate var verdicts: [String?] { ["safety", "service"].map { json[$0] as? String } }
    fileprivate var reasons: String { (json["reasons"] as? [String] ?? []).joined(separator: "\n") }
}

/// What happens to a run itself is not the cluster's fault.
extension RealProcesses {
    @Test func aRunThatStoodStillIsInconclusiveAndKeepsItsFaultsApart() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let run = try cluster.startChaos("a", faults: "[{at: 2s, kill: 1, for: 3s}, {at: 7s, kill: 2, for: 1s}]")
        try run.awaitLine("fault 1 begins")
        try run.standStill(seconds: 6)
        let outcome = try run.wait(seconds: 120)
        #expect(outcome.verdicts == ["valid", "inconclusive"] && outcome.code == 3, "\(outcome)")
        #expect(outcome.reasons.contains("the run stood still from"), "\(outcome)")
        let times = outcome.error.matches(of: /(\d+) s: fault (?:1 ends|2 begins)/).compactMap { Int($0.1) }
        #expect(times.count == 2 && times[0] >= 10 && times[1] >= 12, "\(outcome)")
    }

    @Test func aSecondRunIsRefusedAndAFaultOfOthersIsNamed() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        _ = try cluster.file("b.xml", "<testsuites></testsuites>")
        let first = try cluster.startChaos("a", faults: "[{at: 2s, kill: 1, for: 1s}]")
        try first.awaitLine("accepted/s")
        // The first run is held, so that it cannot end before the others have had their turn.
        try first.suspend()
        let second = try cluster.startChaos("b", faults: "[{at: 2s, kill: 2, for: 1s}]").wait()
        #expect(second.code == 1 && second.error.contains("(process \(first.pid)) uses"), "\(second)")
        #expect(try String(contentsOfFile: "\(cluster.root)/b.xml", encoding: .utf8).contains("<error message="))
        #expect(Load.ends.contains(try cluster.run("load", "--rate", "100", "--for", "200ms").code))
        try cluster.mustRun(["fault", "kill", "3"])
        first.signal(SIGCONT)
        let outcome = try first.wait(seconds: 120)
        #expect(outcome.verdicts == ["valid", "inconclusive"], "\(outcome)")
        #expect(outcome.reasons.contains("somebody else has disturbed the cluster: kill of node 3"), "\(outcome)")
        #expect(!FileManager.default.fileExists(atPath: "\(cluster.directory)/run.lock"))
    }

    @Test func aGatewayThatSomebodyElseKillsHasNotCrashed() throws {
        let place = try LocalCluster()
        defer { place.end() }
        // The step names a node, so it does not explain what happens to a gateway meanwhile.
        let text = """
            version: 1
            name: s
            cluster: {nodes: 3, shards: 1}
            load: {rate: 100, steady: 1s}
            gateways: {rate: 10}
            faults: [{at: 1s, for: 7s, command: {node: 1, run: "true", undo: "true"}}]
            """
        let options = ["--out", "\(place.root)/s", "--json", "--allow-commands"]
        let run = try place.launch([LocalCluster.binary(), "chaos", "run", place.file("s.yaml", text)] + options)
        func fault(_ words: String...) throws {
            let done = try place.launch(
                [LocalCluster.binary(), "fault"] + words + ["--dir", "\(place.root)/s/cluster"])
            try #require(try done.wait().code == 0)
        }
        try run.awaitLine("fault 1 begins")
        try fault("heal")
        try fault("kill", "gateway:1")
        let outcome = try run.wait(seconds: 180)
        #expect(outcome.verdicts == ["valid", "inconclusive"], "\(outcome)")
        #expect((outcome.json["foreignFaults"] as? [Any])?.count == 1, "\(outcome)")
    }

    @Test func aSecondBenchmarkLeavesTheFirstAlone() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let command = ["bench", "--dir", bench.clusters, "--case", "lone", "--for", "2s", "--json", "--verbose"]
        let first = try bench.launch(command)
        try first.awaitLine("accepted/s")
        try first.suspend()
        let second = try bench.launch(command).wait()
        first.signal(SIGCONT)
        #expect(second.code == 1 && second.error.contains("another chaos run, benchmark"), "\(second)")
        let outcome = try first.wait()
        #expect(Load.ends.contains(outcome.code) && (outcome.json["runs"] as? [Any])?.count == 1, "\(outcome)")
        #expect(try bench.leftovers.isEmpty)
    }

    @Test func aLoadThatEndsInAPauseHasRecovered() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let run = try cluster.startChaos("a", load: "rate: \"300:3s,0:3s\"", faults: "[{at: 4s, kill: 1, for: 1s}]")
        let outcome = try run.wait(seconds: 120)
        #expect(outcome.verdicts == ["valid", "inconclusive"], "\(outcome)")
        let steps = try #require(outcome.json["steps"] as? [[String: Any]], "\(outcome)")
        #expect(steps.map { $0["rate"] as? Int } == [300, 0], "\(outcome)")
    }

    @Test func aLoadThatIsKilledLeavesItsJournalAndSeries() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let (journal, series) = ("\(cluster.root)/sent.jsonl", "\(cluster.root)/series.csv")
        func lines(_ path: String) -> Int { FileManager.default.contents(atPath: path)?.count { $0 == 10 } ?? 0 }
        // At this rate, the lines would not fill a buffer before the test gives up.
        let load = try cluster.start("load", "--rate", "20", "--for", "10m", "--journal", journal, "--series", series)
        try load.awaitWhileRunning("the first lines") { lines(journal) >= 20 && lines(series) >= 2 }
        load.end()
        #expect(try cluster.run("audit", "--journal", journal).code == 0)
        let empty = try cluster.run("audit", "--journal", cluster.file("empty.jsonl", ""))
        #expect(empty.code == 2 && empty.out.contains("has no payment"), "\(empty)")
    }

    @Test func outputThatNobodyReadsHoldsNothingUp() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let (pipe, series) = ("\(cluster.root)/pipe", "\(cluster.root)/series.csv")
        try #require(mkfifo(pipe, 0o600) == 0)
        let full = open(pipe, O_RDWR | O_NONBLOCK)
        defer { close(full) }
        while write(full, "full", 4) > 0 {}
        let suanpan = "'\(try LocalCluster.binary())'"
        let dir = "--dir '\(cluster.directory)'"
        let load = try cluster.launch(
            ["sh", "-c", "exec \(suanpan) load \(dir) --rate 100 --for 10m --series '\(series)' 2>'\(pipe)'"])
        try load.awaitWhileRunning("three seconds of load") {
            FileManager.default.contents(atPath: series)?.count { $0 == 10 } ?? 0 > 3
        }
        load.end()
        #expect(try cluster.launch(["sh", "-c", "\(suanpan) cluster logs \(dir) --follow | head -1"]).wait().code == 0)
    }
}
