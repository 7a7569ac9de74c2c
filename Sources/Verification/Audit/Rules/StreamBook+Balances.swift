import SuanpanClearingModel

extension StreamBook {
    /// The money of all shards, by window and currency. Windows that some replay does not know are left out. Windows
    /// that epochs have joined have one sum.
    ///
    /// - Parameter onlyClosed: leaves out the windows that some shard has not closed. Nothing of the others is in
    ///   flight, so their sums are right wherever the logs end.
    func balances(of models: [ShardModel], onlyClosed: Bool = false) -> [AuditReport.Balance] {
        let first = models.map(\.firstWindow).max() ?? .zero
        let last = onlyClosed ? models.map(\.closedThrough).min() ?? .zero : WindowID(.max)
        let joined = models.joinedWindows

        var found: [BookKey: AuditReport.Balance] = [:]
        func add(_ key: BookKey, _ sum: WritableKeyPath<AuditReport.Balance, UInt128>, _ amount: UInt128) {
            // For the windows before `first`, the replay of some shard has only one combined sum.
            let windows = joined.first {
                key.window < first ? $0.lowerBound < first && $0.contains(first) : $0.contains(key.window)
            }
            let from = windows?.lowerBound ?? key.window
            let through = windows?.upperBound ?? key.window
            guard through >= first, through <= last else { return }
            let empty = AuditReport.Balance(
                first: from < first ? WindowID(1) : from, window: through, currency: key.currency)
            found[BookKey(window: through, currency: key.currency), default: empty][keyPath: sum] += amount
        }
        for model in models {
            for (key, book) in model.books.sorted(by: { $0.key < $1.key }) {
                add(key, \.debits, book.debits)
                add(key, \.credits, book.credits)
            }
        }
        for source in models where !onlyClosed {
            for (key, amount) in source.openCredits { add(key, \.inFlight, amount) }
            for destination in models where destination !== source {
                guard source.owesTotals(to: destination), let window = joined.last?.upperBound else {
                    for batch in stream(from: source.shard, to: destination.shard).closed {
                        for (key, amount) in batch.amounts { add(key, \.inFlight, amount) }
                    }
                    continue
                }
                // The totals that are still on their way will correct the difference.
                for (key, amount) in source.amounts(source.outgoing[destination.shard].totals.rows()) {
                    add(BookKey(window: window, currency: key.currency), \.inFlight, amount)
                }
                for (key, amount) in destination.amounts(destination.incoming[source.shard].totals.rows()) {
                    add(BookKey(window: window, currency: key.currency), \.overpaid, amount)
                }
            }
        }
        return found.sorted { $0.key < $1.key }.map { $0.value.net }
    }
}
