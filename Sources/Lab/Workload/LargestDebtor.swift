import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanText

extension Population {
    /// Gives the largest bank this share of what all banks pay, from 0 to 1. The other banks keep their proportions.
    package mutating func setLargestBank(_ share: Double) {
        let others = banks.dropFirst().reduce(0) { $0 + $1.share }
        for other in banks.indices.dropFirst() { banks[other].share *= (1 - share) / others }
        banks[0].share = share
        banks.removeAll { $0.share <= 0 }
    }

    /// Makes the largest bank the debtor of this share of all payments of a load, from 0 to 1. No cap changes.
    ///
    /// - Throws: a usage error with the possible shares, if such a load cannot reach this one.
    package mutating func setLargestDebtor(
        _ share: Double, mix: LoadMix, credits: LoadCredits, authorisations: LoadAuthorisations
    ) throws(Failure) {
        guard credits == .mix else {
            throw .usage(
                "the credits '\(credits.rawValue)' leave out a bank that is alone on its shard, as the largest debtor "
                    + "usually is: choose either its share, or the credits")
        }
        // Institutions are the debtors of payouts and refunds.
        let hasRefunds = mix == .clearing && authorisations != .never
        let ofBanks = (1 - Self.payoutShare) * (hasRefunds ? 1 - PaymentGenerator.refundShare : 1)
        // The second bank gets its part of whatever the largest one does not pay.
        let others = banks.dropFirst().map(\.share)
        let second = others.max().map { $0 / others.reduce(0, +) }
        let institution = (instructing.map(\.share).max() ?? 0) * (1 - ofBanks)
        let least = max(second.map { ofBanks * $0 / (1 + $0) } ?? ofBanks - 0.01, institution)
        guard least <= share, share <= ofBanks else {
            let why = share > ofBanks ? "institutions pay the rest" : "with less, another debtor would be larger"
            throw .usage(
                "the largest debtor cannot pay \(Fixed(share * 100, 1))% of the mix '\(mix.rawValue)': give "
                    + "\(Int((least * 100).rounded(.up)))% to \(Int(ofBanks * 100))%; \(why)")
        }
        setLargestBank(share / ofBanks)
    }
}

extension LoadConfiguration {
    /// See `Population.setLargestDebtor`. Call this when the mix, the credits and the authorisations are set.
    package mutating func setLargestDebtor(_ share: Double?) throws(Failure) {
        guard let share else { return }
        try population.setLargestDebtor(share, mix: mix, credits: credits, authorisations: authorisations)
    }
}
