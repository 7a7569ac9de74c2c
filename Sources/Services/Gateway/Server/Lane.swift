import Dispatch
import NIOCore
import SuanpanSQL
import Synchronization

/// Runs the tasks of one caller, one step at a time, on a thread of its own. However many requests the caller opens,
/// they use one core at most, and wait behind each other instead of before those of other callers.
///
/// Requests and responses cross between the event loop and the lane in bunches, because waking the other thread for
/// each would cost more than reading it. The payments of a bunch also share a commit and a submit.
final class Lane: TaskExecutor {
    private struct State {
        var jobs: [UnownedJob] = []
        /// Whether the lane's thread will look at this state again.
        var isAwake = false
        var deliveries: [@Sendable () -> Void] = []
        /// The tasks that have not ended.
        var open = 0
        /// Whether the event loop is making a task.
        var isStarting = false
        /// The first steps of the next bunch.
        var bunch: [UnownedJob] = []
        /// How many bunches have been released.
        var released: Int = 0
    }

    /// With so many open requests, a bunch waits for more: a little for each open one, and up to a limit.
    /// A full bunch does not wait, because further requests would save little.
    private static let busyRequests = 8
    private static let waitOfEach = TimeAmount.microseconds(200)
    private static let longestWait = TimeAmount.milliseconds(12)
    private static let fullBunch: Int = 24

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
        let (others, place, number) = state.withLock { state in
            state.isStarting = true
            state.open += 1
            return (state.open - 1, state.bunch.count + 1, state.released)
        }
        let task = Tenant.$current.withValue(tenant) {
            Task(executorPreference: self) {
                let delivery = await work()
                self.add {
                    $0.deliveries.append(delivery)
                    $0.open -= 1
                }
            }
        }
        state.withLock { $0.isStarting = false }
        guard place == 1 || place == Self.fullBunch else { return task }
        let release: @Sendable () -> Void = {
            self.add { state in
                guard state.released == number else { return }
                state.released += 1
                let bunch = exchange(&state.bunch, with: [])
                state.jobs += bunch
            }
        }
        // The event loop first reads all sockets that are ready.
        if others < Self.busyRequests || place == Self.fullBunch {
            loop.execute(release)
        } else {
            loop.scheduleTask(in: min(Self.waitOfEach * others, Self.longestWait), release)
        }
        return task
    }

    func enqueue(_ job: consuming ExecutorJob) {
        let job = UnownedJob(job)
        let isInLoop = loop.inEventLoop
        add { if isInLoop, $0.isStarting { $0.bunch.append(job) } else { $0.jobs.append(job) } }
    }

    private func add(_ change: (inout State) -> Void) {
        let needsWaking = state.withLock { state in
            change(&state)
            return !(state.jobs.isEmpty && state.deliveries.isEmpty) && !exchange(&state.isAwake, with: true)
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
