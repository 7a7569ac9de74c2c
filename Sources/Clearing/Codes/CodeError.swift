import SuanpanClearingModel
import SuanpanText

/// Why a QR code cannot be paid. The description also says what the payer or the cashier can do.
package enum CodeError: Error, Hashable, Sendable, CustomStringConvertible {
    // Merchant-presented QR codes. A payer scans them.
    /// Many wallets have a URL as their code.
    case link
    case wrongChecksum
    /// In this case and in those below, the checksum is right. So it does not help to scan the code again.
    case endsEarly
    case unreadable
    case noNumber(String)
    case emptyField(Int)
    case fieldLength(Int, ClosedRange<Int>)
    /// Two wallets could read different things in the code, for example two amounts.
    case repeatedField(Int)
    case noCurrency
    case noAmount(String, in: CurrencyCode)
    case noMerchant
    case severalMerchants
    case otherWallets
    case fee
    /// The code is for one purchase, but its acquirer has no bill with its token.
    case unregistered
    /// The code says something else than its registered bill.
    case differsFromBill
    /// The code cannot be made.
    case noCountry(MerchantID)

    // Consumer-presented QR codes. A cashier scans them.
    case wrongLength
    case wrongDigit
    case unknownWallet(prefix: String)

    package var description: String {
        let another = "ask the merchant for another one"
        let warning = "do not pay with it, and tell the merchant"
        return switch self {
        case .link: "the QR code is a link, so it is a code of another wallet: ask the merchant how to pay"
        case .wrongChecksum: "the QR code is damaged, because its checksum is wrong: scan it again"
        case .endsEarly: "the QR code ends early: \(another)"
        case .unreadable: "the QR code has unreadable characters: \(another)"
        case .noNumber(let text): "the QR code has '\(text)' instead of a number: \(another)"
        case .emptyField(let id): "field \(id.zeroPadded(2)) of the QR code is empty: \(another)"
        case .fieldLength(let id, let allowed) where allowed.count == 1:
            "field \(id.zeroPadded(2)) of the QR code must have \(allowed.upperBound) characters: \(another)"
        case .fieldLength(let id, let allowed):
            "field \(id.zeroPadded(2)) of the QR code has more than \(allowed.upperBound) characters: \(another)"
        case .repeatedField(let id): "the QR code has field \(id.zeroPadded(2)) twice: \(warning)"
        case .noCurrency: "the QR code names no currency: \(another)"
        case .noAmount(let text, let currency):
            "the QR code asks for '\(text)', and that is no amount in \(currency.letters): \(another)"
        case .noMerchant: "the QR code has no merchant id: \(another)"
        case .severalMerchants: "the QR code names several merchants: \(warning)"
        case .otherWallets:
            "the QR code is for other wallets, not for those of this network: ask the merchant how to pay"
        case .fee: "the QR code adds a tip or a fee, and the wallets of this network cannot pay that: \(another)"
        case .unregistered: "the QR code is for one purchase, but names no registered bill: \(another)"
        case .differsFromBill: "the QR code differs from the bill that the merchant has registered: \(warning)"
        case .noCountry(let merchant):
            "a QR code names a country, and the directory has none for merchant \(merchant): import it with the "
                + "column 'country', as in DE"
        case .wrongLength: "a payer's QR code has \(PayerCode.length) digits: scan it again"
        case .wrongDigit: "a digit of the QR code is wrong: scan it again"
        case .unknownWallet(let prefix):
            "no wallet of this network has codes that begin with \(prefix): the payer must use another "
                + "wallet"
        }
    }
}
