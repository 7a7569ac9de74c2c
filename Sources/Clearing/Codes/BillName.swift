import SuanpanClearingModel
import SuanpanDigests

/// What an acquirer calls a bill, such as `INV-1`. It is unique among the acquirer's bills of one business day.
package struct BillName: Hashable, Sendable {
    package let text: String

    package static let form = "1 to 25 printable ASCII characters, without a space at either end"

    /// `nil` if field 62.01 of a QR code cannot have this text. Three stars there would ask the payer for it.
    package init?(_ text: String) {
        guard (1...25).contains(text.utf8.count), text.utf8.allSatisfy({ (0x20...0x7E).contains($0) }),
            text.first != " ", text.last != " ", text != "***"
        else { return nil }
        self.text = text
    }

    /// The id of the bill's record. Its sequence has 47 bits of the name's SHA-256.
    package func id(at acquirer: ParticipantID, on day: BusinessDay) -> TransactionID {
        .bill(of: acquirer, day: day, sequence: digest.word(0) >> 17)
    }

    /// 64 more bits, for the bill's terms. They tell this name from another one with the same sequence.
    package var check: UInt64 { digest.word(1) }

    private var digest: Digest { Digest(of: Array(text.utf8)) }
}
