import Synchronization
import Workload

/// Runs a load on its own thread. The main thread starts and kills nodes during the load. Only the main thread may
/// start nodes, because they end together with the thread that started them.
final class BackgroundLoad: Sendable {
    private let result = Mutex<Result<LoadResult, any Error>?>(nil)

    init(_ configuration: LoadConfiguration) {
        Task.detached { [self] in
            let outcome: Result<LoadResult, any Error>
            do { outcome = .success(try await LoadRunner.run(configuration)) } catch { outcome = .failure(error) }
            result.withLock { $0 = outcome }
        }
    }

    /// The result of the load; `nil` while it runs.
    var outcome: Result<LoadResult, any Error>? { result.withLock { $0 } }
}
