import Glibc
import NIOCore
import NIOPosix
import SuanpanTLS
import Synchronization
import Testing

/// Knows the addresses that a test gives it. A name without addresses fails. An unknown one hangs, as with a dead name
/// server.
private final class NameTable: Sendable {
    private struct State {
        var addresses: [String: [String]] = [:]
        var resolved: [String] = []
    }
    private let state = Mutex(State())

    func set(_ name: String, _ addresses: String...) { state.withLock { $0.addresses[name] = addresses } }

    func forget(_ name: String) { state.withLock { $0.addresses[name] = nil } }

    /// How often a name was looked up.
    func count(_ name: String) -> Int { state.withLock { state in state.resolved.count { $0 == name } } }

    func resolve(_ name: String) -> HostNames.Answer {
        state.withLock { $0.resolved.append(name) }
        while true {
            if let known = state.withLock({ $0.addresses[name] }) {
                if known.isEmpty { return .failure(.failed("Name or service not known")) }
                return .success(known.compactMap { try? SocketAddress(ipAddress: $0, port: 0) })
            }
            usleep(1_000)
        }
    }
}

/// Serialised: real ports.
@Suite(.serialized)
struct HostNameTests {
    private func onLoop(_ body: (any EventLoop) throws -> Void) throws {
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        defer { try? group.syncShutdownGracefully() }
        try body(group.next())
    }

    /// Listens until the loop ends.
    private func listen(_ address: String, _ port: Int = 0, on loop: any EventLoop) throws -> Int {
        let channel = try ServerBootstrap(group: loop).bind(host: address, port: port).wait()
        return try #require(channel.localAddress?.port)
    }

    /// Connects once. Returns the address that was reached, or the error.
    private static func connect(
        to host: String, _ port: Int, from local: String? = nil, _ names: HostNames, on loop: any EventLoop
    ) -> EventLoopFuture<String> {
        let reached = loop.makePromise(of: String.self)
        loop.execute {
            let bootstrap = ClientBootstrap(group: loop)
            bootstrap.connect(toHost: host, port: port, from: local, names: names, on: loop) { result in
                switch result {
                case .success(let channel):
                    reached.succeed(channel.remoteAddress?.ipAddress ?? "?")
                    channel.close(promise: nil)
                case .failure(let error): reached.succeed("\(error)")
                }
            }
        }
        return reached.futureResult
    }

    @Test func aNameIsLookedUpForEachConnection() throws {
        try onLoop { loop in
            let port = try listen("127.77.3.1", on: loop)
            _ = try listen("127.77.3.2", port, on: loop)
            let table = NameTable()
            let names = HostNames { table.resolve($0) }
            table.set("node", "127.77.3.1")
            #expect(try Self.connect(to: "node", port, names, on: loop).wait() == "127.77.3.1")
            table.set("node", "127.77.3.2")
            #expect(try Self.connect(to: "node", port, names, on: loop).wait() == "127.77.3.2")
            // All addresses are tried.
            table.set("node", "127.77.3.9", "127.77.3.8", "127.77.3.1")
            #expect(try Self.connect(to: "node", port, names, on: loop).wait() == "127.77.3.1")
            table.set("node", "127.77.3.9", "127.77.3.8")
            let refused = try Self.connect(to: "node", port, names, on: loop).wait()
            #expect(refused.hasPrefix("node (127.77.3.8, 127.77.3.9):\(port) refuses connections"), "\(refused)")
        }
    }

