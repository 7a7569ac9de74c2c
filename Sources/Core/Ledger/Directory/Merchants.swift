import SuanpanClearingModel
import SuanpanWire

/// All merchants, in ascending order of their ids. Only the directory has this table.
struct MerchantTable: WireStruct {
    private(set) var rows: [Merchant] = []

    static let blank = MerchantTable()

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.list(&rows, "merchants", atMost: Limits.maximumMerchants)
        try coder.check(zip(rows, rows.dropFirst()).allSatisfy { $0.id < $1.id }, "order of merchants", rows.count)
    }

    subscript(id: MerchantID) -> Merchant? {
        let position = rows.partitionPoint { $0.id < id }
        return position < rows.count && rows[position].id == id ? rows[position] : nil
    }

    /// The merchants whose ids are higher than this one. O(log merchants).
    func rows(after id: MerchantID) -> ArraySlice<Merchant> { rows[rows.partitionPoint { $0.id <= id }...] }

    /// Adds merchants, or replaces those with the same ids. Of several changes of one merchant, the last one counts.
    ///
    /// O(merchants) for all changes together. One insertion after the other would take too long.
    mutating func merge(_ changes: [Merchant]) {
        guard !changes.isEmpty else { return }
        // Acquirers send their changes one by one, and must not make the event loop copy the table each time.
        if changes.count == 1, let one = changes.first {
            let position = rows.partitionPoint { $0.id < one.id }
            if self[one.id] == nil { rows.insert(one, at: position) } else { rows[position] = one }
            return
        }
        var merged: [Merchant] = []
        merged.reserveCapacity(rows.count + changes.count)
        var rest = rows[...]
        // The sort keeps the order of changes of the same merchant.
        for change in changes.sorted(by: { $0.id < $1.id }) {
            let before = rest.prefix { $0.id < change.id }
            merged += before
            rest = rest[before.endIndex...]
            if rest.first?.id == change.id { rest = rest.dropFirst() }
            if merged.last?.id == change.id { merged.removeLast() }
            merged.append(change)
        }
        rows = merged + rest
    }
}
