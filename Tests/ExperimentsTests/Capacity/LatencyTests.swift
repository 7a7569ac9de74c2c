import SuanpanCapacity
import Testing

/// The advice at objectives that end the trials before a resource is full.
struct LatencyTests {
    private func forecast(_ record: PlanRecord, milliseconds: Double, peak: Double = 1_000) -> Forecast {
        record.forecast { ($0.slo.milliseconds, $0.peak, $0.events, $0.average) = (milliseconds, peak, 1, nil) }
    }

    /// The TPS that an advice lets a node lead. `nil` = even a light load misses the objective.
    private func capacity(_ record: PlanRecord, _ model: CostModel, milliseconds: Double) -> Double? {
        var slo = ServiceLevelObjective()
        slo.milliseconds = milliseconds
        let curve = record.curve(.city, slo)
        return curve.best == nil ? nil : NodeCapacity(record, curve, model, extrapolates: true).rate
    }

    /// The objective that the refusal of a hopeless one names, in milliseconds.
    private func namedObjective(_ record: PlanRecord) throws -> Double {
        let refusal = forecast(record, milliseconds: 5).conclusion.joined()
        return try #require(refusal.firstMatch(of: /try --slo p99=(\d+)ms/).flatMap { Double($0.1) }, "\(refusal)")
    }

    /// The measurement with the p99 of one trial changed, for each trial after the loss.
    private func distortions(of record: PlanRecord, by factor: Double) -> [PlanRecord] {
        record.trials.indices.filter { record.trials[$0].loss == .city }.map { index in
            var distorted = record
            distorted.trials[index].latencies[.p99]? *= factor
            return distorted
        }
    }

    @Test func anObjectiveThatALightLoadMissesGetsNoAdvice() throws {
        let record = try SavedPlan.tightObjective.record()
        for measured in [record] + distortions(of: record, by: 0.1) {
            let summary = measured.forecast().summary
            #expect(summary.verdict == .failed && summary.advice == nil && summary.capacity == nil)
            #expect(summary.conclusion[0].hasPrefix("No advice: even a light load misses p99 20 ms"))
        }
    }

    @Test(arguments: SavedPlan.allCases)
    func theObjectiveThatARefusalNamesGetsAdvice(plan: SavedPlan) throws {
        let record = try plan.record()
        let named = try namedObjective(record)
        #expect(named <= 200 && forecast(record, milliseconds: named).summary.advice != nil)
    }

    @Test(arguments: [(SavedPlan.slowCores, 30.0), (.slowCores, 62), (.guide, 150), (.noDistance, 22), (.slowDisk, 30)])
    func noNodeGetsMoreThanOneHadWithinTheObjective(plan: SavedPlan, milliseconds: Double) throws {
        let record = try plan.record()
        let passed = record.trials.filter { $0.loss == .city && $0.latencies[.p99] ?? .infinity <= milliseconds }
        let led = try #require(passed.flatMap(\.nodes).map(\.work.led).max())
        let forecast = forecast(record, milliseconds: milliseconds)
        let advice = try #require(forecast.summary.advice, "\(forecast.text)")
        #expect(forecast.summary.bottleneck == .latency && advice.today.sizes[.node] ?? .infinity <= 1.0001 * led)
        #expect(advice.isLowerBound && forecast.conclusion.contains { $0.contains("That is a lower bound") })
    }

