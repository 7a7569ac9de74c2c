import Synchronization

/// Lets the requests that arrive during a commit share the next one. A lone request begins at once.
///
/// The first request of a group does the work of all in its own task. So the work stays in its caller's lane.
final class GroupCommit<Key: Hashable & Sendable, Item: Sendable, Reply: Sendable>: Sendable {
    private struct Waiter {
        let items: [Item]
        let continuation: CheckedContinuation<Turn, Never>
    }

    private enum Turn {
        case lead
        case done([Reply])
    }

    /// A key is here while one of its groups commits.
    private let waiting = Mutex<[Key: [Waiter]]>([:])

    /// Returns one reply for each item. Calls with the same key must have closures that do the same.
    ///
    /// - Parameters:
    ///   - commit: gets the items of a group. It runs for one group of a key at a time.
    ///   - finish: returns one reply for each item of the group. Meanwhile the next group commits.
    func run<Committed>(
        _ items: [Item], under key: Key, commit: ([Item]) async -> Committed, finish: (Committed) async -> [Reply]
    ) async -> [Reply] {
        let turn = await withCheckedContinuation { continuation in
            let isAlone = waiting.withLock { waiting in
                if waiting[key]?.append(Waiter(items: items, continuation: continuation)) != nil { return false }
                waiting[key] = []
                return true
            }
            if isAlone { continuation.resume(returning: .lead) }
        }
        switch turn {
        case .done(let replies): return replies
        case .lead:
            // The other requests of its bunch get here first.
            await Task.yield()
            let followers = waiting.withLock { $0.updateValue([], forKey: key) ?? [] }
            let committed = await commit(followers.reduce(into: items) { $0 += $1.items })
            startNextGroup(of: key)
            var replies = await finish(committed)
            var start = items.count
            for follower in followers {
                follower.continuation.resume(returning: .done(Array(replies[start..<start + follower.items.count])))
                start += follower.items.count
            }
            replies.removeLast(start - items.count)
            return replies
        }
    }

    private func startNextGroup(of key: Key) {
        let leader = waiting.withLock { waiting -> Waiter? in
            if waiting[key]?.isEmpty == false { return waiting[key]?.removeFirst() }
            waiting[key] = nil
            return nil
        }
        leader?.continuation.resume(returning: .lead)
    }
}
