import CSuanpanPlatform
import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanCommandSupport
import Synchronization

package enum LoadRunner {
    /// Runs a load on an event loop of its own, until every sent payment has a result. If the task is cancelled, the
    /// load ends without waiting: the payments in flight are unknown, and the result is valid.
    ///
    /// - Throws: `Failure` if the load cannot run. If the load runs but finds problems, the result contains them.
    package static func run(_ configuration: LoadConfiguration) async throws -> LoadResult {
        try check(configuration)
        Standstills.watch()
        suanpan_keep_large_allocations()
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        defer { group.shutdownGracefully { _ in } }
        let isCancelled = Atomic(false)
        var cancellable = configuration
        cancellable.stops = { configuration.stops() + (isCancelled.load(ordering: .relaxed) ? 2 : 0) }
        let intervals = AsyncStream.makeStream(of: LoadInterval.self)
        cancellable.interval = { interval in
            configuration.interval(interval)
            intervals.continuation.yield(interval)
        }
        async let _ = reportSeconds(of: intervals.stream, configuration)
        return try await withTaskCancellationHandler {
            try await run(cancellable, on: group.next())
        } onCancel: {
            isCancelled.store(true, ordering: .relaxed)
        }
    }

    private static func reportSeconds(of intervals: AsyncStream<LoadInterval>, _ load: LoadConfiguration) async {
        var parts: [LoadInterval] = []
        for await interval in intervals {
            parts.append(interval)
            guard Double(parts.count) * load.intervalSeconds >= 1 else { continue }
            load.second(LoadInterval(joining: parts, number: interval.number))
            parts = []
        }
        if let last = parts.last { load.second(LoadInterval(joining: parts, number: last.number)) }
    }

    private static func run(_ configuration: LoadConfiguration, on loop: any EventLoop) async throws -> LoadResult {
        let journal = try configuration.journalPath.map { try LineFile(path: $0) }
        let series = try configuration.seriesPath.map { try LineFile(path: $0) }
        series?.append(LoadInterval.csvHeader)
        let finished = loop.makePromise(of: LoadResult.self)
        let kept = journal == nil ? nil : configuration.journalKept.map { KeptJournal(payments: $0) }
        // Sharing the kept journal is safe: only the event loop uses it until the load is over.
        nonisolated(unsafe) let shared = kept
        loop.execute {
            do {
                let engine = try LoadEngine(
                    configuration: configuration, loop: loop, journal: journal, series: series, kept: shared,
                    finished: finished)
                // The driver refers to the engine only weakly. This reference keeps it alive until the load is over.
                let keep = NIOLoopBound(engine, eventLoop: loop)
                finished.futureResult.whenComplete { _ in _ = keep.value.phase }
                engine.begin()
            } catch {
                finished.fail(error)
            }
        }
        let result: LoadResult
        do {
            result = try await finished.futureResult.get()
        } catch {
            try? journal?.finish()
            try? series?.finish()
            throw error
        }
        if let journal { kept?.write(to: journal, slots: configuration.topology.slots) }
        try journal?.finish()
        try series?.finish()
        return result
    }

    private static func check(_ configuration: LoadConfiguration) throws(Failure) {
        guard !configuration.identities.isEmpty else { throw .noIdentity }
        guard (1...Limits.maximumRecords).contains(configuration.batch) else {
            throw Failure(.experiment, "a batch has 1 to \(Limits.maximumRecords) records")
        }
        let nodes = configuration.topology.nodes.count
        guard configuration.connections ?? nodes >= nodes else {
            throw Failure(.experiment, "\(nodes) nodes need \(nodes) connections at least: any of them may lead")
        }
        guard configuration.paymentsInFlight >= 1, configuration.maximumPending >= 1, configuration.timeoutSeconds > 0,
            configuration.requestsPerConnection ?? 1 >= 1, configuration.requestsPerShard ?? 1 >= 1
        else { throw Failure(.experiment, "window, pending, requests in flight and timeout must be positive") }
        guard configuration.warmUpSeconds >= 0, configuration.warmUpSeconds < configuration.plan.totalSeconds,
            configuration.intervalSeconds > 0
        else { throw Failure(.experiment, "the warm-up must be shorter than the load") }
    }
}

extension Failure {
    static let noIdentity = Failure(
        .certificate, "no certificate of an instructing participant: the load needs one for each simulated institution")
}
