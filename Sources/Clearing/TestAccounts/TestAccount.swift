import SuanpanClearingModel
import SuanpanDigests
import Synchronization

/// An account number with which a test chooses how a simulated bank responds (docs/test-your-integration.md).
package enum TestAccount: Hashable, Sendable {
    /// The reason is one of `Outcome.declineReasons`.
    case declining(Outcome)
    case slow
    case silent

    package static let all =
        [.slow, .silent] + Outcome.allCases.filter(Outcome.declineReasons.contains).map(TestAccount.declining)

    /// The same number at every bank. That of a decline ends with the code of its outcome.
    package var number: String {
        switch self {
        case .slow: "9999000001"
        case .silent: "9999000002"
        case .declining(let reason): "99990000\(reason.rawValue)"
        }
    }

    /// How long the slow account takes: half of the time that the request allows, but at most five seconds.
    package static func slowMilliseconds(for request: Instruction) -> UInt64 {
        min(UInt64(max(request.timeoutOrReason, Participant.defaultResponseTimeout)) * 50, 5_000)
    }

    /// What a bank sends at once if it lets a request wait. It is a decline with another body, so it decides nothing.
    /// But the shard has heard from the bank, and does not put it offline when the request times out.
    package static func signOfLife(for request: Instruction) -> Instruction {
        var response = request.rejecting(.debitDeclined)
        response.reference = ~request.reference
        return response
    }
}

/// Recognises test accounts in records, which have only the tokens of account numbers.
package final class TestAccountTokens: Sendable {
    private let key: AccountKey
    /// A participant's tokens are computed when they are first needed.
    private let tokens = Mutex<[ParticipantID: [UInt64: TestAccount]]>([:])

    package init(key: AccountKey) { self.key = key }

    /// The payer's account if it is a test account, or else the payee's; `nil` = neither is one.
    package func account(in payment: Instruction) -> TestAccount? {
        account(payment.debtorAccount, at: payment.id.debtor) ?? account(payment.creditorAccount, at: payment.creditor)
    }

    private func account(_ token: UInt64, at bank: ParticipantID) -> TestAccount? {
        guard token != 0 else { return nil }
        return tokens.withLock { tokens in
            if tokens[bank] == nil {
                tokens[bank] = TestAccount.all.reduce(into: [:]) { $0[key.token(of: $1.number, at: bank)] = $1 }
            }
            return tokens[bank]?[token]
        }
    }
}
