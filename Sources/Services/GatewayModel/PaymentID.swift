import SuanpanClearingModel
import SuanpanDigests

/// The id of a payment as its sender writes it: `DEBTOR-INSTRUCTING-YYYYMMDD-REFERENCE`. It is the idempotency key.
///
/// A reference that is a number below 2⁴⁷, without a leading zero, is the sequence of the cluster's id. Of any other
/// reference, SHA-256 gives the sequence (47 bits) and a check value (64 more bits). The record has the check value as
/// its `reference`, so a retry differs from another text with the same sequence. A pacs.008 with both UETR and TxId
/// has the ``alias(_:)`` of its TxId in the upper half.
package struct PaymentID: Hashable, Sendable, CustomStringConvertible {
    package let transaction: TransactionID
    package let reference: String
    /// `nil` = the reference is the sequence itself.
    package let check: UInt64?
    package let description: String

    package static let referenceForm = "1 to 36 printable ASCII characters, without a space at either end"
    package static let form = "DEBTOR-INSTRUCTING-YYYYMMDD-REFERENCE, as in 104-104-20261123-order-1234"
    /// What to do about a text that is no id.
    package static let advice = "give \(form). The reference has \(referenceForm)"

    /// `nil` if a participant is `none`, or the reference does not have ``referenceForm``.
    package init?(debtor: ParticipantID, instructing: ParticipantID, day: BusinessDay, reference: String) {
        let text = "\(debtor)-\(instructing)-\(day.compactText)-\(reference)"
        self.init(text, debtor: debtor, instructing: instructing, day: day, reference: reference)
    }

    private init?(
        _ text: String, debtor: ParticipantID, instructing: ParticipantID, day: BusinessDay, reference: String
    ) {
        description = text
        let bytes = reference.utf8
        guard debtor != .none, instructing != .none, (1...36).contains(bytes.count),
            bytes.allSatisfy({ (0x20...0x7E).contains($0) }), bytes.first != 0x20, bytes.last != 0x20
        else { return nil }
        var reference = reference
        let sequence: UInt64
        if let number = reference.withUTF8({ Self.number($0[...]) }), number < 1 << 47 {
            sequence = number
            check = nil
        } else {
            let digest = reference.withUTF8 { Digest(of: UnsafeRawBufferPointer($0)) }
            sequence = digest.word(0) >> 17
            check = digest.word(1)
        }
        transaction = TransactionID(debtor: debtor, instructing: instructing, day: day, sequence: sequence)
        self.reference = reference
    }

    /// `nil` if the text does not have ``form``.
    package init?(_ text: String) {
        var text = text
        let parts = text.withUTF8 { bytes -> (UInt32, UInt32, Int, String)? in
            var rest = bytes[...]
            func next() -> UInt32? {
                guard let end = rest.firstIndex(of: UInt8(ascii: "-")) else { return nil }
                defer { rest = rest[(end + 1)...] }
                return Self.number(rest[..<end]).flatMap { UInt32(exactly: $0) }
            }
            guard let debtor = next(), let instructing = next(), let date = next() else { return nil }
            return (
                debtor, instructing, Int(date), String(decoding: UnsafeBufferPointer(rebasing: rest), as: UTF8.self)
            )
        }
        guard let (debtor, instructing, date, reference) = parts,
            let day = BusinessDay(year: date / 10_000, month: date / 100 % 100, day: date % 100)
        else { return nil }
        self.init(
            text, debtor: ParticipantID(debtor), instructing: ParticipantID(instructing), day: day, reference: reference
        )
    }

    /// Up to 19 digits without a leading zero. One id has one text, or a retry could have another message.
    private static func number(_ digits: Slice<UnsafeBufferPointer<UInt8>>) -> UInt64? {
        guard (1...19).contains(digits.count), digits.count == 1 || digits.first != 0x30,
            digits.allSatisfy({ (0x30...0x39).contains($0) })
        else { return nil }
        return digits.reduce(0) { 10 * $0 + UInt64($1 - 0x30) }
    }

    /// The cluster's own id. It also stands for each text with this sequence.
    package init(_ transaction: TransactionID) {
        self.transaction = transaction
        reference = String(transaction.sequence)
        check = nil
        description = "\(transaction.debtor)-\(transaction.instructing)-\(transaction.day.compactText)-\(reference)"
    }

    /// The record with this id's check value, unless an exchange order takes the place of that.
    package func naming(_ record: Instruction) -> Instruction {
        var record = record
        if let check, record.order == nil { record.reference = check }
        return record
    }

    /// Whether a record with the same sequence has this reference too. If the record cannot tell, it has: a sender
    /// that hears of a collision pays again.
    ///
    /// - Parameter message: the record's message, if there is one.
    package func names(_ record: Instruction, message: Message? = nil) -> Bool {
        guard let check, record.kind != .queryOrVoid else { return true }
        // A source leg has the payee's amount in place of the check value.
        if record.order != nil { return message.map { $0.id == self } ?? true }
        let compared: UInt64 = record.authorisedBy == .creditor ? 0xFFFF_FFFF : .max
        return (record.reference ^ check) & compared == 0
    }

    /// The first 32 bits of the SHA-256 of a second reference.
    package static func alias(_ text: String) -> UInt32 {
        UInt32(truncatingIfNeeded: Digest(of: Array(text.utf8)).word(0))
    }
}

extension PaymentID: JSONWritable {
    package func write(to json: inout JSONWriter) { description.write(to: &json) }
}
