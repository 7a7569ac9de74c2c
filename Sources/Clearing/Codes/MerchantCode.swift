import SuanpanClearingModel
import SuanpanText

/// A merchant-presented QR code, by the EMVCo specification.
///
/// One code is for all wallets: it has one template for this network, with the merchant's number in the directory. The
/// code also has a name and a city, because the specification wants them. But anybody can print a code with any name.
/// So nothing here reads them: a wallet shows what the directory says.
package struct MerchantCode: Hashable, Sendable {
    /// How a dynamic code names its registered bill.
    package struct BillLink: Hashable, Sendable {
        package let name: BillName
        /// The text of the bill's token.
        package let token: String

        package init(name: BillName, token: String) {
            self.name = name
            self.token = token
        }
    }

    package var merchant: MerchantID
    package var currency: CurrencyCode
    /// In minor units; `nil` = the payer says how much.
    package var amount: UInt64?
    /// `nil` = the code is static, for many purchases.
    package let bill: BillLink?

    package init(merchant: MerchantID, currency: CurrencyCode, amount: UInt64? = nil, bill: BillLink? = nil) {
        self.merchant = merchant
        self.currency = currency
        self.amount = amount
        self.bill = bill
    }

    /// The only code that pays this bill.
    package init(of bill: Bill, named name: BillName) throws {
        guard name.check == bill.terms.reference, name.id(at: bill.acquirer, on: bill.id.day) == bill.id else {
            throw CodeError.differsFromBill
        }
        guard let currency = CurrencyCode(number: bill.terms.currency) else { throw CodeError.noCurrency }
        self.init(
            merchant: bill.terms.merchant, currency: currency, amount: bill.terms.amount,
            bill: BillLink(name: name, token: bill.token.text))
    }

    /// The payload.
    ///
    /// - Parameter shop: what the directory says about the merchant of this code.
    package func text(for shop: Merchant) throws(CodeError) -> String {
        var template = [CodeField(0, Self.network), CodeField(1, "\(merchant)")]
        if let bill { template.append(CodeField(2, bill.token)) }
        var fields = [CodeField(0, "01"), CodeField(1, bill == nil ? "11" : Self.onePurchase), CodeField(26, template)]
        fields.append(CodeField(52, shop.category.zeroPadded(4)))
        fields.append(CodeField(53, currency.number.zeroPadded(3)))
        if let amount {
            let text = DecimalAmount.text(UInt128(amount), places: currency.places)
            // Only the largest amount is too long for its field, and its decimals are zeros.
            fields.append(CodeField(54, text.count > 13 ? String(text.prefix { $0 != "." }) : text))
        }
        fields += try shop.fields(paidIn: currency)
        if let bill { fields.append(CodeField(62, [CodeField(1, bill.name.text)])) }
        fields.sort { $0.id < $1.id }
        let text = fields.map(\.text).joined() + Self.checksumHead
        return text + Self.checksum(text)
    }

    /// Parses a payload.
    package init(_ text: String) throws(CodeError) { try self.init(PrintedCode(text)) }

    init(_ printed: PrintedCode) throws(CodeError) {
        guard let template = printed.ownTemplates.first else { throw .otherWallets }
        // Two wallets could read different templates.
        guard printed.ownTemplates.allSatisfy({ $0 == template }) else { throw .severalMerchants }
        guard let number = template.value(1)?.number, number > 0 else { throw .noMerchant }
        merchant = MerchantID(number)
        // These wallets would pay the amount alone.
        guard !printed.hasFee else { throw .fee }
        currency = printed.currency
        amount = printed.amount
        let isDynamic = printed.value(1) == Self.onePurchase
        guard let token = template.value(2) else {
            if isDynamic { throw .unregistered }
            // A static code pays no bill, whatever its field 62 says.
            bill = nil
            return
        }
        let more = try CodeField.read(printed.value(62) ?? "")
        guard isDynamic, let name = more.value(1).flatMap(BillName.init) else { throw .differsFromBill }
        bill = BillLink(name: name, token: token)
    }

    /// The globally unique identifier by which wallets find the template of this network.
    static let network = "example.suanpan"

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
