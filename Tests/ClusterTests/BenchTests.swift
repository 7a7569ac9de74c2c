import Foundation
import Testing

extension TimedProcesses {
    @Test func theBenchmark() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let outcome = try bench.start("--case", "batch-64", "--duration", "1s", "--json").wait()
        // On a busy machine the generator may be the bottleneck.
        #expect(Load.ends.contains(outcome.code), "\(outcome)")
        let manifest = try #require(outcome.json["manifest"] as? [String: Any], "\(outcome)")
        #expect(manifest["shards"] as? Int == 6 && manifest["seconds"] as? Double == 1)
        #expect(manifest["commit"] as? String == "this")
        let cases = try #require(outcome.json["cases"] as? [[String: Any]])
        #expect(cases.map { $0["name"] as? String } == ["batch-64"])
        let one = cases[0]
        #expect(one["acceptedPerSecond"] as? Double ?? 0 > 100 && one["unknown"] as? Int == 0, "\(one)")
        #expect(one["p50Ms"] as? Double ?? 0 > 0 && one["syncs"] as? Int ?? 0 > 0, "\(one)")
        #expect(one["bytesWrittenPerTransaction"] as? Double ?? 0 > 3 * 128, "three logs hold each payment")
        let cpu = try #require(one["cpu"] as? [String: [String: Double]])
        #expect(Set(cpu.keys) == ["load", "node-1", "node-2", "node-3", "nodes"])
        #expect(cpu.values.allSatisfy { $0["userMicros"]! + $0["systemMicros"]! > 0 }, "\(cpu)")
        let sum = cpu.filter { $0.key != "nodes" }.values.reduce(0) { $0 + $1["userMicros"]! + $1["systemMicros"]! }
        #expect(abs(sum - (one["cpuMicrosPerTransaction"] as? Double ?? 0)) < 0.01)
        let resident = try #require(one["residentBytes"] as? [String: Int])
        #expect(resident.count == 4 && resident.values.allSatisfy { $0 > 1 << 20 })
        let audit = try #require(one["audit"] as? [String: Any])
        #expect(audit["verdict"] as? String == "valid" && audit["missing"] as? Int == 0, "\(audit)")
        #expect(audit["acknowledged"] as? Int ?? 0 >= one["accepted"] as? Int ?? .max)
        #expect("\(one["notes"] ?? "")".contains("measured for 1.0 s only"))
        #expect(try bench.leftovers.isEmpty)
    }

    @Test func anInterruptedBenchmark() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        let child = try bench.start("--case", "lone", "--duration", "60s", "--verbose")
        try eventually("a second of the load") { child.error.contains(" 1 s:") }
        child.signal(SIGINT)
        let outcome = try child.wait()
        #expect(outcome.code == 130 && outcome.error.contains("interrupted in lone"), "\(outcome)")
        #expect(try bench.leftovers.isEmpty)
    }

    @Test func flagsThatCannotBe() throws {
        let bench = try DiskPlace()
        defer { bench.end() }
        for (arguments, says) in [
            (["--case", "quick"], "choose one of single-max"), (["--duration", "0"], "--duration '0'"),
            (["--compare", "nowhere.json"], "cannot be read"),
        ] {
            let outcome = try bench.start(arguments).wait()
            #expect(outcome.code == 64 && outcome.error.contains(says), "\(outcome)")
        }
        for (arguments, says) in [
            (["--max", "--rate", "5"], "not both"), (["--in-flight", "1"], "goes with --max"),
            (["--max", "--per-shard", "0"], "give 1 to 1000000"),
            (["--max", "--per-connection", "0"], "give 1 to 1000000"),
            (["--warm-up", "30s"], "shorter than the load"), (["--batch", "8193"], "1 to 8192"),
            (["--credits", "far"], "'mix', 'inside' or 'across'"),
        ] {
            let outcome = try bench.run(["load"] + arguments)
            #expect(outcome.code == 64 && outcome.error.contains(says), "\(outcome)")
        }
        if FileManager.default.fileExists(atPath: "/dev/shm") {
            let memory = try bench.run(["bench", "--dir", "/dev/shm/suanpan-bench"])
            #expect(memory.code == 78 && memory.error.contains("--dir"), "\(memory)")
            try FileManager.default.removeItem(atPath: "/dev/shm/suanpan-bench")
        }
    }
}

extension DiskPlace {
    fileprivate func start(_ arguments: String...) throws -> Child { try start(arguments) }
    fileprivate func start(_ arguments: [String]) throws -> Child {
        try launch(["bench", "--dir", clusters, "--commit", "this"] + arguments)
    }
}
