import SuanpanExperiments
import Testing

@Suite("The search for the highest rate")
struct RateSearchTests {
    /// Whether the search found this rate, up to 5%.
    private static func has(_ found: RateSearch.Found, _ rate: Double) -> Bool {
        found.verdict == .found && abs(found.rate / rate - 1) <= 0.05 && found.range.contains(found.rate)
    }

    @Test("finds the knee, wherever it begins", arguments: [30_000.0, 50_000, 99_000, 400_000], [false, true])
    func knee(start: Double, isSoft: Bool) {
        var cluster = MadeUpCluster()
        cluster.isSoft = isSoft
        let (found, seconds) = cluster.search(from: start)
        #expect(Self.has(found, isSoft ? 95_000 : 100_000), "\(found)")
        // The search repeats one trial.
        #expect(seconds.count <= RateSearch.mostTrials + 1)
        // The last three trials confirm the rate.
        #expect(seconds.suffix(4) == [20, 60, 60, 60])
    }

    @Test("latencies that vary by 30% change the result by less than 5%", arguments: UInt64(1)...20)
    func noise(seed: UInt64) {
        var cluster = MadeUpCluster(seed: seed)
        cluster.isSoft = true
        cluster.noise = 0.3
        let found = cluster.search(from: 50_000).found
        #expect(Self.has(found, 95_000), "\(found)")
    }

    @Test("one pause at a rate changes nothing, two are a limit")
    func pauses() {
        var cluster = MadeUpCluster()
        cluster.pauses = [1, 3, 6]
        let found = cluster.search(from: 50_000).found
        #expect(Self.has(found, 100_000), "\(found)")

        cluster = MadeUpCluster()
        cluster.pauses = Set(1...100)
        #expect(cluster.search(from: 50_000).found.verdict == .never)
    }

    @Test("one unlucky trial does not decide", arguments: 2...6)
    func badLuck(trial: Int) {
        var cluster = MadeUpCluster()
        cluster.unlucky = [trial]
        let found = cluster.search(from: 60_000).found
        #expect(Self.has(found, 100_000), "\(found)")
    }

    @Test("a slow load generator gives a lower bound")
    func generator() {
        var cluster = MadeUpCluster()
        cluster.generator = 60_000
        let found = cluster.search(from: 30_000).found
        #expect(found.verdict == .atLeast && found.rate > 57_000 && found.rate <= 60_000, "\(found)")

        // The cluster has failed just above, so this is no lower bound.
        var disturbed = MadeUpCluster()
        disturbed.lateLoads = [10]
        let known = disturbed.search(from: 50_000).found
        #expect(Self.has(known, 100_000), "\(known)")
    }

    @Test("trials that contradict each other give a range")
    func contradictions() {
        var stuck = MadeUpCluster()
        stuck.staysDown = true
        let range = stuck.search(from: 50_000).found
        #expect(range.verdict == .noisy && range.range.lowerBound * 1.1 < range.range.upperBound, "\(range)")
    }

    @Test("a cluster that long trials slow down has the rate that they confirm")
    func longTrials() {
        var cluster = MadeUpCluster()
        cluster.disturbedFrom = 8
        let found = cluster.search(from: 50_000).found
        #expect(found.verdict == .found && found.rate > 60_000 && found.rate < 70_000, "\(found)")
        #expect(found.range.contains(70_000) && found.range.upperBound < 85_000, "\(found)")
    }

    @Test("a search without more time says what its trials say")
    func cutShort() {
        var search = RateSearch(slo: ServiceLevelObjective(), start: 100_000)
        #expect(search.result == nil)
        func observe(_ latencyMs: Double) {
            guard case .trial(let rate, let seconds) = search.next() else { return }
            var trial = Trial(loss: .nothing, rate: rate, seconds: seconds)
            (trial.decidedPerSecond, trial.latencyMs) = (rate, latencyMs)
            search.observe(trial)
        }
        observe(10)
        #expect(search.result?.verdict == .atLeast && search.result?.rate == 100_000)
        observe(30)
        #expect(
            search.result == RateSearch.Found(verdict: .unconfirmed, rate: 100_000, range: 100_000...130_000))
    }

    @Test("a search that cannot end says so")
    func limits() {
        var slow = MadeUpCluster()
        slow.capacity = 100
        #expect(slow.search(from: 50_000).found.verdict == .never)

        var quick = MadeUpCluster()
        #expect(quick.search(from: 50_000, isQuick: true).found.verdict == .unconfirmed)

        // Twelve trials are too few for a beginning so far below.
        var fast = MadeUpCluster()
        let (found, seconds) = fast.search(from: 100)
        #expect(found.verdict == .atLeast && found.rate < 3_000 && seconds.count == RateSearch.mostTrials)
    }
}
