import SuanpanAdmin
import SuanpanClearingModel
import SuanpanFaults
import SuanpanGatewayModel
import SuanpanReports
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace

/// The cluster behind a console: what the console shows, and what its buttons do. `LiveConsoleSource` is the real one.
///
/// An error's description is shown to the user: it says what is wrong and what to do.
package protocol ConsoleSource: Sendable {
    /// The status of the cluster.
    func snapshot() async throws -> ClusterSnapshot
    /// The settlement windows, and the participants' names.
    func clearing() async throws -> ClearingSnapshot
    /// The metrics of the nodes that respond, by their ids.
    func meters() async throws -> [NodeID: NodeMeters]
    /// Passes on new authorisation requests and outcomes, until `receive` returns `false`.
    ///
    /// - Parameter withRecent: whether some earlier ones come too.
    func follow(withRecent: Bool, _ receive: @Sendable ([PaymentNotification]) async -> Bool) async throws
    /// The decisions about these ids, in the same order.
    func outcomes(of ids: [TransactionID]) async throws -> [Decision]
    /// Sends a payment that a simulated bank authorises, and waits a few seconds for its outcome.
    func pay() async throws -> TransactionID
    /// Sends the mix `clearing`, until the plan ends or the task is cancelled.
    func load(_ plan: LoadPlan) async throws -> LoadResult
    /// What became of a payment. An id that does not exist has a trace too, and no error.
    func payment(_ id: PaymentID) async throws -> Markup
    /// Cuts off the open window, and returns it.
    func cutOff() async throws -> WindowID
    /// Settles the windows that are cut off, and returns them. Throws if there is none.
    func settle() async throws -> [WindowID]
    /// The expected effects of a fault: `shards 3, 7 and 9 get another leader`. Injects nothing.
    func preview(_ fault: Fault) async throws -> [String]
    /// Injects a fault. It lasts until `heal`.
    func inject(_ fault: Fault) async throws -> ActiveFault
    /// Ends the faults with these numbers, or all of them, and returns them.
    func heal(_ numbers: [Int]) async throws -> [ActiveFault]
    /// What a change would move. Changes nothing, and throws if the cluster would refuse it.
    func preview(_ change: NodeChange) async throws -> [String]
    /// Changes the map. The cluster then moves the replicas by itself.
    func begin(_ change: NodeChange) async throws
}

/// What the buttons under "Moves" request.
package enum NodeChange: Codable, Hashable, Sendable {
    /// Starts one more node on this machine, and moves replicas to it.
    case add(city: String)
    case decommission(node: NodeID)
    /// Cancels a decommission.
    case keep(node: NodeID)
    case rebalance
    case cancelRebalance
}

/// The cluster at one moment.
package struct ClusterSnapshot: Sendable {
    /// In nanoseconds of the monotonic clock.
    package var time: UInt64
    package var workspace: Workspace
    package var status: ClusterStatus
    package var faults: [ActiveFault]
    /// Whether the nodes take faults of links, disks and clocks. Other faults are always possible.
    package var allowsFaults: Bool
    /// The last seconds that a load of this workspace has measured. They stay the same after the load has ended.
    package var load: [LoadInterval] = []

    /// - Parameter workspace: the commands on the page name it.
    package init(
        time: UInt64, workspace: Workspace = Workspace(), status: ClusterStatus, faults: [ActiveFault],
        allowsFaults: Bool
    ) {
        self.time = time
        self.workspace = workspace
        self.status = status
        self.faults = faults
        self.allowsFaults = allowsFaults
    }
}
