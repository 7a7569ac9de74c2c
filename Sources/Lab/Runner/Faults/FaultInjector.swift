import Glibc
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts

/// The owner of a run's faults. It begins and ends them by the timeline, and notices those of other people.
final class FaultInjector {
    private static let noQuorum: String = "no quorum"

    var timeline: RunTimeline
    private let run: RunContext
    private var drivers: [any FaultDriver] = []
    /// The drivers whose faults the supervisor has.
    private(set) var injected: [InjectedFault] = []
    private var missed: [RunRecord.Fault] = []
    /// The steps that `cutShort` has left out.
    private var skipped: [Int] = []
    /// How often each step could not begin, because a shard had no leader.
    private var tries: [Int: Int] = [:]
    /// When each shard had `noQuorum`.
    private var quorums: RunSpans<ShardID> = RunSpans()
    /// The number of the supervisor's last `Intervention` that the run knows.
    private var seenIntervention: Int

    init(_ run: RunContext) {
        self.run = run
        timeline = RunTimeline(run.experiment.scenario.steps)
        seenIntervention = run.testbed.seenIntervention
    }

    var records: [RunRecord.Fault] { (missed + drivers.map(\.record)).sorted { $0.number < $1.number } }
    var haveRecovered: Bool { injected.allSatisfy(\.isOver) }

    /// The step that must begin or end now. A pause of this process delays all remaining steps by its length. Otherwise
    /// those that were due meanwhile would begin at once, and faults would overlap that the scenario keeps apart.
    func nextDueStep() -> RunTimeline.Due? {
        let now: Double = run.clock.now
        let paused: Double = run.clock.pauses.reduce(0) { $0 + $1.upperBound - $1.lowerBound }
        if paused > timeline.delay { timeline.delay(by: paused - timeline.delay, until: run.clock.resumed) }
        return timeline.due(at: now)
    }

    /// Makes the faults that last due to end, and leaves out the others. Returns the number of those.
    @discardableResult
    func cutShort() -> Int {
        let steps: [Int] = timeline.cutShort()
        skipped += steps
        return steps.count
    }

    func begin(_ step: Scenario.Step) async throws {
        // The newest sample may be older than the newest leader.
        let status: ClusterStatus = try await run.testbed.survey()
        // This fault may end a process, and with it the counters that show an earlier fault.
        for fault in injected where !fault.isOver { fault.readCounters(status) }
        var fixed: Scenario.Step = step
        do { fixed.fault = try step.fault.fixed(in: status) } catch {
            // An election takes a moment.
            tries[step.number, default: 0] += 1
            guard tries[step.number] == 20 else { return timeline.postpone(step.number, to: run.clock.now + 0.1) }
            timeline.finish(step.number, at: run.clock.now)
            return try await miss(step, "\(error)")
        }
        if let index = run.record.scenario.steps.firstIndex(of: step) { run.record.scenario.steps[index] = fixed }
        let driver: any FaultDriver
        do {
            driver = try await step.fault.kind.driver(on: run.testbed).init(fixed, status, run)
        } catch let refusal as RefusedFault {
            timeline.finish(step.number, at: run.clock.now)
            return try await miss(step, refusal.reason)
        }
        drivers.append(driver)
        if let fault = driver as? InjectedFault { injected.append(fault) }
        updateExclusions()
        timeline.begin(step.number, at: driver.record.begin)
        try await run.experiment.progress(.began(driver.record))
    }

    func end(_ number: Int) async throws {
        timeline.end(number)
        guard let driver = drivers.first(where: { $0.record.number == number }) else { return }
        try await handle(driver.end(), of: driver)
    }

    func watch(_ sample: ClusterSampler.Sample) async throws {
        let claimed: [NodeID] = drivers.flatMap(\.claimedNodes)
        for driver in drivers { try await handle(driver.watch(sample, claimed: claimed), of: driver) }
        updateExclusions()
    }

    private func handle(_ event: FaultEvent?, of driver: any FaultDriver) async throws {
        guard let event else { return }
        let number: Int = driver.record.number
        switch event {
        case .usedUp: try await end(number)
        case .ended:
            updateExclusions()
            try await run.experiment.progress(.ended(driver.record))
        case .recovered(let notBefore):
            timeline.finish(number, at: max(run.clock.now, notBefore))
            try await run.experiment.progress(.over(driver.record))
        case .refused:
            try await run.experiment.progress(.missed(driver.record))
            try await handle(.failed("fault \(number) was refused"), of: driver)
        case .failed(let why): for step in timeline.giveUp(number) { try await miss(step, why) }
        }
    }

