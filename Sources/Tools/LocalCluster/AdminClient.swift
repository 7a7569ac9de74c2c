import Glibc

/// Sends one GET request to a node's admin port. Waits for the answer, but only for a limited time and a limited number
/// of bytes.
package enum AdminClient {
    private static let maximumReplyBytes = 8 << 20

    /// Returns the status code and the body; `nil` if no complete answer arrives in time.
    package static func get(_ path: String, port: UInt16, timeoutMilliseconds: Int) -> (status: Int, body: String)? {
        let descriptor = socket(AF_INET, Int32(SOCK_STREAM.rawValue) | Int32(SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        var limit = timeval(tv_sec: timeoutMilliseconds / 1_000, tv_usec: timeoutMilliseconds % 1_000 * 1_000)
        let size = socklen_t(MemoryLayout<timeval>.size)
        setsockopt(descriptor, SOL_SOCKET, SO_RCVTIMEO, &limit, size)
        setsockopt(descriptor, SOL_SOCKET, SO_SNDTIMEO, &limit, size)
        guard withSocketAddress("127.0.0.1", port, { connect(descriptor, $0, $1) }) == 0 else { return nil }
        var request = "GET \(path) HTTP/1.1\r\nHost: 127.0.0.1:\(port)\r\nConnection: close\r\n\r\n"
        let sent = request.withUTF8 { send(descriptor, $0.baseAddress!, $0.count, Int32(MSG_NOSIGNAL)) }
        guard sent > 0 else { return nil }
        let end = Deadline.now() + UInt64(timeoutMilliseconds) * 1_000_000
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 64 << 10)
        while bytes.count < maximumReplyBytes, Deadline.now() < end {
            let count = recv(descriptor, &buffer, buffer.count, 0)
            if count < 0 && errno == EINTR { continue }
            guard count > 0 else { return nil }
            bytes += buffer[..<count]
            if let reply = parse(bytes) { return reply }
        }
        return nil
    }

    /// Returns `nil` until the whole header has arrived, and as many bytes after it as the header announces.
    private static func parse(_ bytes: [UInt8]) -> (status: Int, body: String)? {
        guard let end = bytes.firstRange(of: Array("\r\n\r\n".utf8)) else { return nil }
        let lines = String(decoding: bytes[..<end.lowerBound], as: UTF8.self).split(separator: "\r\n")
        let name = "content-length:"
        guard let words = lines.first?.split(separator: " "), words.count >= 2, words[0].hasPrefix("HTTP/1."),
            let status = Int(words[1]), let field = lines.first(where: { $0.lowercased().hasPrefix(name) }),
            let length = Int(field.dropFirst(name.count).drop(while: { $0 == " " })),
            (0...maximumReplyBytes).contains(length), bytes.count >= end.upperBound + length
        else { return nil }
        return (status, String(decoding: bytes[end.upperBound...], as: UTF8.self))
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
