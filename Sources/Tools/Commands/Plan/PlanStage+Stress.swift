import CommandSupport
import Experiments
import LocalCluster
import Workload

/// What an overload, and the loss of nodes, do to payments.
extension PlanStage {
    /// Sends 30% more payments than the cluster's capacity for ten seconds, and then fewer and fewer, until payments
    /// meet the SLO again.
    ///
    /// ```
    /// 0.9 X, 3 s ──▶ 1.3 X, 10 s ──▶ 0.9 X, 5 s ──▶ 0.8 X, 5 s ──▶ … ──▶ 0.1 X
    /// ```
    ///
    /// Returns `nil` if the load generator could not send so much.
    ///
    /// - Parameter rate: X, the highest rate within the SLO.
    func overload(_ rate: Double, _ slo: ServiceLevelObjective) throws -> PlanRecord.Overload? {
        let (steady, crowded, timeout) = (3.0, 10.0, 5.0)
        let most = 1.3 * rate
        let rates = stride(from: 9, through: 1, by: -1).map { Double($0) / 10 * rate }
        var steps = [LoadPlan.Step(rate: rates[0], seconds: steady), LoadPlan.Step(rate: most, seconds: crowded)]
        steps += rates.map { LoadPlan.Step(rate: $0, seconds: timeout) }
        steps[steps.count - 1].seconds = RunLoad.longestSeconds
        let begin = steady + crowded
        let end = begin + timeout * Double(rates.count)
        try makeRoom(for: steps.dropLast().reduce(0) { $0 + ($1.rate ?? 0) * $1.seconds })

        let late = 1 - slo.quantile
        let (second, result) = try run(LoadPlan(steps: steps), slo) { load, clock -> (begin: Double, end: Double)? in
            var second: (begin: Double, end: Double)?
            while second == nil, clock.now < end {
                try pause()
                second = load.tenths.steadySecond(after: begin, late: late)
            }
            return second
        }
        // The second that ends together with a step belongs to this step.
        let step = second.map { min(Int(($0.end - begin - 0.05) / timeout), rates.count - 1) }
        if let second, step == 0 {
            return PlanRecord.Overload(rate: most, recoveryTime: second.begin - begin, recoveryRate: rates[0])
        }
        // The payments may have waited in the generator, and not in the cluster.
        if result.generatorLimited { return nil }
        return PlanRecord.Overload(rate: most, recoveryTime: nil, recoveryRate: step.map { rates[$0] } ?? 0)
    }

    /// Switches off the busiest node, or all in its city, while all payments are still offered. They stay off.
    func outage(_ loss: Trial.Loss, at rate: Double, _ slo: ServiceLevelObjective) throws -> PlanRecord.Outage {
        let (steady, timeout) = (5.0, 30.0)
        try makeRoom(for: rate * (steady + timeout))
        let late = 1 - slo.quantile
        return try run(.rate(rate, seconds: RunLoad.longestSeconds), slo) { load, clock -> PlanRecord.Outage in
            while clock.now < steady { try pause() }
            var injected = try lose(loss, clock)
            let begin = injected.record.begin
            while clock.now < begin + timeout {
                try pause()
                guard load.tenths.steadySecond(after: begin, late: late) != nil else { continue }
                // A shard with few payments may still be unavailable.
                injected.evaluate(load.recorded(), clock, baselineEnd: injected.begin)
                if injected.outageSeconds != nil { break }
            }
            _ = try load.finish()
            injected.evaluate(load.recorded(), clock, baselineEnd: injected.begin)
            let slow = load.tenths.filter { $0.end > begin }.reduce(0) { $0 + $1.slow + $1.refused + $1.unknown }
            return PlanRecord.Outage(loss: loss, rate: rate, seconds: injected.outageSeconds, latePayments: slow)
        }.value
    }

    /// Runs a load until `body` returns.
    private func run<Value>(
        _ plan: LoadPlan, _ slo: ServiceLevelObjective, _ body: (RunLoad, RunClock) throws -> Value
    ) throws -> (value: Value, result: LoadResult) {
        let running = RunLoad(try load(plan))
        running.setLateLimit(milliseconds: slo.milliseconds)
        do {
            let value = try body(running, try running.awaitStart())
            let result = try running.finish()
            try count(running)
            return (value, result)
        } catch {
            _ = try? running.finish()
            throw error
        }
    }

    private func pause() throws {
        if Interrupts.count > 0 { throw LaunchError.interrupted }
        Deadline.pause(milliseconds: 100)
    }
}

extension InjectedFault {
    /// The longest time in which a shard accepted nothing. `nil` = some shard accepts nothing more.
    fileprivate var outageSeconds: Double? {
        let outages = record.shards.filter(\.hadPayments).map(\.milliseconds)
        return outages.contains(nil) ? nil : (outages.compactMap { $0 }.max() ?? 0) / 1_000
    }
}
