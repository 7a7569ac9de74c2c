import SuanpanCapacity
import Testing

struct SelfCheckTests {
    @Test(arguments: [1.3, 16])
    func theFitFindsTheTrueCosts(cores: Double) async throws {
        let summary = try await CalculatedCluster.record { $0.cores = cores }.forecast().summary
        let model = try #require(summary.model)
        #expect(abs(model.cores.perRound / CalculatedCluster.perRound - 1) < 0.01)
        #expect(abs(model.cores.perReplica / CalculatedCluster.perReplica - 1) < 0.01)
        #expect(abs(model.cores.perLeader / CalculatedCluster.perLeader - 1) < 0.01)
        #expect(model.logBytes.perReplica.rounded() == 240 && model.peerBytes.perLeader.rounded() == 250)
        #expect(summary.selfCheck?.runs.map(\.name) == ["hot shard", "a city lost", "6 nodes"])
        #expect(summary.selfCheck?.probes.map(\.hasPassed) == [true, false])
        #expect(summary.verdict == .valid && summary.worstError ?? 1 < 0.2)
    }

    @Test func eachCurveHasFiveRatesAndNamesItsEnd() async throws {
        let shared = try await CalculatedCluster.record()
        for loss in [Trial.Loss.nothing, .city] {
            #expect(Set(shared.trials.filter { $0.purpose == .curve && $0.loss == loss }.map(\.rate)).count >= 5)
        }
        #expect(shared.curve(.city).bottleneck == .host && shared.forecast().summary.isLowerBound)
        let large = try await CalculatedCluster.record { $0.cores = 16 }
        #expect(large.curve(.city).bottleneck == .loop && !large.forecast().summary.isLowerBound)
        let slow = try await CalculatedCluster.record {
            $0.cores = 16
            $0.diskRate = 20_000
        }
        let advice = slow.forecast { $0.machine.cores = 8 }.summary.advice
        #expect(slow.curve(.city).bottleneck == .disk && advice?.resource == .diskSpeed)
    }

    @Test(
        arguments: [\NodeUse.cores, \.loop, \.logBytes, \.peerBytes] as [WritableKeyPath<NodeUse, Double> & Sendable])
    func aWrongPredictionEndsTheAdviceBeyondTheTrials(part: WritableKeyPath<NodeUse, Double> & Sendable) async throws {
        var record = try await CalculatedCluster.record()
        let model = CostModel(record)
        for node in 0..<6 { record.trials[record.trials.count - 1].nodes[node].use[keyPath: part] *= 2.5 }
        let carried = record.forecast { $0.peak = 50_000 }.summary
        #expect(carried.verdict == .unknown && carried.advice != nil && carried.advice?.atWorst == nil)
        #expect(carried.conclusion.contains { $0.hasPrefix("The self-check is") })
        let summary = record.forecast { $0.peak = 120_000 }.summary
        #expect(summary.model == model, "the model has not seen the runs that check it")
        #expect(summary.verdict == .unknown && summary.advice == nil && summary.command == nil)
        #expect(summary.conclusion[0].hasPrefix("No advice: the self-check"))
    }

    @Test func aCapacityThatDoesNotHoldIsAnError() async throws {
        let capacity = try #require(try await CalculatedCluster.record().fittedCurve(.city).capacity)
        func summary(failing factors: [Double]) async throws -> Forecast.Summary {
            try await CalculatedCluster.record {
                $0.distort = { trial in
                    if factors.contains(where: { abs($0 * capacity - trial.rate) < 1 }) { trial.latencies[.p99] = 900 }
                }
            }.forecast().summary
        }
        let once = try await summary(failing: [0.8])
        #expect(once.advice != nil && abs((once.worstError ?? 0) - 0.25) < 1e-6)
        #expect(try await summary(failing: [0.8, 0.64]).advice == nil)
    }

