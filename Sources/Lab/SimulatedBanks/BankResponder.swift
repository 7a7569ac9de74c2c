import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanTestAccounts
import SuanpanWire
import SuanpanWorkload

/// Decides and schedules the simulated banks' responses to authorisation requests. It has no sockets and no clock.
///
/// ```
///    request ──▶ BankBehaviour ──at once──▶ BankOutbox ──▶ cluster ──▶ result ──▶ booked, or reversed
///                      └──▶ BankQueue ──when due──▶ ▲                     │
///                                                   └──── no result ──────┘
/// ```
///
/// The banks keep the agreements that payers sign, and refuse debits that their agreement does not allow.
struct BankResponder {
    private let behaviour: BankBehaviour
    private let agreements: AgreementBook
    private let testAccounts: TestAccountTokens?
    private var queue = BankQueue()
    /// Each certificate has two lanes: one for first responses, and one for second responses, whose results do not
    /// count.
    private var outbox: BankOutbox
    private(set) var result = BankResult()

    init(_ behaviour: BankBehaviour, identities: Int, agreements: AgreementBook, testAccounts: TestAccountTokens?) {
        self.behaviour = behaviour
        self.agreements = agreements
        self.testAccounts = testAccounts
        outbox = BankOutbox(lanes: identities * 2)
    }

    /// The number of responses that have not left, or have no result yet.
    var waiting: Int { queue.count + outbox.count }
    var hasDelayedResponses: Bool { queue.count > 0 }

    // MARK: - Requests

    /// - Parameter milliseconds: the time from the start of the banks.
    mutating func receive(_ lines: [PaymentNotification], identity: Int, at milliseconds: UInt64) throws(Failure) {
        let seconds = Double(milliseconds) / 1_000
        for position in lines.indices {
            switch lines[position].decision.outcomeCode {
            case Outcome.reserved.rawValue: try response(lines[position], lane: identity * 2, at: milliseconds, seconds)
            case Outcome.accepted.rawValue: result.notified += 1
            case Outcome.noted.rawValue: if let id = lines[position].payment.endedAgreement { try agreements.end(id) }
            // How an authorisation has ended. The result of the response says that too.
            default: break
            }
        }
    }

    @inline(__always)
    private mutating func response(
        _ line: PaymentNotification, lane: Int, at milliseconds: UInt64, _ seconds: Double
    ) throws(Failure) {
        let request = line.payment
        let account = request.isOfLoad ? nil : testAccounts?.account(in: request)
        var responses = behaviour.responses(to: request, at: seconds, account: account)
        if responses.showsLife { outbox.add(TestAccount.signOfLife(for: request), lane: lane + 1) }
        var approved = request.accepting
        if request.kind == .sign {
            approved = try sign(line, responses)
        } else if request.needsAgreement, let refusal = try refusal(of: request) {
            responses.refuse(refusal)
        }
        result.requested(responses.first)
        if let first = responses.first { give(first, approved, to: request, lane: lane, at: milliseconds) }
        if let second = responses.second { give(second, approved, to: request, lane: lane + 1, at: milliseconds) }
    }

    /// The approval to a signing. The bank stores the agreement before it approves.
    private func sign(_ line: PaymentNotification, _ responses: BankResponses) throws(Failure) -> Instruction {
        var agreement = Agreement(signing: line.payment, at: line.decision)
        if let first = responses.first, first.reason == nil { agreement = try agreements.add(agreement) }
        return line.payment.accepting(agreement: agreement.number)
    }

    /// Why the agreement of a debit does not allow it; `nil` = it does.
    private func refusal(of debit: Instruction) throws(Failure) -> Outcome? {
        guard let agreement = try agreements.find(debit.agreement) else { return .agreementMissing }
        return agreement.refusal(of: debit)
    }

    /// - Parameter approved: the record with which the bank approves.
    @inline(__always)
    private mutating func give(
        _ response: BankResponse, _ approved: Instruction, to request: Instruction, lane: Int, at milliseconds: UInt64
    ) {
        let record = if let reason = response.reason { request.rejecting(reason) } else { approved }
        if response.delayMilliseconds == 0 {
            outbox.add(record, lane: lane)
        } else {
            queue.add(record, lane: lane, due: milliseconds + response.delayMilliseconds)
        }
    }

    // MARK: - Responses

    /// Sends the responses that are due, in batches.
    ///
    /// - Parameter submit: returns how many responses the client has taken. It leaves some out only if the cluster has
    ///   been silent for a long time. Their payments end with a timeout.
    mutating func send(at milliseconds: UInt64, submit: ([Instruction], _ identity: Int, _ token: UInt64) -> Int) {
        queue.release(at: milliseconds, into: &outbox)
        while let batch = outbox.next() {
            let taken: Int = submit(outbox.responses(of: batch), outbox.lane(of: batch) / 2, UInt64(batch))
            outbox.end(outbox.responses(of: batch).count - taken, of: batch)
        }
    }

    /// - Parameter mayRepeat: whether a response without a result is sent again.
    mutating func ended(_ completions: [Completion], mayRepeat: Bool) throws(Failure) {
        for completion in completions {
            let batch = Int(completion.token)
            let position = Int(completion.position)
            let lane = outbox.lane(of: batch)
            if lane % 2 == 0 {
                switch completion.result {
                case .decided(let decision):
                    let isApproval = outbox.isApproval(batch, position)
                    result.ended(decision.outcomeCode, isApproval: isApproval)
                    if isApproval, outbox.isOfSigning(batch, position) {
                        let number = outbox.responses(of: batch)[position].agreement
                        try agreements.conclude(number, isSigned: decision.outcome == .accepted)
                    }
                case let open where open.isOpen:
                    if mayRepeat { outbox.add(outbox.responses(of: batch)[position], lane: lane) }
                default: result.refused += 1
                }
            }
            outbox.end(1, of: batch)
        }
    }
}

extension RecordResult {
    /// Whether the same response may still decide the payment.
    fileprivate var isOpen: Bool {
        switch self {
        case .unknown: true
        case .refused(let code): code.isTransient
        case .decided, .conflict, .expired: false
        }
    }
}
