import ClearingModel
import CommandSupport
import Experiments
import LocalCluster
import Workload

/// Loads on the cluster as it is now.
///
/// ```
/// warm-up, until two seconds are alike ──▶ measurement ──▶ the last replies
/// ```
extension PlanStage {
    /// The longest warm-up of a trial.
    private static func warmUp(_ seconds: Double) -> Double { min(10, seconds / 2) }

    /// Sends payments at a fixed rate. Ends early if it cannot meet the SLO any more.
    ///
    /// - Parameter population: who pays; `nil` = as usual.
    func trial(
        at rate: Double, seconds: Double, _ slo: ServiceLevelObjective, _ population: Population? = nil
    ) throws -> Trial {
        try makeRoom(for: rate * (seconds + Self.warmUp(seconds)))
        var load = try load(.rate(rate, seconds: RunLoad.longestSeconds))
        if let population { load.population = population }
        let most = slo.mostInFlight(at: rate)
        let mostSlow = (1 - slo.quantile) * rate * seconds
        // For so many seconds, too many payments waited. All payments of these seconds are late.
        let crowdedSeconds = { (tenths: [LoadInterval]) in
            Double(tenths.count { Double($0.inFlight) > most }) / 10
        }
        let run = try measure(load, seconds: seconds, slo) { tenths in
            tenths.isSteady || tenths.count >= 20 && crowdedSeconds(Array(tenths.suffix(10))) == 1
        } isHopeless: { tenths in
            crowdedSeconds(tenths) > max(0.2, (1 - slo.quantile) * seconds)
                || Double(tenths.reduce(0) { $0 + $1.slow }) > mostSlow
        }
        let result = run.result
        var trial = Trial(loss: loss, rate: rate, seconds: result.seconds)
        trial.decidedPerSecond = Double(result.decidedInTime) / result.seconds
        (trial.latencyMs, trial.p50Ms, trial.p99Ms) = (result.latencyMs(slo.quantile), result.p50Ms, result.p99Ms)
        let steady = run.tenths.count { (slo.quantile < 0.99 ? $0.p50Ms : $0.p99Ms) <= slo.milliseconds }
        trial.shareWithinSLO = Double(steady) / Double(max(run.tenths.count, 1))
        let due = Double(max(result.sent + result.notSent, 1))
        trial.refused = Double(result.refusedCount + result.notSent) / due
        trial.unknown = Double(result.unknown) / due
        // A short pause at the very end says nothing about the trial.
        let last = run.tenths.suffix(10).map(\.inFlight).sorted()
        trial.inFlight = last.isEmpty ? 0 : Double(last[last.count / 2])
        trial.growthPerSecond = run.tenths.growthPerSecond
        trial.generatorBusy = result.generatorBusy
        trial.late = Double(result.late) / due
        trial.nodeSeconds = result.processCPUSeconds.reduce(0, +)
        trial.throttledSeconds = run.throttledSeconds
        return trial
    }

    /// How many payments per second the cluster takes in a closed loop.
    func fastest(seconds: Double) throws -> Double {
        // Hardly any machine is faster.
        try makeRoom(for: 1e6 * (seconds + Self.warmUp(seconds)))
        let load = try load(.maximum(seconds: RunLoad.longestSeconds))
        return try measure(load, seconds: seconds, nil, isWarm: \.isSteady) { _ in false }.result.acceptedPerSecond
    }

    /// - Parameters:
    ///   - isWarm: looks at all tenths of a second until now, and ends the warm-up.
    ///   - isHopeless: looks at the tenths of the measurement, and ends it.
    private func measure(
        _ load: LoadConfiguration, seconds: Double, _ slo: ServiceLevelObjective?, isWarm: ([LoadInterval]) -> Bool,
        isHopeless: ([LoadInterval]) -> Bool
    ) throws -> (result: LoadResult, tenths: [LoadInterval], throttledSeconds: Double) {
        var load = load
        load.warmUpSeconds = Self.warmUp(seconds)
        let running = RunLoad(load)
        if let slo { running.setLateLimit(milliseconds: slo.milliseconds) }
        do {
            let clock = try running.awaitStart { isWarm(running.tenths) }
            let throttledBefore = shares?.throttledSeconds ?? 0
            while clock.now < seconds, !isHopeless(running.tenths.filter { !$0.isWarmUp }) {
                if Interrupts.count > 0 { throw LaunchError.interrupted }
                // Only an error ends the load.
                _ = try running.isRunning()
                Deadline.pause(milliseconds: 20)
            }
            let tenths = running.tenths.filter { !$0.isWarmUp }
            let throttledSeconds = (shares?.throttledSeconds ?? 0) - throttledBefore
            let result = try running.finish()
            try count(running)
            return (result, tenths, throttledSeconds)
        } catch {
            _ = try? running.finish()
            throw error
        }
    }
}

extension LoadResult {
    /// The latency at one of the quantiles that a load measures.
    fileprivate func latencyMs(_ quantile: Double) -> Double {
        let known = [(0.5, p50Ms), (0.9, p90Ms), (0.99, p99Ms), (0.999, p999Ms), (0.9999, p9999Ms)]
        return known.last { $0.0 < quantile + 1e-6 }?.1 ?? p50Ms
    }
}
