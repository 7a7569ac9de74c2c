import Glibc

/// Prevents two clusters on this machine from taking the same ports. Every command that gives a cluster ports holds
/// this lock meanwhile. If the command also starts the nodes, it holds the lock until they listen.
package final class PortLock {
    package static let path = "/tmp/suanpan-ports.lock"
    private let descriptor: Int32

    /// Waits until the lock is free. After a second, says what it waits for. If the file cannot be used, or the wait
    /// takes too long, the command continues without the lock. In the worst case a cluster then finds its ports in use
    /// and reports this.
    package init(_ launcher: Launcher) throws(LaunchError) {
        // Do not follow links, because everybody can write to /tmp. Open the file only for reading, so that a file of
        // another user works too.
        descriptor = open(Self.path, O_RDONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0o666)
        guard descriptor >= 0 else { return }
        let deadline = Deadline(seconds: 60)
        let silence = Deadline(seconds: 1)
        var isSilent = true
        while flock(descriptor, LOCK_EX | LOCK_NB) != 0, !deadline.hasPassed {
            if launcher.shouldStop() { throw .interrupted }
            if isSilent, silence.hasPassed {
                isSilent = false
                launcher.progress(
                    "waiting until another cluster on this machine has its ports, but at most \(deadline.seconds) s")
            }
            Deadline.pause(milliseconds: 20)
        }
    }

    package func release() {
        if descriptor >= 0 { flock(descriptor, LOCK_UN) }
    }

    deinit { if descriptor >= 0 { close(descriptor) } }
}
