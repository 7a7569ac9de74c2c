import SuanpanClearingModel
import SuanpanClientCore

/// Responds to the authorisation requests to some or all participants. How it does that changes every few seconds.
struct SimulatedBank {
    private enum Behaviour: CaseIterable {
        /// The bank responds within some milliseconds.
        case prompt
        /// The bank responds within seconds, often after the deadline.
        case slow
        /// The bank does not respond until its behaviour changes.
        case silent
        /// The bank approves and then declines, or the reverse.
        case contradicting
        /// The bank gives the same response several times.
        case repeating
        /// The bank first gives a response that fits no request.
        case careless
    }

    /// Limit for responses without a reply (`SimulatedWorkload.maximumPending`).
    static let maximumPending = 30
    private static let reasons = Outcome.allCases.filter { Outcome.declineReasons.contains($0) }

    private var random: SeededRandom
    /// The behaviours that this bank has in this world.
    private let behaviours: [Behaviour]
    private var behaviour = Behaviour.prompt
    private var changesAt: UInt64 = 0
    /// Responses, and when to send them.
    private var planned: [(answer: Instruction, at: UInt64)] = []
    private var pending: [UInt64: SimulatedWorkload.PaymentRequest] = [:]
    private var nextToken: UInt64 = 1
    /// True in the liveness phase: it responds at once.
    var isPrompt = false

    init(seed: UInt64) {
        var random = SeededRandom(seed: seed ^ 0xBA2C)
        behaviours = [.prompt] + Behaviour.allCases.filter { _ in random.oneIn(2) }
        self.random = random
    }

    /// Restarts the bank's program, which forgets its planned and pending responses.
    mutating func restart() {
        planned = []
        pending = [:]
    }

    /// Whether it has responded to every request.
    var isIdle: Bool { planned.isEmpty && pending.isEmpty }

    // MARK: Requests

    /// - Parameter authority: whose authorisation requests it handles. It also sees reservations of other authorisers.
    mutating func received(_ part: NotificationBatch, as authority: Authority, at now: UInt64) {
        for line in part.lines where line.decision.outcome == .reserved {
            if line.payment.authoriser.map(authority.mayInstruct) == true { asked(line.payment, now) }
        }
    }

    private mutating func asked(_ authorisation: Instruction, _ now: UInt64) {
        if now >= changesAt {
            behaviour = random.pick(behaviours)
            changesAt = now + 1_000_000 + random.below(6_000_000)
        }
        let isSigning = authorisation.kind == .sign
        let yes = isSigning ? authorisation.accepting(agreement: 1 + random.below(1_000)) : authorisation.accepting
        let no = authorisation.rejecting(random.pick(Self.reasons))
        let answer = random.oneIn(6) ? no : yes
        let soon = now + random.below(100_000)
        switch isPrompt ? Behaviour.prompt : behaviour {
        case .prompt: plan(answer, at: soon)
        case .slow: plan(answer, at: now + random.below(3_000_000))
        case .silent: plan(answer, at: changesAt)
        case .contradicting:
            plan(answer, at: soon)
            plan(answer == yes ? no : yes, at: soon + random.below(300_000))
        case .repeating: for _ in 0...random.below(3) { plan(answer, at: now + random.below(500_000)) }
        case .careless:
            plan(mistaken(answer), at: soon)
            plan(answer, at: soon + random.below(300_000))
        }
    }

    private mutating func plan(_ answer: Instruction, at time: UInt64) { planned.append((answer, time)) }

    /// The response with another amount, with another account, or to a payment that nobody has made.
    private mutating func mistaken(_ answer: Instruction) -> Instruction {
        var answer = answer
        switch random.below(3) {
        case 0: answer.amount += 1
        case 1: answer.debtorAccount += 1
        default:
            // The last eight bits of a sequence are the number of a client. There are fewer than 128.
            answer.id = TransactionID(
                debtor: answer.id.debtor, instructing: answer.id.instructing, day: answer.id.day,
                sequence: answer.id.sequence ^ 128)
        }
        return answer
    }

    // MARK: Responses

    /// The next response that is due; `nil` if there is none.
    mutating func next(_ now: UInt64) -> SimulatedWorkload.PaymentRequest? {
        guard pending.count < Self.maximumPending,
            let place = planned.firstIndex(where: { isPrompt || $0.at <= now })
        else { return nil }
        let answer = planned.remove(at: place).answer
        let intent = SimulatedWorkload.PaymentRequest(
            token: nextToken, kind: .submit(answer), at: now, timeout: 5_000_000)
        nextToken += 1
        pending[intent.token] = intent
        return intent
    }

    mutating func ended(_ token: UInt64) -> SimulatedWorkload.PaymentRequest? { pending.removeValue(forKey: token) }

    /// The submission of a response has ended. Without a reply the bank sends it again.
    mutating func learned(_ result: RecordResult, of answer: Instruction, at now: UInt64) {
        switch result {
        case .unknown: plan(answer, at: now)
        case .refused(let code) where code.isTransient: plan(answer, at: now)
        default: break
        }
    }
}
