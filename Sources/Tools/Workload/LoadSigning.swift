import Text

/// How the payers of a load sign their agreements. All of them are new, and pay by agreement for the first time.
package struct LoadSigning: Hashable, Sendable {
    package enum Way: String, Sendable, CaseIterable {
        /// The payer first signs the agreement, and then pays by it. The bank authorises twice.
        case classic
        /// Agreement and first payment are one record, which the bank authorises once.
        case oneStep = "one-step"
    }

    package var way: Way
    /// The share of payers who sign and then leave before they pay, from 0 to 1. Only the classic way has such payers.
    package var leaving: Double

    /// An assumption, because nobody has published this share. With it, the two ways differ by ten points, like those
    /// of a national network.
    package static let usualLeaving = 0.1

    package init(_ way: Way, leaving: Double = LoadSigning.usualLeaving) {
        self.way = way
        self.leaving = leaving
    }
}

/// What has become of new payers.
package struct SigningFigures: Hashable, Sendable {
    package var paid: UInt64 = 0
    /// Their signing was rejected, so they could not pay.
    package var notSigned: UInt64 = 0
    /// They have signed, and then left before they paid.
    package var left: UInt64 = 0
    /// Their payment was rejected. In one step, there is no agreement either.
    package var notPaid: UInt64 = 0

    package init() {}

    package var payers: UInt64 { paid + notSigned + left + notPaid }
    /// The share of payers who have paid.
    package var successRate: Double { Double(paid) / Double(max(payers, 1)) }

    var fields: JSONObject {
        [
            "payers": payers, "paid": paid, "notSigned": notSigned, "left": left, "notPaid": notPaid,
            "successRate": Fixed(successRate),
        ]
    }

    var rows: [[String]] {
        [
            ["new payers", "\(payers)"], ["signing rejected", "\(notSigned)"], ["left before paying", "\(left)"],
            ["payment rejected", "\(notPaid)"], ["have paid", "\(paid)"],
            ["success rate", "\(Fixed(successRate * 100, 1))%"],
        ]
    }
}
