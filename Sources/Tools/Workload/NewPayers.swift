import ClearingModel
import Client
import Wire

/// The payers of a load who have no agreement yet.
///
/// ```
///   classic     sign ──▶ agreement number ──▶ pay ──▶ paid
///                 └▶ not signed      └▶ left    └▶ not paid
///   one step    sign and pay ──▶ paid
///                     └▶ not paid
/// ```
struct NewPayers {
    private struct Payer {
        /// What the payer buys. The agreement number is 0 until the payer has signed.
        var purchase: Instruction
        /// The certificate with which the payer's institution sends everything.
        var identity: Int
    }

    private let signing: LoadSigning
    private var random: SeededRandom
    /// Those whose signing or payment has no outcome yet, by its id.
    private var waiting: [TransactionID: Payer] = [:]
    /// Those who have signed, and pay next.
    private var signed: [Payer] = []

    init(_ signing: LoadSigning, seed: UInt64) {
        self.signing = signing
        random = SeededRandom(seed: seed)
    }

    /// Makes the next record of a payer from a payment that was drawn. Returns the identity that sends it.
    mutating func next(_ record: inout Instruction, from identity: Int) -> Int {
        guard var payer = signed.popLast() else {
            record.agreement = 0
            waiting[record.id] = Payer(purchase: record, identity: identity)
            record = record.signing(paying: signing.way == .oneStep ? record.amount : 0)
            return identity
        }
        // The payer pays under an id of today that nobody has used.
        payer.purchase.id.dayAndSequence = record.id.dayAndSequence
        waiting[payer.purchase.id] = payer
        record = payer.purchase
        return payer.identity
    }

    /// Receives the outcome of an authorisation. Only the record of the bank's approval carries the agreement number.
    mutating func notified(_ line: FeedLine, _ figures: inout SigningFigures) {
        let id = line.payment.id
        guard signing.way == .classic, line.decision.outcomeCode == Outcome.accepted.rawValue, var payer = waiting[id],
            payer.purchase.agreement == 0
        else { return }
        waiting[id] = nil
        if random.fraction() < signing.leaving {
            figures.left += 1
        } else {
            payer.purchase.agreement = line.payment.agreement
            signed.append(payer)
        }
    }

    /// A signing or a payment has ended. Without a decision, nobody knows what has become of the payer.
    mutating func ended(_ id: TransactionID, _ result: RecordResult, _ figures: inout SigningFigures) {
        guard let payer = waiting[id] else { return }
        let isSigningOnly = signing.way == .classic && payer.purchase.agreement == 0
        guard case .decided(let decision) = result else {
            waiting[id] = nil
            return
        }
        let isAccepted = decision.outcomeCode == Outcome.accepted.rawValue
        // A reply may overtake the line with the agreement number. `notified` goes on with this payer.
        if isSigningOnly, isAccepted { return }
        waiting[id] = nil
        if isAccepted {
            figures.paid += 1
        } else if isSigningOnly {
            figures.notSigned += 1
        } else {
            figures.notPaid += 1
        }
    }
}

extension Instruction {
    /// The signing of an agreement, by a payer who wants to buy what this payment is for.
    ///
    /// - Parameter amount: the first payment; 0 = the payer only signs.
    func signing(paying amount: UInt64) -> Instruction {
        var record = Instruction.sign(
            id, paying: amount, currency: currency, to: creditor, maximumAmount: 0, validUntil: .none,
            timeout: timeoutOrReason)
        record.debtorAccount = debtorAccount
        record.digest = digest
        return record
    }
}
