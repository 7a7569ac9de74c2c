import ClearingModel
import Wire

/// The exchanges of FX providers, as their subscriptions tell of them:
///
/// ```
///   price      payer, in CNY ──▶ provider, in CNY      reserved ───────────▶ yes ──▶ accepted
///   delivery   provider, in EUR ──▶ payee                  └──▶ reserved ─────┘         └──▶ yes ──▶ accepted
/// ```
/// So the payer pays only when the money for the payee is reserved. The book needs no file: after a failure, the
/// subscriptions tell everything again.
public struct ExchangeBook: Sendable {
    /// What a provider has to do.
    public enum Step: Hashable, Sendable {
        /// Send this record: a delivery, or the answer to a question.
        case send(Instruction)
        /// Give back so much of this payment.
        case refund(UInt64, of: Instruction)
    }

    /// A payment, and who gives money of it back. Only the refunds of its creditor count.
    private struct Refunded: Hashable {
        var payment: TransactionID
        var participant: ParticipantID
    }

    /// Those of the participants for which the subscriptions hear.
    private let currencies: [ParticipantID: UInt16]
    /// In the order in which they were heard of.
    public private(set) var exchanges: [Exchange] = []
    /// The places in `exchanges`, by the ids of both payments.
    private var indices: [TransactionID: Int] = [:]
    /// How much was given back of a payment, and by whom. A refund may be heard of before its payment.
    private var refunded: [Refunded: UInt64] = [:]
    /// The refunds that `refunded` already includes. The provider hears of its own refunds twice.
    private var refunds: Set<TransactionID> = []
    /// The places of the exchanges that may need a step.
    private var open: Set<Int> = []
    /// Answers to questions that belong to no exchange.
    private var refusals: [Instruction] = []

    /// - Parameter providers: the participants for which the subscriptions hear.
    public init(providers: [Participant]) {
        currencies = Dictionary(uniqueKeysWithValues: providers.map { ($0.id, $0.currency) })
    }

    /// The steps that are due.
    public mutating func takeSteps(at time: WallTime) -> [Step] {
        var steps = refusals.map { Step.send($0) }
        refusals = []
        for index in open.sorted() where exchanges[index].nextStep <= time {
            if let step = exchanges[index].step(at: time, currencies) {
                exchanges[index].tried(at: time)
                steps.append(step)
            } else if exchanges[index].destinationLeg?.outcome != .reserved {
                // Without news, there is never a step.
                open.remove(index)
            }
        }
        return steps
    }

    // MARK: - What was heard

    /// Subscriptions and replies may tell the same, in any order.
    public mutating func receive(_ lines: [FeedLine]) {
        for line in lines {
            let payment = line.payment
            // A newer version may have outcomes that this one does not know. And `dayNotOpen` is not final, because the
            // day may still open. `notReserved` is the reply to an answer if the sender has made the price void.
            guard let outcome = line.decision.outcome, outcome != .dayNotOpen else { continue }
            if let order = payment.order, currencies[payment.creditor] != nil, currencies[order.provider] != nil {
                receive(line, outcome, of: payment.id, as: \.sourceLeg)
            } else if let sourceLeg = payment.sourceLegID, currencies[payment.id.debtor] != nil {
                receive(line, outcome, of: sourceLeg, as: \.destinationLeg)
            } else if outcome == .reserved, let asked = payment.authoriser, currencies[asked] != nil {
                // A provider that leaves a question unanswered counts as silent.
                refusals.append(payment.rejecting(.debitDeclined))
            } else if payment.kind == .refund, outcome == .accepted {
                receiveRefund(payment)
            }
        }
    }

    /// A record has decided nothing, because its shard no longer keeps the business day. Nobody can find out how this
    /// exchange has ended, so the provider leaves it as it is.
    public mutating func markExpired(_ record: Instruction) {
        if let index = indices[record.sourceLegID ?? record.id] { open.remove(index) }
    }

    /// - Parameters:
    ///   - sourceLeg: the id of the exchange's price.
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

    private mutating func receiveRefund(_ refund: Instruction) {
        guard refunds.insert(refund.id).inserted else { return }
        let original = refund.relatedID
        let key = Refunded(payment: original, participant: refund.id.debtor)
        let sum = (refunded[key] ?? 0) + refund.amount
        refunded[key] = sum
        guard let index = indices[original] else { return }
        // The place is known as soon as one of the two payments was heard of. This may be the other one.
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
