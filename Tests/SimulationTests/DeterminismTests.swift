import SuanpanSimulation
import SuanpanTestKit
import Testing

@Suite("A simulated world", .needsSimulator)
struct DeterminismTests {
    @Test("is the same, byte for byte, in two processes", arguments: WorldProfile.allCases)
    func sameHash(profile: WorldProfile) throws {
        let simulator = try Simulator()
        let runs = try (0..<2).map { _ in try simulator.run(["--profile", "\(profile)", "--seed", "1"]) }
        for run in runs {
            try #require(run.hash != nil, "\(run.text)")
            #expect(run.lastLine == "hash \(run.hash!)")
        }
        #expect(runs[0].hash == runs[1].hash)
        #expect(runs[0].text == runs[1].text)
    }

    @Test("is another one with another seed")
    func otherHash() throws {
        let simulator = try Simulator()
        let hashes = try [1, 2].map { try simulator.run(["--seed", "\($0)", "--for", "5s"]).hash }
        #expect(hashes[0] != nil && hashes[1] != nil && hashes[0] != hashes[1])
    }

    @Test("breaks no invariant in a few seeds")
    func fewSeeds() throws {
        let run = try Simulator().run(["--count", "5", "--workers", "1"])
        #expect(run.status == 0, "\(run.text)")
    }
}
