import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanRunner
import SuanpanSQL
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWorkspace

/// What an accepted payment costs a gateway, until its message and both its events are stored.
package struct GatewayCost: Codable, Hashable, Sendable {
    /// The CPU seconds of a payment that has a request of its own, and of one in a bulk request.
    package var single = 0.0
    package var bulk = 0.0
    /// The bytes of a payment in the message store, and in a gateway's inbox.
    package var messageBytes = 0.0
    package var eventBytes = 0.0
    /// The memory of a busy gateway.
    package var residentBytes = 0.0

    package init() {}

    /// Measures a gateway beside a new cluster of one node, and removes both. A running cluster's gateways are of no
    /// use here, because they would keep the test's banks and messages.
    ///
    /// - Parameter seconds: the length of each of the two loads.
    static func measure(in workspace: Workspace, seconds: Double) async throws -> GatewayCost {
        var cluster = Scenario.Cluster()
        (cluster.nodes, cluster.replicas, cluster.shards) = (1, 1, 2)
        var scenario = Scenario(name: "gateway")
        scenario.cluster = cluster
        scenario.load.authorise = .never
        let testbed = try await OwnCluster.start(for: scenario, in: workspace, gateways: 1)
        let load = GatewayLoad(for: scenario, in: workspace)
        let result: Result<GatewayCost, any Error> = await Result {
            try await cancelWhenGracefulShutdown { try await measure(load, on: testbed, seconds) }
        }
        await load.stop()
        await testbed.close(keepingFiles: false)
        return try result.get()
    }

    private static func measure(_ load: GatewayLoad, on testbed: OwnCluster, _ seconds: Double) async throws -> Self {
        try await load.connect()
        let name = Child.gateway(1).name
        let process = try await testbed.supervisor.children().first { $0.name == name }?.pid
        func use() throws -> ProcessUse {
            guard let use = process.flatMap(ProcessUse.of) else { throw Failure(.experiment, "the gateway has ended") }
            return use
        }
        // The handshakes are not measured.
        var payments = try await load.saturate(items: 1, seconds: 0)
        func time(items: Int) async throws -> Double {
            let before = try use()
            let accepted = try await load.saturate(items: items, seconds: seconds)
            payments += accepted
            return try Double((use() - before).cpu.total) / 1e9 / Double(accepted)
        }
        var cost = GatewayCost()
        cost.single = try await time(items: 1)
        cost.bulk = try await time(items: 500)
        cost.residentBytes = try Double(use().residentBytes)

        // A running gateway locks its inbox.
        await load.stop()
        try await testbed.supervisor.stop(name)
        // The size of a file would miss the pages that are still in SQLite's log.
        func perPayment(_ path: String) throws -> Double {
            let query = "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size"
            return try Double(SQLite(path: path, setUp: []).run(query)[0][0].integer) / Double(payments)
        }
        let folder = testbed.workspace.messageDirectory
        for file in FileStore.names(folder) ?? [] where file.hasSuffix(".sqlite") {
            cost.messageBytes += try perPayment("\(folder)/\(file)")
        }
        cost.eventBytes = try perPayment(testbed.workspace.inbox(ofGateway: 1))
        return cost
    }
}
