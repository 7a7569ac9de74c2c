import Foundation
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFileFormats
import SuanpanSupervisor
import SuanpanWorkspace

/// A cluster of three nodes whose program is a shell script. Real nodes are in ClusterTests.
final class StandInCluster: Sendable {
    let temporary: TemporaryDirectory
    let workspace: Workspace

    init(name: String = "cluster") throws {
        temporary = try TemporaryDirectory()
        workspace = Workspace(path: "\(temporary.path)/\(name)")
    }

    static func new(banksAuthorise: Bool = false) throws -> NewCluster {
        try NewCluster(
            plan: TopologyPlan(nodes: 3, shards: 2, replicas: 3, cities: "3x1"), allowFaults: true, participants: 30,
            banksAuthorise: banksAuthorise)
    }

    /// Creates the cluster if there is none, starts its children, and supervises them during `body`.
    ///
    /// - Parameter script: what every child does. The third argument of a node is its file.
    func run(
        _ script: String = "exec sleep 60", banksAuthorise: Bool = false, cpus: Double? = nil,
        yieldsToLoad: Bool = false,
        _ body: @escaping @Sendable (SupervisorClient) async throws -> Void
    ) async throws {
        let text = "#!/bin/sh\necho null\n\(script)\n"
        var program = Supervisor.Program(path: temporary.program("child.sh", text))
        program.stopTimeout = .seconds(2)
        program.yieldsToLoad = yieldsToLoad
        let new = workspace.hasCluster ? nil : try Self.new(banksAuthorise: banksAuthorise)
        try await Supervisor.run(workspace, creating: new, cpus: cpus, program: program) { supervisor in
            try await supervisor.startAll()
            try await body(supervisor)
        }
    }

    /// Gives the nodes the files that they have after `cluster init`.
    func pretendBootstrapped() throws {
        let topology = try workspace.topology()
        let map = ClusterMap(topology, bootstrapID: 1)
        for replica in map.incarnations {
            let data = URL(fileURLWithPath: workspace.dataDirectory(replica.node))
            try Data(NodeIdentity(cluster: topology.cluster, replica: replica).encoded).write(
                to: data.appending(path: "identity"))
            try Data(MapFile(map).encoded).write(to: data.appending(path: "map"))
        }
        try workspace.update { $0.bootstrap = .done }
    }

    func process(_ node: UInt32) throws -> ChildStatus? { try workspace.supervision()?[NodeID(node)] }
    func running() throws -> [UInt32] { try workspace.supervision()?.runningNodes.map(\.rawValue) ?? [] }
}
