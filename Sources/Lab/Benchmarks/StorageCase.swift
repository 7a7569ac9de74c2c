import ServiceLifecycle
import SuanpanRunner
import SuanpanScenarios

/// A case of the benchmark that shows how the costs of one node grow with what it stores. It is no scenario: it has
/// no journal and no audit, and it checks its conditions itself.
package struct StorageCase: Sendable {
    package static let all = [
        StorageCase(
            name: "billion", about: "a billion payments in a day, repeats, and a month of refunds; 30 GB of disk",
            discardsLog: true, payments: 1_000_000_000),
        StorageCase(
            name: "old-payments", about: "20 million payments with their log, then fetches and repeats; 6 GB of disk",
            discardsLog: false, payments: 20_000_000),
    ]

    package let name: String
    package let about: String
    let discardsLog: Bool
    package var payments: Int
    /// The program of the node, to measure another version. `nil` = this one.
    package var program: String?

    /// The disk space that the case needs: for sorted runs and their merges, the log if kept, and the node's reserve.
    var diskBytes: UInt64 { UInt64(payments) * (discardsLog ? 28 : 180) + 2_000_000_000 }
}

extension Benchmark {
    /// After an error or an interruption, the result has what was measured until then. The cluster is always removed.
    package func run(_ storage: StorageCase) async throws -> StorageRecord {
        try requireSpace(storage.diskBytes, for: storage.name)
        var scenario = Scenario(name: storage.name)
        scenario.cluster = Scenario.Cluster()
        scenario.cluster!.nodes = 1
        scenario.cluster!.shards = 1
        scenario.cluster!.replicas = 1
        let testbed = try await OwnCluster.start(
            for: scenario, in: workspace(of: storage.name), allowFaults: true, program: storage.program)
        let conditions = ["commit": storage.program ?? commit, "machine": Host.machine]
        let run = StorageRun(storage, on: testbed, StorageRecord(name: storage.name, conditions: conditions), log: log)
        let result: Result<Void, any Error> = await Result { try await cancelWhenGracefulShutdown(run.measure) }
        await testbed.close(keepingFiles: false)
        var record = await run.record
        if Task.isShuttingDownGracefully, record.failures.isEmpty { return record }
        if case .failure(let error) = result, !Task.isShuttingDownGracefully { record.failures.append("\(error)") }
        record.verdict = record.failures.isEmpty ? .valid : .failed
        return record
    }
}
