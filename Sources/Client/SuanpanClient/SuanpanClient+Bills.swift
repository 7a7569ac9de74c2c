import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

extension SuanpanClient {
    /// How long a wallet has to send its payment, and a bank to begin with its response. A wallet that dies blocks the
    /// bill for so long.
    private static let billHold: UInt16 = 1_200

    /// Claims a bill for a payment. The same payment may claim it again, and gets the same deadline.
    ///
    /// - Parameter timeout: how long to wait for another wallet's payment to end.
    /// - Returns: the payment with the claim's deadline. Send exactly this one.
    /// - Throws: `BillRefusal` if the payment has no outcome and must not be sent, or ``ClientError``.
    package func claim(_ bill: Bill, for payment: Instruction, timeout: Duration) async throws -> Instruction {
        // The claim of a payment for a future day would block the bill until that day.
        if payment.id.day > topology.calendar.day(at: Clocks.wall()),
            payment.id.day > (try await payableDay(of: topology.slots.route(payment.id)))
        {
            throw BillRefusal.wrongDay
        }
        let hold = min(Self.billHold + min(payment.timeoutOrReason, Limits.longestTimeout), Limits.longestTimeout)
        let end = ContinuousClock.now + timeout
        var claimed = payment
        while true {
            do {
                claimed.acceptBy = try await acceptBy(after: Claim(bill, for: payment.id, hold: hold))
                return claimed
            } catch BillRefusal.beingPaid where .now < end {
                try await Task.sleep(for: .milliseconds(200))
            } catch let refusal as BillRefusal {
                // The claim of an earlier try may be forgotten. An id with an outcome can pay nothing more.
                guard let earlier = try await self.payment(payment.id)?.instruction else { throw refusal }
                claimed.acceptBy = earlier.acceptBy
                return claimed
            }
        }
    }

    private func acceptBy(after claim: Claim) async throws -> UInt32 {
        var claimer = BillClaimer(claim, calendar: topology.calendar)
        while true {
            switch claimer.step {
            case .submit(let record):
                switch try await submit([record])[0].result {
                case .unknown: throw ClientError.outcomeUnknown(.noReply("the bill's claim is not confirmed"))
                case .refused(let code) where code != .chooseAnotherSequence:
                    throw ClientError.refused(Refusal(code, shard: topology.slots.route(record.id)))
                case let result: claimer.submitted(result)
                }
            case .fetch(let id):
                let reply = try await send(FetchRequest(id))
                claimer.fetched(reply.payment, reply.decision)
            case .pay(let acceptBy): return acceptBy
            case .refuse(let refusal): throw refusal
            }
        }
    }
}
