extension StreamBook {
    /// The money of all shards, by window and currency. Windows that some replay does not know are left out. Windows
    /// that restarts have joined have one sum.
    func balances(of models: [ShardModel]) -> [AuditReport.Balance] {
        let first = models.map(\.firstWindow).max() ?? .zero
        let ends = models.flatMap { source in models.map { (source: source, destination: $0) } }
            .filter { $0.source !== $0.destination }
        let joined = ends.filter { $0.source.isRestarting(to: $0.destination) }.map { $0.source.windows.open }
            .reduce(joinedThrough, max)

        var found: [BookKey: AuditReport.Balance] = [:]
        func add(_ key: BookKey, _ sum: WritableKeyPath<AuditReport.Balance, UInt128>, _ amount: UInt128) {
            guard key.window >= first else { return }
            let row = BookKey(window: max(key.window, joined), currency: key.currency)
            let empty = AuditReport.Balance(
                first: key.window > joined ? key.window : first, window: row.window, currency: row.currency)
            found[row, default: empty][keyPath: sum] += amount
        }
        for model in models {
            for (key, book) in model.books.sorted(by: { $0.key < $1.key }) {
                add(key, \.debits, book.debits)
                add(key, \.credits, book.credits)
            }
            for (key, amount) in model.openCredits { add(key, \.inFlight, amount) }
        }
        for (source, destination) in ends {
            guard source.isRestarting(to: destination) else {
                for batch in stream(from: source.shard, to: destination.shard).closed {
                    for (key, amount) in batch.amounts { add(key, \.inFlight, amount) }
                }
                continue
            }
            // The totals that are still on their way will correct the difference.
            for (key, amount) in source.amounts(source.outgoing[destination.shard].totals.rows()) {
                add(BookKey(window: joined, currency: key.currency), \.inFlight, amount)
            }
            for (key, amount) in destination.amounts(destination.incoming[source.shard].totals.rows()) {
                add(BookKey(window: joined, currency: key.currency), \.overpaid, amount)
            }
        }
        return found.sorted { $0.key < $1.key }.map { $0.value.net }
    }
}
