import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanWorkload

/// The experiments of a plan, on the cluster as it is now.
extension PlanStage {
    /// Sends payments at a fixed rate. Ends early if it cannot meet the SLO any more.
    ///
    /// - Parameter debtor: the only bank that pays; `nil` = all do.
    func trial(
        at rate: Double, seconds: Double, _ slo: ServiceLevelObjective, debtor: ParticipantID?
    ) async throws -> Trial {
        var experiment = try await experiment(at: rate, seconds: seconds, slo)
        if let debtor { experiment.configure = { $0.population.banks = [.init(participant: debtor, share: 1)] } }
        let most = slo.mostInFlight(at: rate)
        let late = 1 - slo.quantile
        // Counts the seconds in which too many payments were in flight. All payments of these seconds are late.
        let crowded = { @Sendable (tenths: [LoadInterval]) in Double(tenths.count { Double($0.inFlight) > most }) / 10 }
        experiment.isWarm = { $0.isSteady || $0.count >= 20 && crowded(Array($0.suffix(10))) == 1 }
        experiment.isOver = { run in
            crowded(run.tenths) > max(0.2, late * seconds)
                || Double(run.tenths.reduce(0) { $0 + $1.slow }) > late * rate * seconds
        }
        return Trial(try await run(experiment), loss: loss, slo)
    }

    /// How many payments per second the cluster takes in a closed loop.
    func fastest(seconds: Double) async throws -> Double {
        var experiment = try await experiment(at: nil, seconds: seconds, nil)
        // With more in flight, authorisation requests would time out in the queues of a slow cluster.
        experiment.scenario.load.inFlight = 8_192
        // A busy machine may decide nothing for seconds. So the load continues until it has a rate, or is hopeless.
        experiment.scenario.load.payments = 1_000
        experiment.isOver = { $0.tenths.last?.end ?? 0 > seconds + 60 }
        let load = try await run(experiment).load
        return load.acceptedInTime == 0 ? 0 : max(load.servedPerSecond, load.decidedPerSecond / 100)
    }

    /// Returns `nil` if the load generator could not send so much.
    ///
    /// - Parameter rate: the highest rate within the SLO.
    func overload(_ rate: Double, _ slo: ServiceLevelObjective) async throws -> PlanRecord.Overload? {
        let test = OverloadTest(capacity: rate, slo)
        // On average, its steps have less than this rate.
        var experiment = try await experiment(at: 0.7 * rate, seconds: test.plan.totalSeconds, slo, warmsUp: false)
        experiment.configure = { $0.plan = test.plan }
        experiment.isOver = { test.recovery($0) != nil }
        return test.result(try await run(experiment))
    }

    /// Switches off the busiest node, or all in its city, while all payments are still offered. They stay off.
    func outage(_ loss: Trial.Loss, at rate: Double, _ slo: ServiceLevelObjective) async throws -> PlanRecord.Outage {
        var experiment = try await experiment(at: rate, seconds: 35, slo, warmsUp: false, losing: loss)
        experiment.isOver = { run in
            // A shard with few payments may still be unavailable when the others are steady.
            guard let fault = run.faults.first, run.outages.allSatisfy(\.isOver) else { return false }
            return run.steadySecond(after: fault.begin, slo) != nil
        }
        self.loss = loss
        return PlanRecord.Outage(try await run(experiment), loss: loss)
    }

    func population() async throws -> Population {
        try await workspace.loadConfiguration(plan: .maximum(seconds: 1), asBureau: true).population
    }

    /// Single payments, as most clients send them.
    ///
    /// - Parameter rate: `nil` = as many as the cluster takes.
    private func experiment(
        at rate: Double?, seconds: Double, _ slo: ServiceLevelObjective?, warmsUp: Bool = true,
        losing loss: Trial.Loss? = nil
    ) async throws -> Experiment {
        var scenario = Self.scenario(mix)
        scenario.load.rate = rate.map { max(1, Int($0.rounded())) }
        scenario.load.seconds = seconds
        scenario.load.warmUp = warmsUp ? min(10, seconds / 2) : 0
        scenario.load.connections = 4 * testbed.topology.nodes.count
        // Hardly any machine takes more than a million a second, or half as many with authorisation.
        try await makeRoom(for: (rate ?? (mix == .clearing ? 5e5 : 1e6)) * (seconds + scenario.load.warmUp))
        if let loss {
            scenario.steps = [.init(1, .at(scenario.load.steady), try await powerOff(loss), seconds: seconds)]
        }
        var experiment = Experiment(scenario, on: testbed)
        experiment.stopsTestbed = false
        experiment.heals = false
        experiment.lateLimitMs = slo?.milliseconds
        experiment.isWarm = \.isSteady
        return experiment
    }

    private func run(_ experiment: Experiment) async throws -> RunRecord {
        isUsed = true
        let run = try await experiment.run()
        if run.interrupted { throw Failure.interrupted }
        if let failure = run.faults.first?.failure { throw Failure(.experiment, "no power-off: \(failure)") }
        // A trial that a crashed node has ended says nothing about the rate.
        try await testbed.supervisor.requireChildren(during: "a trial")
        if loss == .nothing { footprint.add(run, on: testbed) }
        return run
    }
}
