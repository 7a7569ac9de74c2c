import ClearingModel
import Client
import Dispatch
import Synchronization
import TLS
import Wire

private final class Elsewhere: TaskExecutor {
    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        DispatchQueue(label: "blocking").async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}

/// For callers that are not `async` yet.
package func blocking<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) throws -> Value {
    let result = Mutex<Result<Value, any Error>?>(nil)
    let done = DispatchSemaphore(value: 0)
    Task.detached(executorPreference: Elsewhere()) {
        let value: Result<Value, any Error>
        do { value = .success(try await work()) } catch { value = .failure(error) }
        result.withLock { $0 = value }
        done.signal()
    }
    done.wait()
    return try result.withLock { $0! }.get()
}

/// Blocking calls, for commands that are not `async` yet.
extension SuanpanClient {
    package convenience init(topology: ClusterTopology, credentials: TLSCredentials, timeoutSeconds: Double = 10) throws
    {
        try self.init(
            topology: topology, identities: [ClientIdentity(credentials: credentials)], timeoutSeconds: timeoutSeconds)
    }
    package convenience init(topology: ClusterTopology, identities: [ClientIdentity], timeoutSeconds: Double) throws {
        try self.init(topology: topology, identities: identities, timeout: .seconds(timeoutSeconds))
    }
    package func send<Sent: Request>(_ request: Sent) throws -> Sent.Reply {
        try blocking { try await self.send(request) }
    }
    package func submit(_ all: [Instruction]) throws -> [Completion] { try blocking { try await self.submit(all) } }
    package func query(_ ids: [TransactionID], within seconds: Double? = nil) throws -> [Decision] {
        try blocking { try await self.query(ids, within: seconds.map { Duration.seconds($0) }) }
    }
    package func position(of id: ParticipantID) throws -> PositionReply { try send(PositionRequest(participant: id)) }
    package func windows(_ operation: WindowOperation? = nil) throws -> WindowReply {
        try send(WindowRequest(operation))
    }
    package func report(of shard: ShardID, window: WindowID) throws -> ReportReply {
        try blocking { try await self.report(of: shard, window: window) }
    }
    package func windowStatuses() throws -> [(shard: ShardID, reply: ReportReply?)] {
        try blocking { try await self.windowStatuses() }
    }
    package func cluster(node: NodeID? = nil) throws -> ClusterReply {
        try blocking { try await self.cluster(node: node) }
    }
    package func openDays(of shard: ShardID) throws -> ClosedRange<BusinessDay>? {
        try blocking { try await self.openDays(of: shard) }
    }
    package func payableDay(of shard: ShardID) throws -> BusinessDay {
        try blocking { try await self.payableDay(of: shard) }
    }
    package func change(_ changes: [DirectoryChange]) throws -> (reply: DirectoryChangeReply, applied: Int) {
        try blocking { try await self.change(changes) }
    }
    package func list(_ subject: DirectoryListRequest.Subject) throws -> [DirectoryChange] {
        try blocking { try await self.list(subject) }
    }
    package func profiles() throws -> [ParticipantProfile] { try blocking { try await self.profiles() } }
    package func profile(of id: ParticipantID) throws -> ParticipantProfile? {
        try blocking { try await self.profile(of: id) }
    }
    package func merchants() throws -> [Merchant] { try blocking { try await self.merchants() } }
    package func merchant(_ id: MerchantID) throws -> Merchant? { try blocking { try await self.merchant(id) } }
    package func operate(_ operation: Operation, at target: RequestTarget) throws -> OperateReply {
        guard case .node(let node) = target else { return try send(OperateRequest(operation)) }
        return try send(OperateRequest(operation, at: node))
    }
}
