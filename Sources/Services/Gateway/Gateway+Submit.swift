import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanGatewayModel
import SuanpanGatewayStore

extension Gateway {
    /// How long the cluster gets for its first reply, even if the caller does not want to wait.
    static let shortestWait = Duration.seconds(1)

    /// Syncs the messages to the store, submits the records, and waits for their final outcomes.
    ///
    /// The caller has checked that its caller may act for each instructing participant.
    ///
    /// - Returns: one result for each submission. A problem says that this call has not sent or changed anything.
    func submit(_ submissions: [Submission], wait: Duration) async -> [Result<PaymentView, Problem>] {
        let (end, days, members) = (ContinuousClock.now + wait, messageDays, members)
        // Without a message there is no record. So these results stay for days of which the store takes none.
        var results: [Result<PaymentView, Problem>] = submissions.map {
            $0.record.id.day < days.lowerBound ? .failure(.dayExpired) : .success(PaymentView($0, .dayNotOpen))
        }
        var sent: [Int] = []
        for (position, submission) in submissions.enumerated() where days.contains(submission.record.id.day) {
            if let problem = cardProblem(in: submission.message) {
                results[position] = .failure(problem)
            } else {
                sent.append(position)
            }
        }
        for (sender, positions) in Dictionary(grouping: sent, by: { submissions[$0].record.id.instructing }) {
            let part = positions.map { submissions[$0] }
            do {
                guard let client = members[sender]?.client else {
                    throw Problem(.forbidden, "this gateway does not serve participant \(sender)")
                }
                try await messages.put(part.map { (MessageKey(id: $0.record.id, digest: $0.digest), $0.bytes) })
                for (position, result) in zip(positions, await send(part, with: client, until: end)) {
                    results[position] = result
                }
            } catch {
                for position in positions { results[position] = .failure(Problem(error)) }
            }
        }
        return results
    }

    /// No card number may reach the store.
    func cardProblem(in message: Message) -> Problem? {
        guard cardNetworks.contains(message.id.transaction.debtor), message.debtor?.account?.isCardNumber != false
        else { return nil }
        return Problem(pointer: "#/debtor/account", "give the card network's token, and never a card number")
    }

    private func send(
        _ submissions: [Submission], with client: SuanpanClient, until end: ContinuousClock.Instant
    ) async -> [Result<PaymentView, Problem>] {
        var results = submissions.map { Result<PaymentView, Problem>.success(PaymentView($0, nil)) }
        let time = max(ContinuousClock.now.duration(to: end), Self.shortestWait)
        guard let completions = try? await client.submit(submissions.map(\.record), within: time) else {
            return results
        }
        var open: [Int] = []
        for (position, completion) in completions.enumerated() {
            switch completion.result {
            case .decided(let decision):
                results[position] = .success(PaymentView(submissions[position], decision))
                // Only the bank's approval has the number of an agreement.
                if decision.outcome == .reserved || submissions[position].record.kind == .sign { open.append(position) }
            case .conflict: open.append(position)
            case .refused(let code): results[position] = .failure(Problem(ClientError.refused(Refusal(code))))
            case .expired: results[position] = .failure(.dayExpired)
            case .unknown: break
            }
        }
        if open.isEmpty { return results }
        return await withTaskGroup { group in
            for position in open {
                let (submission, first) = (submissions[position], completions[position].result)
                group.addTask { (position, await self.conclude(submission, after: first, with: client, until: end)) }
            }
            for await (position, result) in group { results[position] = result }
            return results
        }
    }

    /// Finds out what a conflict is about, and waits for the authoriser.
    private func conclude(
        _ submission: Submission, after first: RecordResult, with client: SuanpanClient,
        until end: ContinuousClock.Instant
    ) async -> Result<PaymentView, Problem> {
        var (record, decision): (Instruction, Decision?) = (submission.record, nil)
        if case .decided(let reply) = first {
            decision = reply
        } else {
            do {
                let earlier = try await earlierTry(of: submission, with: client)
                (record, decision) = (earlier.payment, earlier.decision)
            } catch {
                return .failure(Problem(error))
            }
        }
        if decision?.outcome == .reserved, .now < end {
            let time = ContinuousClock.now.duration(to: end)
            decision = (try? await client.finalOutcome(of: record.id, within: time)) ?? decision
        }
        if record.kind == .sign, decision?.outcome == .accepted {
            guard let approval = try? await client.payment(record.id)?.instruction else {
                return .success(PaymentView(submission, nil))
            }
            record = approval
        }
        return .success(PaymentView(record, decision, message: submission.message))
    }

    /// The record that has the id, if it is a try of the same request, or the cancellation of the id.
    ///
    /// - Throws: `idConflict` or `referenceCollision` if it is another payment.
    private func earlierTry(of submission: Submission, with client: SuanpanClient) async throws -> FeedLine {
        guard let status = try await client.payment(submission.record.id), let record = status.instruction else {
            throw ClientError.outcomeUnknown(.noReply("a record with this id cannot be read"))
        }
        if record.kind == .queryOrVoid { return FeedLine(status.decision, submission.record) }
        if submission.isRetry(of: record) { return FeedLine(status.decision, record) }
        let other = try await views(of: [FeedLine(status.decision, record)])[0]
        guard submission.id.names(record, message: other.message) else { throw Problem.collision }
        throw Problem(
            .idConflict, "another payment has this id, and it is \(other.status): look at it before you pay again",
            payment: PaymentView(record, status.decision, withoutMessage: other.id))
    }

    /// Sends a record that ends a reservation or voids an id.
    ///
    /// - Returns: the outcome of the payment, whatever has decided it; `nil` = unknown.
    func end(with record: Instruction, by client: SuanpanClient, within time: Duration) async throws -> Decision? {
        do {
            return try await client.submit(record, within: max(time, Self.shortestWait))
        } catch {
            switch error {
            case .idConflict(let decision): return decision
            case .outcomeUnknown(let cause) where cause != .expired: return nil
            default: throw error
            }
        }
    }
}

extension Decision {
    /// For a record that is not sent, because its day is far ahead.
    fileprivate static let dayNotOpen = Decision(
        outcome: .dayNotOpen, status: .decided, slot: 0, window: .zero, index: .zero, shard: .directory,
        ledgerTime: .zero)
}
