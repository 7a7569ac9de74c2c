import CSuanpanPrefetch
import SuanpanClearingModel

/// Computes the index keys of the next records, and brings into the CPU cache what these records will need.
///
///     groups ahead       5           4              3               2                 1
///     prefetched       record ─► directory ─► index lines ─► overflow lines ─► reservation
///                                participant ─► account
///
/// Most of this comes from main memory, and each step needs an address that the step before has fetched. The steps run
/// between the decisions, so the processor works while it waits.
struct LookAhead {
    /// Each step takes so many records. A prefetch waits for the translation of its address, and pages of the index
    /// are seldom in the TLB. So several should wait together.
    static var group: Int { 8 }
    /// The size of the ring `keys`: a power of two that has room for five groups.
    static var keyCount: Int { 64 }

    let records: UnsafeRawPointer
    let range: Range<Int>
    let keys: UnsafeMutablePointer<IndexKey>
    let index: IndexPartition.Reader

    /// The key of a record, from the present slot to four groups ahead.
    @inline(__always)
    subscript(slot: Int) -> IndexKey {
        get { keys[slot & (Self.keyCount - 1)] }
        nonmutating set { keys[slot & (Self.keyCount - 1)] = newValue }
    }

    /// Call it for each slot in turn, before its record is decided.
    @inline(__always)
    func advance(to slot: Int, _ context: RecordContext, _ reservations: ReservationTable) {
        guard (slot &- range.lowerBound) % Self.group == 0 else { return }
        guard range.count > Self.group else {
            // With so few records, no decisions are left to run between the steps.
            for slot in range { self[slot] = context.fingerprint.key(RecordView(slot, of: records).id) }
            for slot in range { index.prefetch(self[slot].fingerprint) }
            return
        }
        if slot == range.lowerBound {
            for before in -4..<0 { step(from: slot + before * Self.group, context, reservations) }
        }
        step(from: slot, context, reservations)
    }

    private func step(from first: Int, _ context: RecordContext, _ reservations: ReservationTable) {
        @inline(__always)
        func slots(ahead groups: Int) -> Range<Int> {
            (first + groups * Self.group..<first + (groups + 1) * Self.group).clamped(to: range)
        }
        let index = index
        for slot in slots(ahead: 4) {
            RecordView(slot &+ Self.group, of: records).prefetch()
            let id = RecordView(slot, of: records).id
            let key = context.fingerprint.key(id)
            self[slot] = key
            suanpan_prefetch(index.entry(key.fingerprint))
            context.ids.prefetch(UInt64(id.debtor.rawValue))
        }
        for slot in slots(ahead: 3) { index.prefetch(self[slot].fingerprint) }
        for slot in slots(ahead: 2) { index.prefetchOverflow(self[slot].fingerprint) }
        guard reservations.count > 0 else { return }
        for slot in slots(ahead: 3) { prefetchAccounts(of: RecordView(slot, of: records), context) }
        for slot in slots(ahead: 1) where RecordView(slot, of: records).act == .accept {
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
