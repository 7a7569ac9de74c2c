/// For whom a node counts a client's use of shared limits: see `Authority.account`. The accounts of a node are numbered
/// from 0 on, so that a request needs no hash table.
struct Account: Hashable {
    let number: Int

    /// All operators together.
    static let operators = Account(number: 0)
}

/// A limit that accounts share. Nobody gets more than stays free. So one account gets half of the limit, and the next
/// one half of the rest.
///
/// This suits work that ends by itself: an account that came first gets no more until the others have caught up. For
/// what a client may keep as long as it likes, see `ClientLimits`.
struct Shares {
    let limit: Int
    /// By the number of the account.
    private var held: [Int] = []
    /// What all accounts hold. No account is charged with more than half of the limit: some work is known only after it
    /// was accepted, and such an excess must not take the room of others.
    private(set) var used = 0

    init(limit: Int) { self.limit = limit }

    subscript(account: Account) -> Int { account.number < held.count ? held[account.number] : 0 }

    func hasRoom(for count: Int, of account: Account) -> Bool { self[account] + count <= limit - used - count }

    /// - Parameter count: negative to give room back.
    mutating func add(_ count: Int, to account: Account) {
        if account.number >= held.count { held += repeatElement(0, count: account.number + 1 - held.count) }
        let before = held[account.number]
        held[account.number] = before + count
        used += min(before + count, limit / 2) - min(before, limit / 2)
    }

    /// From 0 to 1. At 1, the account that holds most gets no more. O(accounts).
    var fill: Double { min(1, Double(used + (held.max() ?? 0)) / Double(limit)) }
}
