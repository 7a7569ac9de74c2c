import DequeModule
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// The last records of some sort, and some older ones.
struct LatestRecords {
    private var list: [Instruction] = []
    private var next = 0
    private var older: [Instruction] = []
    private static let kept = 256

    mutating func add(_ instruction: Instruction) {
        if list.count < Self.kept {
            list.append(instruction)
        } else {
            if next % 8 == 0 { older.append(list[next]) }
            list[next] = instruction
            next = (next + 1) % Self.kept
        }
    }

    func recall(_ random: inout SeededRandom) -> Instruction? {
        list.isEmpty ? nil : random.pick(!older.isEmpty && random.oneIn(4) ? older : list)
    }

    var newest: Instruction? { list.isEmpty ? nil : list[(next + list.count - 1) % list.count] }
}

/// What all clients together know of the latest payments.
final class RecentPayments {
    /// Other clients repeat them, alter them and query their outcome. Usually the newest one has no reply yet.
    var sent = LatestRecords()
    /// Any client may refund them.
    var accepted = LatestRecords()
    /// Any client may resume them with another payment.
    var failed = LatestRecords()
    /// Any client may pay them.
    var bills: [Bill] = []
    /// The sequence of the newest bill, whose registration may still be under way.
    var lastBill: UInt64 = 0
}

/// What a simulated participant does. It pays, repeats and alters payments, gives up early, queries outcomes and voids
/// ids. It gives money back, signs agreements and resumes failed payments (see the folder `Products`). It
/// retries every payment whose final outcome it does not know.
struct SimulatedWorkload {
    /// A request that the client wants to send.
    struct PaymentRequest {
        enum Kind {
            case submit(Instruction)
            case query(TransactionID)
            case fetch(TransactionID)
            case position(ParticipantID)
            case windows(WindowOperation?)
            case report(ReportRequest)
            case operate(OperateRequest)
            case change([DirectoryChange])
        }
        var token: UInt64
        var kind: Kind
        /// When the client made the request, and how long it waits for the reply, in simulated microseconds.
        var at: UInt64
        var timeout: UInt64
    }

    let parameters: WorldParameters
    private let client: Int
    var random: SeededRandom
    private var nextToken: UInt64 = 1
    private var nextSequence: UInt64 = 1
    private var lastTime: UInt64 = 0
    /// Payments that are due according to the rate, in millionths of a payment.
    private var owed: UInt64 = 0
    private var pending: [UInt64: PaymentRequest] = [:]
    let recent: RecentPayments
    /// Records that belong to the one that was made last. They leave at once.
    var companions: Deque<Instruction> = []
    /// Payments that are sent when a note has named them, by their id.
    var successors: [TransactionID: Instruction] = [:]
    /// Wallets and tills at a bill: those whose turn it is, and those that wait for a reply, by its token.
    var scans: Deque<SimulatedScan> = []
    var waitingScans: [UInt64: SimulatedScan] = [:]
    private let calendar: ClearingCalendar
    /// Payments whose outcome is unknown. They are sent again until it is known.
    private var unresolved: Deque<Instruction> = []
    /// Payments that wait for a bank, as far as the client knows.
    private var reserved: Set<TransactionID> = []
    /// When to query each of them. Some have ended since.
    private var reminders: Deque<(payment: Instruction, at: UInt64)> = []
    /// The present business day, and the milliseconds since midnight.
    private(set) var day = BusinessDay.none
    private var clock: UInt32 = 0
    /// A factor for the rate of payments.
    var surge: UInt64 = 1
    var isPaying = false
    /// True in the liveness phase: the client resolves all unknown outcomes at once.
    var isSettling = false

    init(parameters: WorldParameters, client: Int, recent: RecentPayments, calendar: ClearingCalendar, seed: UInt64) {
        self.calendar = calendar
        self.recent = recent
        self.parameters = parameters
        self.client = client
        random = SeededRandom(seed: seed)
    }

    /// Limit for the open requests of all clients together. One entry must have room for all of them and their
    /// repetitions, and an entry fills at most half a segment.
    private static let maximumPending = 400
    var pendingCount: Int { pending.count }
    private var hasRoom: Bool {
        var ofOthers = parameters.banks * SimulatedBank.maximumPending
        if parameters.hasSettlement { ofOthers += SimulatedAgent.maximumPending }
        if parameters.hasHostile { ofOthers += HostileParticipant.maximumPending }
        return pending.count < (Self.maximumPending - ofOthers) / parameters.clients
    }
    /// Limit for the reserved payments of all clients together, because all of them may time out in one entry.
    private static let maximumReserved = 60

    /// Whether the client knows the final outcome of everything that it has sent.
    var isSettled: Bool { pending.isEmpty && unresolved.isEmpty && reserved.isEmpty }

    /// For the report of a violation.
    var waiting: String {
        "\(pending.count) pending, \(reserved.count) reserved, \(unresolved.count) unknown, first "
            + (unresolved.first.map { "\($0.id)" } ?? "none")
    }

