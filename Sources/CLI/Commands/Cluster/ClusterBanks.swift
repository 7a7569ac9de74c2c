import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSimulatedBanks
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace
import Synchronization

/// The simulated banks of a supervisor. They respond for all participants of the directory, except those of the gateway
/// and those that a fault stops.
///
/// All these may change at any time. Then new banks begin to respond, and after that the old banks end. So no
/// authorisation request is missed. For a moment both respond, but a second response changes nothing.
struct ClusterBanks {
    let workspace: Workspace
    let atGateway: GatewayParticipants
    /// The settings of banks for these participants.
    let configuration: ([ParticipantID]) throws -> BankConfiguration

    /// Runs until the supervisor ends this process.
    func run() async throws {
        let workspace = workspace
        let generated = try workspace.state().participants
        // The banks start together with the nodes.
        try await waitUntil(for: .seconds(30)) { (try? workspace.admin.requireRunning()) != nil }
        let client = try workspace.admin.asRegulator(timeout: .seconds(2))
        let stoppedNow = Mutex<Set<ParticipantID>?>(nil)
        async let _ = Self.followStoppedBanks(in: workspace) { banks in stoppedNow.withLock { $0 = banks } }
        var version: DirectoryVersion? = nil
        var known: [ParticipantID]? = nil
        var running: RunningBanks? = nil
        var reported: ChildReport? = nil
        var others: Set<ParticipantID> = []
        var banks: [ParticipantID] = []
        var isListed = false
        for round in 0... {
            // A new cluster waits for the banks as soon as it has its participants.
            if round % 10 == 0 || known?.count ?? -1 < generated,
                let newest = try? await client.cluster().groups.map(\.directoryVersion).max(), newest != version,
                let participants = try? await client.allParticipants()
            {
                version = newest
                known = participants.banks.sorted()
                isListed = false
            }
            if let error = running?.state.error {
                // Banks end, for example, if a disaster recovery has lost payments of which they were notified.
                Terminal.note("new banks begin, because these have ended: \(error)")
                running = nil
                reported = nil
            }
            if let known, let stopped = stoppedNow.withLock({ $0 }) {
                let left = atGateway.now
                if left != others {
                    others = left
                    reported = nil
                }
                if !isListed || stopped != reported?.stoppedBanks {
                    banks = known.filter { !stopped.contains($0) && !left.contains($0) }
                    isListed = true
                }
                // No participant is ever removed, so their number tells whether they have changed.
                let report = ChildReport(participants: banks.count, stoppedBanks: stopped)
                if report != reported {
                    let next = banks.isEmpty ? nil : try await RunningBanks.begin(configuration(banks))
                    if next != nil {
                        Terminal.note(
                            "\(Clocks.wall().timeOfDay) UTC: \(banks.count) participants \(BankCommand.ready)")
                        Terminal.note(BankResult.heading)
                    }
                    running?.task.cancel()
                    running = next
                    reported = report
                    Supervisor.report(report)
                }
            }
            try await Task.sleep(for: .milliseconds(known?.count ?? -1 < generated ? 20 : 100))
        }
    }

    /// Reports the banks that faults stop, now and after each change, until it is cancelled. It waits for a change
    /// instead of polling, because the supervisor's greeting describes all its processes, and is costly to decode.
    private static func followStoppedBanks(in workspace: Workspace, _ report: (Set<ParticipantID>) -> Void) async {
        while !Task.isCancelled {
            if let stopped = (try? workspace.supervision())?.stoppedBanks {
                report(stopped)
                if (try? await SupervisorClient(workspace).awaitStoppedBanks(otherThan: stopped)) != nil { continue }
            }
            try? await Task.sleep(for: .milliseconds(100))
        }
    }
}

extension RunningBanks {
    /// Starts banks, and waits until they are subscribed to all authorisation requests.
    static func begin(_ configuration: BankConfiguration) async throws -> RunningBanks {
        let state = RunningBanks.State()
        var banks = configuration
        banks.ready = { state.isReady.store(true, ordering: .relaxed) }
        let task = Task { [banks] in
            do { _ = try await BankRunner.run(banks) } catch { state.failure.withLock { $0 = error } }
        }
        // If a shard has no leader, the banks receive its authorisation requests later.
        try await waitUntil(every: .milliseconds(20), for: .seconds(10)) {
            if let error = state.error { throw error }
            return state.isReady.load(ordering: .relaxed)
        }
        return RunningBanks(state: state, task: task)
    }
}

/// Simulated banks that respond to authorisation requests in a task of this process, until it is cancelled.
struct RunningBanks {
    final class State: Sendable {
        /// Whether the banks are subscribed to all authorisation requests.
        let isReady = Atomic(false)
        let failure = Mutex<(any Error)?>(nil)
        /// The error with which the banks have ended; `nil` if there was none.
        var error: (any Error)? { failure.withLock { $0 } }
    }

    let state: State
    /// If it is cancelled, the banks take no more requests, and end when their last responses have results.
    let task: Task<Void, Never>
}
