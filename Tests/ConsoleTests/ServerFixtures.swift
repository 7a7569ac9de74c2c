import Foundation
import Glibc
import NIOCore
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanConsole
import SuanpanFaults
import SuanpanGatewayModel
import SuanpanHTTP
import SuanpanReports
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkload
import Synchronization

/// A cluster that does what the test says. It has three nodes and two shards, and node 1 leads everything.
final class ScriptedCluster: ConsoleSource {
    struct State: Sendable {
        var status: ClusterStatus
        var faults: [ActiveFault] = []
        /// What happens to the cluster when a fault begins.
        var effect: @Sendable (inout ClusterStatus) -> Void = { _ in }
        /// If set, all calls fail with it.
        var problem: String?
        /// Whether each poll shows something new.
        var isRestless = false
        var begun: [Fault] = []
        var changes: [NodeChange] = []
        /// What a subscription gets every millisecond, and how many lines all subscriptions have got.
        var lines: [PaymentNotification] = []
        var sentLines = 0
        var subscriptions = 0
        var loads: [LoadPlan] = []
        var calls: [String: Int] = [:]
        var running: [String: Int] = [:]
        /// The most calls of one name at the same time.
        var atOnce: [String: Int] = [:]
    }

    struct Problem: Error, CustomStringConvertible { let description: String }

    private let state: Mutex<State>

    init() throws {
        let nodes = (1...3).map { id in
            """
            {"id":\(id),"pid":1,"state":"running","city":"Beijing","dataCentre":"Beijing-A","address":"","admin":"",
            "notVoting":[],"accepted":0,"lag":0,"freeBytes":0,"disk":null}
            """
        }
        let groups = (0...2).map { id in
            """
            {"id":\(id),"leader":1,"term":1,"commit":1,"applied":1,"replicas":[1,2,3],"directoryVersion":1}
            """
        }
        let shards = groups.dropFirst().joined(separator: ",")
        let json = #"{"nodes":[\#(nodes.joined(separator: ","))],"directory":\#(groups[0]),"shards":[\#(shards)]}"#
        state = Mutex(State(status: try JSONDecoder().decode(ClusterStatus.self, from: Data(json.utf8))))
    }

    func change(_ change: (inout State) -> Void) { state.withLock { change(&$0) } }

    /// Returns whether the condition came true within five minutes, after which the test counts as hanging.
    func wait(until done: (State) -> Bool) -> Bool {
        comesTrue { state.withLock { done($0) } }
    }

    /// Takes long enough for a second call to arrive in the meantime.
    private func call<Value: Sendable>(
        _ name: String, _ response: (inout State) throws -> Value
    ) throws -> Value {
        state.withLock { state in
            state.calls[name, default: 0] += 1
            state.running[name, default: 0] += 1
            state.atOnce[name] = max(state.atOnce[name] ?? 0, state.running[name] ?? 0)
        }
        usleep(2_000)
        defer { state.withLock { $0.running[name, default: 0] -= 1 } }
        return try state.withLock { state in
            if let problem = state.problem { throw Problem(description: problem) }
            return try response(&state)
        }
    }

    func snapshot() throws -> ClusterSnapshot {
        try call("snapshot") { state in
            var faults = state.faults
            if state.isRestless {
                let text = "snapshot \(state.calls["snapshot"] ?? 0) " + String(repeating: "x", count: 4_096)
                faults.append(try .kill(of: 1, number: 99, text: text))
            }
            return ClusterSnapshot(
                time: Clocks.monotonic().rawValue, status: state.status, faults: faults, allowsFaults: true)
        }
    }

    func clearing() throws -> ClearingSnapshot { try call("clearing") { _ in ClearingSnapshot() } }

    func meters() throws -> [NodeID: NodeMeters] { try call("meters") { _ in [:] } }

    func follow(withRecent: Bool, _ receive: @Sendable ([PaymentNotification]) async -> Bool) async throws {
        try call("follow") { $0.subscriptions += 1 }
        defer { change { $0.subscriptions -= 1 } }
        var lines: [PaymentNotification] = []
        repeat {
            try await Task.sleep(for: .milliseconds(1))
            change { state in
                lines = state.lines
                state.sentLines += lines.count
            }
        } while await receive(lines)
    }

