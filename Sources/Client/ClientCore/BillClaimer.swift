import SuanpanClearingModel

/// Why a wallet must not pay a bill. Nothing was paid now.
package enum BillRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    case paid(by: TransactionID)
    /// This payment may still be accepted. If it fails, the bill is free again.
    case beingPaid(by: TransactionID)
    /// The bill's business day is not open, or the cluster can no longer tell whether it was paid.
    case expired
    case tooManyClaims
    /// The payment's business day has not begun, or is too far from the bill's.
    case wrongDay

    package var description: String {
        switch self {
        case .paid(let id): "the bill is paid already, by payment \(id): if in doubt, ask the merchant"
        case .beingPaid(let id): "payment \(id) may still pay the bill: ask the merchant, or try again in a moment"
        case .expired: "the code is not for an open business day: ask the merchant for a new one"
        case .wrongDay: "the dates of the code and the payment do not fit: pay a code of today with an id of today"
        case .tooManyClaims: "too many payments of the bill have failed: ask the merchant for a new bill"
        }
    }
}

/// Goes through the claims of a bill until one is the wallet's own, or forbids paying
/// (docs/internals/decisions/0027-bill-claims.md). It does no I/O. Every step may be repeated, also from the start.
package struct BillClaimer: Sendable {
    package enum Step: Hashable, Sendable {
        /// Submit this claim or inquiry, and pass its result to `submitted`.
        case submit(Instruction)
        /// Fetch this claim, and pass the reply to `fetched`.
        case fetch(TransactionID)
        /// The payment may be sent with this `acceptBy`, and with no other.
        case pay(acceptBy: UInt32)
        case refuse(BillRefusal)
    }

    /// The most claims that are tried for one bill, so that a hostile wallet cannot keep others searching for ever.
    package static let maximumClaims = 32

    package private(set) var step: Step
    private let own: Claim
    private let calendar: ClearingCalendar
    private var position = 0

    package init(_ claim: Claim, calendar: ClearingCalendar) {
        own = claim
        self.calendar = calendar
        step = claim.hasNearDay ? .submit(.claim(claim, id: claim.bill.claimID(0))) : .refuse(.wrongDay)
    }

    /// After a refusal or without a reply, the step stays the same.
    package mutating func submitted(_ result: RecordResult) {
        guard case .submit(let record) = step else { return }
        switch result {
        case .unknown: break
        case .expired: step = .refuse(.expired)
        // Nothing is or will be decided under this id, whoever sends it.
        case .refused(let code): if code == .chooseAnotherSequence { advance() }
        case .decided(let decision), .conflict(let decision):
            if record.kind == .inquiry { return learned(decision, by: record) }
            if decision.status == .idConflict { return step = .fetch(record.id) }
            step = decision.outcome == .noted ? .pay(acceptBy: acceptBy(of: own, decision)) : .refuse(.expired)
        }
    }

    package mutating func fetched(_ record: Instruction?, _ decision: Decision) {
        guard case .fetch = step else { return }
        guard let claim = record?.claim else { return step = .refuse(.expired) }
        guard claim.bill == own.bill, claim.hasNearDay else { return advance() }
        let acceptBy = acceptBy(of: claim, decision)
        // An earlier try of this payment has asked for another hold.
        if claim.payment == own.payment { return step = .pay(acceptBy: acceptBy) }
        step = .submit(
            .inquiry(about: claim.payment, to: claim.bill.merchant, acceptBy: acceptBy, from: own.payment.instructing))
    }

    private func acceptBy(of claim: Claim, _ decision: Decision) -> UInt32 {
        claim.acceptBy(claimedAt: decision.ledgerTime, in: calendar)
    }

    private mutating func learned(_ decision: Decision, by inquiry: Instruction) {
        switch decision.outcome {
        case .accepted: step = .refuse(.paid(by: inquiry.id))
        case .reserved, nil: step = .refuse(.beingPaid(by: inquiry.id))
        case .notReserved, .dayNotOpen:
            // The payment has not come. Only the time of its own shard says whether it still can.
            let deadline = calendar.start(of: inquiry.id.day).rawValue + UInt64(inquiry.acceptBy) * 1_000
            if decision.ledgerTime.rawValue > deadline { advance() } else { step = .refuse(.beingPaid(by: inquiry.id)) }
        default: advance()
        }
    }

    private mutating func advance() {
        position += 1
        let isLast = position == Self.maximumClaims
        step = isLast ? .refuse(.tooManyClaims) : .submit(.claim(own, id: own.bill.claimID(position)))
    }
}

extension Claim {
    /// No wallet pays after another claim. The outcome of a payment of a distant day may never be known, so such a
    /// claim would block the bill for good.
    fileprivate var hasNearDay: Bool { abs(Int(payment.day.rawValue) - Int(bill.day.rawValue)) <= 1 }
}
