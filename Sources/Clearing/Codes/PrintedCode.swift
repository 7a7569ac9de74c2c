import Foundation
import SuanpanClearingModel
import SuanpanText

/// The network-independent fields of a merchant's QR code. Those for this network's wallets are a `MerchantCode`.
///
/// Anybody can print a code with any name. So a wallet shows these words only if the directory of this network does not
/// know the merchant.
package struct PrintedCode: Hashable, Sendable {
    private let fields: [CodeField]
    /// The merchant account templates, one for each group of wallets. They have nested fields.
    private let templates: [[CodeField]]
    package let currency: CurrencyCode
    /// In minor units; `nil` = the payer says how much.
    package let amount: UInt64?

    /// In the merchant's own letters, if the code has them.
    package var name: String { local?.value(1) ?? value(59) ?? "-" }
    package var city: String { local?.value(2) ?? value(60) ?? "-" }
    private var local: [CodeField]? { value(64).flatMap { try? CodeField.read($0) } }
    /// The globally unique identifiers by which wallets find their templates. Empty = the code is only for cards.
    package var wallets: [String] { templates.compactMap { $0.value(0) } }
    /// Whether the payer owes a tip or a fee besides the amount.
    var hasFee: Bool { fields.contains { (55...57).contains($0.id) } }
    /// The fields for the wallets of this network.
    var ownTemplates: [[CodeField]] {
        templates.filter { $0.value(0) == MerchantCode.network }
    }

    /// Parses a payload, and ignores unknown fields.
    init(_ text: String) throws(CodeError) {
        let text = text.scanned
        // A merchant's code begins with a digit, and a link with its scheme.
        if text.first?.isLetter == true, text.contains(":") { throw .link }
        let covered = String(decoding: text.utf8.dropLast(4), as: UTF8.self)
        let checksum = String(decoding: text.utf8.suffix(4), as: UTF8.self)
        guard covered.hasSuffix(MerchantCode.checksumHead), checksum.utf8.allSatisfy({ $0 < 128 }),
            checksum.uppercased() == MerchantCode.checksum(covered)
        else {
            throw .wrongChecksum
        }
        // A terminal would interpret control characters, and not show them.
        guard Merchant.isReadable(text, atMost: .max) else { throw .unreadable }
        let fields = try CodeField.read(text)
        // The last characters may look like a checksum, but belong to another field.
        guard fields.last == CodeField(63, checksum) else { throw .endsEarly }
        for field in fields {
            let allowed = Self.lengths(of: field.id)
            guard allowed.contains(field.value.unicodeScalars.count) else { throw .fieldLength(field.id, allowed) }
        }
        guard fields.contains(where: { (2...51).contains($0.id) }) else { throw .noMerchant }
        var templates: [[CodeField]] = []
        for field in fields where (26...51).contains(field.id) { templates.append(try CodeField.read(field.value)) }
        guard let number = fields.value(53)?.number, let currency = CurrencyCode(number: UInt16(number)) else {
            throw .noCurrency
        }
        var amount: UInt64?
        if let decimal = fields.value(54) {
            guard let units = DecimalAmount.units(decimal, places: currency.places), let exact = UInt64(exactly: units),
                (1...Limits.maximumAmount).contains(exact)
            else { throw .noAmount(decimal, in: currency) }
            amount = exact
        }
        self.fields = fields
        self.templates = templates
        self.currency = currency
        self.amount = amount
    }

    func value(_ id: Int) -> String? { fields.value(id) }

    /// How many characters the specification allows in a field.
    private static func lengths(of id: Int) -> ClosedRange<Int> {
        switch id {
        case 0, 1, 55, 58: 2...2
        case 52: 4...4
        case 53: 3...3
        case 54, 56: 1...13
        case 57: 1...5
        case 59: 1...25
        case 60: 1...15
        case 61: 1...10
        default: 1...99
        }
    }
}

extension String {
    /// The text without the line end that scanners and files add.
    var scanned: String { trimmingCharacters(in: .whitespacesAndNewlines) }
}
