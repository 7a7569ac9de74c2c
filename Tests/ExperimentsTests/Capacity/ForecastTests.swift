import Foundation
import SuanpanExperiments
import Testing

struct ForecastTests {
    /// The exit code and the text.
    private static func answer(
        _ change: (inout PlanRecord) -> Void = { _ in }, _ ask: (inout PlanRequirements) -> Void = { _ in }
    ) -> (code: Int32, text: String) {
        var requirements = PlanSample.requirements
        ask(&requirements)
        let forecast = Forecast(PlanSample.record(change), requirements)
        return (forecast.verdict.exitCode, forecast.text)
    }

    /// The text without its line breaks.
    private static func joined(_ text: String) -> String {
        text.split { $0 == " " || $0 == "\n" }.joined(separator: " ")
    }

    @Test func text() {
        let expected = """
            Buy 3 machines today: 8 cores, 16 GB memory, 2 TB disk.
            Make 5 shards, with 3 replicas in 3 cities.
            The largest debtor has 20% of the payments, and cannot be split.
            The largest shard fits one machine: 3.7 GB memory and 221 GB disk today.
            This is enough until 2026-01: CPU runs out first.
            In 2028 you need 18 machines of this size.
            The measured cluster takes 600,000 TPS within p99 20 ms.

            warning: to survive a city and one more machine takes 5 replicas in 5 cities,
                or 7 in 4

            Derived: the machines of each size, and when more do not help
            cores  memory  disk  shards  today  $/hour  2028  limit
                8  4 GB    2 TB       5     18    3.60     -  2026-02: memory
                8  16 GB   2 TB       5      3    1.20    18  2028-05: CPU
                8  256 GB  2 TB       5      3    4.80    18  2028-05: CPU

            Derived: what must fit one machine, with headroom
                                           usable cores  memory  disk
            a machine has                          2.00  16 GB   2 TB
            the fullest one needs today            1.93  9.4 GB  1 TB
            the largest shard needs today          0.39  3.7 GB  221 GB
            and in 2028                            1.54  11 GB   868 GB

            Derived: the peak for low, middle and high growth; machines for the middle one
            year      low   middle       high  machines  average  $/million
            2026  135,000  135,000    135,000         3   10,000      0.033
            2027  203,000  270,000    405,000         9   20,000      0.050
            2028  304,000  540,000  1,220,000        18   40,000      0.050

            Derived: what runs out first with 3 machines
                              low      middle   high     what helps
            CPU               2026-02  2026-01  2026-01  more machines
            memory            2027-06  2026-11  2026-07  more machines
            disk              2027-09  2026-12  2026-08  more machines
            the leader's CPU  2030-01  2028-05  2027-07  faster cores

            Measured
                                   TPS  within p99 20 ms
            all nodes          600,000  590,000 to 610,000
            one node down      500,000  outage 0.48 s, 40,000 late payments
            one city down      400,000  outage 0.60 s, 92,000 late payments
            after an overload        -  within the SLO again after 1.8 s

            Derived: what failures and payments cost
            downtime of a shard  0.54 s a year

            Assumed
            --peak       90,000 TPS on a usual day
            --events     1.5 times as many on the busiest day
            --average    10,000 TPS
            --growth     50%, 100%, 200% a year
            --survive    the loss of a city
            --faults     1 a year of each machine, 0.1 of each city
            --retain     2 closed days, and 2 open ones
            --mix        clearing; the banks' own time comes on top
            a payment    2.5 bytes of memory on open days, 223 of disk
            refunds      3% of the payments; one institution sends half
            a refund     2.5 bytes of memory, 39 of disk, 30 days
            utilisation  70% of capacity, 80% of memory and disk
            scaling      linear with machines, and with cores up to 2

            To make this cluster (on other machines, with --topology):
              suanpan cluster create --nodes 3 --sites 3x1 --shards 5 --replicas 3

            """
        #expect(Forecast(PlanSample.record(), PlanSample.requirements).text == expected)
    }

    private static func summary(
        _ change: (inout PlanRecord) -> Void = { _ in }, _ ask: (inout PlanRequirements) -> Void = { _ in }
    ) -> Forecast.Summary {
        var requirements = PlanSample.requirements
        ask(&requirements)
        return Forecast(PlanSample.record(change), requirements).summary
    }

    private static func running(shards: Int, peak: Double, survive: PlanRequirements.Survival? = nil)
        -> Forecast.Summary
    {
        summary {
            $0.cluster.shards = shards
            $0.running = .init(flag: " --dir live", cities: ["Wuhan", "Wuhan", "Wuhan", "Xian", "Xian", "Yiwu"])
        } _: {
            ($0.peak, $0.survive) = (peak, survive)
        }
    }

