import ClearingModel
import Text

/// A merchant-presented QR code, by the EMVCo specification.
///
/// One code is for all wallets: it has a field for each group of them. Each of these fields names the merchant by its
/// number in the directory. The code also has a name and a city, because the specification wants them. But anybody can
/// print a code with any name. So nothing here reads them: a wallet shows what the directory says.
package struct MerchantCode: Hashable, Sendable {
    package var merchant: MerchantID
    package var currency: CurrencyCode
    /// In minor units; `nil` = the payer says how much.
    package var amount: UInt64?
    /// The bill number; `nil` = none.
    package var bill: UInt64?
    /// Whether the code is dynamic: the merchant makes a new one for each purchase. Then a payer pays only once with
    /// it.
    package var isForOnePurchase: Bool

    package init(merchant: MerchantID, currency: CurrencyCode, amount: UInt64? = nil, bill: UInt64? = nil) {
        self.merchant = merchant
        self.currency = currency
        self.amount = amount
        self.bill = bill
        isForOnePurchase = bill != nil
    }

    /// The payload.
    ///
    /// - Parameter shop: what the directory says about the merchant of this code.
    package func text(for shop: Merchant) -> String {
        var fields = [
            CodeField(0, "01"),
            CodeField(1, isForOnePurchase ? Self.onePurchase : "11"),
        ]
        fields += WalletGroup.all.map { group in
            CodeField(group.field, [CodeField(0, group.name), CodeField(1, "\(merchant)")])
        }
        fields.append(CodeField(52, shop.category.zeroPadded(4)))
        fields.append(CodeField(53, currency.number.zeroPadded(3)))
        if let amount {
            fields.append(CodeField(54, DecimalAmount.text(UInt128(amount), places: currency.places)))
        }
        fields += [
            // Most currencies begin with the letters of their country.
            CodeField(58, String(currency.letters.prefix(2))),
            CodeField(59, Self.latin(shop.name, atMost: 25) ?? "\(merchant)"),
            CodeField(60, Self.latin(shop.city, atMost: 15) ?? "-"),
        ]
        if let bill { fields.append(CodeField(62, [CodeField(5, "\(bill)")])) }
        let text = fields.map(\.text).joined() + Self.checksumHead
        return text + Self.checksum(text)
    }

    /// Parses a payload.
    package init(_ text: String) throws(CodeError) { try self.init(PrintedCode(text)) }

    init(_ printed: PrintedCode) throws(CodeError) {
        merchant = try Self.merchant(printed)
        // These wallets would pay the amount alone.
        guard !printed.hasFee else { throw .fee }
        currency = printed.currency
        amount = printed.amount
        isForOnePurchase = printed.value(1) == Self.onePurchase
        // Programs of other merchants may write words instead of a bill number.
        if let more = printed.value(62) { bill = try CodeField.read(more).value(5)?.number }
    }

    /// The merchant whom all wallets of this network find in the code. If they found different ones, a payer could pay
    /// somebody else than the merchant in the shop.
    private static func merchant(_ printed: PrintedCode) throws(CodeError) -> MerchantID {
        var found: [MerchantID] = []
        for template in printed.ownTemplates {
            guard let number = template.value(1)?.number, number > 0 else { throw .noMerchant }
            found.append(MerchantID(number))
        }
        guard let merchant = found.first else { throw .otherWallets }
        guard found.allSatisfy({ $0 == merchant }) else { throw .severalMerchants }
        return merchant
    }

    /// The specification allows only printable ASCII; `nil` = the text has something else.
    private static func latin(_ text: String, atMost count: Int) -> String? {
        text.utf8.allSatisfy { (0x20...0x7E).contains($0) } ? String(text.prefix(count)) : nil
    }

    /// The point of initiation method, in field 1. A static code has 11.
    private static let onePurchase = "12"

    /// The last field has the id 63 and four characters: the checksum of everything before them.
    static let checksumHead = "6304"

    /// CRC-16 with the polynomial 0x1021, and the initial value 0xFFFF. It always has four digits.
    static func checksum(_ text: String) -> String {
        var sum: UInt16 = 0xFFFF
        for byte in text.utf8 {
            sum ^= UInt16(byte) << 8
            for _ in 0..<8 { sum = sum << 1 ^ (sum >> 15) * 0x1021 }
        }
        return sum.zeroPadded(4, radix: 16).uppercased()
    }
}
