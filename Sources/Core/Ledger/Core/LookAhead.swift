import CSuanpanPrefetch
import SuanpanClearingModel

/// Computes the index keys of the next records, and brings into the CPU cache what these records will need.
///
///     records ahead      20          15             8              5                3
///     prefetched       record ─► directory ─► index lines ─► overflow lines ─► reservation
///                                participant ─► account
///
/// Most of this comes from main memory, and each step needs an address that the step before has fetched. The steps run
/// between the decisions, so the processor works while it waits.
struct LookAhead {
    /// Call `advance` for so many slots before the first record.
    static var distance: Int { 15 }
    /// The size of the ring `keys`: a power of two above `distance`.
    static var keyCount: Int { 16 }

    let records: UnsafeRawPointer
    let range: Range<Int>
    let keys: UnsafeMutablePointer<IndexKey>
    let index: IndexPartition.Reader

    /// The key of a record, from the present slot to `distance` slots ahead.
    @inline(__always)
    subscript(slot: Int) -> IndexKey {
        get { keys[slot & (Self.keyCount - 1)] }
        nonmutating set { keys[slot & (Self.keyCount - 1)] = newValue }
    }

    /// Call it for each slot in turn, before its record is decided.
    @inline(__always)
    func advance(to slot: Int, _ context: RecordContext, _ reservations: ReservationTable) {
        RecordView(slot &+ 20, of: records).prefetch()
        if case let slot = slot &+ Self.distance, range.contains(slot) {
            let id = RecordView(slot, of: records).id
            self[slot] = context.fingerprint.key(id)
            suanpan_prefetch(index.entry(self[slot].fingerprint))
            context.ids.prefetch(UInt64(id.debtor.rawValue))
        }
        // A prefetch waits for the translation of its address, and these pages are seldom in the TLB.
        // So four of them wait together.
        if (slot &- range.lowerBound) & 3 == 0 {
            for slot in (slot &+ 8..<slot &+ 12).clamped(to: range) { index.prefetch(self[slot].fingerprint) }
        }
        if case let slot = slot &+ 8, range.contains(slot) {
            prefetchAccounts(of: RecordView(slot, of: records), context)
        }
        if case let slot = slot &+ 5, range.contains(slot) { index.prefetchOverflow(self[slot].fingerprint) }
        if case let slot = slot &+ 3, range.contains(slot), RecordView(slot, of: records).act == .accept {
            if let found = index.probe(self[slot]) { reservations.prefetch(found.pointee.ordinal) }
        }
    }

    /// An unknown participant has the slot −1. That gives a wrong address, which a prefetch allows.
    @inline(__always)
    private func prefetchAccounts(of record: RecordView, _ context: RecordContext) {
        guard record.authorisedBy != .nobody else { return }
        let debtor = context.ids.find(UInt64(record.id.debtor.rawValue))
        let instructing = context.ids.find(UInt64(record.id.instructing.rawValue))
        suanpan_prefetch(context.accounts + debtor)
        suanpan_prefetch(UnsafeRawPointer(context.accounts + debtor + 1) - 1)
        suanpan_prefetch(context.parties.rows + debtor)
        context.parties.reservedSums.prefetch(holder: instructing, debtor: debtor)
        if record.act == .accept { suanpan_prefetch(context.positions + debtor) }
    }
}
