import Glibc
import SuanpanClearingModel
import SuanpanTestAccounts
import SuanpanWorkload

/// How simulated banks respond to authorisation requests. The same request always gets the same responses.
package struct BankBehaviour: Hashable, Sendable {
    package struct Decline: Hashable, Sendable {
        /// One of `Outcome.declineReasons`.
        package var reason: Outcome
        /// The share of all requests that get this response, from 0 to 1.
        package var share: Double
        package init(_ reason: Outcome, share: Double) {
            self.reason = reason
            self.share = share
        }
    }

    /// Half of the responses take at most `medianMilliseconds`, and 99% at most `tailMilliseconds`. 0 = at once.
    package var medianMilliseconds = 0.0 { didSet { setSpread() } }
    package var tailMilliseconds = 0.0 { didSet { setSpread() } }
    /// The standard deviation of the delays' logarithms.
    private var spread = 0.0
    /// The banks that have response times of their own.
    package var table: ResponseTimes?
    /// All other responses are approvals.
    package var declines: [Decline] = []
    /// Whether `declines` spares the payments that no load has made.
    package var declinesOnlyLoad = false
    /// In seconds from the start of the banks. A request that comes in this time gets no response.
    package var outage: Range<Double>?
    /// The share of responses that come after the time of their payment.
    package var late = 0.0
    /// The share of requests that get a response, and then the opposite one, as if two systems of a bank disagreed.
    package var contradicting = 0.0
    /// The share of responses that come twice.
    package var repeated = 0.0
    package var seed: UInt64 = 1

    /// As in reality: nearly all responses take 20 to 200 ms, and 4% of them are declines. Most of these payers lack
    /// money.
    package static let usual: BankBehaviour = {
        var behaviour = BankBehaviour()
        behaviour.medianMilliseconds = 60
        behaviour.tailMilliseconds = 200
        behaviour.declines = [
            Decline(.accountInsufficientFunds, share: 0.025), Decline(.accountLimitExceeded, share: 0.005),
            Decline(.accountBlocked, share: 0.003), Decline(.payerNotVerified, share: 0.003),
            Decline(.agreementMissing, share: 0.003), Decline(.debitDeclined, share: 0.001),
        ]
        return behaviour
    }()

    /// The time from a response to the second response to the same request.
    private static let pause: UInt64 = 10

    package init() {}

    /// Whether all requests get an approval at once.
    private var isPlain: Bool {
        medianMilliseconds == 0 && late == 0 && contradicting == 0 && repeated == 0 && declines.isEmpty && table == nil
    }

    /// - Parameters:
    ///   - seconds: when the request came, in seconds from the start of the banks.
    ///   - account: the test account that the request names. It leaves nothing to chance.
    package func responses(to request: Instruction, at seconds: Double, account: TestAccount? = nil) -> BankResponses {
        if let outage, outage.contains(seconds) { return BankResponses() }
        switch account {
        case .declining(let reason): return BankResponses(first: BankResponse(reason: reason))
        case .slow:
            let approval = BankResponse(delayMilliseconds: TestAccount.slowMilliseconds(for: request))
            return BankResponses(first: approval, showsLife: true)
        case .silent: return BankResponses(showsLife: true)
        case nil: break
        }
        if isPlain { return BankResponses(first: BankResponse()) }
        let id = request.id
        let parties = UInt64(id.debtor.rawValue) << 32 | UInt64(id.instructing.rawValue)
        var random = SeededRandom(seed: seed ^ parties ^ id.dayAndSequence)
        let drawn = reason(random.fraction()).flatMap { declinesOnlyLoad && !request.isOfLoad ? nil : $0 }
        var first = BankResponse(
            reason: drawn.flatMap { $0.canDecline(request) ? $0 : nil }, delayMilliseconds: delay(&random))
        if let table, let bank = table.position(of: request.authoriser ?? .none) {
            first.delayMilliseconds = UInt64(table.milliseconds(of: bank, for: id))
        }
        if random.fraction() < late { first.delayMilliseconds = Self.tooLate(request) }
        let dice = random.fraction()
        guard dice < contradicting + repeated else { return BankResponses(first: first) }
        var second = first
        second.delayMilliseconds += Self.pause
        if dice < contradicting { second.reason = first.reason == nil ? .debitDeclined : nil }
        return BankResponses(first: first, second: second)
    }

    private func reason(_ dice: Double) -> Outcome? {
        var rest = dice
        for decline in declines {
            if rest < decline.share { return decline.reason }
            rest -= decline.share
        }
        return nil
    }

    private mutating func setSpread() {
        spread = ResponseTimes.spread(median: medianMilliseconds, p99: tailMilliseconds)
    }

    /// The delays have a log-normal distribution. No payment waits longer than ten minutes, so no response does either.
    private func delay(_ random: inout SeededRandom) -> UInt64 {
        var delay = medianMilliseconds
        if spread > 0 {
            var normal = NormalSource()
            delay *= exp(spread * normal.draw(&random))
        }
        return UInt64(min(delay, 600_000))
    }

    /// Half a second after the time of the payment. A bank always has its own response timeout, which is usually one
    /// second.
    private static func tooLate(_ request: Instruction) -> UInt64 {
        UInt64(max(request.timeoutOrReason, Participant.defaultResponseTimeout)) * 100 + 500
    }
}

extension Outcome {
    /// Whether a bank may refuse a payment for this reason. Only a debit by agreement needs an agreement, and the bank
    /// looks up those that it keeps. Whoever signs an agreement needs no money if nothing is paid.
    fileprivate func canDecline(_ request: Instruction) -> Bool {
        switch self {
        case .agreementMissing, .agreementExpired: request.kind == .agreementDebit && !request.needsAgreement
        case .accountInsufficientFunds, .accountLimitExceeded: request.kind != .sign || request.amount > 0
        default: true
        }
    }
}

/// A bank's responses to one authorisation request.
package struct BankResponses: Hashable, Sendable {
    /// `nil` = the bank does not respond.
    package var first: BankResponse?
    package var second: BankResponse?
    /// Whether the bank first sends `TestAccount.signOfLife`.
    var showsLife = false

    /// Turns an approval into a decline.
    mutating func refuse(_ reason: Outcome) {
        if first?.reason == nil { first?.reason = reason }
        if second?.reason == nil { second?.reason = reason }
    }
}

package struct BankResponse: Hashable, Sendable {
    /// Why the bank declines; `nil` = it approves.
    package var reason: Outcome?
    /// The time from the request to the response.
    package var delayMilliseconds: UInt64 = 0
}
