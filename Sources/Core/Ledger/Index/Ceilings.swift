import SuanpanClearingModel

/// For one business day, the highest sequences that have a final slot. An id above its ceiling is new, so a leader need
/// not search the sorted runs for it.
///
/// A sender is a debtor, an instructing participant and the note bit. Senders that hash to the same cell share a
/// ceiling, which costs only time. The senders of one instructing participant use 1/32 of the cells, so nobody can
/// raise the ceilings of all others. Without cells, every id is below its ceiling.
final class Ceilings {
    /// A view of the cells for hot loops. It stays valid as long as the ceilings exist.
    struct Cells: BitwiseCopyable {
        /// The highest sequence + 1; 0 = no sender of the cell has a slot.
        let base: UnsafeMutablePointer<UInt64>
        let count: UInt64
        let factor: UInt64

        @inline(__always)
        private func cell(_ id: TransactionID) -> UnsafeMutablePointer<UInt64> {
            let sender = ShardLedger.mixed(id.parties &* factor, id.dayAndSequence >> 63)
            let place = UInt64(id.instructing.direct.rawValue) &* factor &+ sender >> 5
            return base + Int(truncatingIfNeeded: place.multipliedFullWidth(by: count).high)
        }

        @inline(__always)
        func raise(to id: TransactionID) {
            guard count > 0 else { return }
            let cell = cell(id)
            cell.pointee = max(cell.pointee, id.sequence &+ 1)
        }

        @inline(__always)
        func mayHaveSlot(_ id: TransactionID) -> Bool { count == 0 || id.sequence < cell(id).pointee }
    }

    let cells: Cells

    init(count: Int, factor: UInt64) {
        cells = Cells(base: .allocate(capacity: count), count: UInt64(count), factor: factor)
        cells.base.initialize(repeating: 0, count: count)
    }

    deinit { cells.base.deallocate() }

    var values: UnsafeMutableBufferPointer<UInt64> { .init(start: cells.base, count: Int(cells.count)) }

    func copy() -> Ceilings {
        let copy = Ceilings(count: values.count, factor: cells.factor)
        copy.cells.base.update(from: cells.base, count: values.count)
        return copy
    }
}
