import Foundation
import Testing

extension TimedProcesses {
    @Test func theBenchmark() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let outcome = try bench.start("--case", "batch-64", "--for", "1s", "--json").wait()
        // On a busy machine the generator may be the bottleneck.
        #expect(Load.ends.contains(outcome.code), "\(outcome)")
        let runs = try #require(outcome.json["runs"] as? [[String: Any]], "\(outcome)")
        try #require(runs.count == 1 && runs[0]["shards"] as? Int == 6)
        let run = runs[0]
        #expect((run["conditions"] as? [String: String])?["commit"] == "this")
        let load = try #require(run["load"] as? [String: Any])
        #expect(abs((load["seconds"] as? Double ?? 0) - 1) < 0.5 && load["p50Ms"] as? Double ?? 0 > 0, "\(load)")
        #expect(load["acceptedPerSecond"] as? Double ?? 0 > 100 && load["unknown"] as? Int == 0, "\(load)")
        let processes = try #require(run["processes"] as? [String: [String: Any]])
        #expect(processes.keys.sorted() == ["load", "node-1", "node-2", "node-3"])
        let uses = processes.sorted { $0.key < $1.key }.map(\.value)
        let figures = { (name: String) in uses.map { $0[name] as? Double ?? 0 } }
        let cpu = uses.map { ($0["cpu"] as? [String: Double] ?? [:]).values.reduce(0, +) }
        let decided = try #require(load["decidedInTime"] as? Double)
        #expect(cpu.allSatisfy { $0 > 0 } && figures("residentBytes").allSatisfy { $0 > 1e6 }, "\(uses)")
        #expect(abs(cpu.reduce(0, +) / 1_000 / decided - (load["cpuMicrosPerTransaction"] as? Double ?? 0)) < 0.01)
        #expect(figures("syncs").dropFirst().allSatisfy { $0 > 0 }, "\(uses)")
        #expect(figures("writtenBytes").reduce(0, +) / decided > 3 * 128, "three logs hold each payment")
        let audit = try #require(run["audit"] as? [String: Any])
        #expect(audit["verdict"] as? String == "valid" && audit["missing"] as? Int == 0, "\(audit)")
        #expect(audit["acknowledged"] as? Int ?? 0 >= load["accepted"] as? Int ?? .max)
        #expect(try bench.leftovers.isEmpty)
    }

    @Test func aCaseFromAFile() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let file = "\(NSTemporaryDirectory())suanpan-\(UUID().uuidString).yaml"
        let text = """
            version: 1
            name: own
            cluster: {nodes: 1, shards: 2, replicas: 1}
            load: {rate: 500, for: 1s, authorise: always}
            banks: instant
            """
        try Data(text.utf8).write(to: URL(fileURLWithPath: file))
        defer { try? FileManager.default.removeItem(atPath: file) }
        let outcome = try bench.start("--case", file).wait()
        #expect(outcome.code == 0 && outcome.out.contains("own: measured for 1.0 s only"), "\(outcome)")
        #expect(try bench.leftovers.isEmpty)
    }

    /// The payments of the dead bank end only seconds after the load, and the run must wait for them.
    @Test func aBankFailsUntilTheEnd() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let outcome = try bench.start("--case", "authorised-dead-bank", "--for", "2s", "--json").wait(seconds: 120)
        let load = try #require((outcome.json["runs"] as? [[String: Any]])?.first?["load"] as? [String: Any])
        #expect(load["unknown"] as? Int == 0 && (load["apart"] as? [String: Any])?["debtorTimeout"] != nil, "\(load)")
    }

    /// More payments than a memtable has, so the repeats include ids that are only in a run.
    @Test func aSmallBillion() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let outcome = try bench.start("--case", "billion", "--payments", "600000", "--json").wait(seconds: 240)
        let record = try #require((outcome.json["storage"] as? [[String: Any]])?.first, "\(outcome)")
        #expect(outcome.code == 0 && record["verdict"] as? String == "valid", "\(outcome)")
        let points = try #require(record["points"] as? [[String: Double]])
        #expect(points.map { $0["payments"] } == [200_000, 400_000, 600_000])
        #expect(points.allSatisfy { $0.values.allSatisfy { $0 > 0 } }, "\(points)")
        let figures = try #require(record["figures"] as? [[String: Any]])
        let value = { (name: String) in figures.first { $0["name"] as? String == name }?["value"] as? Int }
        #expect(value("old ids sent again") == 61_200 && value("old ids decided again") == 0)
        #expect(value("refund rows of 3 days") == 12_000)
        #expect(value("of 3,000 samples, one more unit: refundExceeded") == 3_000)
        #expect(try bench.leftovers.isEmpty)
    }

    @Test func anInterruptedBenchmark() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let child = try bench.start("--case", "lone", "--for", "60s", "--verbose")
        try eventually("a second of the load") { child.error.contains(" 1 s:") }
        child.signal(SIGINT)
        let outcome = try child.wait()
        #expect(outcome.code == 130 && outcome.error.contains("interrupted in lone"), "\(outcome)")
        #expect(try bench.leftovers.isEmpty)
    }
}

extension DiskPlace {
    fileprivate func start(_ arguments: String...) throws -> Child { try start(arguments) }
    fileprivate func start(_ arguments: [String]) throws -> Child {
        try launch(["bench", "--dir", clusters, "--commit", "this"] + arguments)
    }
}
