import CSuanpanPlatform
import Glibc

/// A thread whose end another thread can wait for. It receives no signals; other threads of the process handle them.
package struct PosixThread: Sendable {
    private let id: pthread_t

    private final class Body: Sendable {
        let name: String
        let run: @Sendable () -> Void
        init(name: String, run: @escaping @Sendable () -> Void) {
            self.name = name
            self.run = run
        }
    }

    /// Starts a thread. The thread ends when `body` returns.
    package static func start(name: String, _ body: @escaping @Sendable () -> Void) -> PosixThread {
        let argument = Unmanaged.passRetained(Body(name: name, run: body)).toOpaque()
        // A new thread inherits the signal mask of its creator. So this thread blocks all signals for a moment.
        var all = sigset_t()
        var before = sigset_t()
        sigfillset(&all)
        pthread_sigmask(SIG_SETMASK, &all, &before)
        defer { pthread_sigmask(SIG_SETMASK, &before, nil) }
        var id = pthread_t()
        let result = pthread_create(
            &id, nil,
            { argument in
                let body = Unmanaged<Body>.fromOpaque(argument!).takeRetainedValue()
                suanpan_name_thread(body.name)
                body.run()
                return nil
            }, argument)
        precondition(result == 0, "no thread \(name): \(errorText(result))")
        return PosixThread(id: id)
    }

    /// Waits until the thread has ended. Call once.
    package func join() { pthread_join(id, nil) }
}