    /// The next request at this time; `nil` if there is none.
    ///
    /// - Parameter clock: milliseconds since midnight of the business day.
    mutating func next(_ now: UInt64, day: BusinessDay, clock: UInt32) -> PaymentRequest? {
        self.day = day
        self.clock = clock
        if lastTime == 0 { lastTime = now }
        owed += (now - lastTime) * UInt64(parameters.rate) * surge / UInt64(parameters.clients)
        lastTime = now
        owed = min(owed, 200_000_000)
        if !unresolved.isEmpty, isSettling || random.oneIn(20) { return settle(now) }
        guard hasRoom else { return nil }
        if let reminder = remind(now) {
            owed -= min(owed, 1_000_000)
            return reminder
        }
        guard isPaying else {
            owed = 0
            companions = []
            scans = []
            return nil
        }
        if let companion = companions.popFirst() { return intent(.submit(companion), now) }
        if let request = nextOfScan(now) { return request }
        guard owed >= 1_000_000 else { return nil }
        owed -= 1_000_000
        if parameters.hasBills, !isSettling, scans.count < 8, random.oneIn(8) {
            if recent.bills.isEmpty || random.oneIn(3) { return keep(.submit(registration()), now, 2_000_000) }
            scan(in: calendar)
        }
        return make(now)
    }

    private mutating func make(_ now: UInt64) -> PaymentRequest {
        let dice = random.below(100)
        switch dice {
        case 0..<4: if let again = recall() { return intent(.submit(again), now) }
        case 4..<6:
            if var altered = recall(), altered.kind?.isPayment == true {
                altered.amount += 1
                return intent(.submit(altered), now)
            }
        case 6..<9: if let known = recall() { return intent(lookUp(known.id), now) }
        case 9..<10: return intent(.submit(.queryOrVoid(payment().id)), now)
        case 10..<11: if let known = recall() { return intent(.submit(Self.void(known)), now) }
        case 11..<12: return intent(lookUp(payment().id), now)
        case 12..<14: if let others = recent.sent.newest { return intent(.submit(others), now) }
        case 14..<16:
            return intent(.position(ParticipantID(UInt32(1 + random.below(UInt64(parameters.participants))))), now)
        case 16..<24: if let record = followUp(dice - 16) { return intent(.submit(record), now) }
        case 24..<26:
            if let known = recent.sent.newest, known.authorisedBy == .creditor {
                return intent(.submit(known.cancelling), now)
            }
        case 26..<28: if !isSettling, let record = notice() { return intent(.submit(record), now) }
        default: break
        }
        return intent(.submit(payment()), now)
    }

    private mutating func lookUp(_ id: TransactionID) -> PaymentRequest.Kind {
        parameters.hasFetches && random.oneIn(2) ? .fetch(id) : .query(id)
    }

    /// A request that makes the id of a record void. A note or bill cannot be made void, so it is only sent again.
    private static func void(_ record: Instruction) -> Instruction {
        record.id.isNote ? record : .queryOrVoid(record.id)
    }

    mutating func payment() -> Instruction {
        let count = UInt64(parameters.participants)
        // The square of a fraction favours the first participants. In the liveness phase the payments are spread
        // evenly, so that every shard gets work.
        let fraction = random.fraction()
        var debtor = ParticipantID(UInt32(1 + Int((isSettling ? fraction : fraction * fraction) * Double(count))))
        var creditor = ParticipantID(UInt32(1 + random.below(count)))
        // Few payers do not know that the payee has another currency.
        while parameters.currency(of: creditor) != parameters.currency(of: debtor), !random.oneIn(10) {
            creditor = ParticipantID(UInt32(1 + random.below(count)))
        }
        var instructing = debtor
        var amount = 1 + random.below(10_000)
        var paymentDay = day
        var kind = InstructionKind.payout
        var acceptBy: UInt32 = 0
        switch random.below(200) {
        case 0: amount = 0
        case 1: amount = Limits.maximumAmount + random.below(2)
        case 2: creditor = debtor
        case 3: creditor = ParticipantID(UInt32(count + 1 + random.below(5)))
        case 4: paymentDay = BusinessDay(rawValue: day.rawValue + 5)
        case 5: paymentDay = BusinessDay(rawValue: day.rawValue - 1)
        case 6: amount = 1_000_000 + random.below(10_000_000)
        case 7..<40:
            // The first participant is an institution that may debit most banks.
            instructing = ParticipantID(1)
            kind = .agreementDebit
        case 40..<44: instructing = ParticipantID(2)
        case 44..<48:
            debtor = parameters.indirect
            instructing = parameters.indirect
        case 48..<52: creditor = parameters.indirect
        case 52..<57: acceptBy = clock + UInt32(random.below(3_000))
        default: break
        }
        let id = newID(debtor: debtor, instructing: instructing, day: paymentDay)
        var payment = Instruction(
            id: id, kind: kind, amount: amount, currency: parameters.currency(of: debtor), creditor: creditor)
        payment.acceptBy = acceptBy
        // In the liveness phase every shard must accept payments, and the blocks stay.
        if parameters.hasBlocks, !isSettling {
            payment.debtorAccount = random.within(0...WorldParameters.accounts)
            payment.creditorAccount = random.within(0...WorldParameters.accounts)
        } else if parameters.hasBlocks {
            payment.debtorAccount = WorldParameters.accounts + 1
        }
        ask(&payment)
        if payment.authorisedBy == .debtor, random.oneIn(10) { sign(&payment) }
        return payment
    }

