import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFaults
import SuanpanFiles
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkspace

/// The cluster under test: an `OwnCluster`, an `AttachedCluster` or a `RemoteCluster`. Experiments run on it one after
/// the other. The default implementations are those for a cluster on this machine that outlives them.
package protocol Testbed: Sendable {
    typealias Log = @Sendable (String) -> Void
    /// A receiver of the cluster's status, with the time at which its poll began.
    typealias StatusReceiver = @Sendable (ClusterStatus, Double) -> Void

    var supervisor: SupervisorClient { get }
    /// The topology at the start. The workspace knows the nodes and placements after a step has changed them.
    var topology: ClusterTopology { get }
    /// Whether the cluster was made for experiments, so that they know all its payments, and may change it for good.
    var isDisposable: Bool { get }
    /// The nodes on other machines. Only they themselves can report their logs and their use of resources.
    var remoteNodes: [NodeID] { get }
    /// The number of the supervisor's last `Intervention` before the cluster was taken.
    var seenIntervention: Int { get }
    /// See `RunRecord.conditions`.
    var conditions: [String: String] { get }

    /// Throws an error if the scenario needs what the cluster does not have.
    func require(_ scenario: Scenario) throws
    func survey() async throws -> ClusterStatus
    /// Polls the status until the task is cancelled. It needs a task, because an unresponsive node takes 300 ms.
    func poll(every interval: Duration, _ clock: any RunClock, _ receive: @escaping StatusReceiver) -> Task<Void, Never>
    /// The supervisor's processes and faults; `nil` = it has ended.
    func supervision() throws -> Supervision?
    /// The place where people find a node's log.
    func log(of node: NodeID) -> String

    /// Injects a fault that ends with this process at the latest.
    func inject(_ fault: Fault, acceptsLoss: Bool) async throws -> ActiveFault
    func end(_ fault: ActiveFault) async throws
    /// Ends the faults with these numbers, or with none all faults, and returns them.
    func heal(_ numbers: [Int]) async throws -> [ActiveFault]

    /// Shuts the nodes down for the audit, if they belong to the testbed.
    func stopNodes(_ record: inout RunRecord, _ checks: Checks) async throws
    /// Compares what the nodes have stored with the load's journal.
    func audit(journal: String, _ record: inout RunRecord, _ checks: Checks) async throws
    /// Ends all faults, and all processes that belong to the testbed. Removes a cluster of its own, unless it is kept.
    func close(keepingFiles: Bool) async
}

extension Testbed {
    package var workspace: Workspace { supervisor.workspace }
    package var isDisposable: Bool { false }
    package var remoteNodes: [NodeID] { [] }
    package var isRemote: Bool { !remoteNodes.isEmpty }
    package var conditions: [String: String] {
        ["machine": Host.machine, "file system": FileSystem.of(workspace.root)?.type].compactMapValues { $0 }
    }

    package func require(_ scenario: Scenario) throws {}
    package func survey() async throws -> ClusterStatus { try await workspace.survey() }
    package func supervision() throws -> Supervision? { try workspace.supervision() }
    package func children() throws -> [ChildStatus] { try supervision()?.children ?? [] }
    package func log(of node: NodeID) -> String { workspace.logFile(node) }

    package func poll(
        every interval: Duration, _ clock: any RunClock, _ receive: @escaping StatusReceiver
    ) -> Task<Void, Never> {
        Task {
            var (topology, text): (ClusterTopology, String?) = (self.topology, nil)
            repeat {
                // The file follows the map. It is too slow to parse it each time.
                if case let now = FileStore.read(workspace.topologyFile), now != text {
                    (topology, text) = ((try? workspace.topology()) ?? topology, now)
                }
                let time: Double = clock.now
                if let status = try? await workspace.survey(topology) { receive(status, time) }
            } while (try? await clock.sleep(for: interval)) != nil
        }
    }

    package func inject(_ fault: Fault, acceptsLoss: Bool) async throws -> ActiveFault {
        try await supervisor.inject(fault, endsWithCaller: true, acceptsLoss: acceptsLoss && isDisposable)
    }
    package func end(_ fault: ActiveFault) async throws { try await supervisor.end(fault) }
    package func heal(_ numbers: [Int]) async throws -> [ActiveFault] { try await supervisor.heal(numbers) }
    package func stopNodes(_ record: inout RunRecord, _ checks: Checks) async throws {}

    package func audit(journal: String, _ record: inout RunRecord, _ checks: Checks) async throws {
        let isNotified: Bool = record.books != nil && record.scenario.subscribers?.areReading == true
        record.audit = try await checks.perform("auditing the nodes' logs", for: .audit) { [workspace] in
            try await workspace.audit(
                journal: journal, notifications: isNotified ? workspace.runNotifications : nil, progress: $0)
        }
    }

    /// Healing has a task of its own, because the caller's may be cancelled.
    package func close(keepingFiles: Bool) async { _ = await Task { try await heal([]) }.result }
}

extension Result where Failure == any Error {
    /// The outcome of some work, for a caller that has to clean up before it throws.
    package init(of work: () async throws -> Success) async {
        do { self = .success(try await work()) } catch { self = .failure(error) }
    }
}

/// The files of a run that are removed with an `OwnCluster`.
extension Workspace {
    package var runJournal: String { "\(root)/journal.jsonl" }
    var runNotifications: String { "\(root)/notifications.jsonl" }
    var runBackup: String { "\(root)/chaos-backup" }
}
