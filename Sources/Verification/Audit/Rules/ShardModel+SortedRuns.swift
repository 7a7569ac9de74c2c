import SuanpanClearingModel

extension ShardModel {
    /// Reads a sorted run, and compares it with what the replay has decided within the run's ordinals.
    ///
    /// - Parameters:
    ///   - read: as in `SortedRunName.scan`.
    ///   - other: gets the slots below the border, and every row.
    func compare(
        _ run: SortedRunName, bytes: Int, read: (Int) -> UnsafeRawBufferPointer?,
        other: (UnsafeRawBufferPointer) -> Void = { _ in }
    ) -> SortedRunName.Blocks {
        let known = run.ordinals.clamped(to: run.hasSlots ? outcomes.ordinals : restored.border..<UInt64.max)
        let rows = products.refunds.rows
        let end = run.ordinals.upperBound
        var fault: String?
        var digest: UInt64 = 0
        var rowCount: Int = 0
        var blocks = run.scan(bytes: bytes, cluster: topology.cluster, read: read) { ordinal, code in
            guard known.contains(ordinal), code != outcomes.finalCode(at: ordinal), fault == nil else { return }
            fault = "ordinal \(ordinal) has the outcome byte \(code), the replay \(outcomes.finalCode(at: ordinal))"
        } item: { item in
            let slot = Slot(fingerprint: item.little(0), word: item.little(8))
            if !run.ordinals.contains(slot.ordinal) { fault = "it has an item of ordinal \(slot.ordinal)" }
            if !run.hasSlots || slot.ordinal < restored.border { other(item) }
            guard known.contains(slot.ordinal), slot.ordinal < nextOrdinal else { return }
            if run.hasSlots {
                digest &+= slot.digest
                guard slot.outcome != outcomes.finalCode(at: slot.ordinal) else { return }
                fault = "the slot of ordinal \(slot.ordinal) has the outcome \(slot.outcome), unlike the replay"
            } else {
                let row = EncodedRefundRow(item)
                rowCount += 1
                guard rows[row.key]?.versions.last(where: { $0.ordinal < end }) != row.version else { return }
                fault = "the row of ordinal \(slot.ordinal) is not the last one of the replay"
            }
        }
        blocks.fault = blocks.fault ?? fault
        guard blocks.fault == nil, blocks.damaged == 0, !known.isEmpty else { return blocks }
        if run.hasSlots {
            if let first = outcomes.digest(below: known.lowerBound),
                let last = outcomes.digest(below: known.upperBound),
                digest != last &- first
            {
                blocks.fault = "its slots are not those of the replay: one is missing, added or has another key"
            }
        } else if end <= nextOrdinal {
            let changed = rows.values.count { $0.versions.contains { known.contains($0.ordinal) } }
            if rowCount != changed { blocks.fault = "it has \(rowCount) rows, the replay has changed \(changed)" }
        }
        return blocks
    }
}