    @Test func aRunningClusterKeepsItsShardsAndGetsTheNodesThatItLacks() {
        let advice = Self.running(shards: 12, peak: 150_000)
        #expect(advice.buy?.shards == 12 && advice.buy?.machines.first == 9)
        #expect(advice.conclusion[0].hasPrefix("You need 9 machines today, and have 6"))
        #expect(advice.conclusion[1] == "Keep the 12 shards, with 3 replicas in 3 cities.")
        #expect(
            advice.commands == [
                "suanpan cluster add-node --city Xian --count 1 --dir live",
                "suanpan cluster add-node --city Yiwu --count 2 --dir live",
            ])
        #expect(Self.running(shards: 12, peak: 20_000).commands.isEmpty)
    }

    @Test func whatARunningClusterCannotGetTakesANewOne() {
        let later = Self.running(shards: 1, peak: 80_000)
        #expect(later.buy?.shards == 1 && later.conclusion.contains { $0.hasPrefix("These machines need 5 shards") })
        let now = Self.running(shards: 1, peak: 150_000)
        #expect(now.conclusion.contains { $0.contains("the largest one fits no machine") })
        #expect(
            now.commands.count == 1 && now.commands[0].contains("cluster create --nodes 6 --sites 3x1 --shards 9"),
            "\(now.commands)")
        let safer = Self.running(shards: 12, peak: 20_000, survive: .both)
        #expect(safer.commands.count == 1 && safer.commands[0].hasSuffix("--replicas 5"))
    }

    @Test func theSizeThatLastsLongestWinsAndThenTheCheapest() {
        func choice(_ machines: (memoryBytes: Double, price: Double?)...) -> Double? {
            let sizes = machines.map(PlanSample.machine)
            return Self.summary({ _ in }, { ($0.machines, $0.years) = (sizes, 1) }).buy?.machine.memoryBytes
        }
        #expect(choice((4e9, 0.01), (8e9, 0.2), (256e9, 1.6)) == 8e9)
        #expect(choice((4e9, 0.01), (8e9, 1.6), (256e9, 1.6)) == 256e9)
        #expect(choice((8e9, 0.1), (256e9, nil)) == 256e9, "without prices, the fewest machines")
    }

    /// The largest shard has 1.5 billion ids of two open days, and 2.1 billion refund rows: 9.1 GB of filters.
    @Test func noNumberOfMachinesHoldsAShardThatIsTooLarge() {
        let large = Self.summary({ _ in }, { ($0.average, $0.machines) = (44_000, [PlanSample.machine(8e9, 0.4)]) })
        #expect(large.verdict == .failed && large.sizes[0].machines == [])
        #expect(large.conclusion[0] == "Buy 18 machines today: 8 cores, 13 GB memory, 2 TB disk.")
        #expect(large.conclusion[1].hasPrefix("No size of --machine is enough today."))
        #expect(large.conclusion.contains("The largest shard fits one machine: 12 GB memory and 954 GB disk today."))
        // Its leader gets 300,000 TPS, and may be planned for 140,000.
        let busy = Self.summary({ _ in }, { $0.peak = 1_000_000 })
        #expect(busy.verdict == .failed && busy.buy?.machine.speed == 2.2, "\(busy)")
    }

    @Test func aRangeCountsWithItsLowEnd() {
        let ask: (inout PlanRequirements) -> Void = {
            ($0.peak, $0.survive, $0.machines) = (250_000, .nothing, [PlanSample.machine(256e9, 1.6)])
        }
        let moved = Self.summary({ $0.references = [1_000_000, 1_180_000] }, ask)
        #expect(moved.verdict == .unknown)
        let remark = "takes 500,000 to 720,000 TPS within p99 20 ms. The forecast uses the low end."
        #expect(moved.conclusion.contains { $0.contains(remark) }, "\(moved)")
        let low = Self.summary({ ($0.searches[0].found.rate, $0.shardRate) = (500_000, 200_000 / 1.18) }, ask)
        #expect(low.verdict == .valid && moved.conclusion.prefix(6) == low.conclusion.prefix(6))
        #expect(moved.conclusion.prefix(6) != Self.summary({ _ in }, ask).conclusion.prefix(6))
    }

    @Test func everyMeasurementHasAForecast() {
        func check(
            _ code: Int32, _ says: String, _ change: (inout PlanRecord) -> Void = { _ in },
            ask: (inout PlanRequirements) -> Void = { _ in }
        ) {
            let answer = Self.answer(change, ask)
            #expect(answer.code == code && answer.text.hasPrefix("Buy "), "\(says): \(answer.code)")
            #expect(Self.joined(answer.text).contains(says), "\(answer.text)")
        }
        func found(_ verdict: RateSearch.Found.Verdict, _ range: ClosedRange<Double>) -> RateSearch.Found {
            .init(verdict: verdict, rate: range.lowerBound, range: range)
        }
        let half = "assumes half of the maximum throughput, 500,000 TPS"
        check(2, "After the loss of a city, the measured cluster takes 390,000 to") {
            $0.searches[2].found.verdict = .noisy
        }
        check(2, "a larger --budget") { $0.searches[0].found = found(.unconfirmed, 500_000...650_000) }
        check(2, "whether something else used the machine") { $0.references = [1_000_000] }
        check(3, "or more: no trial has saturated it") { $0.searches[0].found.verdict = .atLeast }
        check(2, half) { $0.searches = [] }
        check(2, half) { $0.searches[0].found = found(.atLeast, 0...0) }
        check(2, half) { $0.searches[0].found = found(.noisy, 0...600_000) }
        check(1, half) { $0.searches[0].found = found(.never, 0...0) }
        check(1, "After the loss of a city, no rate meets p99 20 ms") { $0.searches[2].found = found(.never, 0...0) }
        check(1, "did not recover") { $0.overload = .init(rate: 1, recoveryTime: nil, recoveryRate: 0) }
        check(0, "recovers only at 90,000 TPS") {
            $0.overload = .init(rate: 1, recoveryTime: nil, recoveryRate: 90_000)
        }
        check(2, "for the SLO that was measured: p99 20 ms", ask: { $0.milliseconds = 10 })
        check(2, "with 5 replicas in 5 cities", ask: { $0.survive = .both })
        check(0, "assumed: the loss of a city, an overload, the largest shard alone, the size of the log") { record in
            record.searches = [PlanSample.search(.nothing, 6, 600_000, .unconfirmed)]
            (record.overload, record.shardRate, record.logBytesPerPayment) = (nil, nil, nil)
        }
    }

    @Test func rejectionsAreNoCapacity() {
        var trial = PlanSample.trial(.nothing, 600_000)
        trial.unintended = 0.03
        // Three machines are enough for 140,000 TPS.
        let ask: (inout PlanRequirements) -> Void = { ($0.peak, $0.events, $0.average) = (138_000, 1, 100) }
        #expect(Self.summary({ _ in }, ask).sizes[2].machines.first == 3)
        let full = Self.summary({ $0.trials = [trial] }, ask)
        #expect(full.sizes[2].machines.first == 6 && full.verdict == .valid)
        #expect(full.warnings.contains { $0.contains("rejected up to 3% of the payments") })
    }

    /// The measured nodes had so many cores each.
    @Test(arguments: [(0.25, "1"), (2, "2"), (10, "4")])
    func coresThatNobodyHasMeasured(measured: Double, counted: String) {
        #expect(Self.answer({ $0.share = measured }).text.contains("with cores up to \(counted)\n"))
    }

    @Test func whatAPaymentCosts() {
        let trials = [100_000, 200_000, 300_000, 400_000].map { PlanSample.trial(.nothing, $0) }
        let text = Self.answer({ $0.trials = trials }).text
        #expect(text.contains("1.00 cores, and 2.00 µs a payment"))
        #expect(!Self.answer({ $0.trials = Array(trials.dropLast()) }).text.contains("µs"))
    }

    @Test("no line needs 80 columns", arguments: [1.0, 1_000, 1e7], [1, 12, 60])
    func width(peak: Double, nodes: Int) {
        for verdict in [RateSearch.Found.Verdict.found, .unconfirmed, .atLeast, .noisy, .never] {
            let text = Self.answer(
                { record in
                    record.cluster.nodes = nodes
                    record.share = nil
                    record.searches = [PlanSample.search(.nothing, nodes, 9_000_000, verdict)]
                },
                { requirements in
                    requirements.peak = peak
                    requirements.average = peak
                    requirements.growth.high = 3
                    requirements.years = 5
                }
            ).text
            for line in text.split(separator: "\n") { #expect(line.count < 80, "\(line)") }
        }
    }

    @Test func aRecordSurvivesItsFile() throws {
        let record = PlanSample.record { $0.trials = [PlanSample.trial(.city, 100)] }
        #expect(try JSONDecoder().decode(PlanRecord.self, from: JSONEncoder().encode(record)) == record)
    }
}
