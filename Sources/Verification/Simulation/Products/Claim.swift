import SuanpanClearingModel
import SuanpanClientCore

/// A wallet that has scanned the code of a bill and has not paid yet, or a till that closes or watches its bill.
struct SimulatedScan {
    var walk: BillWalk
    /// `nil` for a till.
    var payment: Instruction?
}

extension SimulatedWorkload {
    /// The registration of a new bill. Some bills expire while wallets claim them.
    mutating func registration() -> Instruction {
        recent.lastBill += 1
        let id = TransactionID.bill(of: someAcquirer(), day: day, sequence: recent.lastBill)
        let terms = BillTerms(
            merchant: MerchantID(5_001), account: WorldParameters.accounts + 1, amount: 1 + random.below(10_000),
            currency: 156, lifetime: random.pick([1, 5, 600]))
        return .registration(terms, BillToken(bill: id, secret: random.next() | 1))
    }

    private mutating func someAcquirer() -> ParticipantID { ParticipantID(UInt32(1 + random.below(6))) }

    /// Begins a walk for one of the newest bills, which the wallets and tills of all clients race for.
    mutating func scan(in calendar: ClearingCalendar) {
        // A usual payment, with its usual mistakes.
        let usual = payment()
        // A payer's code fixes the id of its payment, and may come with several bills.
        let isByPayersCode = random.oneIn(4)
        for _ in 0..<(isByPayersCode ? 2 : 1) {
            let bill = random.pick(Array(recent.bills.suffix(random.oneIn(4) ? 16 : 2)))
            let kind: InstructionKind = isByPayersCode ? .qrConsumerPresented : .qrMerchantPresented
            let paying = payment(of: bill, like: usual, kind: kind)
            let claim = Claim(for: paying, hold: random.pick([1, 5, 30, 100]))
            scans.append(SimulatedScan(walk: BillWalk(bill, writing: claim, calendar: calendar), payment: paying))
            guard random.oneIn(3) else { continue }
            let till = BillWalk(bill, writing: random.oneIn(2) ? .closing : nil, calendar: calendar)
            scans.append(SimulatedScan(walk: till))
        }
    }

    /// Some of these payments are source legs, and some come from hostile wallets that change the terms.
    private mutating func payment(of bill: Bill, like usual: Instruction, kind: InstructionKind) -> Instruction {
        var terms = bill.terms
        var payee = bill.acquirer
        switch random.below(20) {
        case 0: terms.amount = 1
        case 1: terms.account += 1
        case 2: payee = someAcquirer()
        default: break
        }
        var payment = Instruction(id: usual.id, kind: kind, amount: terms.amount, currency: 156, creditor: payee)
        payment.merchant = terms.merchant.rawValue
        ask(&payment)
        if payment.needsAuthorisation, random.oneIn(2) {
            let order = ExchangeOrder(amount: terms.amount, payee: payee, provider: someAcquirer())
            payment = .sourceLeg(
                usual.id, paying: usual.amount, currency: usual.currency, to: usual.creditor, for: order,
                timeout: payment.timeout)
        }
        payment.debtorAccount = usual.debtorAccount
        payment.creditorAccount = terms.account
        payment.bill = bill.id
        return payment
    }

    /// The next request of a wallet or till. Some die on the way, and some are slow.
    mutating func nextOfScan(_ now: UInt64) -> PaymentRequest? {
        guard !scans.isEmpty, !random.oneIn(3), var scan = scans.popFirst(), !random.oneIn(12) else { return nil }
        let request: PaymentRequest
        switch scan.walk.step {
        case .submit(let record): request = keep(.submit(record), now, random.pick([20_000, 2_000_000, 2_000_000]))
        case .fetch(let fetch): request = keep(.fetch(fetch.id), now, 2_000_000)
        case .end(.pay(let acceptBy)):
            guard random.oneIn(3), var payment = scan.payment else {
                scans.append(scan)
                return nil
            }
            // A hostile wallet ignores its deadline.
            if !random.oneIn(10) { payment.acceptBy = acceptBy }
            companions.append(payment)
            if payment.order != nil { companions.append(payment.accepting) }
            return nil
        case .end(let ending):
            if let payment = scan.payment {
                // A hostile wallet pays without a claim.
                if random.oneIn(10) { companions.append(payment) }
            } else if ending.state?.isFinal == false {
                scan.walk.retry()
                scans.append(scan)
            }
            return nil
        }
        waitingScans[request.token] = scan
        return request
    }
}

extension SimulatedClient {
    /// Gives a wallet or till its reply. `false` = the request was not theirs.
    @discardableResult
    func continueScan(_ token: UInt64, in world: World, _ learn: (inout BillWalk) -> Void) -> Bool {
        guard var scan = workload.waitingScans.removeValue(forKey: token) else { return false }
        learn(&scan.walk)
        workload.scans.append(scan)
        if case .end(let ending) = scan.walk.step, let state = ending.state, state.isFinal {
            world.checker.told(state, of: scan.walk.bill)
        }
        return true
    }
}

/// Compares the payments that follow claims with each other, and with what wallets and tills have found out.
struct BillPaidOnce: Invariant {
    static let rule =
        "a bill has at most one claimed credit, and none after it was called paid or closed; it is called paid exactly "
        + "if that credit has its terms"
    private(set) var tally = Tally()
    /// The accepted credit that has followed a claim, by the id of its bill.
    private var credits: [TransactionID: Instruction] = [:]
    private var finalStates: [TransactionID: BillState] = [:]

    /// The bills up to this sequence may have lost a claim. They can be claimed and paid again.
    var doubtedThrough: UInt64 = 0

    mutating func forget() {
        credits = [:]
        finalStates = [:]
    }

    mutating func accepted(_ payment: Instruction) -> String? {
        // A source leg credits no acquirer, and the simulated wallets set a deadline only if they follow their claim.
        guard let bill = payment.bill, bill.payment.sequence > doubtedThrough, payment.order == nil,
            payment.acceptBy != 0
        else { return nil }
        tally.checks += 1
        if let first = credits.updateValue(payment, forKey: bill) {
            return "\(payment.id) is accepted for the same bill as \(first.id)"
        }
        return finalStates[bill].map { "\(payment.id) is accepted for bill \(bill), which was called \($0)" }
    }

    mutating func told(_ state: BillState, of bill: Bill) -> String? {
        guard bill.id.payment.sequence > doubtedThrough else { return nil }
        tally.checks += 1
        finalStates[bill.id] = state
        var truth = BillState.closed
        if let credit = credits[bill.id], credit.creditor == bill.acquirer, credit.amount == bill.terms.amount,
            credit.currency == bill.terms.currency, credit.creditorAccount == bill.terms.account
        {
            truth = .paid(by: credit.id)
        }
        return state == truth ? nil : "bill \(bill.id) was called \(state), and by the log it can only be \(truth)"
    }
}
