import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanTestAccounts

extension Authorisations {
    /// Sends the gateway's own responses to these requests to its members. The members respond to the others.
    func respondForMembers(to requests: [PaymentNotification], with client: SuanpanClient) async {
        let members = members
        let views = try? await lookups.views(of: requests)
        // An institution that speaks the client protocol has passed no gateway's check.
        let ended = (try? await messages.ended(among: requests.compactMap(\.payment.usedAgreement))) ?? []
        let responses = requests.indices.compactMap { at -> Instruction? in
            let request = requests[at].payment
            // The FX provider responds for its participants. It needs no message.
            if context.exchange?.participants.contains(request.authoriser ?? .none) == true { return nil }
            if request.usedAgreement.map(ended.contains) == true { return request.rejecting(.agreementMissing) }
            let standsIn = members[request.authoriser ?? .none]?.standsIn == true
            let isCreditWithMessage = request.authorisedBy == .creditor && request.messageDigest != nil
            if standsIn, !isCreditWithMessage {
                return standIn(for: request, usually: request.rejecting(.debitDeclined), with: client)
            }
            // While the store is down, a request times out. Unlike a decline, that lets the sender try again.
            guard let view = views?[at] else { return nil }
            if view.isMessageMissing { return request.rejecting(.debitDeclined) }
            return standsIn ? standIn(for: request, usually: request.accepting, with: client) : nil
        }
        _ = try? await client.submit(responses)
    }

    /// What the stand-in sends at once: its usual response, unless a test account asks for something else.
    private func standIn(for request: Instruction, usually response: Instruction, with client: SuanpanClient)
        -> Instruction
    {
        switch context.testAccounts?.account(in: request) {
        case nil: return response
        case .declining(let reason): return request.rejecting(reason)
        case .silent: return TestAccount.signOfLife(for: request)
        case .slow:
            Task {
                try? await Task.sleep(for: .milliseconds(TestAccount.slowMilliseconds(for: request)))
                _ = try? await client.submit([response])
            }
            return TestAccount.signOfLife(for: request)
        }
    }

}
