import Foundation
import SuanpanWire
import Testing

/// What `cluster status --json` prints.
struct ClusterStatus: Decodable {
    struct NotVoting: Decodable {
        var shard: Int
        var reason: NodeStatus.NotVoting
    }

    struct Node: Decodable {
        var id: Int
        var pid: pid_t?
        var state: String
        var city: String
        var dataCentre: String
        var address: String
        var admin: String
        var notVoting: [NotVoting]
        var accepted: Int?

        /// Whether its process is awake, but has not answered.
        var owesAnswer: Bool { pid != nil && state != "paused" && accepted == nil }
        /// Address and port of the TLS listener.
        var listener: (address: String, port: UInt16) {
            let parts = address.split(separator: ":")
            return (String(parts[0]), UInt16(parts[1])!)
        }
        var adminPort: UInt16 { UInt16(admin.split(separator: ":").last!)! }
    }

    struct Shard: Decodable {
        var id: Int
        var leader: Int?
        var term: UInt64
        var commit: UInt64
        var applied: UInt64
        var replicas: [Int]
        var directoryVersion: UInt64
    }

    struct Banks: Decodable {
        var pid: pid_t?
        var authorising: Int?
    }

    struct Gateway: Decodable {
        var number: Int
        var pid: pid_t?
        var address: String?
        var admin: String
    }

    struct CPULimit: Decodable {
        var cpus: Double
        var throttledSeconds: Double
    }

    var nodes: [Node]
    var shards: [Shard]
    var directory: Shard
    var banks: Banks?
    var gateways: [Gateway]?
    var cpuLimit: CPULimit?
}

extension LocalCluster {
    /// On a busy machine, a node may need longer for its response than the command waits. Then this retries.
    func status() throws -> ClusterStatus {
        var status = try statusNow()
        for _ in 0..<4 where status.nodes.contains(where: \.owesAnswer) { status = try statusNow() }
        return status
    }

    private func statusNow() throws -> ClusterStatus {
        let outcome = try run("cluster", "status", "--json")
        // 4 and 5 mean degraded and down.
        guard [0, 4, 5].contains(outcome.code) else { throw Failure("\(outcome)") }
        return try JSONDecoder().decode(ClusterStatus.self, from: Data(outcome.out.utf8))
    }

    func node(_ number: Int) throws -> ClusterStatus.Node {
        guard let node = try status().nodes.first(where: { $0.id == number }) else {
            throw Failure("there is no node \(number)")
        }
        return node
    }

    func leader(of shard: Int) throws -> Int? { try status().shards.first { $0.id == shard }?.leader }

    /// The leader of a shard. Waits for it, because a busy machine can cause an election at any moment.
    func awaitLeader(of shard: Int) throws -> Int {
        var found: Int?
        try eventually("a leader of shard \(shard)") {
            found = try leader(of: shard)
            return found != nil
        }
        return found!
    }

    func awaitLeaders() throws {
        try eventually("a leader of every shard") { try status().shards.allSatisfy { $0.leader != nil } }
    }

    /// Soon after the start of three nodes, shards may still move to their preferred leaders.
    func awaitPreferredLeaders() throws {
        try eventually("the preferred leaders lead") {
            try status().shards.allSatisfy { $0.leader == ($0.id - 1) % 3 + 1 }
        }
    }

    func shards(ledBy node: Int) throws -> [Int] { try status().shards.filter { $0.leader == node }.map(\.id) }

    /// Waits until every node runs, every shard has a leader, and every replica has applied what its leader committed.
    func awaitCaughtUp(seconds: Double = 30) throws {
        var last = ""
        do {
            try eventually("all replicas caught up", seconds: seconds) {
                let reports = try status().nodes.compactMap { try report(of: $0) }
                let replicas = reports.flatMap(\.shards).filter { !$0.replicas.isEmpty }
                guard !replicas.isEmpty else { return false }
                let groups = Dictionary(grouping: replicas, by: \.id)
                last = groups.map { "\($0): \($1.map { "\($0.role) \($0.applied)/\($0.commit)" })" }.description
                return groups.values.allSatisfy { replicas in
                    guard let leader = replicas.first(where: { $0.role == "leader" }) else { return false }
                    return replicas.count == leader.replicas.count
                        && replicas.allSatisfy { $0.applied >= leader.commit }
                }
            }
        } catch {
            throw Failure("\(error); \(last)")
        }
    }

    func report(of node: ClusterStatus.Node) throws -> NodeStatus? {
        guard node.state == "running", let page = try? HTTP.get("/status", port: node.adminPort), page.status == 200
        else { return nil }
        return try JSONDecoder().decode(NodeStatus.self, from: Data(page.body.utf8))
    }

    /// All samples of a node's `/metrics`, by name with labels.
    func metrics(of node: Int) throws -> [String: Double] {
        let page = try HTTP.get("/metrics", port: try self.node(node).adminPort)
        var samples: [String: Double] = [:]
        for line in page.body.split(separator: "\n") where !line.hasPrefix("#") {
            let parts = line.split(separator: " ")
            samples[String(parts[0])] = Double(parts[1])
        }
        return samples
    }

    /// Expects that `suanpan audit` finds nothing wrong. Returns what it prints.
    @discardableResult
    func expectValidAudit(sourceLocation: SourceLocation = #_sourceLocation) throws -> String {
        let audit = try run("audit")
        let isValid = audit.code == 0 && audit.out.hasSuffix("\nverdict: valid\n")
        #expect(isValid, "\(audit)", sourceLocation: sourceLocation)
        return audit.out
    }
}

/// Plain HTTP over a socket of its own: what a monitoring system sees.
enum HTTP {
    struct Page {
        var status: Int
        var headers: String
        var body: String
    }

    static func get(
        _ path: String, address: String = "127.0.0.1", port: UInt16, method: String = "GET"
    ) throws -> Page {
        let socket = try RawSocket(connectingTo: address, port: port)
        socket.send(Array("\(method) \(path) HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n".utf8))
        let text = String(decoding: socket.receiveAll(), as: UTF8.self)
        let parts = text.split(separator: "\r\n\r\n", maxSplits: 1).map(String.init)
        guard let head = parts.first, let status = head.split(separator: " ").dropFirst().first.flatMap({ Int($0) })
        else { throw Failure("no HTTP response from port \(port): '\(text)'") }
        return Page(status: status, headers: head, body: parts.count > 1 ? parts[1] : "")
    }
}