    @Test func theLastGoodAddressServesWhileLookupsFailOrHang() throws {
        try onLoop { loop in
            let port = try listen("127.77.3.1", on: loop)
            _ = try listen("127.77.3.2", port, on: loop)
            let table = NameTable()
            let names = HostNames { table.resolve($0) }
            func reached() throws -> String { try Self.connect(to: "node", port, names, on: loop).wait() }
            table.set("node", "127.77.3.1")
            #expect(try reached() == "127.77.3.1")
            table.set("node")
            for _ in 1...2 { #expect(try reached() == "127.77.3.1") }
            table.forget("node")
            for _ in 1...2 { #expect(try reached() == "127.77.3.1") }
            table.set("node", "127.77.3.2")
            #expect(try (1...100).contains { _ in try reached() == "127.77.3.2" })
        }
    }

    @Test func theErrorIsThatOfTheBestAddress() throws {
        try onLoop { loop in
            let port = try listen("127.77.3.1", on: loop)
            let table = NameTable()
            let names = HostNames { table.resolve($0) }
            // Nobody connects to the second one, which is a multicast address.
            table.set("node", "127.77.3.9", "224.0.0.1")
            let refused = try Self.connect(to: "node", port, names, on: loop).wait()
            #expect(refused.hasPrefix("node (127.77.3.9, 224.0.0.1):\(port) refuses connections"), "\(refused)")
            // From an IPv4 address, the first one cannot be reached at all.
            table.set("node", "::1", "127.77.3.9")
            let fromIPv4 = try Self.connect(to: "node", port, from: "127.77.3.2", names, on: loop).wait()
            #expect(fromIPv4.hasPrefix("node (127.77.3.9):\(port) refuses connections"), "\(fromIPv4)")
        }
    }

    @Test func theErrorHasTheWordsOfTheResolver() throws {
        try onLoop { loop in
            let names = HostNames { _ in .failure(.failed("Name or service not known")) }
            let failed = try Self.connect(to: "node", 7_400, names, on: loop).wait()
            #expect(failed == "node:7400: the lookup of this name failed: Name or service not known")
        }
    }

    @Test func theNamesOfThisMachine() throws {
        try onLoop { loop in
            let port = try listen("127.0.0.1", on: loop)
            #expect(try Self.connect(to: "localhost", port, .system, on: loop).wait() == "127.0.0.1")
            // Nobody has such a name (RFC 6761). A dead name server does not answer at all.
            let unknown = try Self.connect(to: "node.invalid", port, .system, on: loop).wait()
            #expect(unknown.hasPrefix("node.invalid:\(port): the lookup of this name "), "\(unknown)")
        }
    }

    @Test func aNameThatHangsDelaysNoOtherOne() throws {
        try onLoop { loop in
            let port = try listen("127.77.3.1", on: loop)
            let table = NameTable()
            let names = HostNames { table.resolve($0) }
            table.set("node", "127.77.3.1")
            let hanging = (1...3).map { _ in Self.connect(to: "dead", port, names, on: loop) }
            #expect(try Self.connect(to: "node", port, names, on: loop).wait() == "127.77.3.1")
            for one in hanging { #expect(try one.wait() == "dead:\(port): \(LookupError.noAnswer)") }
            #expect(table.count("dead") == 1, "one thread for a name, whoever asks")
            // A late answer also serves callers that come a moment after it.
            table.set("dead", "127.77.3.1")
            for _ in 1...3 { #expect(try Self.connect(to: "dead", port, names, on: loop).wait() == "127.77.3.1") }
            #expect(table.count("dead") == 1)
        }
    }

    @Test func anEventLoopThatHasEndedGetsNoAnswer() async {
        await #expect(processExitsWith: .success) {
            // With this setting, work for such a loop ends the process. Without it, NIO only prints an error.
            setenv("SWIFTNIO_STRICT", "true", 1)
            try HostNameTests.endDuringALookup()
        }
    }

    private static func endDuringALookup() throws {
        let table = NameTable()
        let names = HostNames { table.resolve($0) }
        let first = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let loop = first.next()
        loop.execute {
            ClientBootstrap(group: loop).connect(toHost: "slow", port: 1, names: names, on: loop) { _ in }
        }
        while table.count("slow") == 0 { usleep(1_000) }
        try first.syncShutdownGracefully()
        table.set("slow", "127.77.3.1")
        // When this has an answer, the first lookup has ended.
        let second = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        _ = try connect(to: "slow", 1, names, on: second.next()).wait()
        try second.syncShutdownGracefully()
    }

    @Test func callersWithIPv4OnASocketForBoth() throws {
        #expect(try SocketAddress(ipAddress: "::ffff:192.0.2.7", port: 1).plainIPAddress == "192.0.2.7")
        for address in ["192.0.2.7", "2001:db8::7"] {
            #expect(try SocketAddress(ipAddress: address, port: 1).plainIPAddress == address)
        }
    }

    @Test(arguments: [
        ("2001:db8:1:2:3:4:5:6", "2001:db8:1:2::"), ("2001:db8:1:2::1", "2001:db8:1:2::"),
        ("2001:db8:1:3::1", "2001:db8:1:3::"), ("192.0.2.7", "192.0.2.7"), ("::ffff:192.0.2.7", "192.0.2.7"),
    ])
    func aMachineHasANetworkOfIPv6Addresses(address: String, machine: String) throws {
        #expect(try SocketAddress(ipAddress: address, port: 1).machine == machine)
    }
}
