import SuanpanClearingModel

/// The accounts of a load. They are the same in every run, and need no table: a token follows from a participant, a
/// kind of holder and a rank. The lower its rank, the more active is an account (Zipf's law).
///
/// ```
///   customer at a bank ──▶ merchant, trader or own wallet         employer, trader or own wallet ──▶ customer
/// ```
enum Accounts {
    enum Holder: UInt64 {
        case customer = 1
        case merchant
        /// Takes and pays money like a business, but is not registered as a merchant.
        case trader
        case employer
        /// Takes part in a planted pattern, and makes no other payments.
        case suspect
    }

    /// Over all banks. In 200,000 payments, most customers appear once at most, and the busiest about 20 times.
    static let customers = 20_000_000.0
    /// The merchants over all institutions. There are as many traders, and as many employers.
    static let businesses = 2_000_000.0

    /// How many of these accounts each participant has.
    static func divide(_ total: Double, among shares: some Sequence<Population.Share>) -> [UInt64] {
        shares.map { UInt64($0.share * total) + 1 }
    }

    /// Different arguments give different tokens, and none gives 0.
    ///
    /// - Parameter rank: below 2⁴⁰.
    @inline(__always)
    static func token(_ holder: Holder, at participant: ParticipantID, rank: UInt64) -> UInt64 {
        (UInt64(participant.rawValue) << 44 | holder.rawValue << 40 | rank) &* multiplier
    }

    private static let multiplier: UInt64 = 0x9E37_79B9_7F4A_7C15
    /// Undoes the multiplication: the product of the two is 1, modulo 2⁶⁴.
    private static let inverse: UInt64 = 0xF1DE_83E1_9937_733D

    /// Whether this is the token of a customer, merchant, trader or employer. Their ranks are below 2²⁵. So of the
    /// tokens of real account numbers, one in 2³⁷ is mistaken for one.
    static func has(_ token: UInt64, at participant: ParticipantID) -> Bool {
        let fields = (token &* inverse) ^ UInt64(participant.rawValue) << 44
        let holders = Holder.customer.rawValue...Holder.employer.rawValue
        return holders.contains(fields >> 40) && fields % (1 << 40) < 1 << 25
    }

    /// Draws one of a bank's customers. The busiest hundredth of them makes a tenth of the payments.
    @inline(__always)
    static func customer(at bank: ParticipantID, of count: UInt64, random: UInt32) -> UInt64 {
        let u = UInt64(random)
        return token(.customer, at: bank, rank: ((u &* u) >> 32 &* count) >> 32)
    }

    /// Draws the rank of a business. The busiest thousandth of them has a tenth of the payments.
    @inline(__always)
    static func businessRank(of count: UInt64, random: UInt32) -> UInt64 {
        let u = UInt64(random)
        return ((((u &* u) >> 32 &* u) >> 32) &* count) >> 32
    }
}

extension Instruction {
    /// Whether the payer or the payee is one of the invented account holders of a load.
    package var isOfLoad: Bool {
        Accounts.has(debtorAccount, at: id.debtor) || Accounts.has(creditorAccount, at: creditor)
    }

    /// Sets the accounts of a payment between a customer of a bank and an institution.
    ///
    /// - Parameters:
    ///   - customers: how many the bank has.
    ///   - businesses: how many the institution has of each kind.
    ///   - bits: a random number.
    @inline(__always)
    mutating func drawAccounts(isPayout: Bool, customers: UInt64, businesses: UInt64, bits: UInt64) {
        let (bank, institution) = isPayout ? (creditor, id.debtor) : (id.debtor, creditor)
        let customer = Accounts.customer(at: bank, of: customers, random: UInt32(bits >> 32))
        let rank = Accounts.businessRank(of: businesses, random: UInt32(truncatingIfNeeded: bits))
        let sixteenth = bits & 15
        let other: UInt64
        merchant = 0
        purpose = 0
        if sixteenth < (isPayout ? 6 : 1) {
            // The customer's own wallet.
            other = customer &* 0xBF58_476D_1CE4_E5B9 &+ UInt64(institution.rawValue)
        } else if sixteenth < (isPayout ? 8 : 2) {
            other = Accounts.token(.trader, at: institution, rank: rank)
        } else if isPayout {
            other = Accounts.token(.employer, at: institution, rank: rank)
        } else {
            other = Accounts.token(.merchant, at: institution, rank: rank)
            setMerchant(account: other)
        }
        (debtorAccount, creditorAccount) = isPayout ? (other, customer) : (customer, other)
    }

    /// Names the merchant that has this account. The directory does not list these merchants.
    @inline(__always)
    mutating func setMerchant(account: UInt64) {
        merchant = account >> 16 | 1
        purpose = UInt16(truncatingIfNeeded: 5_000 + merchant % 1_000)
    }
}
