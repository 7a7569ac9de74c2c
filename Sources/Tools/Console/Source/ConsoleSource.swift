import ClearingModel
import Faults
import LocalCluster
import Reports

/// The cluster behind a console: what the console shows, and what its buttons do. `ClusterSource` is the real one.
///
/// An error's description is shown to the user: it says what is wrong and what to do.
package protocol ConsoleSource: Sendable {
    /// The status of the cluster. Called twice a second.
    func snapshot() async throws -> ClusterSnapshot
    /// The settlement windows. Called every two seconds while somebody watches.
    func clearing() async throws -> ClearingSnapshot
    /// What became of a payment. An id that does not exist has a trace too, and no error.
    func payment(_ id: TransactionID) async throws -> Markup
    /// The expected effects of a fault: `shards 3, 7 and 9 get another leader`. Injects nothing.
    func preview(_ fault: Fault) async throws -> [String]
    /// Injects a fault. It lasts until `heal`.
    func inject(_ fault: Fault) async throws -> ActiveFault
    /// Ends the faults with these numbers, or all of them, and returns them.
    func heal(_ numbers: [Int]) async throws -> [ActiveFault]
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
