import Dispatch
import Glibc
import Synchronization

/// Notices when a node's certificate files change. It polls, because Kubernetes replaces a link far above the files.
final class CertificateWatch: Sendable {
    private let paths: [String]
    /// What the files looked like at the last poll, and when the node last read them.
    private let stamps = Mutex<(polled: [Int], read: [Int])>(([], []))

    /// Make it before the files are read for the first time.
    init(_ files: NodeConfiguration.CertificateFiles) {
        paths = [files.authority, files.certificate, files.key, files.revoked].compactMap { $0 }
        willRead()
    }

    func willRead() {
        let now = stamp
        stamps.withLock { $0.read = now }
    }

    /// Calls `changed` once for each change, until the timer is cancelled.
    func start(changed: @escaping @Sendable () -> Void) -> any DispatchSourceTimer {
        let timer = DispatchSource.makeTimerSource()
        timer.schedule(deadline: .now(), repeating: .milliseconds(500))
        timer.setEventHandler { [self] in if poll() { changed() } }
        timer.activate()
        return timer
    }

    /// A certificate and its key change one after the other. So the files must have been at rest since the last poll.
    private func poll() -> Bool {
        let now = stamp
        return stamps.withLock { stamps in
            defer { stamps.polled = now }
            guard now == stamps.polled, now != stamps.read else { return false }
            stamps.read = now
            return true
        }
    }

    private var stamp: [Int] {
        paths.flatMap { path -> [Int] in
            var status = stat()
            guard stat(path, &status) == 0 else { return [0] }
            return [Int(status.st_ino), status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
        }
    }
}
