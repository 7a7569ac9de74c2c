import Foundation
import SuanpanSimulation
import SuanpanTestKit
import Testing

@Suite("A simulation that fails", .needsSimulator)
struct ReportTests {
    private let world = ["--failing"]

    private func expectReport(_ run: Simulator.Result, repeatedBy options: [String]) throws {
        let text = run.text
        let command = ([try Simulator().path] + options).joined(separator: " ")
        #expect(run.status == 1, "\(text)")
        #expect(text.contains("seed 1: nodes "))
        // The rule stands behind what contradicts it.
        #expect(text.contains(/VIOLATION Liveness: .+ \[.+\]\n/))
        #expect(text.contains("\nTo repeat it:\n  \(command)\n"))
        let events = text.split(separator: "\n").drop { $0 != "The last events before it:" }.dropFirst()
            .prefix { $0.hasPrefix("  ") }
        #expect(events.count == 50)
        #expect(events.allSatisfy { $0.contains(" node ") })
    }

    @Test(
        "says which rule, with which parameters, after which events, and how to repeat it; in a sweep too",
        .needsSimulator)
    func report() throws {
        let sweep = try Simulator().run(world + ["--count", "3", "--stop-at-first", "--workers", "1"])
        try expectReport(sweep, repeatedBy: world + ["--seed", "1"])
        #expect(sweep.text.contains("VIOLATION seed 1: Liveness") && !sweep.text.contains("seed 2"))
        try expectReport(Simulator().run(world + ["--seed", "1"]), repeatedBy: world + ["--seed", "1"])
    }

    @Test("is shrunk: faults are left out, and what is left fails in the same way")
    func shrink() throws {
        let shrunk = try Simulator().run(world + ["--seed", "1", "--shrink"])
        #expect(shrunk.text.matches(of: /needed: #\d (\w+)/).map(\.output.1) == ["wipe", "wipe"], "\(shrunk.text)")
        let options = world + ["--seed", "1", "--without", "3"]
        try expectReport(shrunk, repeatedBy: options)
        try expectReport(Simulator().run(options), repeatedBy: options)
    }

    @Test("is a large sweep that left out an invariant, a rare event or a kind of fault, and a small one is not")
    func coverage() {
        var world = SweepCoverage()
        world.checks = ["VoteOnce": 3, "LogMatching": 0]
        world.rareEvents = ["tornTailCut": 0, "voteFenced": 1]
        world.faults = ["kill": 1, "wipe": 0]
        var sum = SweepCoverage()
        sum.add(world)
        #expect(sum.missed.count == 3)
        #expect(!sum.isTooLittle(for: SweepCoverage.completeFrom - 1))
        // One after the other is met: it is enough with the last.
        for list in [\SweepCoverage.checks, \.rareEvents, \.faults] {
            #expect(sum.isTooLittle(for: SweepCoverage.completeFrom))
            var more = SweepCoverage()
            more[keyPath: list] = sum[keyPath: list].filter { $0.value == 0 }.mapValues { _ in 1 }
            sum.add(more)
        }
        #expect(sum.missed.isEmpty && !sum.isTooLittle(for: SweepCoverage.completeFrom))
        #expect(sum.checks == ["VoteOnce": 3, "LogMatching": 1])
    }
}
