import SuanpanClearingModel
import SuanpanFX
import SuanpanWire

/// The participants that pay from abroad in a new cluster with gateways. Their ids follow those of the two gateway
/// banks.
package struct ForeignParticipants: Codable, Hashable, Sendable {
    /// The wallet's currency: the euro.
    package static let currency: UInt16 = 978
    /// A shop whose acquirer is the second gateway bank. So it can refund over HTTPS.
    package static let merchant = MerchantID(5_005)
    /// A shop abroad. The foreign wallet is its acquirer, so it is paid in euros.
    package static let merchantAbroad = MerchantID(5_006)

    /// The foreign wallet. It pays in euros, and uses the gateways.
    package let wallet: ParticipantID
    /// The FX provider's participants: one for euros, and one for yuan.
    package let foreignProvider, domesticProvider: ParticipantID
    /// The card network pays in yuan. The 16 institutions and the two gateway banks may debit it, always with
    /// authorisation.
    package let cardNetwork: ParticipantID

    package var ids: [ParticipantID] { [wallet, foreignProvider, domesticProvider, cardNetwork] }

    init(after last: ParticipantID) {
        let ids = (1...4).map { ParticipantID(last.rawValue + $0) }
        wallet = ids[0]
        foreignProvider = ids[1]
        domesticProvider = ids[2]
        cardNetwork = ids[3]
    }

    /// EUR 1.00 buys CNY 7.75, and costs CNY 7.85. Above CNY 200.00 or EUR 25.00, the fee is 3%.
    static var rates: RateTable {
        let rate = Rate(
            validFrom: WallTime(milliseconds: 1_577_836_800_000), from: CurrencyCode(number: currency)!,
            to: CurrencyCode(number: Population.currency)!, numerator: 100, denominator: 775, fee: 300,
            freeUpTo: 20_000, largest: largestPayment)
        let back = Rate(
            validFrom: rate.validFrom, from: rate.to, to: rate.from, numerator: 785, denominator: 100, fee: 300,
            freeUpTo: 2_500, largest: 450_000)
        return RateTable([rate, back])
    }

    /// CNY 35,000.00, for wallets and cards.
    private static let largestPayment: UInt64 = 3_500_000

    /// The directory changes that admit these participants.
    package func changes(gatewayBanks: [ParticipantID], caps: Population.Caps) -> [DirectoryChange] {
        let rows: [(ParticipantKind, UInt16, name: String, bic: String)] = [
            (.paymentInstitution, Self.currency, "Europa Wallet", "EWALDEF0"),
            (.fxProvider, Self.currency, "Meridian FX Frankfurt", "MEFXDEF0"),
            (.fxProvider, Population.currency, "Meridian FX Shanghai", "MEFXCNS0"),
            (.crossBorderGateway, Population.currency, "Globe Card Network", "GLOBCNS0"),
        ]
        var changes: [DirectoryChange] = []
        for (id, (kind, currency, name, bic)) in zip(ids, rows) {
            // The card network needs time to reach its issuers.
            let participant = Participant(
                id: id, kind: kind, currency: currency,
                netDebitCap: caps == .ample ? 10 * Limits.maximumAmount : 10_000_000_000,
                responseTimeout: id == cardNetwork ? 100 : Participant.defaultResponseTimeout)
            let profile = ParticipantProfile(participant: id, name: name, bic: bic, clearingSystem: "", memberID: "")
            changes += [.participant(participant), .profile(profile)]
        }
        let acquirers = (1...UInt32(Population.instructingCount)).map { ParticipantID($0) } + gatewayBanks
        changes += acquirers.map {
            .permission(
                Permission(
                    instructing: $0, debtors: .one(cardNetwork), maximumAmount: Self.largestPayment, floorLimit: 0,
                    reservedCap: Limits.maximumAmount))
        }
        let shop = Merchant(
            id: Self.merchant, acquirer: gatewayBanks[1], account: 9_005, category: 5_499, name: "West Lake Tea House",
            city: "Hangzhou")
        let abroad = Merchant(
            id: Self.merchantAbroad, acquirer: wallet, account: 9_006, category: 5_812, name: "Kaffeehaus am Main",
            city: "Frankfurt", country: "DE")
        return changes + [.merchant(shop), .merchant(abroad)]
    }
}

extension Workspace {
    /// The FX provider's rates.
    package var ratesFile: String { "\(root)/rates.csv" }
}
