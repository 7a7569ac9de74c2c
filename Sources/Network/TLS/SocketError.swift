import Glibc
import NIOCore

/// Why a program cannot listen, or cannot connect.
package struct SocketError: Error, CustomStringConvertible {
    package let description: String
    /// Whether somebody has to correct something. All other errors may go away by themselves, so a restart helps. After
    /// a power cut, the machine may get its address seconds after the node starts. The port may still belong to the
    /// previous process, which is just ending.
    package let isLasting: Bool

    /// - Parameters:
    ///   - address: the other side when connecting, and this machine when listening.
    ///   - local: the address of this machine that was to be used; `nil` = any.
    package init(_ error: any Error, address: String, port: Int, local: String?) {
        var code = (error as? IOError)?.errnoCode
        if case .connectTimeout? = error as? ChannelError { code = ETIMEDOUT }
        isLasting = code == EACCES || code == EPERM
        description =
            switch (code, local) {
            case (EADDRINUSE, _):
                "port \(port) of \(address) is in use: another process listens there "
                    + "(see `ss -ltnp 'sport = :\(port)'`); stop it or choose other ports"
            case (EADDRNOTAVAIL, let local?):
                "this machine has no address \(local): correct it in the node's files, or add it to an interface"
            case (EACCES, _), (EPERM, _):
                "not permitted to use port \(port) of \(address): "
                    + "ports below 1024 need a privilege; choose a higher one"
            case (ECONNREFUSED, _): "\(address):\(port) refuses connections: no process listens there"
            case (ETIMEDOUT, _): "\(address):\(port) does not respond"
            // NIO's own text may name the reason twice.
            case (let code?, _): "\(address):\(port): \(String(cString: strerror(code)))"
            case (nil, _): "\(address):\(port): \(error)"
            }
    }
}
