import SuanpanClearingModel
import SuanpanWire

/// Why a wallet must not pay a bill. Nothing was paid now.
package enum BillRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    case paid(by: TransactionID)
    /// This payment may still be accepted. If it fails, the bill is open again.
    case beingPaid(by: TransactionID)
    case closed
    case expired
    /// The wallet may not send this payment.
    case notAllowed
    /// The wallet has used up its share of the bill's claims. Other wallets can still pay.
    case tooManyClaims
    /// The business day of the payment, or of a new bill, is over or has not begun.
    case wrongDay
    /// The payment differs from what is registered.
    case otherTerms

    package var description: String {
        switch self {
        case .paid(let id): "the bill is paid already, by payment \(id): if in doubt, ask the merchant"
        case .beingPaid(let id): "payment \(id) may still pay the bill: ask the merchant, or try again in a moment"
        case .closed: "the bill is closed: ask the merchant for a new one"
        case .expired: "the bill has expired: ask the merchant for a new one"
        case .notAllowed: "the wallet may not debit this bank, or a participant is suspended: pay from another bank"
        case .tooManyClaims: "too many payments of this wallet have failed: ask the merchant for a new bill"
        case .wrongDay: "the business day of the id is over or has not begun: use an id of today"
        case .otherTerms: "the bill has another merchant, account, amount or currency: pay what is registered"
        }
    }
}

/// Goes through the claims of a bill, and passes each one whose payment can never pay it
/// (docs/internals/ledger.md#bills). It does no I/O. Every step may be repeated, also from the start.
package struct BillWalk: Sendable {
    package enum Step: Hashable, Sendable {
        /// Submit this claim or inquiry, and pass its result to `submitted`.
        case submit(Instruction)
        /// Send this request, and pass its reply to `fetched`.
        case fetch(FetchRequest)
        case end(Ending)
    }

    package enum Ending: Hashable, Sendable {
        /// The wallet's payment may be sent with this `acceptBy`, and with no other.
        case pay(acceptBy: UInt32)
        case refuse(BillRefusal)
        /// The next claim is free. Only a walk that writes no claim ends so.
        case open
        /// The cluster no longer keeps a record on which the bill's state depends.
        case forgotten

        /// `nil` = this ending does not tell.
        package var state: BillState? {
            switch self {
            case .open: .open
            case .refuse(.beingPaid): .pending
            case .refuse(.paid(let id)): .paid(by: id)
            case .refuse(.closed), .refuse(.expired): .closed
            default: nil
            }
        }
    }

    /// A bill with so many failed claims is closed. So a hostile wallet cannot keep others searching for ever.
    package static let maximumClaims = 100
    /// A wallet leaves the other claims to other wallets, however often its customers try.
    package static let claimsPerWallet = 40

    package let bill: Bill
    private let own: Claim?
    private let calendar: ClearingCalendar
    private var position = 0
    /// The claim at `position`, once it is known to be that of another payment.
    private var other: Claim?
    private var ownFailures = 0
    private var request = Step.end(.open)
    private var ending: Ending?

    package var step: Step { ending.map(Step.end) ?? request }

    /// - Parameter claim: what to write at the first free position: a wallet's claim, or the closing one. `nil` = the
    ///   acquirer only wants to know the state.
    package init(_ bill: Bill, writing claim: Claim?, calendar: ClearingCalendar) {
        self.bill = bill
        own = claim
        self.calendar = calendar
        visit()
    }

    /// Repeats the last request, after an ending that may change. A claim that was passed never counts again.
    package mutating func retry() { ending = nil }

    /// After a refusal or without a reply, the step stays the same.
    package mutating func submitted(_ result: RecordResult) {
        guard case .submit(let record) = step else { return }
        switch result {
        case .unknown: break
        case .expired: ending = .forgotten
        // Nothing of this bill is or will be decided under this id, whoever sends it.
        case .refused(let code): if code == .chooseAnotherSequence { advance() }
        case .decided(let decision), .conflict(let decision):
            if let claim = record.claim { claimed(claim, decision) } else { learned(decision, by: record) }
        }
    }

    package mutating func fetched(_ reply: FetchReply) {
        guard case .fetch = step else { return }
        guard let record = reply.payment, let claim = record.claim else {
            return ending = own == nil && reply.decision.status == .notFound ? .open : .forgotten
        }
        if record.billSecret == bill.token.secret { found(claim, at: reply.decision.ledgerTime) } else { advance() }
    }

    /// The participant that sends the requests.
    private var sender: ParticipantID { own == .closing ? bill.acquirer : own?.payment.instructing ?? bill.acquirer }

    private var fetch: Step { .fetch(FetchRequest(bill.token.claimID(position), secret: bill.token.secret)) }

    private mutating func visit() {
        request = own.map { .submit(.claim($0, id: bill.token.claimID(position), secret: bill.token.secret)) } ?? fetch
    }

    private mutating func claimed(_ claim: Claim, _ decision: Decision) {
        if decision.status == .idConflict { return request = fetch }
        switch decision.outcome {
        case .noted: found(claim, at: decision.ledgerTime)
        // This position stays free for ever.
        case .dayClosed: ending = .refuse(.expired)
        case .notReserved:
            let first = calendar.openDays(at: decision.ledgerTime).lowerBound
            let isPayable = claim.payment.day >= first && claim.payment.day <= calendar.day(at: decision.ledgerTime)
            ending = .refuse(isPayable ? .notAllowed : .wrongDay)
        default: ending = .forgotten
        }
    }

    private mutating func found(_ claim: Claim, at time: WallTime) {
        if time >= bill.expiry { return ending = .refuse(.expired) }
        if claim == .closing { return ending = .refuse(.closed) }
        let acceptBy = claim.acceptBy(for: bill, claimedAt: time, in: calendar)
        // An earlier try of the same payment may have asked for another hold.
        if claim.payment == own?.payment, claim.credit == own?.credit { return ending = .pay(acceptBy: acceptBy) }
        other = claim
        request = .submit(.inquiry(about: claim.payment, for: bill, acceptBy: acceptBy, from: sender))
    }

    private mutating func learned(_ decision: Decision, by inquiry: Instruction) {
        switch decision.outcome {
        case .accepted:
            if let credit = other?.credit, credit != inquiry.id {
                return request = .submit(.inquiry(about: credit, for: bill, acceptBy: inquiry.acceptBy, from: sender))
            }
            ending = .refuse(decision.status == .duplicate ? .paid(by: inquiry.id) : .closed)
        case .reserved, nil: ending = .refuse(.beingPaid(by: inquiry.id))
        case .notReserved, .dayNotOpen:
            // The payment has not come. Only the time of its own shard says whether it still can.
            let deadline = calendar.start(of: inquiry.id.day).rawValue + UInt64(inquiry.acceptBy) * 1_000
            if decision.ledgerTime.rawValue > deadline { return advance() }
            ending = .refuse(.beingPaid(by: inquiry.id))
        default: advance()
        }
    }

    private mutating func advance() {
        if let failed = other.take(), failed.payment.instructing == own?.payment.instructing { ownFailures += 1 }
        position += 1
        if position == Self.maximumClaims { return request = .end(.refuse(.closed)) }
        if ownFailures == Self.claimsPerWallet { return request = .end(.refuse(.tooManyClaims)) }
        visit()
    }
}
