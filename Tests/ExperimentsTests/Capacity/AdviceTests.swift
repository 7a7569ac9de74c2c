import Foundation
import SuanpanCapacity
import SuanpanClearingModel
import SuanpanExperiments
import SuanpanTestKit
import SuanpanText
import Testing

struct AdviceTests {
    @Test(arguments: [2, 8, 64])
    func aPeakThatWasCarriedWithHeadroomNeedsThreeMachines(cores: Int) async throws {
        let record = try await CalculatedCluster.record()
        let passed = record.trials.filter { $0.loss == .city && record.requirements.slo.miss(in: $0) == nil }
        let advice = record.forecast {
            $0.peak = 0.8 * (passed.map(\.rate).max() ?? .infinity)
            $0.growth = 0
            $0.machine.cores = cores
        }.summary.advice
        #expect(advice?.cluster.machines == 3 && advice?.limit?.year == nil)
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
        let most = advices.map { $0.atWorst?.cluster.machines ?? .max }
        #expect(advices.allSatisfy { one in most.allSatisfy { one.cluster.machines <= $0 } })
        #expect(advices.map(\.cluster.machines) != most, "errors widen the advice")
    }

    @Test func diskSpaceRunsOutInTheCalculatedYear() async throws {
        // A day of 1,000 TPS takes 86,400 · 1,000 · (240 + 23) bytes, and its refunds 86,400 · 30 · 39. With four and
        // thirty days that is 94 GB. Writes take 655 GB. So 80% of 1.4 TB is full at 4,880 TPS, after 2.3 doublings.
        let forecast = try await CalculatedCluster.record().forecast {
            $0.peak = 4_000
            $0.growth = 1
            $0.machine.diskBytes = 1.4e12
            $0.machine.cores = 8
            $0.machine.memoryBytes = 64e9
            $0.machine.networkBits = 1e10
        }
        let advice = try #require(forecast.summary.advice)
        #expect(advice.cluster == ClusterShape() && advice.resource == .disk && advice.limit?.year == 2028)
        #expect(abs((advice.limit?.rate ?? 0) / (4 * 4_880) - 1) < 0.01 && advice.later?.cluster.machines == 6)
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
        #expect(
            summary(0.75).advice?.atWorst?.cluster.machines == 3, "a thread without headroom still carries the error")
        #expect(summary(1.05).verdict == .failed && summary(1.05).advice == nil)
        #expect(summary(1.05, largest: 0.1).advice?.cluster.shards == 10)
    }

    @Test(arguments: [100.0, 20_000, 200_000])
    func theSizesFitTheLoadAndAreEnoughAsAMachine(peak: Double) async throws {
        var record = try await CalculatedCluster.record()
        record.requirements.peak = peak
        let needed = try #require(record.forecast().summary.advice).today
        for resource in [Resource.cores, .memory, .disk, .network] {
            let (used, size) = try (#require(needed.used[resource]), #require(needed.sizes[resource]))
            let isForNodes = resource == .cores && Int(size) == needed.cluster.nodesPerMachine
            let isLeast = isForNodes || peak < 200_000 && resource != .disk
            #expect(used <= 0.8 * size && (used > 0.4 * size || isLeast), "\(resource)")
        }
        let bought = record.forecast {
            $0.machine.cores = needed.sizes[.cores].map { Int($0) }
            $0.machine.memoryBytes = needed.sizes[.memory]
            $0.machine.diskBytes = needed.sizes[.disk]
            $0.machine.networkBits = needed.sizes[.network].map { 8 * $0 }
        }
        #expect(bought.summary.advice?.cluster.machines == needed.cluster.machines)
    }

    @Test func aRefusalNamesTheTrueLimit() async throws {
        var record = try await CalculatedCluster.record()
        record.requirements.machine.memoryBytes = 8e9
        func refusal(peak: Double, largest: Double) -> String {
            record.forecast { ($0.peak, $0.largestDebtor) = (peak, largest) }.conclusion.joined(separator: " ")
        }
        #expect(refusal(peak: 5e6, largest: 0.02).contains(/a node's capacity runs out.*at most 64 nodes/))
        #expect(refusal(peak: 1e6, largest: 0.02).contains(/memory runs out.*with \d+ GB of memory.*all refunds/))
        #expect(refusal(peak: 1e6, largest: 0.3).contains(/a node's capacity runs out.*largest debtor's shard has 30%/))
        record.dirOption = " --dir mine"
        #expect(refusal(peak: 1e6, largest: 0.02).contains(/make more shards.*this cluster's busiest shard has 17%/))
    }

    @Test func gatewaysAreCountedIfOneWasMeasured() async throws {
        var record = try await CalculatedCluster.record()
        #expect(record.forecast().text.contains("Gateways are not counted"))
        record.requirements.https = 1
        #expect(record.forecast().verdict == .unknown)

        var cost = GatewayCost()
        (cost.single, cost.bulk, cost.messageBytes) = (495e-6, 165e-6, 500)
        record.gateway = cost
        // 80,000 TPS take 39.6 cores, or 13.2 in bulk.
        let single = try #require(record.forecast { $0.machine.cores = 8 }.summary.advice?.gateways)
        #expect(single.sets == 2 && single.sizes[.cores] == 50 && single.machines == 14)
        #expect(single.storeBytes == 31.104e12, "20,000 TPS for 36 days")
        #expect(record.forecast { $0.bulk = 1 }.summary.advice?.gateways?.gateways == 17)
        #expect(record.forecast { $0.https = 0 }.summary.advice?.gateways == nil)
        #expect(record.forecast().verdict == .valid && record.forecast().text.contains("for 100% of the payments"))
    }

    @Test(arguments: [
        (16, 33_000, "carried"), (16, 900_000, "did not carry"), (1.3, 900_000, "was not shown to carry"),
    ])
    func aRunningClusterGetsItsAnswerWithoutAModel(cores: Double, peak: Double, verb: String) async throws {
        let forecast = try await CalculatedCluster.record {
            ($0.cores, $0.runningPeak) = (cores, peak)
            $0.distort = { if $0.nodes.count == 6 { $0.nodes[0].use.cores *= 9 } }
        }.forecast()
        #expect(forecast.verdict == (verb == "did not carry" ? .failed : .unknown))
        #expect(
            forecast.text.hasPrefix("This cluster \(verb) the peak of \(Int(peak / 1e3)),000 TPS with a city lost."))
    }

    @Test func onlyWhatWasTriedCountsAsCarried() async throws {
        var record = try await CalculatedCluster.record { ($0.cores, $0.runningPeak) = (16, 33_000) }
        #expect(record.forecast().summary.hasCarriedPeak == true)
        for harder in [record.forecast { $0.survive = .both }, record.forecast { $0.largestDebtor = 0.7 }] {
            #expect(harder.summary.hasCarriedPeak == nil && harder.verdict != .valid)
        }
        var miss = try #require(record.trials.last { $0.purpose == .peak })
        miss.latencies[.p99] = 900
        record.trials = record.trials.filter { $0.purpose != .peak } + [miss, miss]
        #expect(record.forecast().summary.hasCarriedPeak == nil)
        record.trials.removeAll { $0.loss == .city }
        #expect(record.forecast().text.hasPrefix("This cluster was not shown to carry"))
        #expect(record.forecast { $0.survive = .nothing }.summary.hasCarriedPeak == true)
    }

    @Test func aDebtorThatWasSentCountsAsTried() async throws {
        var record = try await CalculatedCluster.record { ($0.cores, $0.runningPeak) = (16, 33_000) }
        (record.largestDebtor, record.requirements.largestDebtor) = (0.7, 0.7)
        #expect(record.forecast().summary.hasCarriedPeak == true && record.forecast().text.contains("made 70%"))
        #expect(record.forecast { $0.largestDebtor = 0.8 }.summary.hasCarriedPeak == nil)
        #expect(record.forecast { $0.peak = 900_000 }.summary.hasCarriedPeak == false)
        #expect(record.forecast { ($0.peak, $0.largestDebtor) = (900_000, 0.3) }.summary.hasCarriedPeak == nil)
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
        #expect(record.forecast { $0.peak = 15_000 }.verdict == .unknown, "no city was lost")
        let carried = record.forecast { ($0.peak, $0.survive) = (15_000, .nothing) }.summary
        #expect(carried.verdict == .valid && carried.command == nil && carried.selfCheck?.runs.count == 3)
        #expect(record.forecast { $0.peak = 30_000 }.verdict == .failed)
        #expect(record.forecast { $0.peak = 90_000 }.summary.command?.hasPrefix("suanpan admin add-node") == true)
    }

    @Test func theAdviceIsShortAndInventsNoPrice() async throws {
        let record = try await CalculatedCluster.record()
        let lines = record.forecast().text.split(separator: "\n", omittingEmptySubsequences: false)
        #expect(lines.count <= 40 && lines.allSatisfy { $0.count <= 80 && !$0.contains("cost") }, "\(lines)")
        #expect(record.forecast { $0.machine.price = 2.4 }.text.contains("7.20 an hour: 0.100 a million"))
    }

    @Test func theReportBeginsWithTheAdvice() async throws {
        var record = try await CalculatedCluster.record()
        record.command = "</code><script src='http://x'>'\"&\u{1b}"
        let html = PlanPage.html(record, record.requirements)
        #expect(PageTags.problems(ofReport: html) == [])
        #expect(html.split(separator: "<h2>")[1].contains("how full") && html.contains("The measured curve"))
        var empty = record
        empty.trials = []
        #expect(PageTags.problems(ofReport: PlanPage.html(empty, record.requirements)) == [])

        let faster = try await CalculatedCluster.record { $0.cores = 16 }
        let comparison = RunComparison(old: RunFile(plan: record), new: RunFile(plan: faster))
        #expect(PageTags.problems(ofReport: comparison.html) == [] && comparison.html.contains("✓ better"))
    }
}
