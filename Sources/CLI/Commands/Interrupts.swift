import Glibc
import Logging
import ServiceLifecycle
import SuanpanCommandSupport
import UnixSignals

/// Runs long work that stops gracefully on Ctrl-C, on SIGTERM, and when its terminal closes. The work learns of it from
/// `gracefulShutdown()`, `cancelWhenGracefulShutdown` or `Task.isShuttingDownGracefully`. A second Ctrl-C calls
/// `again`, which usually ends the process at once.
func interruptible<Result: Sendable>(
    _ work: @escaping @Sendable () async throws -> Result,
    again: @escaping @Sendable () -> Void = { _exit(ExitStatus.interrupted) }
) async throws -> Result {
    // 'nohup' lets the command continue without its terminal.
    let survivesTerminal = unsafeBitCast(signal(SIGHUP, SIG_IGN), to: Int.self) == unsafeBitCast(SIG_IGN, to: Int.self)
    let signals = await UnixSignalsSequence(trapping: [.sigint, .sigterm] + (survivesTerminal ? [] : [.sighup]))
    let (results, sink) = AsyncStream.makeStream(of: Result.self)
    let service = ClosureService { sink.yield(try await work()) }
    let group = ServiceGroup(
        configuration: .init(
            services: [.init(service: service, successTerminationBehavior: .gracefullyShutdownGroup)],
            logger: .init(label: "suanpan") { _ in SwiftLogNoOpLogHandler() }))
    Task {
        var isStopping = false
        for await signal in signals {
            // A terminal that closes may send its signal twice, and so does timeout(1).
            if isStopping, signal == .sigint { again() }
            isStopping = true
            await group.triggerGracefulShutdown()
        }
    }
    try await group.run()
    sink.finish()
    for await result in results { return result }
    throw CancellationError()
}

/// Like `interruptible`, for work that Ctrl-C simply cancels.
func untilInterrupted<Result: Sendable>(_ work: @escaping @Sendable () async throws -> Result) async throws -> Result {
    try await interruptible { try await cancelWhenGracefulShutdown(work) }
}
