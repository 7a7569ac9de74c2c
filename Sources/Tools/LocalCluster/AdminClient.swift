import Glibc
import HTTP
import NIOCore
import NIOHTTP1

/// `HTTPClient.get` for callers that block.
package enum AdminClient {
    /// Returns the status code and the body; `nil` if no complete response arrives in time.
    package static func get(_ path: String, port: UInt16, timeoutMilliseconds: Int) -> (status: Int, body: String)? {
        let response = try? HTTPClient.response(to: path, port: port, timeout: .milliseconds(timeoutMilliseconds))
            .wait()
        return response.map { (Int($0.status.code), $0.text) }
    }
}

/// Passes an IPv4 address and port to `connect` or `bind`.
func withSocketAddress(
    _ text: String, _ port: UInt16, _ body: (UnsafePointer<sockaddr>, socklen_t) -> Int32
) -> Int32 {
    var address = sockaddr_in()
    address.sin_family = sa_family_t(AF_INET)
    address.sin_port = port.bigEndian
    inet_pton(AF_INET, text, &address.sin_addr)
    return withUnsafePointer(to: &address) { pointer in
        pointer.withMemoryRebound(to: sockaddr.self, capacity: 1) {
            body($0, socklen_t(MemoryLayout<sockaddr_in>.size))
        }
    }
}
