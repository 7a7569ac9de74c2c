import SuanpanClearingModel
import SuanpanDigests
import SuanpanText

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
    /// The merchant's name for the bill, such as `INV-1`; `nil` = none.
    package let bill: String?
    /// The business day of the bill. The code expires when it closes. `nil` = the code does not say.
    package let day: BusinessDay?
    /// What tells this purchase from the merchant's others; `nil` = the code is static, for many purchases.
    private let purchase: String?

    /// - Precondition: `isBill(bill)`.
    package init(
        merchant: MerchantID, currency: CurrencyCode, amount: UInt64? = nil, bill: String? = nil,
        day: BusinessDay? = nil
    ) {
        self.merchant = merchant
        self.currency = currency
        self.amount = amount
        self.bill = bill
        self.day = day
        purchase = bill
    }

    /// Whether the code is dynamic: the merchant makes a new one for each purchase, and it is paid once.
    package var isForOnePurchase: Bool { purchase != nil }

    /// The bill as the `reference` of its payment; 0 = none.
    package var reference: UInt64 { (bill ?? purchase).map(Self.reference) ?? 0 }

    /// A bill that is a number is its own reference. Any other has the start of its SHA-256.
    package static func reference(of text: String) -> UInt64 {
        if let number = text.number, "\(number)" == text { return number }
        return Digest(of: Array(text.utf8)).word(0)
    }

    /// What a wallet must claim before it sends this payment; `nil` = nothing.
    package func bill(paidBy payment: Instruction) -> Bill? {
        guard isForOnePurchase else { return nil }
        let acquirer = payment.order?.payee ?? payment.creditor
        return Bill(acquirer: acquirer, merchant: merchant, day: day ?? payment.id.day, number: reference)
    }

    /// Whether field 62.01 can have this text. Three stars there ask the payer for it.
    package static func isBill(_ text: String) -> Bool {
        (1...25).contains(text.utf8.count) && text.utf8.allSatisfy { (0x20...0x7E).contains($0) } && text != askPayer
    }

    /// The payload.
    ///
    /// - Parameter shop: what the directory says about the merchant of this code.
    package func text(for shop: Merchant) throws(CodeError) -> String {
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
            let text = DecimalAmount.text(UInt128(amount), places: currency.places)
            // Only the largest amount is too long for its field, and its decimals are zeros.
            fields.append(CodeField(54, text.count > 13 ? String(text.prefix { $0 != "." }) : text))
        }
        fields += try shop.fields(paidIn: currency)
        var more = bill.map { [CodeField(1, $0)] } ?? []
        if let day { more.append(CodeField(50, Self.dayHead + day.compactText)) }
        if !more.isEmpty { fields.append(CodeField(62, more)) }
        fields.sort { $0.id < $1.id }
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
        let more = try CodeField.read(printed.value(62) ?? "")
        // Some programs have the bill as the reference label.
        bill = [more.value(1), more.value(5)].compactMap { $0 }.first { $0 != Self.askPayer }
        if let template = more.value(50), template.hasPrefix(Self.dayHead) {
            let date = String(template.dropFirst(Self.dayHead.count))
            guard let day = BusinessDay(compactText: date) else { throw .noNumber(date) }
            self.day = day
        } else {
            day = nil
        }
        let isDynamic = printed.value(1).map { $0 == Self.onePurchase } ?? (bill != nil)
        purchase = isDynamic ? bill ?? printed.payload : nil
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

    /// The start of this network's template in field 62.50. A date follows.
    private static let dayHead = CodeField(0, "example.suanpan").text + "0108"
    private static let askPayer = "***"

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
