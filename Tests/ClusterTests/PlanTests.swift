import Foundation
import Testing

/// `suanpan plan` with very short trials. How they end depends on what else the machine does, so no test expects a
/// certain rate or verdict. There must be a forecast in every case.
extension TimedProcesses {
    private static let generous = ["--slo", "p50=2s", "--errors", "10%"]

    @Test func aPlanAndNewRequirements() throws {
        let place = try DiskPlace()
        defer { place.end() }
        let (file, page) = ("\(place.clusters)/run.json", "\(place.clusters)/page.html")
        let flags = ["--budget", "10s", "--peak", "100", "--out", file, "--report", page] + Self.generous
        let outcome = try place.launch(["plan"] + flags).wait(seconds: 300)
        #expect((0...3).contains(outcome.code) && outcome.out.hasPrefix("Buy "), "\(outcome)")
        #expect(try place.leftovers == ["page.html", "run.json"])

        let other = try place.run([
            "plan", "--from", file, "--survive", "city+node", "--machine", "memory=1G", "--json",
        ])
        let forecast = try #require(other.json["forecast"] as? [String: Any], "\(other)")
        #expect((1...2).contains(other.code) && forecast["replicas"] as? Int == 5 && forecast["buy"] != nil, "\(other)")
        #expect((other.json["plan"] as? [String: Any])?["mix"] as? String == "clearing")
        let comparison = try place.run(["chaos", "report", file, file, "--output", page])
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
        let child = try place.launch(["plan", "--budget", "30s", "--out", "\(place.clusters)/run.json"] + dir)
        try eventually("the first reference", seconds: 180) {
            guard child.isRunning else { throw Failure("the plan is over already: \(try child.wait())") }
            return child.error.contains(" TPS; ")
        }
        #expect(try banks().contains("--latency"))
        child.signal(SIGINT)
        let outcome = try child.wait()
        #expect(outcome.code == 130 && outcome.out.contains(/^(Buy|You need)/), "\(outcome)")
        #expect(try banks() == usual)
    }
}
