import Experiments
import Foundation
import Testing

struct ForecastTests {
    /// The exit code and the first sentence.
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
        #expect(
            Forecast(PlanSample.record(), PlanSample.requirements).text == """
                21 machines are enough until 2028-02: memory runs out first.
                6 machines are enough until 2026-04: memory runs out first.

                warning: to survive a city and one more machine takes 5 replicas in 5 cities,
                    or 7 in 4
                warning: only 6 were measured: measure more machines before you buy 21

                Measured
                                       TPS  within p99 20 ms
                all nodes          600,000  590,000 to 610,000
                one node down      500,000  outage 0.48 s, 40,000 late payments
                one city down      400,000  outage 0.60 s, 92,000 late payments
                after an overload        -  within the SLO again after 1.8 s

                Derived
                downtime of a shard  0.54 s a year

                Derived: the peak for low, middle and high growth; machines for the middle one
                year      low   middle       high  TPS  memory  disk  average  $/million
                2026  135,000  135,000    135,000    3       6     3   10,000      0.067
                2027  203,000  270,000    405,000    6      12     3   20,000      0.067
                2028  304,000  540,000  1,220,000   12      21     3   40,000      0.058

                Derived: what runs out first with 21 machines
                                            low      middle   high     what helps
                memory                      2029-08  2028-02  2027-05  more machines
                the largest debtor's shard  2030-03  2028-06  2027-07  faster CPUs
                throughput                  2030-11  2028-11  2027-10  more machines
                disk                        2034-07  2031-01  2029-03  more machines

                Derived: the fullest machine in 2028
                largest debtor  108,000 TPS, its shard takes 150,000
                memory          47 GB of 64 GB
                disk            395 GB of 4 TB
                restart         13.2 min

                Assumed
                --peak       90,000 TPS on a usual day
                --events     1.5 times as many on the busiest day
                --average    10,000 TPS
                --growth     50%, 100%, 200% a year
                --survive    the loss of a city
                --machine    measured cores, 64 GB memory, 4 TB disk, $0.40 an hour
                --faults     1 a year of each machine, 0.1 of each city
                --retain     2 closed days, and 2 open ones
                utilisation  70% of capacity, 80% of memory and disk
                scaling      linear with machines and cores

                """)
    }

    @Test func enoughOrNot() {
        #expect(Self.answer().code == 0)
        // 600,000 a second at the peak, and two cities take 280,000.
        let small = Self.answer({ _ in }, { $0.peak = 400_000 })
        #expect(small.code == 1)
        #expect(
            Self.joined(small.text).contains(
                "6 machines are not enough today, because of throughput."))
        let tiny = Self.answer({ $0.searches[0].found.verdict = .never })
        #expect(tiny.code == 1 && tiny.text.hasPrefix("Not even 610,000 TPS meet p99 20 ms."))
    }

    @Test func noPurchaseLiftsTheseLimits() {
        let both = Self.answer({ _ in }, { $0.survive = .both })
        #expect(both.code == 1)
        #expect(both.text.contains("5 replicas in 5") && both.text.contains("or 7 in 4"))
        let large = Self.answer({ $0.debtor?.share = 0.5 }, { $0.peak = 300_000 })
        #expect(large.code == 1 && large.text.contains("the largest debtor's"))
    }

    @Test func noiseGivesARangeInsteadOfANumber() {
        let moved = Self.answer({ $0.references = [1_000_000, 1_200_000] })
        #expect(moved.code == 2 && moved.text.contains("492,000 to 732,000") && !moved.text.contains("600,000"))
        let noisy = Self.answer({ $0.searches[2].found.verdict = .noisy })
        #expect(noisy.code == 2 && noisy.text.hasPrefix("After the loss of a city, the capacity"))
        #expect(Self.answer({ $0.searches = [] }).code == 2)
        // Nobody knows whether something else used the machine.
        #expect(Self.answer({ $0.references = [1_000_000] }).code == 2)
        #expect(Self.answer({ _ in }, { $0.milliseconds = 10 }).code == 2)
    }

    @Test func aShortRunSaysWhatItLacks() {
        let short = Self.answer({ record in
            record.searches = [PlanSample.search(.nothing, 6, 600_000, .unconfirmed)]
            (record.overload, record.debtor, record.memoryBytesPerPayment) = (nil, nil, nil)
        })
        #expect(
            Self.joined(short.text).contains(
                "Not measured: the loss of a city, an overload, the largest debtor's shard, memory and disk"))
        let cut = Self.answer({ record in
            record.searches[0].found = .init(verdict: .unconfirmed, rate: 500_000, range: 500_000...650_000)
        })
        #expect(cut.code == 2 && cut.text.hasPrefix("The capacity is 500,000 to 650,000 TPS"))
        #expect(cut.text.contains("--budget") && !cut.text.contains("quiet"))
    }

    @Test func memoryCountsOnlyIfSomebodyHasSaidIt() {
        let text = Self.answer({ _ in }, { $0.machine.memoryBytes = nil }).text
        #expect(text.contains("memory and disk count only if --machine gives"))
    }

    /// The measured nodes had so many cores each.
    @Test(arguments: [(0.25, "0.5"), (0.8, "1"), (2, "2")])
    func coresThatNobodyHasMeasured(measured: Double, counted: String) {
        let text = Self.answer({ $0.share = measured }, { $0.machine.cores = 8 }).text
        #expect(text.contains("only \(counted) of 8 cores count"), "\(text)")
        // On a faster machine, the shard of the largest debtor is faster too.
        #expect(Self.joined(text).contains("its shard takes 150,000") == (measured == 2), "\(text)")
    }

    @Test func aLowerBoundSaysSo() {
        let bound = Self.answer({ $0.searches[0].found.verdict = .atLeast })
        #expect(bound.code == 3 && bound.text.contains("no trial has saturated the cluster"))
        // A faster cluster would not have more memory.
        #expect(Self.answer({ $0.searches[0].found.verdict = .atLeast }, { $0.machine.memoryBytes = 1e9 }).code == 1)
    }

    @Test func withoutAPeakThereIsNoForecast() {
        let rate = Self.answer({ _ in }, { $0.peak = nil })
        #expect(rate.code == 0 && !rate.text.contains("assumed"))
        #expect(rate.text.hasPrefix("The capacity is 600,000 TPS within p99 20 ms."))
    }

    @Test("the forecast counts with the rate from which the cluster recovers")
    func overload() {
        let weak = Self.answer({ record in
            record.overload?.recoveryTime = nil
            record.overload?.recoveryRate = 90_000
        })
        #expect(weak.code == 1 && weak.text.contains("recovers only at 90,000 TPS"))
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
