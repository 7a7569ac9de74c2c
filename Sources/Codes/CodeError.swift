import ClearingModel
import Text

/// Why nobody can pay with a text. The description also says what the payer or the cashier can do.
public enum CodeError: Error, Hashable, Sendable, CustomStringConvertible {
    // Codes of merchants. A payer reads them.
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

    // Codes of payers. A cashier reads them.
    case wrongLength
    case wrongDigit
    case unknownWallet(prefix: Int)

    public var description: String {
        let another = "ask the merchant for another one"
        let warning = "do not pay with it, and tell the merchant"
        return switch self {
        case .wrongChecksum: "the code is damaged, because its checksum is wrong: scan it again"
        case .endsEarly: "the code ends early: \(another)"
        case .unreadable: "the code has characters that nobody can read: \(another)"
        case .noNumber(let text): "the code has '\(text)' in the place of a number: \(another)"
        case .emptyField(let id): "field \(id.zeroPadded(2)) of the code is empty: \(another)"
        case .fieldLength(let id, let allowed) where allowed.count == 1:
            "field \(id.zeroPadded(2)) of the code must have \(allowed.upperBound) characters: \(another)"
        case .fieldLength(let id, let allowed):
            "field \(id.zeroPadded(2)) of the code has more than \(allowed.upperBound) characters: \(another)"
        case .repeatedField(let id): "the code has field \(id.zeroPadded(2)) twice: \(warning)"
        case .noCurrency: "the code names no currency: \(another)"
        case .noAmount(let text, let currency):
            "the code asks for '\(text)', and that is no amount in \(currency.letters): \(another)"
        case .noMerchant: "the code has no merchant's number: \(another)"
        case .severalMerchants: "the code names several merchants: \(warning)"
        case .otherWallets: "the code is for other wallets, not for those of this network: ask the merchant how to pay"
        case .fee: "the code adds a tip or a fee, and the wallets of this network cannot pay that: \(another)"
        case .wrongLength: "a payer's code has \(PayerCode.length) digits: scan it again"
        case .wrongDigit: "a digit of the code is wrong: scan it again"
        case .unknownWallet(let prefix):
            "no wallet of this network has codes that begin with \(prefix.zeroPadded(2)): the payer must use another "
                + "wallet"
        }
    }
}
