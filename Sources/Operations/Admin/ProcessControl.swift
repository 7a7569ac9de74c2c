import SuanpanClearingModel
import SuanpanCommandSupport

/// What operations can see and do in addition if the processes of a cluster run on this machine.
package protocol ProcessControl: Sendable {
    /// Whether any node has a process.
    var isRunning: Bool { get }
    /// Whether a fault stops the simulated central bank. Then it must not reply.
    var isCentralBankDown: Bool { get }

    /// The nodes that were started, also those that have ended since; `nil` if the cluster is stopped.
    func nodes() throws(Failure) -> [NodeID: NodeProcess]?
    func start(node: NodeID) async throws
    /// Throws an error with the end of its log if a node has ended while starting.
    func requireAlive(_ node: NodeID) throws(Failure)
    /// Stops a node that the map does not have, and forgets it.
    func retire(_ node: NodeID) async throws
    func reloadCertificates(on node: NodeID) async throws
    /// Starts the gateways that have never run, because they had no participant.
    func startNewGateways() async throws
}

extension ProcessControl {
    /// The nodes that have a process, paused or not.
    package func runningNodes() throws(Failure) -> [NodeID] {
        try nodes()?.filter { $1.pid != nil }.keys.sorted() ?? []
    }
}

/// The newest process of a node.
package struct NodeProcess: Sendable {
    /// `nil` if the process has ended.
    let pid: Int32?
    let started: MonotonicTime
    let isPaused: Bool
    let isRestarting: Bool

    package init(pid: Int32?, started: MonotonicTime, isPaused: Bool, isRestarting: Bool) {
        self.pid = pid
        self.started = started
        self.isPaused = isPaused
        self.isRestarting = isRestarting
    }

    var isAwake: Bool { pid != nil && !isPaused }
}
