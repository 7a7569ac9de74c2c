import ArgumentParser
import Foundation
import SuanpanAudit
import SuanpanCommandSupport
import SuanpanRunner
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkload
import SuanpanWorkspace

/// The steps of the demo. Each load is an experiment on the same testbed.
struct Demo: Sendable {
    let testbed: OwnCluster
    let display: DemoDisplay

    var workspace: Workspace { testbed.workspace }

    func showCluster() async throws {
        let status = try await testbed.supervisor.status()
        display.update { $0.see(status) }
        let cities = status.nodes.map(\.city).joined(separator: ", ")
        display.end(
            .cluster, ["\(cities); \(status.shards.count) shards; \(OwnCluster.participants.grouped) participants"])
    }

    /// Returns the plan with a peak at which this machine can lose a city. If that is lower than a peak that the
    /// machine carries, this holds the peak first.
    func measureMachine(for plan: DemoPlan) async throws -> DemoPlan {
        display.begin(.machine, "measuring how many payments it can take")
        var experiment = Experiment(plan.trial, on: testbed)
        // With a limit on the payments in flight, a slow machine gets no long backlog.
        experiment.configure = { $0.maximumPending = plan.peak / 3 }
        let reached = try await run(experiment).load.servedPerSecond
        let fitted = plan.fitted(toTrial: reached)
        var findings = DemoFindings.machine(reached: reached, peak: fitted.peak, wanted: plan.peak)
        if let scenario = plan.hold(afterTrial: reached) {
            display.update { $0.expect(plan, after: DemoPlan.holdSeconds) }
            display.begin(.machine, "holding \(plan.peak.grouped) TPS; a fault needs more headroom")
            var hold = Experiment(scenario, on: testbed)
            hold.progress = show
            findings += DemoFindings.surge(try await run(hold).load, peak: plan.peak).prefix(1)
        } else {
            display.update { $0.expect(fitted) }
        }
        display.end(.machine, findings)
        return fitted
    }

    func surge(_ plan: DemoPlan) async throws {
        display.begin(.midnight, "offering \(plan.peak.grouped) TPS, with authorisations, rejections and refunds")
        display.update { $0.beginLoad() }
        var experiment = Experiment(plan.midnight, on: testbed)
        experiment.progress = show
        // A busy machine may never return to its earlier latency, so the demo waits only for the node.
        experiment.isOver = { $0.tenths.count > Int(plan.seconds * 10) && $0.faults.first?.caughtUp != nil }
        let run = try await run(experiment)
        display.end(.midnight, DemoFindings.surge(run.load, peak: plan.peak))
        display.end(.failover, DemoFindings.failover(run))
    }

    /// Stops the cluster, and compares its logs with the journal of all loads.
    func audit() async throws {
        display.begin(.audit, "replaying the logs of all replicas with an independent model")
        let killed = try await testbed.supervisor.stopAll()
        guard killed.isEmpty else {
            throw Failure(.experiment, "\(killed.named) did not shut down, and had to be killed")
        }
        let report = try await workspace.audit(journal: testbed.workspace.runJournal)
        display.end(.audit, DemoFindings.audit(report))
        guard report.verdict != .valid else { return }
        display.close()
        Terminal.out(report.text)
        throw ExitCode(report.verdict.exitCode)
    }

    private func run(_ experiment: Experiment) async throws -> RunRecord {
        var experiment = experiment
        experiment.journal = testbed.workspace.runJournal
        experiment.stopsTestbed = false
        // Each load begins the journal anew.
        let earlier = FileManager.default.contents(atPath: testbed.workspace.runJournal) ?? Data()
        let run = try await experiment.run()
        if run.interrupted { throw Failure.interrupted }
        if let failure = run.lastingOutage ?? run.failures.first { throw Failure(.experiment, failure) }
        let journal = try FileHandle(forWritingTo: URL(fileURLWithPath: testbed.workspace.runJournal))
        try journal.seekToEnd()
        try journal.write(contentsOf: earlier)
        try journal.close()
        return run
    }

    @Sendable private func show(_ progress: Experiment.Progress) async throws {
        switch progress {
        case .second(let second, let status):
            display.update {
                $0.seconds.append(second)
                $0.see(status)
            }
        case .began(let fault):
            display.update { $0.markPowerCut(of: fault.nodes[0], at: Int(fault.begin)) }
            display.begin(.failover, "node \(fault.nodes[0]) has lost power: the other cities elect new leaders")
        case .undoing: break
        case .ended(let fault):
            display.begin(.failover, "node \(fault.nodes[0]) restarts")
        case .over(let fault):
            display.update { $0.mark("back", at: Int(fault.caughtUp ?? 0)) }
            display.begin(.failover, "node \(fault.nodes[0]) is in sync again")
        case .missed(let fault): throw Failure(.experiment, "no city lost power: \(fault.failure ?? "")")
        }
    }
}
