import SuanpanCommandSupport
import SuanpanScenarios
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace

extension Scenario {
    /// If rates are percentages, returns the scenario with these shares of `measuredCapacity`.
    package func withMeasuredRate(in workspace: Workspace, log: @escaping Testbed.Log) async throws -> Scenario {
        guard let curve = load.rate, curve.hasPercentages else { return self }
        log("measuring the capacity, because the rate \(curve.steps.count == 1 ? "is \(curve)" : "has shares") of it")
        let scenario = withCapacity(try await measuredCapacity(in: workspace))
        log("    capacity \(scenario.load.capacity!.grouped) TPS, so the rate is \(scenario.load.rate!.summary)")
        return scenario
    }

    /// The scenario with rates in place of its percentages of this capacity, in TPS.
    package func withCapacity(_ capacity: Double) -> Scenario {
        var scenario = self
        scenario.load.capacity = Int(capacity)
        scenario.load.rate = load.rate?.withRates { step in
            guard step.isPercentage else { return step.rate }
            let exact = capacity * step.rate / 100
            // Only a rate above the capacity is known as an overload afterwards.
            return step.rate > 100 && Double(exact.roughRate) <= capacity ? exact.rounded(.up) : Double(exact.roughRate)
        }
        return scenario
    }

    /// The TPS of a short trial, which has the same cluster, load, banks and subscribers, but no faults.
    ///
    /// - Parameter workspace: has the cluster that runs. If the scenario has its own `cluster`, the trial makes one
    ///   there and removes it again, so that the run begins without the payments of the trial.
    package func measuredCapacity(in workspace: Workspace) async throws -> Double {
        let testbed: any Testbed =
            try await cluster == nil
            ? AttachedCluster.attach(to: workspace) : OwnCluster.start(for: self, in: workspace)
        var experiment = Experiment(trial, on: testbed)
        // The journal and the books cost CPU time, which the run will lack too.
        experiment.journal = testbed.isDisposable ? testbed.workspace.runJournal : nil
        experiment.checksBooks = subscribers != nil
        experiment.stopsTestbed = false
        let result: Result<RunRecord, any Error> = await Result(of: experiment.run)
        await testbed.close(keepingFiles: false)
        let run: RunRecord = try result.get()
        if run.interrupted { throw Failure.interrupted }
        if let disturbance = run.disturbance {
            throw Failure(.experiment, "the capacity was not measured, because \(disturbance.texts[0]). Try it again")
        }
        let capacity = run.load.servedPerSecond
        guard capacity >= 1 else {
            throw Failure(.experiment, "the cluster served no payment in the trial: give the load a 'rate' in TPS")
        }
        return capacity
    }

    private var trial: Scenario {
        var trial = self
        trial.steps = []
        // The testbed has started it already.
        trial.cluster?.program = nil
        trial.gateways = nil
        trial.load.rate = nil
        // A shorter trial would end before the first checkpoints, which the run has to pay for.
        trial.load.warmUp = 2
        trial.load.seconds = 8
        trial.load.payments = nil
        trial.load.stored = nil
        // With more in flight, authorisation requests would time out in the queues of a slow cluster.
        if banks != nil { trial.load.inFlight = load.inFlight ?? 16_384 }
        return trial
    }
}
