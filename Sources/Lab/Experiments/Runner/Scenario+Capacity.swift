import SuanpanCommandSupport
import SuanpanFaults
import SuanpanReports
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

extension Scenario {
    /// If the rate is a percentage, returns the scenario with that share of `measuredCapacity`.
    func withMeasuredRate(in workspace: Workspace, log: @escaping Testbed.Log) async throws -> Scenario {
        guard let percent = load.percent else { return self }
        log("measuring the capacity, because the rate is \(percent)% of it")
        let capacity = try await measuredCapacity(in: workspace)
        var scenario = self
        scenario.load.rate = (capacity * Double(percent) / 100).roughRate
        scenario.load.percent = nil
        scenario.load.capacity = Int(capacity)
        scenario.load.isOverload = load.isOverload || percent > 100
        log("    capacity \(Readable.whole(capacity)) TPS, so the rate is \(scenario.load.rate!.grouped) TPS")
        return scenario
    }

    /// The TPS of a short trial, which has the same cluster, load, banks and subscribers, but no faults.
    ///
    /// - Parameter workspace: has the cluster that runs. If the scenario has its own `cluster`, the trial makes one
    ///   there and removes it again, so that the run begins without the payments of the trial.
    func measuredCapacity(in workspace: Workspace) async throws -> Double {
        let testbed = try await cluster == nil ? Testbed.attach(to: workspace) : Testbed.start(for: self, in: workspace)
        var experiment = Experiment(trial, on: testbed)
        // The journal and the books cost CPU time, which the run will lack too.
        experiment.journal = testbed.isOwn ? testbed.journal : nil
        experiment.checksBooks = subscribers != nil
        experiment.stopsTestbed = false
        let run: RunRecord
        do {
            run = try await experiment.run()
        } catch {
            await testbed.remove()
            throw error
        }
        await testbed.remove()
        if run.interrupted { throw Failure.interrupted }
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
        trial.load.percent = nil
        trial.load.from = nil
        trial.load.until = nil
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

extension Double {
    /// A rate in TPS, rounded down to the two digits that a few seconds of measurement justify. At least 1.
    package var roughRate: Int {
        var unit = 1
        while Int(self) / unit >= 100 { unit *= 10 }
        return Swift.max(Int(self) / unit * unit, 1)
    }
}
