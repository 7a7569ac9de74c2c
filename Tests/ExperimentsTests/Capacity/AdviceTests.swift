import SuanpanClearingModel
import SuanpanExperiments
import SuanpanTestKit
import Testing

struct AdviceTests {
    @Test(arguments: [2, 8, 64])
    func aPeakThatWasJustCarriedNeedsThreeMachines(cores: Int) async throws {
        let record = try await CalculatedCluster.record()
        let passed = record.trials.filter { $0.loss == .city && record.requirements.slo.miss(in: $0) == nil }
        let advice = record.forecast {
            $0.peak = passed.map(\.rate).max() ?? .infinity
            $0.growth = 0
            $0.machine.cores = cores
        }.summary.advice
        #expect(advice?.cluster.machines == 3 && advice?.limit.year == nil)
    }

    @Test func noisyRunsGiveRangesThatOverlap() async throws {
        var advices: [Advice] = []
        for seed in 1...10 as ClosedRange<UInt64> {
            let record = try await CalculatedCluster.record {
                $0.noise = 0.1
                $0.random = SeededRandom(seed: seed)
            }
            let forecast = record.forecast {
                $0.peak = 150_000
                $0.machine.cores = 2
            }
            advices.append(try #require(forecast.summary.advice, "\(forecast.text)"))
        }
        #expect(advices.allSatisfy { one in advices.allSatisfy { one.fewestMachines <= $0.mostMachines ?? .max } })
        #expect(advices.contains { $0.fewestMachines != $0.mostMachines }, "errors widen the advice")
    }

    @Test func diskSpaceRunsOutInTheCalculatedYear() async throws {
        // A day of 1,000 TPS takes 86,400 · 1,000 · (240 + 23) bytes, and its refunds 86,400 · 30 · 39. With four and
        // thirty days that is 94 GB. Rounds take 311 GB. So 80% of 1 TB is full at 5,160 TPS, after 2.4 doublings.
        let forecast = try await CalculatedCluster.record().forecast {
            $0.peak = 4_000
            $0.growth = 1
            $0.machine.diskBytes = 1e12
        }
        let advice = try #require(forecast.summary.advice)
        #expect(advice.cluster == ClusterShape() && advice.resource == .disk && advice.limit.year == 2028)
        #expect(abs(advice.limit.rate / (4 * 5_160) - 1) < 0.01 && advice.laterMachines == 6)
    }

    @Test func noPurchaseHelpsTheLargestDebtor() async throws {
        let record = try await CalculatedCluster.record()
        let limit = try #require(record.forecast().summary.advice).largestShard.rate
        func summary(_ factor: Double, largest: Double? = nil) -> Forecast.Summary {
            record.forecast {
                $0.peak = factor * limit
                $0.largestDebtor = largest
                $0.machine.cores = 1_024
                $0.average = 1_000
            }.summary
        }
        #expect(summary(0.7).advice?.lacksHeadroom == false && summary(0.95).advice?.lacksHeadroom == true)
        #expect(summary(0.75).advice?.mostMachines == 3, "a thread without headroom still carries the error")
        #expect(summary(1.05).verdict == .failed && summary(1.05).advice == nil)
        #expect(summary(1.05, largest: 0.1).advice?.cluster.shards == 10)
    }

    @Test func aCityAndAMachineTakeFiveCities() async throws {
        let summary = try await CalculatedCluster.record().forecast { $0.survive = .both }.summary
        #expect(summary.advice?.cluster.machines == 5 && summary.command?.contains("--replicas 5") == true)
    }

    @Test func aRunningClusterCanRefuteTheAdvice() async throws {
        var record = try await CalculatedCluster.record {
            $0.cores = 16
            $0.diskRate = 20_000
            $0.isFixed = true
        }
        record.dirOption = " --dir mine"
        record.cluster.nodes = 6
        let carried = record.forecast { $0.peak = 15_000 }.summary
        #expect(carried.verdict == .valid && carried.command == nil && carried.selfCheck?.runs.count == 3)
        #expect(record.forecast { $0.peak = 30_000 }.verdict == .failed)
        #expect(record.forecast { $0.peak = 90_000 }.summary.command?.hasPrefix("suanpan cluster add-node") == true)
    }

    @Test func theAdviceIsOneScreenAndInventsNoPrice() async throws {
        let record = try await CalculatedCluster.record()
        let lines = record.forecast().text.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.count <= 25 && lines.allSatisfy { $0.count <= 80 && !$0.contains("cost") }, "\(lines)")
        #expect(record.forecast { $0.machine.price = 2.4 }.text.contains("7.20 an hour: 0.100 a million"))
    }

    @Test func theReportBeginsWithTheCurve() async throws {
        var record = try await CalculatedCluster.record()
        record.command = "</code><script src='http://x'>'\"&\u{1b}"
        let html = PlanPage.html(record, record.requirements)
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.split(separator: "<h2>")[1].hasPrefix("The measured curve"))
        var empty = record
        empty.trials = []
        #expect(PageTags.problems(ofReport: PlanPage.html(empty, record.requirements)) == [])

        let faster = try await CalculatedCluster.record { $0.cores = 16 }
        let comparison = RunComparison(old: RunFile(plan: record), new: RunFile(plan: faster))
        #expect(PageTags.problems(ofReport: comparison.html) == [] && comparison.html.contains("✓ better"))
    }
}
