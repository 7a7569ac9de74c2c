import Experiments
import LocalCluster
import Testing

struct PlanRequirementsTests {
    @Test func allFlags() throws {
        let requirements = try PlanRequirements(
            date: 7, slo: "p99.9=50ms", errors: "0.01%", peak: "80000", average: "20000", events: "1.5",
            growth: "60%,30%,40%", years: "2", survive: "city+node",
            machine: "cores=8,memory=64G,disk=16T,price=0.40", retain: "30d", faults: "city=0.5")
        #expect(requirements.slo() == ServiceLevelObjective(quantile: 0.999, milliseconds: 50, errors: 0.0001))
        #expect(requirements.peak == 80_000 && requirements.average == 20_000 && requirements.events == 1.5)
        #expect([requirements.growth.low, requirements.growth.middle, requirements.growth.high] == [0.3, 0.4, 0.6])
        #expect(requirements.years == 2 && requirements.survive == .both && requirements.retainedDays == 30)
        #expect(requirements.machine.cores == 8 && requirements.machine.memoryBytes == 64e9)
        #expect(requirements.machine.diskBytes == 16e12 && requirements.machine.price == 0.4)
        #expect(requirements.faults.city == 0.5 && requirements.faults.node == 1)
    }

    @Test func newRequirementsKeepTheRestOfTheOldOnes() throws {
        let old = try PlanRequirements(date: 7, slo: "p50=5ms", peak: "80000")
        let other = try PlanRequirements(old, date: 9, growth: "50%")
        #expect(other.peak == 80_000 && other.growth.low == 0.5 && other.growth.high == 0.5)
        #expect(other.slo() == old.slo())
        // The old peak is of the old time.
        #expect(other.date == 7)
        #expect(try PlanRequirements(old, date: 9, peak: "90000").date == 9)
    }

    @Test func mistakesSayWhatIsAllowed() {
        func problem(_ requirements: () throws -> PlanRequirements) -> String {
            do {
                _ = try requirements()
                return "none"
            } catch {
                return "\(error)"
            }
        }
        #expect(problem { try PlanRequirements(date: 0, slo: "p98=20ms") }.contains("p50, p90, p99, p99.9, p99.99"))
        #expect(problem { try PlanRequirements(date: 0, slo: "p99=20") }.contains("such as p99=20ms"))
        #expect(problem { try PlanRequirements(date: 0, errors: "0.01") } == "--errors '0.01': give 0% to 10%")
        #expect(problem { try PlanRequirements(date: 0, peak: "many") } == "--peak 'many': give 1 to 10000000")
        #expect(
            problem { try PlanRequirements(date: 0, peak: "10", average: "20") }
                == "--average 20 is above --peak 10: give the average of a whole day")
        #expect(problem { try PlanRequirements(date: 0, growth: "1%,2%") }.contains("as in 50%"))
        #expect(problem { try PlanRequirements(date: 0, years: "1.5") } == "--years '1.5': give 1 to 5")
        #expect(
            problem { try PlanRequirements(date: 0, survive: "war") }
                == "--survive 'war': choose one of nothing, node, city, city+node")
        #expect(
            problem { try PlanRequirements(date: 0, machine: "ram=8G") }.contains("cores=…,memory=…,disk=…,price=…"))
        #expect(problem { try PlanRequirements(date: 0, machine: "memory=8") }.contains("a size such as 64G or 16T"))
        #expect(problem { try PlanRequirements(date: 0, retain: "31d") } == "--retain '31d': give 1d to 30d")
    }
}