    mutating func newID(debtor: ParticipantID, instructing: ParticipantID, day: BusinessDay) -> TransactionID {
        defer { nextSequence += 1 }
        let number =
            switch parameters.sequences {
            case .ascending: nextSequence
            case .shuffled: nextSequence ^ 0x2B7
            // An odd factor gives each number another one.
            case .random: nextSequence &* 0x9E37_79B1 & 0xFFFF_FFFF
            }
        return TransactionID(
            debtor: debtor, instructing: instructing, day: day, sequence: number << 8 | UInt64(client))
    }

    /// Often the debtor's bank authorises, and sometimes the creditor's side.
    mutating func ask(_ payment: inout Instruction) {
        guard parameters.banks > 0, reserved.count < Self.maximumReserved / parameters.clients else { return }
        switch random.below(100) {
        case 0..<30: payment.authorisedBy = .debtor
        case 30..<35: payment.authorisedBy = .creditor
        default: return
        }
        payment.timeoutOrReason = random.pick(parameters.hasPromptBanks ? [10, 30] : [1, 5, 10, 30])
    }

    mutating func recall() -> Instruction? { recent.sent.recall(&random) }

    private mutating func intent(_ kind: PaymentRequest.Kind, _ now: UInt64) -> PaymentRequest {
        if case .submit(let instruction) = kind { recent.sent.add(instruction) }
        // Most clients wait long. Some give up early, and later want to know the outcome.
        let timeout = random.oneIn(10) ? 1_000 + random.below(300_000) : 5_000_000 + random.below(10_000_000)
        return keep(kind, now, timeout)
    }

    mutating func keep(_ kind: PaymentRequest.Kind, _ now: UInt64, _ timeout: UInt64) -> PaymentRequest {
        let intent = PaymentRequest(token: nextToken, kind: kind, at: now, timeout: timeout)
        nextToken += 1
        pending[intent.token] = intent
        return intent
    }

    /// Follows up on an unknown payment: sends it again, or has it voided.
    private mutating func settle(_ now: UInt64) -> PaymentRequest? {
        guard let instruction = unresolved.popFirst() else { return nil }
        let again = random.oneIn(4) ? Self.void(instruction) : instruction
        return keep(.submit(again), now, 5_000_000)
    }

    /// Follows up on a reserved payment: looks it up, sends it again, or cancels it.
    private mutating func remind(_ now: UInt64) -> PaymentRequest? {
        while let (payment, at) = reminders.first, at <= now {
            reminders.removeFirst()
            guard reserved.contains(payment.id) else { continue }
            addReminder(of: payment, now)
            switch random.below(8) {
            case 0: return keep(.submit(.queryOrVoid(payment.id)), now, 5_000_000)
            case 1, 2: return keep(.submit(payment), now, 5_000_000)
            case 3 where payment.authorisedBy == .creditor:
                return keep(.submit(payment.cancelling), now, 5_000_000)
            default: return keep(.query(payment.id), now, 5_000_000)
            }
        }
        return nil
    }

    private mutating func addReminder(of payment: Instruction, _ now: UInt64) {
        reminders.append((payment, now + (isSettling ? 200_000 : 300_000 + random.below(1_200_000))))
    }

    mutating func ended(_ token: UInt64) -> PaymentRequest? { pending.removeValue(forKey: token) }

    /// A submitted instruction has ended. If that was not final, the client retries.
    mutating func learned(_ result: RecordResult, of instruction: Instruction, at now: UInt64) {
        switch result {
        case .decided(let decision), .conflict(let decision):
            if case .decided = result { note(instruction, decision.outcome) }
            if decision.outcome == .noted, let bill = Bill(instruction, registeredAt: decision.ledgerTime, in: calendar)
            {
                recent.bills.append(bill)
            }
            guard decision.outcome == .reserved else { return settled(instruction.id) }
            if reserved.insert(instruction.id).inserted { addReminder(of: instruction, now) }
        // A disaster recovery may lose a reserved payment, and another id may get its fingerprint.
        case .expired, .refused(.chooseAnotherSequence), .refused(.unavailableForGood): settled(instruction.id)
        case .unknown: unresolved.append(instruction)
        // After a temporary refusal the client either tries again, or relies on the refusal and pays in another way
        // (`RefusalIsFinal`).
        case .refused(let code):
            if code.isTransient, isSettling || random.oneIn(2) { unresolved.append(instruction) }
        }
    }

    /// The client knows an outcome that does not change any more.
    mutating func settled(_ id: TransactionID) { reserved.remove(id) }
}
