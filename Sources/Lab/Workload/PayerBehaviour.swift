import SuanpanClearingModel

/// How the payers of a load resume after a failed payment. This is a model: real networks do not publish such figures.
package struct PayerBehaviour: Hashable, Sendable {
    /// What payers do who get this guidance.
    package struct Repair: Hashable, Sendable {
        package var guidance: Outcome.Guidance
        /// The share of the payers who repair the cause, from 0 to 1. The others give up.
        package var share: Double
        /// How long the repair takes. Real people need longer, but then a short load would not show it.
        package var seconds: Double

        package init(_ guidance: Outcome.Guidance, share: Double, seconds: Double) {
            self.guidance = guidance
            self.share = share
            self.seconds = seconds
        }

        /// Whether these payers then pay from an account at another bank.
        var changesBank: Bool { guidance == .fund || guidance == .rebind || guidance == .wait }
    }

    /// At most one for each kind of guidance. After all other guidance, every payer gives up.
    package var repairs: [Repair]

    package init(repairs: [Repair]) { self.repairs = repairs }

    /// Another account is at hand at once. A bank that must act takes longer.
    package static let usual = PayerBehaviour(repairs: [
        Repair(.fund, share: 0.6, seconds: 2), Repair(.rebind, share: 0.5, seconds: 2),
        Repair(.wait, share: 0.4, seconds: 3), Repair(.verify, share: 0.7, seconds: 4),
        Repair(.sign, share: 0.6, seconds: 5), Repair(.raiseLimit, share: 0.5, seconds: 5),
        Repair(.unlock, share: 0.3, seconds: 8),
    ])
}
