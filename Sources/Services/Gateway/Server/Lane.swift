import Dispatch
import SuanpanSQL

/// Runs the tasks of one caller, one step at a time, on a thread of its own. However many requests the caller opens,
/// they use one core at most, and wait behind each other instead of before those of other callers.
final class Lane: TaskExecutor {
    private let queue = DispatchQueue(label: "caller")
    private let tenant: UInt64

    /// - Parameter tenant: under this number, its tasks take turns at the stores.
    init(tenant: UInt64) { self.tenant = tenant }

    func start(_ work: @escaping @Sendable () async -> Void) -> Task<Void, Never> {
        Tenant.$current.withValue(tenant) { Task(executorPreference: self, operation: work) }
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        queue.async { job.runSynchronously(on: self.asUnownedTaskExecutor()) }
    }
}