    @Test func oneMissDecidesNothing() async throws {
        let clean = try await CalculatedCluster.record { $0.runningPeak = 70_000 }
        let capacity = try #require(clean.forecast().summary.capacity)
        for spoilt in clean.trials.indices where clean.trials[spoilt].loss == .city {
            var number = 0
            let summary = try await CalculatedCluster.record {
                $0.runningPeak = 70_000
                $0.distort = { trial in
                    if number == spoilt { trial.latencies[.p99] = 900 }
                    number += 1
                }
            }.forecast().summary
            #expect(summary.capacity == capacity && summary.hasCarriedPeak == true, "trial \(spoilt)")
            #expect(summary.selfCheck?.probes.map(\.hasPassed) == [true, false], "trial \(spoilt)")
        }
    }

    @Test func aCheckThatPassesDoesNotOutweighTwoMisses() async throws {
        var record = try await CalculatedCluster.record()
        let probe = try #require(record.trials.firstIndex { $0.purpose == .aboveCapacity })
        record.trials[probe].served = record.trials[probe].rate
        record.trials[probe].availability = .init(served: 900, unserved: [:])
        record.trials[probe].latencies[.p99] = 100
        let summary = record.forecast().summary
        #expect(summary.capacity == record.fittedCurve(.city).capacity && summary.worstError ?? 0 > 0.199)
        #expect(abs((summary.selfCheck?.probes.last?.factor ?? 0) - 1.25) < 1e-6, "the prediction stays")
    }

    @Test func withoutAPassedTrialThereIsNoAdvice() async throws {
        let slow = try await CalculatedCluster.record { $0.distort = { $0.latencies[.p99] = 700 } }
        #expect(slow.forecast().verdict == .failed && slow.forecast().summary.advice == nil)
        #expect(slow.forecast().text.hasPrefix("No advice: even a light load misses p99 500 ms; try --slo p99=900ms"))
        let named = slow.forecast { $0.slo.milliseconds = 900 }.summary
        #expect(named.advice != nil && named.verdict == .unknown, "the model was measured, but not the capacity")

        var interrupted = try await CalculatedCluster.record()
        interrupted.isComplete = false
        #expect(interrupted.forecast().verdict == .unknown && interrupted.forecast().summary.advice == nil)
    }

    @Test func aWholeClusterThatCarriesLessIsNotPassedOver() async throws {
        let record = try await CalculatedCluster.record {
            $0.cores = 16
            $0.distort = { if $0.loss == .nothing, $0.rate > 40_000 { $0.availability.unserved[.refused] = 100 } }
        }
        #expect(record.forecast { $0.peak = 20_000 }.verdict == .valid)
        let forecast = record.forecast { $0.peak = 45_000 }
        #expect(forecast.verdict == .unknown && forecast.conclusion[2].hasPrefix("This order may not carry the peak"))
    }

    @Test func anotherSLOIsAnsweredButNotCalledChecked() async throws {
        let record = try await CalculatedCluster.record()
        let strict = record.forecast { $0.slo.milliseconds = 61 }.summary
        #expect(strict.verdict == .unknown && strict.advice != nil)
        #expect(try #require(strict.capacity) < #require(record.curve(.city).capacity))
    }

    @Test func everyPartOfTheSLOCanBeMissed() {
        func miss(_ change: (inout Trial) -> Void) -> String? {
            var trial = Trial(loss: .nothing, rate: 10_000)
            trial.served = 9_800
            trial.latencies[.p99] = 500
            trial.availability = .init(served: 99_990, unserved: [.refused: 10])
            change(&trial)
            return ServiceLevelObjective().miss(in: trial)
        }
        #expect(miss { _ in } == nil)
        #expect(miss { $0.served = 7_000 } != nil, "a trial under three seconds has no slope of its backlog")
        let misses = [
            miss { $0.latencies[.p99] = 501 }, miss { $0.availability.unserved[.bankTimeout] = 1 },
            miss { $0.backlogGrowth = 200 }, miss { $0.unintended = 0.1 }, miss { $0.availability = .init() },
        ]
        #expect(Set(misses.compactMap { $0 }).count == 5)
    }
}
