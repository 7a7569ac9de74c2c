import Glibc
import Synchronization

/// Passes batches from one thread to another. Each batch costs one lock and at most one wake-up, whatever its size.
///
/// Every write of the log passes a mailbox. `post` and `take` are inlinable, so that they are specialised for it.
@usableFromInline
package final class Mailbox<Element: Sendable>: Sendable {
    @usableFromInline struct State {
        @usableFromInline var items: [Element] = []
        @usableFromInline var isClosed = false
        @usableFromInline var isSleeping = false
    }

    @usableFromInline let state = Mutex(State())
    /// Safe without isolation: the semaphore is initialised once, never replaced, and several threads may use it.
    @usableFromInline nonisolated(unsafe) let semaphore: UnsafeMutablePointer<sem_t>

    package init() {
        semaphore = .allocate(capacity: 1)
        semaphore.initialize(to: sem_t())
        precondition(sem_init(semaphore, 0, 0) == 0)
    }

    deinit {
        sem_destroy(semaphore)
        semaphore.deallocate()
    }

    /// Appends a batch. After `close` the batch is dropped.
    @inlinable
    package func post(_ batch: [Element]) {
        guard !batch.isEmpty else { return }
        wake {
            guard !$0.isClosed else { return false }
            if $0.items.isEmpty { $0.items = batch } else { $0.items.append(contentsOf: batch) }
            return true
        }
    }

    /// Appends one element, unless `limit` elements are already waiting. Returns whether the element was added.
    package func post(_ element: Element, limit: Int) -> Bool {
        wake {
            guard !$0.isClosed, $0.items.count < limit else { return false }
            $0.items.append(element)
            return true
        }
    }

    /// Closes the mailbox for new elements. The receiver still gets the waiting ones.
    package func close() {
        _ = wake {
            $0.isClosed = true
            return true
        }
    }

    /// Returns all waiting elements in order, and sleeps while there are none. Returns an empty batch if none came
    /// within `milliseconds`, and `nil` after the mailbox is closed and empty. Only one thread may call this.
    @inlinable
    package func take(milliseconds: Int? = nil) -> [Element]? {
        let deadline = milliseconds.map(Self.deadline)
        while true {
            var batch: [Element] = []
            let isClosed = state.withLock { state in
                swap(&batch, &state.items)
                state.isSleeping = batch.isEmpty && !state.isClosed
                return state.isClosed
            }
            if !batch.isEmpty { return batch }
            if isClosed { return nil }
            if var deadline {
                if sem_timedwait(semaphore, &deadline) != 0, errno == ETIMEDOUT { return [] }
            } else {
                sem_wait(semaphore)
            }
        }
    }

    @inlinable @discardableResult
    func wake(_ change: (inout State) -> Bool) -> Bool {
        let (changed, wake) = state.withLock { state -> (Bool, Bool) in
            guard change(&state) else { return (false, false) }
            defer { state.isSleeping = false }
            return (true, state.isSleeping)
        }
        if wake { sem_post(semaphore) }
        return changed
    }

    @usableFromInline
    static func deadline(_ milliseconds: Int) -> timespec {
        var now = timespec()
        clock_gettime(CLOCK_REALTIME, &now)
        let nanoseconds = now.tv_nsec + milliseconds % 1_000 * 1_000_000
        let seconds = now.tv_sec + milliseconds / 1_000 + nanoseconds / 1_000_000_000
        return timespec(tv_sec: seconds, tv_nsec: nanoseconds % 1_000_000_000)
    }
}