    func outcomes(of ids: [TransactionID]) -> [Decision] { [] }

    func pay() throws -> TransactionID {
        try call("command") { _ in PaymentNotification.of(bank: 17, 42, .accepted).payment.id }
    }

    func load(_ plan: LoadPlan) async throws -> LoadResult {
        try call("command") { $0.loads.append(plan) }
        defer { change { $0.loads.removeLast() } }
        while true { try await Task.sleep(for: .seconds(60)) }
    }

    func cutOff() throws -> WindowID { try call("command") { _ in WindowID(1) } }

    func settle() throws -> [WindowID] { try call("command") { _ in [WindowID(1)] } }

    func payment(_ id: PaymentID) throws -> Markup {
        try call("payment") { _ in "trace of \(id.description)" }
    }

    func preview(_ fault: Fault) throws -> [String] { try call("preview") { _ in ["\(fault.kind) breaks shard 1"] } }

    func inject(_ fault: Fault) throws -> ActiveFault {
        try call("command") { state in
            state.begun.append(fault)
            let active = try ActiveFault.kill(of: 1, number: state.begun.count, text: "\(fault.kind) of node 1")
            state.faults.append(active)
            state.effect(&state.status)
            return active
        }
    }

    func heal(_ numbers: [Int]) throws -> [ActiveFault] {
        try call("command") { state in
            let ended = state.faults.filter { numbers.isEmpty || numbers.contains($0.number) }
            state.faults.removeAll { ended.contains($0) }
            return ended
        }
    }

    func preview(_ change: NodeChange) throws -> [String] { try call("preview") { _ in ["\(change) moves shard 1"] } }

    func begin(_ change: NodeChange) throws { try call("command") { $0.changes.append(change) } }
}

extension PaymentNotification {
    /// A payment of CNY 52.00 to participant 2, which its debtor authorises.
    static func of(bank: UInt32, _ sequence: UInt64, _ outcome: Outcome, atMs time: UInt64 = 0) -> PaymentNotification {
        let id = TransactionID(
            debtor: ParticipantID(bank), instructing: ParticipantID(1), day: BusinessDay(20_780), sequence: sequence)
        var payment = Instruction(
            id: id, kind: .gatewayPayment, amount: 5_200, currency: 156, creditor: ParticipantID(2))
        payment.requestAuthorisation()
        let decision = Decision(
            outcome: outcome, status: .decided, slot: 0, window: WindowID(1), index: LogIndex(1), shard: ShardID(1),
            ledgerTime: WallTime(1_000 * time))
        return PaymentNotification(decision, payment)
    }
}

extension Markup {
    /// What people read: the words without the tags.
    var words: String {
        html.replacing(/<[^>]*>/, with: " ").split(whereSeparator: \.isWhitespace).joined(separator: " ")
    }
}

extension ConsoleState {
    subscript(section: String) -> String {
        sections(isReadOnly: false).first { $0.name == section }?.markup.words ?? ""
    }
}

extension ActiveFault {
    static func kill(of node: Int, number: Int, text: String) throws -> ActiveFault {
        let json = """
            {"number":\(number),"kind":"kill","nodes":[\(node)],"text":"\(text)","since":0,"applied":0,"parts":[],
            "holds":[],"banks":[],"stopsCentralBank":false}
            """
        return try JSONDecoder().decode(ActiveFault.self, from: Data(json.utf8))
    }
}

/// A console on a free port. It polls its cluster hundreds of times a second.
///
/// Tests block while they wait for it. So they run on the main actor, and leave the other threads to the console.
@MainActor
final class OpenConsole {
    let cluster: ScriptedCluster
    let server: Task<Void, Never>
    let address: String
    let host: String
    let port: Int
    let token: String

