import SuanpanClearingModel

/// The payments of a load that have no outcome yet. A load whose payments need authorisation needs this list.
///
/// The reply to such a payment says only `reserved`. The outcome comes later, as a notification. But a line
/// may also overtake the reply, or come twice, and there are lines of other loads. So a payment ends with the first
/// final outcome that arrives, and this list says whether the payment was still open.
///
/// The sequences of a load follow one another. So the list is a ring with a slot for each sequence, from the oldest
/// open payment to the newest one. A call takes a few nanoseconds, and only a larger ring allocates memory. A slot has
/// 40 bytes: at 80,000 payments per second, the ring takes 42 MB if one of them stays open for 10 s.
package struct OpenPayments: Sendable {
    private struct Slot: Sendable {
        var id = TransactionID.none
        var intended: UInt64 = 0
        var sent: UInt64 = 0
        /// How many times the payment was sent and has not ended; 0 = the slot is free.
        var count = 0
    }

    /// The number of slots is a power of two.
    private var ring = [Slot](repeating: Slot(), count: 4_096)
    /// From the oldest open payment to the newest one. All slots outside of this range are free.
    private var sequences: Range<UInt64> = 0..<0

    package init() {}

    private func index(of sequence: UInt64) -> Int { Int(truncatingIfNeeded: sequence) & (ring.count - 1) }

    /// Adds a payment that was sent. A payment that is sent twice also ends twice.
    ///
    /// - Parameters:
    ///   - intended: when the payment was due, in nanoseconds from the start of the load.
    ///   - sent: when it was sent, in the same unit.
    @inline(__always)
    package mutating func add(_ id: TransactionID, intended: UInt64, sent: UInt64) {
        let sequence = id.sequence
        var range = sequence..<sequence + 1
        if !sequences.isEmpty { range = min(sequences.lowerBound, sequence)..<max(sequences.upperBound, sequence + 1) }
        if range.count > ring.count { grow(to: range.count) }
        sequences = range
        let slot = index(of: sequence)
        if ring[slot].count == 0 { ring[slot] = Slot(id: id, intended: intended, sent: sent) }
        ring[slot].count += 1
    }

    private mutating func grow(to count: Int) {
        var size = ring.count
        while size < count { size *= 2 }
        var larger = [Slot](repeating: Slot(), count: size)
        for sequence in sequences { larger[Int(truncatingIfNeeded: sequence) & (size - 1)] = ring[index(of: sequence)] }
        ring = larger
    }

    /// Ends a payment. Returns when it was due, or `nil` if it was not open.
    @inline(__always)
    package mutating func end(_ id: TransactionID) -> UInt64? {
        let slot = index(of: id.sequence)
        guard ring[slot].count > 0, ring[slot].id == id else { return nil }
        ring[slot].count -= 1
        let intended = ring[slot].intended
        while !sequences.isEmpty, ring[index(of: sequences.lowerBound)].count == 0 {
            sequences = sequences.lowerBound + 1..<sequences.upperBound
        }
        return intended
    }

    /// When the oldest open payment was sent; `nil` = none is open.
    package var oldestSent: UInt64? { sequences.isEmpty ? nil : ring[index(of: sequences.lowerBound)].sent }

    /// Ends the oldest payment if it was sent before this time. Returns `nil` if it was sent later, or if none is open.
    package mutating func endOldest(sentBefore time: UInt64) -> (id: TransactionID, intended: UInt64)? {
        guard !sequences.isEmpty else { return nil }
        let oldest = ring[index(of: sequences.lowerBound)]
        guard oldest.sent < time, let intended = end(oldest.id) else { return nil }
        return (oldest.id, intended)
    }
}
