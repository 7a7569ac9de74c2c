import ClearingModel
import Wire

/// The exchanges of FX providers, as their subscriptions report them:
///
/// ```
///   source leg        payer ──▶ provider, in CNY    reserved ───────▶ approve ──▶ accepted
///   destination leg   provider ──▶ payee, in EUR        └──▶ reserved ───┘            └──▶ approve ──▶ accepted
/// ```
/// So the payer pays only when the money for the payee is reserved. The book needs no file: after a failure, the
/// subscriptions replay everything.
package struct ExchangeBook: Sendable {
    /// What a provider has to do.
    package enum Step: Hashable, Sendable {
        /// Send this record: a destination leg, or an authorisation response.
        case send(Instruction)
        /// Refund so much of this payment.
        case refund(UInt64, of: Instruction)
    }

    /// A payment, and who refunds it. Only the refunds of its creditor count.
    private struct Refunded: Hashable {
        var payment: TransactionID
        var participant: ParticipantID
    }

    /// The currencies of the subscribed participants.
    private let currencies: [ParticipantID: UInt16]
    /// In the order of their first notifications.
    package private(set) var exchanges: [Exchange] = []
    /// Indices into `exchanges`, by the ids of both legs.
    private var indices: [TransactionID: Int] = [:]
    /// How much of a payment was refunded, and by whom. A refund's notification may come before the payment's.
    private var refunded: [Refunded: UInt64] = [:]
    /// The refunds that `refunded` already includes. The provider is notified of its own refunds twice.
    private var refunds: Set<TransactionID> = []
    /// The indices of the exchanges that may need a step.
    private var open: Set<Int> = []
    /// Declines for authorisation requests that belong to no exchange.
    private var declines: [Instruction] = []

    /// - Parameter providers: the subscribed participants.
    package init(providers: [Participant]) {
        currencies = Dictionary(uniqueKeysWithValues: providers.map { ($0.id, $0.currency) })
    }

    /// The steps that are due.
    package mutating func takeSteps(at time: WallTime) -> [Step] {
        var steps = declines.map { Step.send($0) }
        declines = []
        for index in open.sorted() where exchanges[index].nextStep <= time {
            if let step = exchanges[index].step(at: time, currencies) {
                exchanges[index].tried(at: time)
                steps.append(step)
            } else if exchanges[index].destinationLeg?.outcome != .reserved {
                // Without a new notification, there is never a step.
                open.remove(index)
            }
        }
        return steps
    }

    // MARK: - Notifications

    /// Subscriptions and replies may report the same outcome, in any order.
    package mutating func receive(_ lines: [FeedLine]) {
        for line in lines {
            let payment = line.payment
            // A newer version may have outcomes that this one does not know. And `dayNotOpen` is not final, because the
            // day may still open. `notReserved` is the reply to an authorisation response if the sender has voided the
            // source leg.
            guard let outcome = line.decision.outcome, outcome != .dayNotOpen else { continue }
            if let order = payment.order, currencies[payment.creditor] != nil, currencies[order.provider] != nil {
                receive(line, outcome, of: payment.id, as: \.sourceLeg)
            } else if let sourceLeg = payment.sourceLegID, currencies[payment.id.debtor] != nil {
                receive(line, outcome, of: sourceLeg, as: \.destinationLeg)
            } else if outcome == .reserved, let authoriser = payment.authoriser, currencies[authoriser] != nil {
                // A provider that does not respond to an authorisation request counts as offline.
                declines.append(payment.rejecting(.debitDeclined))
            } else if let refund = payment.refund, outcome == .accepted {
                receiveRefund(payment, of: refund.original)
            }
        }
    }

    /// A record has decided nothing, because its shard no longer keeps the business day. Nobody can find out how this
    /// exchange has ended, so the provider leaves it as it is.
    package mutating func markExpired(_ record: Instruction) {
        if let index = indices[record.sourceLegID ?? record.id] { open.remove(index) }
    }

    /// - Parameters:
    ///   - sourceLeg: the id of the exchange's source leg.
    ///   - leg: which of its payments the line is about.
    private mutating func receive(
        _ line: FeedLine, _ outcome: Outcome, of sourceLeg: TransactionID,
        as leg: WritableKeyPath<Exchange, Exchange.Leg?>
    ) {
        let index = indices[sourceLeg] ?? exchanges.count
        if index == exchanges.count { exchanges.append(Exchange()) }
        // A final outcome never changes.
        if let known = exchanges[index][keyPath: leg], known.outcome != .reserved || outcome == .reserved { return }
        let id = line.payment.id
        indices[sourceLeg] = index
        indices[id] = index
        let sum = refunded[Refunded(payment: id, participant: line.payment.creditor)] ?? 0
        exchanges[index][keyPath: leg] = Exchange.Leg(
            payment: line.payment, outcome: outcome, decidedAt: line.decision.ledgerTime, refunded: sum)
        changed(index)
    }

    private mutating func receiveRefund(_ refund: Instruction, of original: TransactionID) {
        guard refunds.insert(refund.id).inserted else { return }
        let key = Refunded(payment: original, participant: refund.id.debtor)
        let sum = (refunded[key] ?? 0) + refund.amount
        refunded[key] = sum
        guard let index = indices[original] else { return }
        // The index is known after the first notification of either leg. This may be the other one.
        let legs: [WritableKeyPath<Exchange, Exchange.Leg?>] = [\.sourceLeg, \.destinationLeg]
        for leg in legs {
            guard let payment = exchanges[index][keyPath: leg]?.payment, payment.id == original,
                payment.creditor == refund.id.debtor
            else { continue }
            exchanges[index][keyPath: leg]?.refunded = sum
            changed(index)
        }
    }

    /// The exchange may need a step now.
    private mutating func changed(_ index: Int) {
        exchanges[index].changed()
        open.insert(index)
    }
}
