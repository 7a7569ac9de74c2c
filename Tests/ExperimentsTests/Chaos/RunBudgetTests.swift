import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanRunner
import SuanpanScenarios
import Testing

struct RunBudgetTests {
    /// Five minutes at the peak. A real run left 27 GB on the disk, and its checks took 1.3 GB of memory.
    private var peak: Scenario {
        var scenario = Scenario.mainPath
        scenario.cluster = Scenario.Cluster()
        (scenario.load.rate, scenario.load.seconds) = (80_000, 300)
        return scenario
    }

    private func budget(_ scenario: Scenario, disk: Double = 1e12, memory: Double = 1e12) -> RunBudget {
        let disk = RunBudget.Disk(directory: "run", nodes: [1, 2, 3], hasJournals: true, free: disk)
        return RunBudget(scenario, shards: 6, replicas: 3, disks: [disk], freeMemory: memory)
    }

    /// Empty if the run fits.
    private func refusal(_ budget: RunBudget) -> String {
        do { _ = try budget.require() } catch { return error.message }
        return ""
    }

    @Test func theEstimateIsALittleMoreThanARealRunTook() {
        #expect(refusal(budget(peak, disk: 27e9)).contains("of disk for run"))
        #expect(refusal(budget(peak, memory: 1.3e9)).contains("of memory"))
        #expect(refusal(budget(peak, disk: 38e9, memory: 2.2e9)) == "")
    }

    @Test(arguments: [(10e9, 1e12), (5e9, 1e12), (1e12, 1e9)])
    func theRateAndTheDurationOfARefusalFit(disk: Double, memory: Double) throws {
        func refused(rate: Int = 80_000, seconds: Int = 300) -> String {
            var scenario = peak
            (scenario.load.rate, scenario.load.seconds) = (RateCurve(rate), Double(seconds))
            return refusal(budget(scenario, disk: disk, memory: memory))
        }
        let match = try #require(refused().firstMatch(of: /--rate (\d+), or .* (\d+) s/), "\(refused())")
        let (rate, seconds) = (Int(match.1)!, Int(match.2)!)
        #expect(refused(rate: rate) == "" && refused(seconds: seconds) == "")
        #expect(refused(rate: 2 * rate) != "" && refused(seconds: 2 * seconds) != "")
    }

    @Test(arguments: UInt64(1)...5)
    func randomFaultsFitWithTheDurationOfTheRefusal(seed: UInt64) throws {
        func refused(_ seconds: Double) -> String {
            let drawn = Scenario.drawn(seed: seed, profile: .all, seconds: seconds, rate: nil, cluster: .init())
            return refusal(budget(drawn, disk: 8e9))
        }
        let seconds = try #require(refused(1_800).firstMatch(of: /--for (\d+)s/))
        #expect(refused(Double(seconds.1)!) == "")
    }

    @Test func everyBuiltInScenarioFitsAUsualMachine() {
        for scenario in Scenario.builtIn where scenario.load.rate?.hasPercentages != true {
            #expect(refusal(budget(scenario, disk: 14e9, memory: 4e9)) == "", "\(scenario.name)")
        }
    }

    @Test func aCurveNeedsWhatItsStepsSend() throws {
        var scenario = peak
        scenario.load.rate = try RateCurve(reading: "80000:30s,0")
        #expect(refusal(budget(scenario, disk: 10e9)) == "" && refusal(budget(peak, disk: 10e9)) != "")
        scenario.load.rate = try RateCurve(reading: "1000:10m,80000:5m")
        #expect(refusal(budget(scenario, disk: 20e9)).contains(/it fits with \d+% of each rate/))
    }

    @Test func noAdviceIsGivenThatWouldNotHelp() {
        #expect(refusal(budget(peak, disk: 1e9)).contains("make room"))
    }

    @Test func aRateWithoutALimitIsTheCapacity() throws {
        var scenario = peak
        scenario.load.rate = nil
        var unlimited = budget(scenario)
        unlimited.capacity = 80_000
        #expect(try unlimited.require() == budget(peak).require())
    }

    @Test func aSeriesNeedsMoreOnlyIfFilesStay() {
        var series = budget(peak, disk: 50e9)
        series.series = (count: 3, keeps: false)
        #expect(refusal(series) == "")
        series.series.keeps = true
        #expect(refusal(series).hasPrefix("these 3 runs need"))
        series.series.keeps = false
        series.scenario.cluster = nil
        #expect(refusal(series) != "", "a cluster that runs already keeps the payments of all runs")
    }

    @Test func eachDiskHasItsOwnNeed() {
        var apart = budget(peak, disk: 6e9)
        apart.scenario.cluster = nil
        apart.disks[0].nodes = []
        apart.disks += [1, 2, 3].map { RunBudget.Disk(directory: nil, nodes: [$0], hasJournals: false, free: 10e9) }
        #expect(refusal(apart) == "")
        apart.disks[2].free = 5e9
        #expect(refusal(apart).contains("of disk for node 2"))
    }

    @Test func filesInMemoryCountAsMemory() {
        var inMemory = budget(peak, memory: 10e9)
        inMemory.disks[0].isInMemory = true
        #expect(refusal(inMemory).contains("of memory"))
    }

    @Test func roomIsLeftForTheNotificationsAndForNodesThatCatchUp() {
        let budget = budget(peak, disk: 5e9)
        #expect(budget.secondsLeft(on: budget.disks[0], payments: 0, missed: [:]) > 30)
        #expect(budget.secondsLeft(on: budget.disks[0], payments: 20_000_000, missed: [:]) < 0)
        #expect(budget.secondsLeft(on: budget.disks[0], payments: 0, missed: [3: 200]) < 0)
    }
}
