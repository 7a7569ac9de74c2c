import SuanpanClearingModel
import SuanpanWire

// An example. Shard 1 has paid 900 to A, who belongs to shard 2. Then shard 1 loses the disks that had the last payment
// of 200, and continues without it (unsafe recovery).
//
//     shard 1, sent total of A         700
//     shard 2, received total of A     900     so A has 200 too much, and shard 2 takes them back
//
// If nothing was lost, both totals are equal, and nothing changes.

/// The credits of one participant, over all windows.
struct CreditSum: BitwiseCopyable, Hashable {
    /// In minor units.
    var amount: UInt128 = 0
    /// Number of payments in the amount.
    var count: UInt64 = 0

    static func += (sum: inout CreditSum, line: CreditLine) {
        sum.amount += UInt128(line.amount)
        // A wrong number from another shard must not stop every replica that applies the batch.
        sum.count &+= line.count
    }

    static func -= (sum: inout CreditSum, credit: OpenCredit) {
        sum.amount -= credit.amount
        sum.count -= credit.count
    }
}

/// What one shard has paid to one participant of another shard, in all credit batches so far.
struct CreditTotal: WireStruct, Hashable {
    var participant: ParticipantID
    var sum: CreditSum

    static let blank = CreditTotal(participant: .none, sum: CreditSum())

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&participant)
        try coder.field(&sum.count)
        try coder.field(&sum.amount)
        try coder.check(sum != CreditSum() && sum.amount >> 104 == 0, "credit total", participant.rawValue)
    }
}

/// The sums of many participants, by a dense number. Takes memory only up to the last participant that was paid.
struct CreditSums {
    private var sums: [CreditSum] = []

    var isEmpty: Bool { sums.isEmpty }

    subscript(number: Int) -> CreditSum {
        get { number < sums.count ? sums[number] : CreditSum() }
        set {
            if number >= sums.count {
                sums.append(contentsOf: repeatElement(CreditSum(), count: number + 1 - sums.count))
            }
            sums[number] = newValue
        }
    }
}

/// What the totals of a source have changed at the destination.
package struct CreditCorrection: Hashable, Sendable {
    package var source: ShardID
    /// Number of participants whose position has changed.
    package var participants = 0
    /// In minor units, over all currencies.
    package var added: UInt128 = 0
    package var taken: UInt128 = 0

    /// Records the change of one participant's position.
    mutating func add(_ change: Int128) {
        guard change != 0 else { return }
        participants += 1
        if change > 0 { added += change.magnitude } else { taken += change.magnitude }
    }
}

extension ParticipantID {
    /// No participant has a higher id. So if the totals are reported through this one, all are reported.
    static let highest = ParticipantID(rawValue: .max)
}
