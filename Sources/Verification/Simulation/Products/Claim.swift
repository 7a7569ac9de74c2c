import SuanpanClearingModel
import SuanpanClientCore

/// A wallet that has scanned the code of a bill, and has not paid yet.
struct SimulatedScan {
    var claimer: BillClaimer
    var payment: Instruction
}

extension SimulatedWorkload {
    /// Scans one of the newest bills, which the wallets of all clients race for.
    mutating func scan(in calendar: ClearingCalendar) {
        if recent.bills.isEmpty || random.oneIn(4) {
            let acquirer = ParticipantID(UInt32(1 + random.below(6)))
            let number = (recent.bills.last?.number ?? 0) + 1
            recent.bills.append(Bill(acquirer: acquirer, merchant: MerchantID(5_001), day: day, number: number))
        }
        let bill = random.pick(Array(recent.bills.suffix(random.oneIn(4) ? 16 : 2)))
        // A usual payment, with its usual mistakes.
        let usual = payment()
        var payment = Instruction(
            id: usual.id, kind: .qrMerchantPresented, amount: usual.amount, currency: usual.currency,
            creditor: bill.acquirer)
        payment.merchant = bill.merchant.rawValue
        payment.reference = bill.number
        ask(&payment)
        let claim = Claim(bill, for: payment.id, hold: random.pick([1, 5, 30, 100]))
        scans.append(SimulatedScan(claimer: BillClaimer(claim, calendar: calendar), payment: payment))
    }

    /// The next request of a wallet. Some wallets die on the way, and some are slow.
    mutating func nextOfScan(_ now: UInt64) -> PaymentRequest? {
        guard !scans.isEmpty, !random.oneIn(3), var scan = scans.popFirst(), !random.oneIn(12) else { return nil }
        let request: PaymentRequest
        switch scan.claimer.step {
        case .submit(let record): request = keep(.submit(record), now, random.pick([20_000, 2_000_000, 2_000_000]))
        case .fetch(let id): request = keep(.fetch(id), now, 2_000_000)
        case .refuse: return nil
        case .pay(let acceptBy):
            scan.payment.acceptBy = acceptBy
            if random.oneIn(3) { companions.append(scan.payment) } else { scans.append(scan) }
            return nil
        }
        waitingScans[request.token] = scan
        return request
    }

    /// Gives a wallet its reply. `false` = the request was not a wallet's.
    @discardableResult
    mutating func resumeScan(_ token: UInt64, _ learn: (inout BillClaimer) -> Void) -> Bool {
        guard var scan = waitingScans.removeValue(forKey: token) else { return false }
        learn(&scan.claimer)
        scans.append(scan)
        return true
    }
}

/// A wallet pays only after its claim, and passes over a claim only if that one's payment can never be accepted.
struct BillPaidOnce: Invariant {
    static let rule = "a bill is paid once, by whichever wallet and account"
    private(set) var tally = Tally()
    /// The accepted payment of each bill, by its number. The simulated wallets have it as their reference.
    private var paid: [UInt64: TransactionID] = [:]

    /// A bill whose claim is lost can be claimed and paid again.
    var doubtedThrough: UInt64 = 0

    mutating func forget() { paid = [:] }

    mutating func accepted(_ payment: Instruction) -> String? {
        guard payment.reference > doubtedThrough else { return nil }
        tally.checks += 1
        return paid.updateValue(payment.id, forKey: payment.reference).map {
            "\(payment.id) is accepted for the same bill as \($0)"
        }
    }
}
