import Foundation
import Testing

/// `suanpan plan` on clusters of its own, with very short trials.
extension TimedProcesses {
    /// Nobody should be too slow for it.
    private static let generous = ["--slo", "p50=2s", "--errors", "10%"]

    @Test func aPlanAndNewRequirements() throws {
        let place = try DiskPlace()
        defer { place.end() }
        let (file, page) = ("\(place.clusters)/run.json", "\(place.clusters)/page.html")
        let flags = ["--budget", "20s", "--out", file, "--report", page] + Self.generous
        let outcome = try place.launch(["plan"] + flags).wait(seconds: 180)
        // On a busy machine the results differ, or the load generator is the limit.
        #expect([0, 2, 3].contains(outcome.code) && outcome.out.contains("TPS"), "\(outcome)")
        #expect(try place.leftovers == ["page.html", "run.json"])

        let variants: [(arguments: [String], codes: Set<Int32>, says: String)] = [
            (["--peak", "1", "--growth", "50%"], [0, 2, 3], "TPS"),
            (["--survive", "city+node"], [1], "No number of machines survives"),
            (["--slo", "p99=1ms"], [2], "The run has measured another SLO"),
        ]
        for (arguments, codes, says) in variants {
            let answer = try place.run(["plan", "--from", file] + arguments)
            #expect(codes.contains(answer.code) && answer.out.contains(says), "\(answer)")
        }
        let run = try place.run(["plan", "--from", file, "--json"])
        let references = try #require((run.json["plan"] as? [String: Any])?["references"] as? [Double], "\(run)")
        #expect(!references.isEmpty && references.allSatisfy { $0 > 100 })
        let comparison = try place.run(["chaos", "report", file, file, "--output", page])
        #expect(comparison.code == 0 && comparison.out.contains("new/old"), "\(comparison)")
    }

    @Test func anInterruptedPlan() throws {
        let place = try DiskPlace()
        defer { place.end() }
        let file = "\(place.clusters)/run.json"
        let child = try place.launch(["plan", "--budget", "60s", "--out", file] + Self.generous)
        try eventually("the second trial", seconds: 120) {
            guard child.isRunning else { throw Failure("the plan is over already: \(try child.wait())") }
            return child.error.components(separatedBy: "all nodes: ").count > 2
        }
        child.signal(SIGINT)
        let outcome = try child.wait()
        // On a busy machine the first trial fails, and then no rate is known yet.
        let forecasts = ["TPS", "The run ended before it found the capacity"]
        #expect(outcome.code == 130 && forecasts.contains { outcome.out.contains($0) }, "\(outcome)")
        #expect(try place.leftovers == ["run.json"])
    }
}
