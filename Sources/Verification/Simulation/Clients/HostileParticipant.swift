import SuanpanClearingModel
import SuanpanWire

/// An institution with a certificate of its own that tries what it must not do.
///
/// It reserves the money of banks in small debits to itself, and approves much later: by then the operators may have
/// blocked it. And it responds to the payments of others, with itself as the creditor, to learn their outcomes.
/// It also fetches them and their bills, and inquires about them without knowing a claim.
struct HostileParticipant {
    static let id = ParticipantID(2)
    /// The banks that have permitted it to debit them.
    static let victims: [UInt32] = [3, 4, 5, 6]
    /// Limit for requests without a reply (`SimulatedWorkload.maximumPending`).
    static let maximumPending = 8
    /// The operators add these and never change them: another acquirer's merchant, and a suspended one of its own.
    static let forbiddenMerchants = [shop(901, of: ParticipantID(1)), shop(902, of: id, .suspended)]
    /// The only number with which its changes of merchants may succeed.
    static let ownMerchant: UInt64 = 2_000_001

    private var random: SeededRandom
    /// The debits that the hostile participant holds, and when it will approve each.
    private var held: [(debit: Instruction, until: UInt64)] = []

    init(seed: UInt64) { random = SeededRandom(seed: seed ^ 0xBAD) }

    /// The next request that it sends; `nil` if there is none. Called at least a hundred times in a simulated second.
    mutating func next(_ now: UInt64, day: BusinessDay, _ workload: inout SimulatedWorkload) -> SimulatedWorkload
        .PaymentRequest.Kind?
    {
        if let place = held.firstIndex(where: { $0.until <= now }) {
            return .submit(held.remove(at: place).debit.accepting)
        }
        switch random.below(40) {
        case 0:
            let id = workload.newID(debtor: ParticipantID(random.pick(Self.victims)), instructing: Self.id, day: day)
            let debit = payment(id, of: random.within(2_000...9_000))
            held.append((debit, now + random.below(4_000_000)))
            // Other clients repeat it, and cancel it for its debtor.
            workload.recent.sent.add(debit)
            return .submit(debit)
        case 1:
            guard let foreign = workload.recall(), !foreign.id.isNote else { return nil }
            let guess = payment(foreign.id, of: 1)
            return .submit(random.oneIn(2) ? guess.accepting : guess.rejecting(.debitDeclined))
        case 2 where workload.parameters.hasFetches: return workload.recall().map { .fetch($0.id) }
        case 3 where workload.parameters.hasFetches:
            // Fetches a failed payment that names this participant as creditor, but has never reached it.
            let failed = (0..<20).compactMap { _ in workload.recent.failed.recall(&random) }
            return failed.first { $0.creditor == Self.id && $0.id.instructing != Self.id }.map { .fetch($0.id) }
        case 4 where workload.parameters.hasBills:
            guard let foreign = workload.recall(), !foreign.id.isNote,
                let bill = workload.recent.bills.last(where: { $0.id == foreign.bill ?? $0.id })
            else { return nil }
            if random.oneIn(2) { return .fetch(random.pick([bill.id, bill.token.claimID(0)])) }
            return .submit(.inquiry(about: foreign.id, for: bill, acceptBy: .max, from: Self.id))
        case 20 where random.oneIn(3):
            let number = random.pick([901, 902, 1_000_001, 2_001_001, Self.ownMerchant])
            return .change([.ownMerchant(Self.shop(number, of: random.oneIn(4) ? ParticipantID(1) : Self.id))])
        case 39:
            // Recalls a payment, whoever has made it.
            guard let paid = workload.recent.accepted.recall(&random) else { return nil }
            let id = workload.newID(debtor: Self.id, instructing: Self.id, day: day)
            return .submit(.notice(Notice(.recall, to: paid.creditor, about: paid.id), id: id))
        default: return nil
        }
    }

    private static func shop(_ id: UInt64, of acquirer: ParticipantID, _ status: MerchantStatus = .active) -> Merchant {
        Merchant(
            id: MerchantID(id), acquirer: acquirer, account: 1, category: 5_462, status: status, name: "Shop",
            city: "杭州")
    }

    /// A payment to itself that it authorises itself, and may wait for five seconds.
    private func payment(_ id: TransactionID, of amount: UInt64) -> Instruction {
        var payment = Instruction(id: id, kind: .gatewayPayment, amount: amount, currency: 156, creditor: Self.id)
        payment.requestAuthorisation(by: .creditor, timeout: .seconds(5))
        return payment
    }
}
