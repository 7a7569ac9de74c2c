import SuanpanGatewayModel

/// What a request, or one item of it, gets. A problem says that it has decided nothing.
typealias PaymentResult = Result<PaymentView, Problem>

/// Some items of a request that go the same way, and their positions among all its items.
struct Positioned<Value: Sendable> {
    private(set) var values: [Value] = []
    private(set) var positions: [Int] = []

    mutating func append(_ value: Value, at position: Int) {
        values.append(value)
        positions.append(position)
    }
}

extension [PaymentResult] {
    /// Results that say nothing yet.
    init(awaiting count: Int) { self.init(repeating: .failure(.noReply), count: count) }

    /// - Parameter positions: in ascending order.
    mutating func place(_ results: [PaymentResult], at positions: [Int]) {
        precondition(results.count == positions.count, "each item has one result")
        guard results.count < count else { return self = results }
        for (position, result) in zip(positions, results) { self[position] = result }
    }

    /// Works on all parts at once, so that a slow one delays no other.
    mutating func place<Key: Sendable, Value>(
        _ parts: [Key: Positioned<Value>], _ work: @escaping @Sendable (Key, [Value]) async -> [PaymentResult]
    ) async {
        if parts.count == 1, let (key, part) = parts.first {
            return place(await work(key, part.values), at: part.positions)
        }
        await withTaskGroup { group in
            for (key, part) in parts { group.addTask { (await work(key, part.values), part.positions) } }
            for await (results, positions) in group { place(results, at: positions) }
        }
    }

    func payments(where isWanted: (PaymentView) -> Bool) -> [(position: Int, view: PaymentView)] {
        indices.compactMap { if case .success(let view) = self[$0], isWanted(view) { ($0, view) } else { nil } }
    }
}
