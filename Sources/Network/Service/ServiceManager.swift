import Glibc

/// systemd, if it runs this process in a unit with `Type=notify`.
package enum ServiceManager {
    /// Reports that the process has started, so that `systemctl start` succeeds. A process that ends before this call
    /// makes that command fail. Does nothing without systemd, and is harmless to repeat.
    ///
    /// The protocol is one datagram, as sd_notify(3) describes. So the program needs no libsystemd.
    package static func notifyReady() {
        guard let name = getenv("NOTIFY_SOCKET") else { return }
        var address = sockaddr_un()
        var path = Array(String(cString: name).utf8)
        guard !path.isEmpty, path.count <= MemoryLayout.size(ofValue: address.sun_path) else { return }
        // An @ stands for the zero byte with which the name of an abstract socket begins.
        if path[0] == UInt8(ascii: "@") { path[0] = 0 }
        address.sun_family = sa_family_t(AF_UNIX)
        withUnsafeMutableBytes(of: &address.sun_path) { $0.copyBytes(from: path) }
        let length = socklen_t(MemoryLayout<sa_family_t>.size + path.count)
        let descriptor = socket(AF_UNIX, Int32(SOCK_DGRAM.rawValue | SOCK_CLOEXEC.rawValue), 0)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        let message = "READY=1"
        withUnsafeBytes(of: address) { bytes in
            let target = bytes.assumingMemoryBound(to: sockaddr.self).baseAddress
            while sendto(descriptor, message, message.utf8.count, 0, target, length) < 0, errno == EINTR {}
        }
    }
}
