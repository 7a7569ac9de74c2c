import Glibc
import SuanpanCommandSupport
import SuanpanConfiguration
import Synchronization

/// Tests ports.
package enum PortProbe {
    /// Tests whether this process can listen on an IP address and port now. Returns 0, or the `errno` that says why
    /// not. A name, like `0.0.0.0`, stands for all addresses of both families.
    package static func blocker(_ address: String, _ port: UInt16) -> Int32 {
        guard address == "0.0.0.0" || !TopologyFile.isNumericAddress(address) else { return bindError(address, port) }
        return bindError("::", port) == EADDRINUSE ? EADDRINUSE : bindError("0.0.0.0", port)
    }

    private static func bindError(_ address: String, _ port: UInt16) -> Int32 {
        var hints = addrinfo()
        hints.ai_flags = AI_NUMERICHOST
        var found: UnsafeMutablePointer<addrinfo>?
        getaddrinfo(address, "\(port)", &hints, &found)
        guard let target = found?.pointee else { return EADDRNOTAVAIL }
        defer { freeaddrinfo(found) }
        let descriptor = socket(target.ai_family, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return errno }
        defer { close(descriptor) }
        var yes: Int32 = 1
        // The nodes set this option too. With it, a port is free although its last connection is still in TIME_WAIT.
        setsockopt(descriptor, SOL_SOCKET, SO_REUSEADDR, &yes, socklen_t(MemoryLayout<Int32>.size))
        // `bind` fails if another socket listens there. Do not call `listen`: a node that starts at the same moment
        // would find its port in use, and end.
        return bind(descriptor, target.ai_addr, target.ai_addrlen) == 0 ? 0 : errno
    }
}

extension Listener {
    package var isTaken: Bool { PortProbe.blocker(address, port) == EADDRINUSE }
}

/// Keeps two new clusters from choosing the same ports. It holds a name in the abstract namespace of Unix sockets for
/// each of its ports. So nobody waits for a lock, and the reservation ends with the process.
package final class PortReservation: Sendable {
    private let sockets = Mutex<[Int32]>([])

    package init() {}

    deinit { release() }

    /// Returns the first base, from 7400 on, whose whole block of ports is free on every address that the nodes will
    /// use, and belongs to no other cluster that this machine knows.
    func reserveBlock(nodes: Int, gateways: Int) throws(Failure) -> UInt16 {
        let known = KnownClusters.ports
        let step = PortBlock(base: PortBlock.firstBase, nodes: nodes).length
        for base in stride(from: Int(PortBlock.firstBase), to: 32_000, by: step) {
            let block = PortBlock(base: UInt16(base), nodes: nodes)
            // Binding to 0.0.0.0 fails if any address of this machine uses the port. So one test for each port covers
            // all addresses.
            let ports =
                (0..<nodes).flatMap { [block.port($0), block.adminPort($0)] }
                + block.gateways(gateways).flatMap { [$0.port, $0.admin] }
            let isFree = ports.allSatisfy {
                !known.contains($0) && reserve($0) && PortProbe.blocker("0.0.0.0", $0) == 0
            }
            // Another command may have finished its cluster meanwhile, and ended.
            if isFree, KnownClusters.ports.isDisjoint(with: ports) { return UInt16(base) }
            release()
        }
        throw Failure(
            .portInUse,
            "no block of \(step) ports is free from \(PortBlock.firstBase) to 32000: 'suanpan cluster list' shows the "
                + "clusters that have them, and 'suanpan cluster purge --dir DIR' removes one")
    }

    /// The first free port from `first` on, for a node that is added. Multiples of ten are left to gateways.
    package func reservePort(from first: UInt16, besides taken: Set<UInt16>) throws(Failure) -> UInt16 {
        let known = KnownClusters.ports.union(taken)
        let free = (first ... .max).first {
            $0 % 10 != 0 && !known.contains($0) && reserve($0) && PortProbe.blocker("0.0.0.0", $0) == 0
        }
        guard let free else {
            throw Failure(.portInUse, "no port is free from \(first) on: 'ss -ltn' shows who has them")
        }
        return free
    }

    private func reserve(_ port: UInt16) -> Bool {
        let descriptor = socket(AF_UNIX, Int32(SOCK_STREAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        sockets.withLock { $0.append(descriptor) }
        return withAbstractAddress("suanpan-port-\(port)") { bind(descriptor, $0, $1) } == 0
    }

    private func release() {
        sockets.withLock { sockets in
            for descriptor in sockets { close(descriptor) }
            sockets = []
        }
    }
}

/// Passes a name in the abstract namespace of Unix sockets to `bind` or `connect`.
package func withAbstractAddress(_ name: String, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32) -> Int32 {
    let address = withUnsafeBytes(of: sa_family_t(AF_UNIX)) { Array($0) } + [0] + name.utf8
    return address.withUnsafeBytes {
        body($0.baseAddress!.assumingMemoryBound(to: sockaddr.self), socklen_t($0.count))
    }
}