    private func miss(_ step: Scenario.Step, _ why: String) async throws {
        let fault = RunRecord.Fault(missing: step, why, at: run.clock.now)
        missed.append(fault)
        try await run.experiment.progress(.missed(fault))
    }

    /// Tells the load which banks and quorums the faults have stopped now.
    private func updateExclusions() {
        let lasting: [ActiveFault] = injected.filter(\.lasts).map(\.active)
        let status: ClusterStatus = run.sampler.last.status
        let stopped: Set<ShardID> = status.shardsWithoutQuorum(during: lasting)
        run.load.excuses.update(stoppedBanks: lasting.stoppedBanks, shardsWithoutQuorum: stopped)
        for shard in status.shards.map(\.id) {
            quorums.see(shard, stopped.contains(shard) ? Self.noQuorum : "", at: run.clock.now)
        }
    }

    // MARK: - The end of the run

    /// Stops the drivers' own tasks and processes, and waits for that.
    func cancel() async {
        for driver in drivers { driver.cancel() }
        for driver in drivers { await driver.awaitCancellation() }
    }

    /// Ends all faults that last, unless the experiment leaves them in the testbed.
    func heal() async {
        let open: [InjectedFault] = injected.filter(\.awaitsHealing)
        for fault in open { await fault.collectEvidence() }
        await cancel()
        guard run.experiment.heals, !open.isEmpty else { return }
        do {
            // After an interruption, a disposable cluster is stopped instead. That ends its faults and starts no node.
            if !(run.record.interrupted && run.testbed.isDisposable) { _ = try await run.testbed.heal([]) }
            for fault in open { fault.noteEnd() }
            updateExclusions()
        } catch {
            run.record.lastingOutage = "the faults could not be ended: \(error)"
        }
    }

    /// Completes the faults' part of the record.
    func finish() throws {
        // After an interruption, nobody has waited for these nodes.
        for fault in injected where !fault.isOver { try fault.collectLastEvidence(run.sampler.last.status) }
        let known: Set<Int> = Set(records.map(\.number) + skipped)
        missed += run.record.scenario.steps.filter { !known.contains($0.number) }
            .map { RunRecord.Fault(missing: $0, "the run was over before it began", at: run.clock.now) }
        updateExclusions()
        run.record.withoutQuorum = quorums.all.filter { $0.value == Self.noQuorum }
    }

    // MARK: - Foreign faults

    /// Notes the faults that others have injected since the last call. Returns the numbers of those that last.
    @discardableResult
    func watchForeignFaults() throws -> [Int] {
        guard let now = try run.testbed.supervision() else { return [] }
        // A supervisor in another container knows this process by another id.
        let own: Set<Int32> = Set([getpid()] + injected.compactMap(\.active.keeper))
        for one in now.interventions ?? [] where one.number > seenIntervention {
            seenIntervention = one.number
            guard !own.contains(one.caller), !injected.contains(where: { $0.explains(one) }) else { continue }
            let time: Double = run.clock.seconds(at: one.time)
            let new = RunRecord.ForeignFault(time: time.rounded(places: 3), kind: one.kind, text: one.text)
            run.record.foreignFaults = (run.record.foreignFaults ?? []) + [new]
            run.experiment.log("    \(Int(time)) s: somebody else has disturbed the cluster: \(one.text)")
        }
        guard run.record.foreignFaults != nil else { return [] }
        return now.faults.filter { !own.contains($0.keeper ?? 0) }.map(\.number)
    }

    /// While foreign faults last, neither the recovery nor the books can be checked.
    func healForeignFaults() async throws {
        guard case let numbers = try watchForeignFaults(), !numbers.isEmpty, run.experiment.heals else { return }
        // One of them may have ended by itself just now. The next call ends the rest.
        for fault in (try? await run.testbed.heal(numbers)) ?? [] {
            run.experiment.log("    \(Int(run.clock.now)) s: ended, so that the cluster can be checked: \(fault.text)")
        }
    }
}
