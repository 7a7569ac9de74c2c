import ArgumentParser
import SuanpanCommands
import SuanpanExperiments
import Testing

struct PlanFlagsTests {
    private func read(_ line: String, _ earlier: PlanRequirements? = nil, date: UInt64 = 7) throws -> PlanRequirements {
        try PlanFlags.parse(line.split(separator: " ").map(String.init)).read(earlier, date: date)
    }

    @Test func allFlags() throws {
        let requirements = try read(
            "--slo p99.9=50ms --errors 0.01% --peak 80000 --average 20000 --events 1.5 --growth 60%,30%,40% --years 2 "
                + "--survive city+node --machine cores=8,memory=64G,disk=16T,price=0.40 --retain 30d --faults city=0.5 "
                + "--machine memory=128G,speed=1.5")
        #expect(requirements.slo() == ServiceLevelObjective(quantile: 0.999, milliseconds: 50, errors: 0.0001))
        #expect(requirements.peak == 80_000 && requirements.average == 20_000 && requirements.events == 1.5)
        #expect([requirements.growth.low, requirements.growth.middle, requirements.growth.high] == [0.3, 0.4, 0.6])
        #expect(requirements.years == 2 && requirements.survive == .both && requirements.retainedDays == 30)
        let machines = requirements.machines.map { [$0.cores, $0.speed, $0.memoryBytes, $0.diskBytes, $0.price] }
        #expect(machines == [[8, 1, 64e9, 16e12, 0.4], [8, 1.5, 128e9, 2e12, nil]])
        #expect(requirements.faults.city == 0.5 && requirements.faults.node == 1)
    }

    @Test func newRequirementsKeepTheRestOfTheOldOnes() throws {
        let old = try read("--slo p50=5ms --peak 80000")
        let other = try read("--growth 50%", old, date: 9)
        #expect(other.peak == 80_000 && other.growth.low == 0.5 && other.growth.high == 0.5)
        #expect(other.slo() == old.slo())
        // The old peak is of the old time.
        #expect(other.date == 7)
        #expect(try read("--peak 90000", old, date: 9).date == 9)
    }

    @Test(arguments: [
        ("--slo p98=20ms", "p50, p90, p99, p99.9, p99.99"), ("--slo p99=20", "such as p99=20ms"),
        ("--errors 0.01", "give 0% to 10%"), ("--peak many", "give 1 to 10000000"),
        ("--peak 10 --average 20", "--average 20 is above --peak 10"), ("--growth 1%,2%", "as in 50%"),
        ("--years 1.5", "give 1 to 5"), ("--survive war", "'city+node'"),
        ("--machine ram=8G", "cores=…,disk=…,memory=…,price=…,speed=…"),
        ("--machine memory=8", "a size such as 64G or 16T"),
        ("--retain 31d", "give 1d to 30d"),
    ])
    func mistakesSayWhatIsAllowed(line: String, says: String) throws {
        let error = try #require(throws: (any Error).self) { try read(line) }
        #expect(PlanFlags.message(for: error).contains(says))
    }
}
