import Dispatch
import Glibc
import NIOCore
import Synchronization

/// Why the addresses of a host are not known.
package enum LookupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The resolver's error, for example "Name or service not known".
    case failed(String)
    case noAnswer

    package var description: String {
        switch self {
        case .failed(let reason): "the lookup of this name failed: \(reason)"
        case .noAnswer: "the lookup of this name takes long: check the name servers in /etc/resolv.conf"
        }
    }
}

/// Looks up the addresses of hosts, while the event loops of the callers keep running.
///
/// The system's resolver blocks its thread, for half a minute if the name server is dead, and nobody can interrupt it.
/// So each name has a thread of its own while it is looked up, and no name waits for another one. Concurrent callers
/// for the same name share its answer.
///
/// The last good answer for each name is kept. It is given if a lookup fails or takes longer than 100 ms, because a
/// host is probably still where it was. So a dead name server stops nobody who has known the address before.
///
/// Nobody waits for longer than a second at a time. An answer that comes later stays for another second. Without this,
/// those who pause at that moment would miss it, and the next lookup would take as long again.
///
///     event loop ──starts, and polls──▶ lookup ◀──answer── thread
///
/// The thread may outlive the event loop, and an event loop that has ended must get no more work. So the thread knows
/// no event loop: it leaves its answer in the lookup.
package final class HostNames: Sendable {
    package typealias Answer = Result<[SocketAddress], LookupError>

    /// The names that this machine knows: those in /etc/hosts, and those of its name servers.
    package static let system = HostNames { name in resolveWithSystem(name) }

    private final class Lookup: Sendable {
        private let began = NIODeadline.now()
        /// The last good answer before this lookup.
        private let earlier: [SocketAddress]?
        private let end = Mutex<(answer: Answer, staysUntil: NIODeadline)?>(nil)

        init(after last: Lookup?) { earlier = try? last?.answer?.get() }

        /// `nil` = wait.
        var answer: Answer? {
            let own = end.withLock { $0?.answer }
            if case .success = own { return own }
            guard let earlier, own != nil || NIODeadline.now() - began >= HostNames.shortTimeout else { return own }
            return .success(earlier)
        }

        /// Whether new callers need another lookup.
        var isOver: Bool { end.withLock { $0.map { $0.staysUntil <= .now() } ?? false } }

        func ended(_ answer: Answer) {
            let now = NIODeadline.now()
            let isLate = now - began >= HostNames.timeout
            end.withLock { $0 = (answer: answer, staysUntil: isLate ? now + HostNames.timeout : now) }
        }
    }

    private static let timeout = TimeAmount.seconds(1)
    private static let shortTimeout = TimeAmount.milliseconds(100)
    private static let firstPause = TimeAmount.milliseconds(1)
    /// After this pause, `timeout` is over.
    private static let lastPause = TimeAmount.milliseconds(512)

    private let resolve: @Sendable (String) -> Answer
    /// The last lookup of each name.
    private let lookups = Mutex<[String: Lookup]>([:])

    /// - Parameter resolve: finds the addresses of a name, at least one, with any port. It may block.
    package init(resolve: @escaping @Sendable (_ name: String) -> Answer) { self.resolve = resolve }

    /// Finds the addresses of a host. Call it on the event loop.
    ///
    /// - Parameters:
    ///   - host: a name, or an IP address, which needs no lookup.
    ///   - done: called on the event loop, after a second at the latest. If the loop ends first, it is never called.
    package func find(_ host: String, on loop: any EventLoop, done: @escaping (Answer) -> Void) {
        if let address = try? SocketAddress(ipAddress: host, port: 0) { return done(.success([address])) }
        poll(into: lookup(of: host), after: Self.firstPause, on: loop, done: done)
    }

    /// Each pause is twice as long as the one before. So the answer comes early after a short lookup, and the event
    /// loop has little to do during a long one.
    private func poll(
        into lookup: Lookup, after pause: TimeAmount, on loop: any EventLoop, done: @escaping (Answer) -> Void
    ) {
        loop.assumeIsolated().scheduleTask(in: pause) { [self] () -> Void in
            if let answer = lookup.answer { return done(answer) }
            // The lookup continues. The next caller for this name waits for the same answer.
            guard pause < Self.lastPause else { return done(.failure(.noAnswer)) }
            poll(into: lookup, after: pause * 2, on: loop, done: done)
        }
    }

    private func lookup(of name: String) -> Lookup {
        lookups.withLock { lookups in
            if let lookup = lookups[name], !lookup.isOver { return lookup }
            let lookup = Lookup(after: lookups[name])
            lookups[name] = lookup
            // A queue of its own gets a thread, however many others are blocked.
            DispatchQueue(label: "lookup").async { [self] in lookup.ended(resolve(name)) }
            return lookup
        }
    }
}

private func resolveWithSystem(_ name: String) -> HostNames.Answer {
    var hints = addrinfo()
    // Otherwise each address comes once for every kind of socket.
    hints.ai_socktype = Int32(SOCK_STREAM.rawValue)
    var first: UnsafeMutablePointer<addrinfo>?
    let code = getaddrinfo(name, nil, &hints, &first)
    guard code == 0 else {
        let reason = code == EAI_SYSTEM ? String(cString: strerror(errno)) : String(cString: gai_strerror(code))
        return .failure(.failed(reason))
    }
    defer { freeaddrinfo(first) }
    var addresses: [SocketAddress] = []
    var next = first
    while let entry = next?.pointee {
        next = entry.ai_next
        guard let address = entry.ai_addr else { continue }
        let bytes = UnsafeRawPointer(address)
        switch entry.ai_family {
        case AF_INET: addresses.append(SocketAddress(bytes.load(as: sockaddr_in.self), host: name))
        case AF_INET6: addresses.append(SocketAddress(bytes.load(as: sockaddr_in6.self), host: name))
        default: continue
        }
    }
    return addresses.isEmpty ? .failure(.failed("it has no IP address")) : .success(addresses)
}

extension SocketAddress {
    /// The IP address as text. A socket for IPv6 and IPv4 names callers with IPv4 `::ffff:192.0.2.7`; this is
    /// `192.0.2.7`.
    package var plainIPAddress: String? {
        guard let ipAddress, ipAddress.hasPrefix("::ffff:"), ipAddress.contains(".") else { return ipAddress }
        return String(ipAddress.dropFirst(7))
    }

    /// The same text for all addresses that one machine may have. With IPv6, that is usually a network of its own with
    /// 2⁶⁴ addresses. So this is `2001:db8:1:2::` for `2001:db8:1:2:3:4:5:6`.
    package var machine: String? {
        guard case .v6(let full) = self, plainIPAddress == ipAddress else { return plainIPAddress }
        var network = full.address
        withUnsafeMutableBytes(of: &network.sin6_addr) { bytes in
            for index in 8..<16 { bytes[index] = 0 }
        }
        return SocketAddress(network, host: "").ipAddress
    }
}
