import CSuanpanPrefetch
import SuanpanClearingModel

/// What a load knows about a payment until it ends.
package struct OpenPayment: Hashable, Sendable {
    /// When the payment was due, in nanoseconds from the start of the load.
    package var intended: UInt64
    /// Whether a fault has touched the bank that authorises it.
    package var isBankTouched = false
    /// The microseconds from `intended` until the reply `reserved` came; 0 = none has.
    package var reserved: UInt32 = 0
    /// Whether its bank has approved or declined it.
    package var isAnswered: Bool = false
}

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
        /// In microseconds from `intended`.
        var delay: UInt32 = 0
        var reserved: UInt32 = 0
        /// How many times the payment was sent and has not ended; 0 = the slot is free.
        var count: UInt16 = 0
        var isBankTouched = false
        var authoriser = ParticipantID.none

        var sent: UInt64 { intended + UInt64(delay) * 1_000 }
    }

    /// The number of slots is a power of two.
    private var ring = [Slot](repeating: Slot(), count: 4_096)
    /// The sequences from the oldest open payment to the newest one. All slots outside of this range are free.
    private var sequences: Range<UInt64> = 0..<0

    package init() {}

    private func index(of sequence: UInt64) -> Int { Int(truncatingIfNeeded: sequence) & (ring.count - 1) }

    /// Adds a payment that was sent. A payment that is sent twice also ends twice.
    ///
    /// - Parameters:
    ///   - intended: when the payment was due, in nanoseconds from the start of the load.
    ///   - sent: when it was sent, in the same unit.
    ///   - authoriser: the bank that must authorise it, if any.
    /// - Returns: whether its bank counts as touched. A repetition is like the payment that is open already.
    @discardableResult
    @inline(__always)
    package mutating func add(
        _ id: TransactionID, intended: UInt64, sent: UInt64, authoriser: ParticipantID? = nil,
        isBankTouched: Bool = false
    ) -> Bool {
        let sequence = id.sequence
        var range = sequence..<sequence + 1
        if !sequences.isEmpty { range = min(sequences.lowerBound, sequence)..<max(sequences.upperBound, sequence + 1) }
        if range.count > ring.count { grow(to: range.count) }
        sequences = range
        let slot = index(of: sequence)
        if ring[slot].count == 0 {
            ring[slot] = Slot(
                id: id, intended: intended, delay: UInt32(LoadStatistics.microseconds(from: intended, to: sent)),
                isBankTouched: isBankTouched, authoriser: authoriser ?? .none)
        }
        ring[slot].count += 1
        return ring[slot].isBankTouched
    }

    /// Notes the reply `reserved` to a payment. Returns whether it begins to wait for a bank that no fault has touched.
    @inline(__always)
    mutating func reserved(_ id: TransactionID, at now: UInt64) -> Bool {
        let slot: Int = index(of: id.sequence)
        guard ring[slot].id == id, ring[slot].reserved == 0 else { return false }
        ring[slot].reserved = UInt32(LoadStatistics.microseconds(from: ring[slot].intended, to: now))
        return ring[slot].count > 0 && !ring[slot].isBankTouched
    }

    /// Marks the open payments whose banks a fault has touched now, and returns them.
    mutating func markTouched(by excuses: Excuses.State) -> [TransactionID] {
        var marked: [TransactionID] = []
        for slot in sequences.map(index) where ring[slot].authoriser != .none && !ring[slot].isBankTouched {
            guard excuses.touches(ring[slot].authoriser) else { continue }
            ring[slot].isBankTouched = true
            marked += repeatElement(ring[slot].id, count: Int(ring[slot].count))
        }
        return marked
    }

    private mutating func grow(to count: Int) {
        var size = ring.count
        while size < count { size *= 2 }
        var larger = [Slot](repeating: Slot(), count: size)
        for sequence in sequences { larger[Int(truncatingIfNeeded: sequence) & (size - 1)] = ring[index(of: sequence)] }
        ring = larger
    }

    /// Brings the slot of a payment into the CPU cache. It was last used when the payment was sent.
    @inline(__always)
    func prefetch(_ id: TransactionID) {
        ring.withUnsafeBufferPointer { slots in
            let slot = UnsafeRawPointer(slots.baseAddress! + index(of: id.sequence))
            suanpan_prefetch(slot)
            suanpan_prefetch(slot + MemoryLayout<Slot>.size - 1)
        }
    }

    /// Ends a payment. Returns `nil` if it was not open.
    @inline(__always)
    package mutating func end(_ id: TransactionID) -> OpenPayment? {
        let slot = index(of: id.sequence)
        guard ring[slot].count > 0, ring[slot].id == id else { return nil }
        ring[slot].count -= 1
        while !sequences.isEmpty, ring[index(of: sequences.lowerBound)].count == 0 {
            sequences = sequences.lowerBound + 1..<sequences.upperBound
        }
        return OpenPayment(
            intended: ring[slot].intended, isBankTouched: ring[slot].isBankTouched, reserved: ring[slot].reserved)
    }

    /// When the oldest open payment was sent; `nil` = none is open.
    package var oldestSent: UInt64? { sequences.isEmpty ? nil : ring[index(of: sequences.lowerBound)].sent }

    /// Ends the oldest payment if it was sent before this time. Returns `nil` if it was sent later, or if none is open.
    package mutating func endOldest(sentBefore time: UInt64) -> (id: TransactionID, payment: OpenPayment)? {
        guard !sequences.isEmpty else { return nil }
        let oldest = ring[index(of: sequences.lowerBound)]
        guard oldest.sent < time, let payment = end(oldest.id) else { return nil }
        return (oldest.id, payment)
    }
}
