import DequeModule

/// Items that wait, each for an account. The accounts are served round-robin, so a long queue of one does not delay
/// another.
@usableFromInline
package struct FairQueue<Account: Hashable, Item> {
    @usableFromInline var waiting: [Account: Deque<Item>] = [:]
    /// The accounts that have waiting items.
    @usableFromInline var order = Deque<Account>()

    package init() {}

    @inlinable package var isEmpty: Bool { order.isEmpty }

    @inlinable
    package mutating func join(_ item: Item, of account: Account) {
        if waiting[account] == nil { order.append(account) }
        waiting[account, default: []].append(item)
    }

    /// The next item of the next account. The account then goes to the end of the queue.
    @inlinable
    package mutating func next() -> Item? { next { _ in true } }

    /// Like `next()`, but skips the items that nobody needs any more. They leave the queue.
    @inlinable
    package mutating func next(where isNeeded: (Item) -> Bool) -> Item? {
        while let account = order.popFirst() {
            while let item = waiting[account]!.popFirst() {
                guard isNeeded(item) else { continue }
                if waiting[account]!.isEmpty { waiting[account] = nil } else { order.append(account) }
                return item
            }
            waiting[account] = nil
        }
        return nil
    }
}
