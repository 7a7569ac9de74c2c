import SuanpanClearingModel

/// Wallets that read the same QR codes, because one institution runs them.
///
/// Real networks have few such groups, and each has codes of its own. Here three are simulated: they belong to the
/// first three institutions of a generated cluster.
package struct WalletGroup: Hashable, Sendable {
    /// The institution that sends the payments of these wallets.
    package let institution: ParticipantID
    /// The first two digits of the codes that payers show.
    let prefixes: ClosedRange<Int>
    /// The field for these wallets in a merchant's code.
    let field: Int

    /// The globally unique identifier by which a wallet finds its field in a merchant's code.
    var name: String { "example.wallet\(institution)" }

    package static let all = [
        WalletGroup(institution: ParticipantID(1), prefixes: 10...15, field: 26),
        WalletGroup(institution: ParticipantID(2), prefixes: 25...30, field: 27),
        WalletGroup(institution: ParticipantID(3), prefixes: 62...62, field: 28),
    ]

    /// `nil` if this institution runs no wallets.
    package static func run(by institution: ParticipantID) -> WalletGroup? {
        all.first { $0.institution == institution }
    }
}
