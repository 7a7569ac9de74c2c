/// The number of a merchant in the directory. 0 means no merchant.
public struct MerchantID: Identifier {
    public let rawValue: UInt64
    @inlinable public init(rawValue: UInt64) { self.rawValue = rawValue }
}

/// Whether a merchant can be paid. Merchants are never deleted.
public enum MerchantStatus: UInt8, Sendable, CaseIterable {
    case active = 1
    /// Stopped by the operator. Its acquirer cannot change it.
    case suspended
    /// Stopped by its acquirer, which may open it again.
    case closed
}

extension ParticipantID {
    /// The numbers under which this acquirer may add merchants itself: from 17000001 on for participant 17.
    ///
    /// The range is its quota. It also keeps others from taking the number of a printed QR code, even if the directory
    /// has lost that merchant in a disaster.
    public var merchantNumbers: ClosedRange<UInt64> {
        let base = UInt64(rawValue) * 1_000_000
        return base + 1...base + Limits.ownMerchants
    }
}

/// A payee that is paid by QR code. A merchant is not a participant: its acquirer is credited on its behalf.
///
/// Only the directory has merchants. The shards decide payments without them.
public struct Merchant: Hashable, Sendable {
    public var id: MerchantID
    /// The participant that is credited.
    public var acquirer: ParticipantID
    /// The token of the merchant's account at the acquirer.
    public var account: UInt64
    /// The merchant category code (ISO 18245). For example, 5462 is a bakery.
    public var category: UInt16
    public var status: MerchantStatus
    /// What a wallet shows to the payer.
    public var name: String
    public var city: String
    /// Two capitals (ISO 3166); empty = not known.
    public var country: String
    /// For readers of QR codes that show only ASCII; empty = they are derived from ``name`` and ``city``.
    public var latinName: String
    public var latinCity: String

    public init(
        id: MerchantID, acquirer: ParticipantID, account: UInt64, category: UInt16, status: MerchantStatus = .active,
        name: String, city: String, country: String = "", latinName: String = "", latinCity: String = ""
    ) {
        self.id = id
        self.acquirer = acquirer
        self.account = account
        self.category = category
        self.status = status
        self.name = name
        self.city = city
        self.country = country
        self.latinName = latinName
        self.latinCity = latinCity
    }

    /// Whether the directory takes these fields. It checks the acquirer apart.
    package var isValid: Bool {
        func isLatin(_ text: String, atMost count: Int) -> Bool {
            text.utf8.count <= count && text.utf8.allSatisfy { (0x20...0x7E).contains($0) }
        }
        return id != .zero && category <= 9_999 && Self.isReadable(name, atMost: Limits.merchantName)
            && Self.isReadable(city, atMost: Limits.merchantCity)
            && (country.isEmpty || country.utf8.count == 2 && country.utf8.allSatisfy { (0x41...0x5A).contains($0) })
            && isLatin(latinName, atMost: Limits.merchantLatinName)
            && isLatin(latinCity, atMost: Limits.merchantLatinCity)
    }

    /// Whether a text can be the name or the city of a merchant. People must be able to read it on one line.
    ///
    /// - Parameter bytes: its maximum length in UTF-8.
    public static func isReadable(_ text: String, atMost bytes: Int) -> Bool {
        !text.isEmpty && text.utf8.count <= bytes
            && text.unicodeScalars.allSatisfy { scalar in
                // Bytes that are no UTF-8 were read as the replacement character.
                scalar.value >= 0x20 && !(0x7F...0x9F).contains(scalar.value) && scalar != "\u{FFFD}"
            }
    }

    /// A payment to this merchant.
    ///
    /// - Parameter account: the token of the payer's account at its bank.
    public func payment(
        _ id: TransactionID, kind: InstructionKind, amount: UInt64, currency: UInt16, from account: UInt64
    ) -> Instruction {
        var payment = Instruction(id: id, kind: kind, amount: amount, currency: currency, creditor: acquirer)
        payment.purpose = category
        payment.debtorAccount = account
        payment.creditorAccount = self.account
        payment.merchant = self.id.rawValue
        return payment
    }
}
