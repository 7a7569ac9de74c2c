import SuanpanClearingModel
import SuanpanExperiments

/// A cluster that responds to a load by a formula.
struct MadeUpCluster {
    /// From this rate on, it is overloaded.
    var capacity = 100_000.0
    /// Whether latencies grow long before that: 20 ms at 95% of the capacity.
    var isSoft = false
    /// 0.3 = latencies are up to 30% above or below the formula.
    var noise = 0.0
    /// The highest rate that the load generator can send.
    var generator = Double.infinity
    /// Whether it never recovers from an overload.
    var staysDown = false
    /// From this trial on, another program takes 30% of the machine.
    var disturbedFrom = Int.max

    /// In these trials, its disk pauses for a moment.
    var pauses: Set<Int> = []
    /// In these trials, the load generator is too slow.
    var lateLoads: Set<Int> = []
    /// These trials fail, whatever their rate.
    var unlucky: Set<Int> = []

    private var isDown = false
    private var trials = 0
    private var random: SeededRandom

    init(seed: UInt64 = 1) { random = SeededRandom(seed: seed) }

    private mutating func trial(rate: Double, seconds: Double) -> Trial {
        trials += 1
        var trial = Trial(loss: .nothing, rate: rate, seconds: seconds)
        if rate > generator {
            trial.generatorBusy = 1
            return trial
        }
        let capacity = trials >= disturbedFrom ? 0.7 * self.capacity : self.capacity
        if rate >= capacity || isDown {
            isDown = staysDown
            trial.decidedPerSecond = 0.9 * min(rate, capacity)
            trial.inFlight = rate
            trial.latencyMs = 1_000
        } else {
            trial.decidedPerSecond = rate
            trial.latencyMs = isSoft ? 1 / (1 - rate / capacity) : 10
            trial.latencyMs *= 1 + noise * (2 * random.fraction() - 1)
            if pauses.contains(trials) { (trial.latencyMs, trial.shareWithinSLO) = (250, 0.97) }
            if lateLoads.contains(trials) { (trial.latencyMs, trial.late) = (250, 0.02) }
            if unlucky.contains(trials) { trial.latencyMs = 250 }
        }
        return trial
    }

    /// Runs a whole search on the cluster.
    mutating func search(from start: Double, isQuick: Bool = false) -> (found: RateSearch.Found, seconds: [Double]) {
        var search = RateSearch(slo: ServiceLevelObjective(), start: start, isQuick: isQuick)
        var lengths: [Double] = []
        while true {
            switch search.next() {
            case .done(let found): return (found, lengths)
            case .trial(let rate, let seconds):
                lengths.append(seconds)
                search.observe(trial(rate: rate, seconds: seconds))
            }
        }
    }
}
