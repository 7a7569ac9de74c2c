import ArgumentParser
import SuanpanCapacity
import SuanpanCommands
import Testing

struct PlanFlagsTests {
    private func read(_ line: String, _ earlier: PlanRequirements? = nil, date: UInt64 = 7) throws -> PlanRequirements {
        try PlanFlags.parse(line.split(separator: " ").map(String.init)).read(earlier, date: date)
    }

    @Test func allFlags() throws {
        let requirements = try read(
            "--slo p99.9=50ms --errors 0.01% --peak 80000 --average 20000 --events 1.5 --growth 60% --years 2 "
                + "--survive city+machine --machine cores=4,disk=2T,price=0.40 --retained-days 30 --largest-debtor 30%")
        #expect(requirements.slo.quantile == .p999 && requirements.slo.milliseconds == 50)
        #expect(requirements.peak == 80_000 && requirements.average == 20_000 && requirements.events == 1.5)
        #expect(requirements.growth == 0.6 && requirements.largestDebtor == 0.3 && requirements.slo.errors == 0.0001)
        #expect(requirements.years == 2 && requirements.survive == .both && requirements.retainedDays == 30)
        let machine = requirements.machine
        #expect(machine.cores == 4 && machine.memoryBytes == nil && machine.diskBytes == 2e12 && machine.price == 0.4)
    }

    @Test func newRequirementsKeepTheRestOfTheOldOnes() throws {
        let old = try read("--slo p50=5ms --peak 80000 --average 40000 --https 50% --bulk 20% --machine network=10G")
        let other = try read("--growth 50%", old, date: 9)
        #expect(other.peak == 80_000 && other.growth == 0.5)
        #expect(other.slo == old.slo && other.https == 0.5 && other.bulk == 0.2 && other.machine.networkBits == 1e10)
        // The old peak is of the old time.
        #expect(other.date == 7)
        #expect(try read("--peak 90000", old, date: 9).date == 9)
        #expect(try read("--peak 1000", old).average == 500)
    }

    @Test(arguments: [
        ("--slo p98=20ms", "p50, p90, p99, p99.9, p99.99"), ("--slo p99=20", "such as p99=20ms"),
        ("--errors 0.01", "give 0% to 10%"), ("--peak many", "give 1 to 10000000"),
        ("--peak 10 --average 20", "--average 20 is above --peak 10"), ("--growth 1%,2%", "give 0% to 300%"),
        ("--years 1.5", "give 1 to 5"), ("--survive war", "'city+machine'"),
        ("--machine ram=8G", "cores=…,disk=…,memory=…,network=…,price=…"),
        ("--machine memory=8", "a size such as 64G or 16T"),
        ("--https 101%", "give 0% to 100%"), ("--retained-days 31", "give 1 to 30"),
    ])
    func mistakesSayWhatIsAllowed(line: String, says: String) throws {
        let error = try #require(throws: (any Error).self) { try read(line) }
        #expect(PlanFlags.message(for: error).contains(says))
    }
}
