import Dispatch
import NIOCore
import SuanpanSQL
import Synchronization

/// Runs the tasks of one caller, one step at a time, on a thread of its own. However many requests the caller opens,
/// they use one core at most, and wait behind each other instead of before those of other callers.
///
/// Requests and responses cross between the event loop and the lane in bunches, because waking the other thread for
/// each would cost more than reading it.
final class Lane: TaskExecutor {
    private struct State {
        var jobs: [UnownedJob] = []
        /// Whether the lane's thread will look at this state again.
        var isAwake = false
        var deliveries: [@Sendable () -> Void] = []
        /// The tasks that have not ended.
        var open = 0
        /// Whether the event loop is starting a task, and whether its timer will wake the lane.
        var isStarting = false
        var hasTimer = false
    }

    /// With so many open requests, a further one waits for others: a little for each of them, and up to a limit.
    private static let busy = (
        requests: 8, waitOfEach: TimeAmount.microseconds(50), longestWait: TimeAmount.milliseconds(3)
    )

    private let queue = DispatchQueue(label: "caller")
    private let state = Mutex(State())
    private let tenant: UInt64
    private let loop: any EventLoop

    /// - Parameter tenant: under this number, its tasks take turns at the stores.
    init(tenant: UInt64, loop: any EventLoop) {
        self.tenant = tenant
        self.loop = loop
    }

    /// - Parameter work: returns what the event loop is to do with its result.
    func start(_ work: @escaping @Sendable () async -> @Sendable () -> Void) -> Task<Void, Never> {
        state.withLock { $0.isStarting = true }
        let task = Tenant.$current.withValue(tenant) {
            Task(executorPreference: self) {
                let delivery = await work()
                self.add {
                    $0.deliveries.append(delivery)
                    $0.open -= 1
                }
            }
        }
        let others = state.withLock { state -> Int? in
            defer { state.open += 1 }
            state.isStarting = false
            return state.isAwake || exchange(&state.hasTimer, with: true) ? nil : state.open
        }
        guard let others else { return task }
        let wake: @Sendable () -> Void = { self.add { $0.hasTimer = false } }
        // The event loop first reads all sockets that are ready.
        if others < Self.busy.requests {
            loop.execute(wake)
        } else {
            loop.scheduleTask(in: min(Self.busy.waitOfEach * others, Self.busy.longestWait), wake)
        }
        return task
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        add { $0.jobs.append(job) }
    }

    private func add(_ change: (inout State) -> Void) {
        let needsWaking = state.withLock { state in
            change(&state)
            // `start` sees to it.
            if state.isStarting || state.jobs.isEmpty && state.deliveries.isEmpty { return false }
            return !exchange(&state.isAwake, with: true)
        }
        if needsWaking { queue.async(execute: run) }
    }

    @Sendable private func run() {
        while let jobs = takeJobs() {
            var deliveredAt = NIODeadline.now()
            for job in jobs {
                job.runSynchronously(on: asUnownedTaskExecutor())
                guard deliveredAt + .milliseconds(1) < .now() else { continue }
                deliver()
                deliveredAt = .now()
            }
            deliver()
        }
    }

    private func takeJobs() -> [UnownedJob]? {
        state.withLock { state in
            state.isAwake = !state.jobs.isEmpty || !state.deliveries.isEmpty
            return state.isAwake ? exchange(&state.jobs, with: []) : nil
        }
    }

    private func deliver() {
        let deliveries = state.withLock { exchange(&$0.deliveries, with: []) }
        if !deliveries.isEmpty { loop.execute { for delivery in deliveries { delivery() } } }
    }
}
