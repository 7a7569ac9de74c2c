import ClearingModel
import CommandSupport
import Glibc
import LocalCluster
import SuanpanClient

/// A cluster that a command makes for its own use, with generated participants. The command may remove it again.
struct ScratchCluster {
    static let participants = 3_000

    let workspace: Workspace
    let launcher: Launcher
    let population: Population
    let topology: ClusterTopology

    private let maker: Maker
    private let ports: PortLock
    /// The journal of the load on this cluster.
    var journal: String { "\(workspace.root)/journal.jsonl" }
    /// The journal of its subscribers.
    var notifications: String { "\(workspace.root)/notifications.jsonl" }
    /// What the processes of banks have written.
    var bankLog: String { workspace.bankLog }

    /// The commands that make such clusters.
    enum Maker: String {
        case demo = "suanpan demo"
        case bench = "suanpan bench"
        case chaos = "suanpan chaos run"
        case plan = "suanpan plan"

        /// Whether every run has a workspace of its own. Otherwise the next run removes the cluster of the last one.
        var hasOwnDirectory: Bool { self == .chaos || self == .plan }

        /// A file that marks the workspace as made by this command. The command removes only workspaces with this
        /// file.
        func mark(_ workspace: Workspace) -> String { "\(workspace.root)/\(self)" }
    }

    /// Stops and removes the cluster of an earlier run.
    static func removeEarlier(_ workspace: Workspace, maker: Maker) throws {
        guard workspace.hasCluster else { return }
        guard access(maker.mark(workspace), F_OK) == 0 else {
            throw LaunchError.configuration(
                "the cluster in \(workspace.root) was not made by '\(maker.rawValue)': give it another --dir")
        }
        let launcher = Launcher.local(workspace)
        _ = try launcher.drain(onlyOwn: false) { true }
        try launcher.purge()
    }

    /// Makes the cluster, but does not start it. Other commands that choose ports wait until `start` has ended.
    ///
    /// - Parameter banksAuthorise: whether it has simulated banks, and larger payments need their authorisation.
    init(_ workspace: Workspace, maker: Maker, _ plan: TopologyPlan, banksAuthorise: Bool = false) throws {
        self.workspace = workspace
        self.maker = maker
        var launcher = Launcher(workspace: workspace, format: DataFormat.write) { _ in }
        launcher.shouldStop = { Interrupts.count > 0 }
        self.launcher = launcher
        population = Population.generate(count: Self.participants)
        let request = try Launcher.Request(
            plan: plan, allowFaults: maker != .bench, participants: Self.participants, banksAuthorise: banksAuthorise)
        ports = try PortLock(.interruptible(workspace))
        try launcher.create(request)
        if !maker.hasOwnDirectory {
            try LoadSetup.write(
                "This cluster was made by '\(maker.rawValue)', which removes it when it runs again.\n",
                to: maker.mark(workspace))
        }
        topology = try workspace.topology()
    }

    /// Starts the processes and imports the participants. Returns the milliseconds until every shard had a leader, and
    /// the milliseconds that the import took after that.
    ///
    /// - Parameter foreground: whether the processes end together with this one.
    @discardableResult
    func start(foreground: Bool = true) throws -> (leaders: UInt64, directory: UInt64) {
        defer { ports.release() }
        let began = Deadline.now()
        try launcher.start(foreground: foreground)
        try launcher.awaitLeaders()
        let leaders = Deadline.now()
        try DirectoryImport.generated(in: workspace, launcher: launcher, caps: .ample)
        return ((leaders - began) / 1_000_000, (Deadline.now() - leaders) / 1_000_000)
    }

    /// The process of a node, in order to send it a signal. Throws an error if another command has taken the cluster.
    func process(of node: NodeID) throws -> ProcessIdentity? {
        let state = try workspace.state()
        try launcher.requireOwnership(in: state)
        return state.node(node)?.process
    }

    func status() throws -> ClusterStatus { try workspace.status(topology) }

    /// The certificates of so many service bureaus. Each one names its part of all participants, large and small ones.
    func bureaus(_ count: Int) throws -> [ClientIdentity] {
        let participants = population.participants.map(\.id)
        return try (0..<count).map { first in
            let own = stride(from: first, to: participants.count, by: count).map { participants[$0] }
            return try Access.bureau(for: own, workspace)
        }
    }

    func remove() throws {
        // All runs of demo or bench use the same workspace. So the cluster there may belong to a newer run.
        try launcher.purge(onlyOwn: !maker.hasOwnDirectory)
        for file in [journal, maker.mark(workspace)] { unlink(file) }
        rmdir(workspace.root)
    }
}