    init(
        host: String = ConsoleServer.usualHost, isReadOnly: Bool = false,
        _ change: (inout ConsoleLimits) -> Void = { _ in }
    ) async throws {
        var limits = ConsoleLimits()
        limits.pollInterval = .milliseconds(2)
        limits.clearingInterval = .milliseconds(2)
        change(&limits)
        cluster = try ScriptedCluster()
        let console = try await ConsoleServer(
            source: cluster, host: host, port: 0, isReadOnly: isReadOnly, limits: limits)
        server = Task.detached { await console.run() }
        address = console.address
        self.host = host
        let parts = console.address.split(separator: "/#")
        port = parts[0].split(separator: ":").last.flatMap { Int($0) } ?? 0
        token = String(parts[1])
    }

    deinit { server.cancel() }

    /// The text of a request as the page sends it.
    ///
    /// - Parameter changes: headers with other values. An empty value leaves the header out.
    func request(_ line: String, _ changes: [String: String] = [:], body: String = "") -> String {
        let usual = [
            "Host": "127.0.0.1:\(port)", "X-Suanpan-Token": token, "Content-Type": "application/json",
            "Content-Length": "\(body.utf8.count)",
        ]
        let headers = usual.merging(changes) { $1 }.filter { !$0.value.isEmpty }.map { "\($0.key): \($0.value)\r\n" }
        return "\(line) HTTP/1.1\r\n\(headers.joined())\r\n\(body)"
    }

    /// Sends a request, and returns the whole response.
    func fetch(_ line: String, _ changes: [String: String] = [:], body: String = "") -> String {
        let caller = Caller(port, host: host)
        caller.send(request(line, changes, body: body))
        return caller.receive()
    }

    /// Somebody who reads the events.
    func watch() -> Caller {
        let caller = Caller(port, host: host)
        caller.send(request("GET /events"))
        return caller
    }
}

/// A socket that is connected to a port of this machine. It waits ten seconds at most.
final class Caller {
    private let file = socket(AF_INET, Int32(SOCK_STREAM.rawValue), 0)
    private var received: [UInt8] = []

    init(_ port: Int, host: String = "127.0.0.1") {
        var limit = timeval(tv_sec: 600, tv_usec: 0)
        setsockopt(file, SOL_SOCKET, SO_RCVTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        setsockopt(file, SOL_SOCKET, SO_SNDTIMEO, &limit, socklen_t(MemoryLayout<timeval>.size))
        // Otherwise the kernel takes megabytes for a caller that does not read.
        var buffer: Int32 = 16 << 10
        setsockopt(file, SOL_SOCKET, SO_RCVBUF, &buffer, socklen_t(MemoryLayout<Int32>.size))
        var address = sockaddr_in()
        address.sin_family = sa_family_t(AF_INET)
        address.sin_port = in_port_t(UInt16(port)).bigEndian
        address.sin_addr.s_addr = inet_addr(host)
        _ = withUnsafeBytes(of: &address) { raw in
            connect(file, raw.assumingMemoryBound(to: sockaddr.self).baseAddress!, socklen_t(raw.count))
        }
    }

    deinit { close(file) }

    /// Returns false if the server has closed the connection.
    @discardableResult func send(_ text: String) -> Bool {
        let bytes = Array(text.utf8)
        return Glibc.send(file, bytes, bytes.count, Int32(MSG_NOSIGNAL)) > 0
    }

    /// Reads once, and forgets what it gets.
    func skip() {
        var buffer = [UInt8](repeating: 0, count: 65_536)
        _ = recv(file, &buffer, buffer.count, 0)
    }

    /// Everything that has arrived, as soon as it contains `text`. With `nil`, when the connection has ended.
    func receive(until text: String? = nil) -> String {
        var buffer = [UInt8](repeating: 0, count: 65_536)
        while true {
            let all = String(decoding: received, as: UTF8.self)
            if let text, all.contains(text) { return all }
            let count = recv(file, &buffer, buffer.count, 0)
            guard count > 0 else { return all }
            received += buffer[..<count]
        }
    }
}

/// Returns whether the condition came true within five minutes, after which the test counts as hanging.
func comesTrue(_ condition: () -> Bool) -> Bool {
    let end = ContinuousClock.now + .seconds(300)
    while !condition() {
        if ContinuousClock.now >= end { return false }
        usleep(1_000)
    }
    return true
}