    /// Under a CPU limit, a node's capacity is what the busiest shard had, which grows from trial to trial.
    @Test(arguments: SavedPlan.allCases.filter { ![.runningCluster, .cpuLimit].contains($0) })
    func onePercentOfTheObjectiveChangesLittle(plan: SavedPlan) throws {
        let record = try plan.record()
        let model = try #require(CostModel(record))
        let limits = sequence(first: try namedObjective(record)) { $0 < 700 ? 1.01 * $0 : nil }
        let steps = try limits.map { try #require(capacity(record, model, milliseconds: $0)) }
        let jumps = zip(steps, steps.dropFirst()).map { $1 / $0 }
        #expect(jumps.count > 100 && jumps.allSatisfy { (0.9999...1.3).contains($0) }, "\(jumps.sorted().suffix(3))")
    }

    /// A run repeats the trial that ends its curve, so this holds best for the objective of the run.
    @Test(arguments: SavedPlan.allCases.filter { ![.tightObjective, .distanceAndHopelessObjective].contains($0) })
    func oneTrialDoesNotTurnTheAdviceOver(plan: SavedPlan) throws {
        let record = try plan.record()
        let usual = try #require(record.forecast { $0.peak = 15_000 }.summary.advice)
        for distorted in distortions(of: record, by: 20) + distortions(of: record, by: 0.1) {
            let summary = distorted.forecast { $0.peak = 15_000 }.summary
            let other = try #require(summary.advice)
            #expect(summary.verdict == .valid && abs(other.cores - usual.cores) <= 3, "a core for each machine")
            #expect(abs(other.largestShard.rate / usual.largestShard.rate - 1) < (plan == .slowDisk ? 1.2 : 1.0 / 3))
        }
    }

    @Test(arguments: [SavedPlan.slowCores, .noDistance, .cpuLimit], [50.0, 62, 70, 100, 150, 250])
    func forAnotherObjectiveOneTrialMovesOnlyTheEndOfTheCurve(plan: SavedPlan, milliseconds: Double) throws {
        var record = try plan.record()
        // The curve of six nodes begins at a high rate. What it has carried can lift the capacity 3.7 times at once.
        record.trials.removeAll { $0.purpose == .scaling }
        let model = try #require(CostModel(record))
        let usual = try #require(capacity(record, model, milliseconds: milliseconds))
        for distorted in distortions(of: record, by: 20) + distortions(of: record, by: 0.1) {
            let other = try #require(capacity(distorted, model, milliseconds: milliseconds))
            // The end moves by one or two trials. These are up to twofold apart, and may have had a full machine.
            #expect((0.4...2.6).contains(other / usual))
        }
    }

    @Test func aDistanceDoesNotCountAsNoise() throws {
        // Three nodes have carried 156,000 TPS, at a p99 that rose only from 137 ms to 148 ms.
        let advice = try SavedPlan.distanceAndCloseObjective.record().forecast().summary.advice
        #expect(advice?.peak == 80_000 && advice?.cluster.nodes == 6)
    }

    @Test func theFirstLinesHaveTheWholeOrderAndTheDistance() throws {
        let near = try SavedPlan.slowCores.record().forecast { $0.peak = 80_000 }.conclusion
        #expect(near[0].hasPrefix("For a peak of 128,000 TPS (--peak 80,000 times --events 1.6) within p99 500 ms"))
        #expect(near[0].contains("you need 22 cores: 3 machines for the nodes, each with 2 cores"))
        #expect(near[0].contains("2 sets of 8 gateways") && near[1].hasPrefix("No distance between the cities"))
        let far = try SavedPlan.guide.record()
        #expect(far.forecast().conclusion[1].contains("latency of 20 ms between the cities"))
        #expect(far.forecast { $0.slo.milliseconds = 50 }.conclusion.last?.contains("latency of 20 ms") == true)
    }

    @Test func threeLimitedNodesPredictSix() async throws {
        let calculated = try await CalculatedCluster.record { ($0.cores, $0.cpus) = (16, 0.5) }
        for record in [try SavedPlan.cpuLimit.record(), calculated] {
            let scalings = try #require(record.forecast().summary.selfCheck).scalings
            #expect(record.curve(.city).bottleneck == .quota && scalings.map(\.loss) == [.nothing, .city])
            #expect(scalings.allSatisfy { abs($0.capacity.error) < 0.2 }, "\(scalings)")
        }
    }

    @Test func whatSixNodesHaveCarriedGetsAdvice() throws {
        let advice = try SavedPlan.cpuLimit.record().forecast { $0.peak = 144_000 }.summary.advice
        #expect(advice?.lacksHeadroom == false && advice?.largestShard.rate ?? 0 >= 180_000)
    }

    @Test func sentencesClaimOnlyWhatWasTried() throws {
        let record = try SavedPlan.guide.record()
        func says(_ part: String, _ change: (inout PlanRequirements) -> Void = { _ in }) -> Bool {
            record.forecast(change).conclusion.contains { $0.contains(part) }
        }
        #expect(says("carried this peak") && says("In the last row") && !says("In the last row") { $0.years = 1 })
        #expect(!says("carried this peak") { $0.largestDebtor = 0.6 } && !says("carried this") { $0.survive = .both })
        #expect(says("relax --slo") { $0.slo.milliseconds = 138 })
        let unended = try forecast(SavedPlan.distanceAndHopelessObjective.record(), milliseconds: 5_000, peak: 5e5)
        #expect(unended.conclusion[0].hasSuffix("measure again with this --slo."))
    }

    @Test func trialsWithoutFiguresGetNoAdvice() throws {
        let record = try SavedPlan.guide.record()
        var (noShares, noNodes) = (record, record)
        for index in record.trials.indices where record.trials[index].loss == .city {
            noShares.trials[index].shares = Array(repeating: 0, count: 6)
            noNodes.trials[index].nodes = []
        }
        #expect([noShares, noNodes].allSatisfy { $0.forecast().conclusion[0].contains("lack the figures") })
    }

    @Test func theAdvisedClusterConfirmsItsAdvice() throws {
        let advice = try SavedPlan.cpuLimit.record().forecast { $0.peak = 40_000 }.summary.advice
        let running = try SavedPlan.runningCluster.record()
        let summary = running.forecast().summary
        #expect(advice?.cluster == running.cluster && summary.hasCarriedPeak == true)
        #expect([6, 9].contains(summary.advice?.cluster.nodes))
    }

    @Test func moreNodesThatCarryNoMoreFailTheSelfCheck() throws {
        var record = try SavedPlan.cpuLimit.record()
        for index in record.trials.indices where record.trials[index].purpose == .scaling {
            if record.trials[index].rate > 110_000 { record.trials[index].latencies[.p99] = 900 }
        }
        let summary = record.forecast().summary
        #expect(summary.verdict == .unknown && summary.advice == nil)
        #expect(summary.conclusion[1].contains("capacity of more nodes"))
    }
}
