import Glibc
import Synchronization

/// Counts how often the user has pressed Ctrl-C. SIGTERM counts in the same way, and so does a terminal that closes.
/// After the first time a command stops gracefully, and after the second time it stops at once.
package enum Interrupts {
    private static let counter = Atomic<Int>(0)

    /// From now on SIGINT, SIGTERM and SIGHUP are only counted, and no longer end the process. Call once, before the
    /// command begins to wait.
    package static func install() {
        // Use the counter once now, so that Swift does not create it inside a signal handler.
        _ = count
        var all = sigset_t()
        sigemptyset(&all)
        for number in [SIGINT, SIGTERM] {
            signal(number) { _ in Interrupts.counter.add(1, ordering: .relaxed) }
            sigaddset(&all, number)
        }
        // 'nohup' lets the command continue without its terminal.
        if unsafeBitCast(signal(SIGHUP, SIG_IGN), to: Int.self) != unsafeBitCast(SIG_IGN, to: Int.self) {
            signal(SIGHUP) { _ in
                Interrupts.counter.add(1, ordering: .relaxed)
                // A terminal that closes may send it twice.
                signal(SIGHUP, SIG_IGN)
            }
            sigaddset(&all, SIGHUP)
        }
        // A process inherits blocked signals from its parent process. So make sure that these are not blocked.
        pthread_sigmask(SIG_UNBLOCK, &all, nil)
    }

    package static var count: Int { counter.load(ordering: .relaxed) }
}
