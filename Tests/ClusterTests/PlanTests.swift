import Foundation
import Testing

/// `suanpan plan` with very short trials. How they end depends on what else the machine does, so no test expects a
/// certain rate.
extension TimedProcesses {
    private static let generous = ["--slo", "p50=2s", "--errors", "10%"]

    @Test func aPlanAndNewRequirements() throws {
        let place = try DiskPlace()
        defer { place.end() }
        let (file, page) = ("\(place.clusters)/run.json", "\(place.clusters)/page.html")
        func plan(budget: String) throws -> Outcome {
            let flags = ["--for", budget, "--peak", "100", "--latency", "10ms", "--out", file, "--out", page]
            return try place.launch(["plan"] + flags + Self.generous).wait(seconds: 300)
        }
        // One stall of the machine can spoil a trial of a second. So a failed self-check gets a longer budget.
        var outcome = try plan(budget: "30s")
        for budget in ["60s", "120s"] where outcome.out.contains(/No advice: too few|[Tt]he self-check is/) {
            print(outcome.out)
            outcome = try plan(budget: budget)
        }
        try #require(outcome.code == 0 && outcome.out.hasPrefix("For a peak of 100 TPS"), "\(outcome)")
        #expect(outcome.out.contains("simulated latency of 10 ms"), "\(outcome)")
        // A payment needs a round trip between two cities at least.
        let trials = try JSONDecoder().decode(PlanFile.self, from: Data(contentsOf: URL(filePath: file))).plan.trials
        #expect(trials.count > 20 && trials.allSatisfy { $0.latencies["p50"] ?? 0 >= 20 })
        #expect(try place.run(["plan", "--from", file, "--latency", "20ms"]).code == 64)
        #expect(outcome.out.contains("A gateway took"), "\(outcome)")
        #expect(try place.leftovers == ["page.html", "run.json"])

        let other = try place.run(["plan", "--from", file, "--survive", "city+machine", "--json"])
        let forecast = try JSONDecoder().decode(PlanResult.self, from: Data(other.out.utf8)).forecast
        #expect(other.code == 0 && forecast.selfCheck.runs.count == 3, "\(other)")
        // Bytes do not depend on the machine's speed. A payment has two records of about a hundred bytes.
        #expect((150...350).contains(forecast.model.peerBytes.perLeader), "\(forecast.model)")
        let command = try #require(forecast.command, "\(other)")
        let words = command.split(separator: " ").dropFirst().map(String.init)
        let made = try place.run(words + ["--dir", "\(place.clusters)/advised"])
        #expect(made.code == 0 && command.contains("--replicas 5"), "\(made)")
        let comparison = try place.run(["chaos", "report", file, file, "--out", page])
        #expect(comparison.code == 0, "\(comparison)")
    }

    @Test func anInterruptedPlanLeavesARunningClusterAsItWas() throws {
        let place = try DiskPlace()
        defer { place.end() }
        let dir = ["--dir", "\(place.clusters)/cluster"]
        let shape = ["--nodes", "3", "--shards", "2", "--participants", "30", "--gateways", "0"]
        try #require(try place.run(["cluster", "up", "--detach"] + shape + dir).code == 0)
        defer { _ = try? place.run(["cluster", "down"] + dir) }
        func banks() throws -> String {
            let status = try place.run(["cluster", "status", "--json"] + dir)
            let pid = try #require((status.json["banks"] as? [String: Any])?["pid"] as? Int, "\(status)")
            return try String(contentsOfFile: "/proc/\(pid)/cmdline", encoding: .utf8)
        }
        let usual = try banks()
        let child = try place.launch(
            ["plan", "--for", "30s", "--out", "\(place.clusters)/run.json"] + Self.generous + dir)
        try eventually("a trial without a city", seconds: 180) {
            guard child.isRunning else { throw Failure("the plan is over already: \(try child.wait())") }
            return child.error.contains("a city lost")
        }
        #expect(try banks().contains("--latency"))
        child.signal(SIGINT)
        let outcome = try child.wait()
        #expect(outcome.code == 130 && outcome.out.hasPrefix("No advice"), "\(outcome)")
        #expect(try banks() == usual)
        try eventually("all nodes", seconds: 60) { try place.run(["cluster", "status"] + dir).code == 0 }
    }
}

private struct PlanFile: Decodable {
    struct Trial: Decodable { let latencies: [String: Double] }
    struct Plan: Decodable { let trials: [Trial] }
    let plan: Plan
}

private struct PlanResult: Decodable {
    struct Cost: Decodable { let perLeader: Double }
    struct Model: Decodable { let peerBytes: Cost }
    struct Run: Decodable { let name: String }
    struct SelfCheck: Decodable { let runs: [Run] }
    struct Forecast: Decodable {
        let model: Model
        let selfCheck: SelfCheck
        let command: String?
    }
    let forecast: Forecast
}
