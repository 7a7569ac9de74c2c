import ClearingModel
import CommandSupport
import Faults
import Foundation
import LocalCluster
import Synchronization
import Wire

// Blocking calls of the supervisor, for the commands that are not async yet. This file goes with its last caller.

func blocked<Value: Sendable>(_ work: @escaping @Sendable () async throws -> Value) throws(LaunchError) -> Value {
    let result = Mutex<Result<Value, any Error>?>(nil)
    let done = DispatchSemaphore(value: 0)
    Task {
        let outcome = await Task(operation: work).result
        result.withLock { $0 = outcome }
        done.signal()
    }
    done.wait()
    do { return try result.withLock { $0! }.get() } catch { throw error as? LaunchError ?? .failed("\(error)") }
}

struct Launcher {
    typealias Request = NewCluster
    let workspace: Workspace
    let binary = Supervisor.Program.own.path
    var startSeconds = 30
    var catchUpSeconds = 600
    var shouldStop: () -> Bool = { false }
    private var client: SupervisorClient { SupervisorClient(workspace) }

    init(workspace: Workspace, format: Any, progress: (String) -> Void) { self.workspace = workspace }
    static func local(_ workspace: Workspace) -> Launcher { Launcher(workspace: workspace, format: 0) { _ in } }
    static func interruptible(_ workspace: Workspace) -> Launcher {
        Interrupts.install()
        return local(workspace)
    }

    @discardableResult
    func call<Value: Sendable>(_ work: @escaping @Sendable (SupervisorClient) async throws -> Value) throws -> Value {
        try blocked { [client] in try await work(client) }
    }

    private func embed() throws {
        guard try workspace.supervision() == nil else { return }
        Task { [workspace] in try await Supervisor.run(workspace) { _ in try await Task.sleep(for: .seconds(1e7)) } }
        try call { client in try await waitUntil(for: .seconds(5)) { try client.workspace.supervision() != nil } }
    }

    func create(_ new: NewCluster) throws { try call { try await $0.workspace.create(new) } }
    func start(foreground: Bool) throws {
        try embed()
        try call { try await $0.startAll() }
    }
    func limitCPU(cpus: Double) throws {
        try embed()
        try call { try await $0.limitCPU(cpus) }
    }
    func startNode(_ node: NodeID, foreground: Bool) throws { try call { try await $0.start(.node(node)) } }
    func awaitLeaders() throws {
        try call { [startSeconds] in try await $0.awaitLeaders(timeout: .seconds(startSeconds)) }
    }
    func awaitBanks() throws { try call { try await $0.awaitBanks() } }
    func drain(onlyOwn: Bool = true, hurry: () -> Bool) throws -> [NodeID] {
        try workspace.supervision() == nil ? [] : call { try await $0.down() }
    }
    func purge(onlyOwn: Bool = false) throws { try call { try await $0.workspace.purge() } }
    func requireOwnership(in state: ClusterState) throws { try workspace.requireRunning() }
    func begin(_ fault: Fault, isOurs: Bool = true) throws -> ActiveFault {
        try call { try await $0.inject(fault, endsWithCaller: isOurs) }
    }
    func end(_ fault: ActiveFault) throws { try call { try await $0.end(fault) } }
    func heal(_ numbers: [Int] = []) throws -> [ActiveFault] { try call { try await $0.heal(numbers) } }
    func shards(behind version: DirectoryVersion) throws -> String? {
        try call { try await $0.workspace.shards(behind: version) }
    }
    func superviseOnce(ended: inout Set<ClusterProgram>) throws -> [String] { [] }
    func supervise(since: UInt64) throws {
        while Interrupts.count == 0 { Deadline.pause(milliseconds: 100) }
        throw LaunchError.interrupted
    }
}

typealias ClusterProgram = Child

struct PortLock {
    init(_ launcher: Launcher) throws {}
    func release() {}
}

struct Watchdog {
    init(_ launcher: Launcher, purges: Bool) throws {}
    func end() {}
}

struct ProcessIdentity {
    let pid: Int32
    init?(pid: Int32) { self.pid = pid }
    var isAlive: Bool { kill(pid, 0) == 0 }
    var isPaused: Bool { FileStore.read("/proc/\(pid)/stat")?.contains(") T ") ?? false }
    func signal(_ number: Int32) -> Bool { kill(pid, number) == 0 }
}

extension Int32 { var pid: Int32 { self } }

enum ChildProcess {
    static func start(_ binary: String, _ arguments: [String], log: String) throws -> Int32 {
        let words = ["-c", #"exec "$@" >>"$0" 2>&1"#, log, binary] + arguments.dropLast(2)
        return try Process.run(URL(fileURLWithPath: "/bin/sh"), arguments: words).processIdentifier
    }
    static func end(_ pid: Int32) { kill(pid, SIGKILL) }
}

struct CatchUp {
    let node: NodeID
    mutating func poll(_ workspace: Workspace) throws -> Int? {
        let topology = try workspace.topology()
        return try workspace.status(topology).areBack([node.rawValue]) ? topology.shards(on: node).count : nil
    }
}

extension ConsoleOptions {
    func start(beside launcher: Launcher) { _ = try? launcher.call { await start($0) } }
}

enum DirectoryImport {
    static func generated(in workspace: Workspace, launcher: Launcher, caps: Population.Caps) throws {
        try launcher.call { try await $0.up(caps: caps) }
    }
}

extension ClusterState.Node {
    fileprivate var workspace: Workspace? {
        KnownClusters.all.first { (try? $0.state().nodes.contains { $0.admin == admin }) == true && $0.isRunning }
    }
    var process: ProcessIdentity? {
        (try? workspace?.supervision())?[nodeID].flatMap { $0.isRunning ? ProcessIdentity(pid: $0.pid) : nil }
    }
}

extension ClusterState {
    var running: [Node] { nodes.filter { $0.process != nil } }
}

extension ClusterStatus {
    static func take(state: ClusterState, topology: ClusterTopology) -> ClusterStatus {
        (try? state.nodes[0].workspace?.status(topology)) ?? .of(state, topology, nil, reports: [])
    }
}

extension NodeStatus {
    static func fetch(_ node: ClusterState.Node) -> NodeStatus? { try? blocked { await fetch(node) } }
}

extension Target {
    func nodes(state: ClusterState, topology: ClusterTopology, status: ClusterStatus? = nil) throws -> [NodeID] {
        try nodes(in: status ?? .take(state: state, topology: topology))
    }
}

extension Workspace {
    func status(_ topology: ClusterTopology) throws -> ClusterStatus {
        try blocked { try await status(Optional(topology)) }
    }
    func activeFaults() throws -> [ActiveFault] { try supervision()?.faults ?? [] }
    func requireNodes(except stopped: [NodeID] = [], during work: String) throws {
        if stopped.isEmpty { try blocked { try await SupervisorClient(self).requireChildren(during: work) } }
    }
}
