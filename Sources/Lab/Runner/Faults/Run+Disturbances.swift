import Glibc
import SuanpanClearingModel
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWorkspace

/// Notices what happens to a run that its scenario does not have.
extension Run {
    /// The step that must begin or end now. A standstill delays all remaining steps by its length. Otherwise those that
    /// were due meanwhile would begin at once, and faults would overlap that the scenario keeps apart.
    func nextDueStep() -> RunTimeline.Due? {
        let now = clock.now
        let still = clock.standstills.reduce(0) { $0 + $1.upperBound - $1.lowerBound }
        if still > timeline.delay { timeline.delay(by: still - timeline.delay, until: clock.resumed) }
        return timeline.due(at: now)
    }

    /// Notes the faults that others have injected since the last call. Returns the numbers of those that last.
    @discardableResult
    func watchOthers() throws -> [Int] {
        guard let now = try testbed.workspace.supervision() else { return [] }
        // A supervisor in another container knows this process by another id.
        let own = Set([getpid()] + faults.compactMap(\.active.keeper))
        for one in now.interventions ?? [] where one.number > seenIntervention {
            seenIntervention = one.number
            let time = clock.seconds(at: one.time)
            // The user's command may call Suanpan to hit the nodes that its step names.
            let isCommanded = faults.contains { fault in
                fault.command != nil && fault.record.begin - 1 <= time && time <= fault.record.end ?? .infinity
                    && !one.nodes.isEmpty && Set(one.nodes).isSubset(of: fault.record.nodes)
            }
            guard !own.contains(one.caller), !isCommanded else { continue }
            let new = RunRecord.ForeignFault(time: time.rounded(places: 3), kind: one.kind, text: one.text)
            record.foreignFaults = (record.foreignFaults ?? []) + [new]
            experiment.log("    \(Int(time)) s: somebody else has disturbed the cluster: \(one.text)")
        }
        guard record.foreignFaults != nil else { return [] }
        return now.faults.filter { !own.contains($0.keeper ?? 0) }.map(\.number)
    }

    /// Ends the faults of others. While they last, neither the recovery nor the books can be checked.
    func healOthers() async throws {
        guard case let numbers = try watchOthers(), !numbers.isEmpty, experiment.heals else { return }
        // One of them may have ended by itself just now. The next call ends the rest.
        for fault in (try? await supervisor.heal(numbers)) ?? [] {
            experiment.log("    \(Int(clock.now)) s: ended, so that the cluster can be checked: \(fault.text)")
        }
    }
}
