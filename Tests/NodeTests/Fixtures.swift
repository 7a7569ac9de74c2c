import Glibc
import Synchronization

/// Collects values from other threads and waits for a number of them.
final class Collector<Value: Sendable>: Sendable {
    private let values = Mutex<[Value]>([])

    func add(_ value: Value) { values.withLock { $0.append(value) } }

    var all: [Value] { values.withLock { $0 } }

    /// Everything collected, once there are `count` or after 300,000 polls, which take five minutes or more.
    func wait(for count: Int) -> [Value] { wait { $0.count >= count } }

    func wait(until done: ([Value]) -> Bool) -> [Value] {
        for _ in 0..<300_000 {
            let now = all
            if done(now) { return now }
            usleep(1_000)
        }
        return all
    }
}
