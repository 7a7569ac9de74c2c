/// The id of a transaction: debtor, instructing participant, business day and sequence. It is the idempotency key.
///
/// Every node can route an id without a look-up. The text form is `DEBTOR-INSTRUCTING-YYYYMMDD-SEQUENCE`, for example
/// `104-7-20261123-42`. In memory and in records it has 16 bytes, little endian.
public struct TransactionID: Hashable, Sendable, CustomStringConvertible {
    public var debtor: ParticipantID
    public var instructing: ParticipantID
    /// The business day in the low 16 bits, the sequence in the high 48 bits.
    public var dayAndSequence: UInt64

    public static let maximumSequence: UInt64 = (1 << 48) - 1
    @inlinable public static var none: Self { TransactionID(debtor: .none, instructing: .none, dayAndSequence: 0) }

    @inlinable public init(debtor: ParticipantID, instructing: ParticipantID, dayAndSequence: UInt64) {
        self.debtor = debtor
        self.instructing = instructing
        self.dayAndSequence = dayAndSequence
    }

    /// - Precondition: `sequence` fits in 48 bits.
    @inlinable
    public init(debtor: ParticipantID, instructing: ParticipantID, day: BusinessDay, sequence: UInt64) {
        precondition(sequence <= Self.maximumSequence, "a sequence has 48 bits")
        self.init(debtor: debtor, instructing: instructing, dayAndSequence: UInt64(day.rawValue) | sequence << 16)
    }

    @inlinable public var day: BusinessDay { BusinessDay(rawValue: UInt16(truncatingIfNeeded: dayAndSequence)) }
    @inlinable public var sequence: UInt64 { dayAndSequence >> 16 }
    /// The first half of the id's 16 bytes: debtor and instructing participant.
    @inlinable package var parties: UInt64 {
        get { UInt64(debtor.rawValue) | UInt64(instructing.rawValue) << 32 }
        set {
            debtor = ParticipantID(UInt32(truncatingIfNeeded: newValue))
            instructing = ParticipantID(UInt32(truncatingIfNeeded: newValue >> 32))
        }
    }

    /// Whether the sequence has its highest bit, as only the ids of notes and bills do.
    @inlinable public var isNote: Bool { dayAndSequence >> 63 == 1 }
    /// Whether a payment may have this id.
    var isOfPayment: Bool { debtor != .none && instructing != .none && !isNote }
    /// The id of the note about this payment.
    public var note: TransactionID {
        TransactionID(debtor: debtor, instructing: instructing, dayAndSequence: dayAndSequence | 1 << 63)
    }
    /// The payment that the note with this id is about.
    public var payment: TransactionID {
        TransactionID(debtor: debtor, instructing: instructing, dayAndSequence: dayAndSequence & ~(1 << 63))
    }

    public var description: String { "\(debtor)-\(instructing)-\(day.compactText)-\(sequence)" }

    /// Reads the text form. `nil` if a part is missing or out of range, or if the date does not exist.
    public init?(_ text: String) {
        let parts = text.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 4, parts.allSatisfy({ !$0.isEmpty && $0.utf8.allSatisfy { (48...57).contains($0) } }),
            let debtor = UInt32(parts[0]), let instructing = UInt32(parts[1]),
            let day = BusinessDay(compactText: parts[2]), let sequence = UInt64(parts[3]),
            sequence <= Self.maximumSequence
        else { return nil }
        self.init(debtor: ParticipantID(debtor), instructing: ParticipantID(instructing), day: day, sequence: sequence)
    }
}
