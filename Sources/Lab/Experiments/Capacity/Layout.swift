/// How payments spread over so many shards, if the largest debtors are pinned as in `SlotMap`.
struct Layout: Sendable {
    /// What one machine has: a replica of so many shards, with this share of all payments.
    struct Part {
        var shards: Int
        var share: Double

        /// The machine's share of all refunds, at most. One institution sends half of them, and a second one most of
        /// the rest.
        var refunds: Double { shards == 1 ? (1 + share) / 2 : 1 }
    }

    /// The share of all payments that the largest shard has, that the two largest have together, and so on.
    private let sums: [Double]

    /// - Parameter debtors: the shares of the pinned debtors, the largest first.
    init(shards: Int, debtors: [Double]) {
        var shares = [Double](repeating: 0, count: shards)
        for debtor in debtors {
            shares[shards - 1] += debtor
            shares.sort(by: >)
        }
        // All other debtors fill the smallest shards up to the same level.
        let rest = 1 - debtors.reduce(0, +)
        let level = (1...shards).map { (shares.suffix($0).reduce(0, +) + rest) / Double($0) }.min() ?? 0
        sums = shares.reduce(into: []) { $0.append(($0.last ?? 0) + max($1, level)) }
    }

    var shards: Int { sums.count }
    var largest: Part { Part(shards: 1, share: sums[0]) }

    /// The most that the fullest machine has. `ShardPlacement.spread` counts replicas and does not weigh them, so the
    /// largest shards may meet on one machine.
    func fullest(of machines: Int, replicas: Int, cities: Int) -> Part {
        // The directory takes a place too. Only with one replica in each city is the spread exactly even.
        let held = ((shards + 1) * replicas + machines - 1) / machines + (replicas == cities ? 0 : 1)
        return Part(shards: min(held, shards), share: sums[min(held, shards) - 1])
    }
}
