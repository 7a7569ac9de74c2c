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
        let end = ContinuousClock.now + wait
        let days = messageDays
        let members = members
        // A record is sent only after its message is stored. So these default results remain for payments of days for
        // which the store takes no messages.
        var results: [Result<PaymentView, Problem>] = submissions.map {
            ($0.record.id.day < days.lowerBound ? .dayExpired : $0.objection).map { .failure($0) }
                ?? .success(PaymentView($0, .dayNotOpen))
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
            do {
                guard let client = members[sender]?.client else {
                    throw Problem(.forbidden, "this gateway does not serve participant \(sender)")
                }
                let part = try await checkingAgreements(of: positions.map { submissions[$0] })
                let allowed = part.filter { $0.objection == nil }
                try await messages.put(allowed.map { (MessageKey(id: $0.record.id, digest: $0.digest), $0.bytes) })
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
        if message.notice != nil, message.debtor == nil { return nil }
        guard cardNetworks.contains(message.id.transaction.debtor), message.debtor?.account?.isCardNumber != false
        else { return nil }
        return Problem(pointer: "#/debtor/account", "give the card network's token, and never a card number")
    }

    private func send(
        _ submissions: [Submission], with client: SuanpanClient, until end: ContinuousClock.Instant
    ) async -> [Result<PaymentView, Problem>] {
        var results = submissions.map { Result<PaymentView, Problem>.success(PaymentView($0, nil)) }
        let time = max(ContinuousClock.now.duration(to: end), Self.shortestWait)
        let allowed = submissions.indices.filter { submissions[$0].objection == nil }
        // The record that has each of these ids must be looked up.
        var doubtful = submissions.indices.filter { submissions[$0].objection != nil }
        let completions = try? await client.submit(allowed.map { submissions[$0].record }, within: time)
        for (position, completion) in zip(allowed, completions ?? []) {
            switch completion.result {
            case .decided(let decision): results[position] = .success(PaymentView(submissions[position], decision))
            case .conflict: doubtful.append(position)
            case .refused(let code): results[position] = .failure(Problem(ClientError.refused(Refusal(code))))
            case .expired: results[position] = .failure(.dayExpired)
            case .unknown: break
            }
        }
        let earlier = await doubtful.concurrentResults { try await self.earlierTry(of: submissions[$0], with: client) }
        for (position, line) in zip(doubtful, earlier) {
            results[position] = line.mapError(Problem.init)
                .map { PaymentView($0.payment, $0.decision, message: submissions[position].message) }
        }
        await awaitAuthorisers(of: &results, with: client, until: end)
        for position in results.indices {
            guard case .success(var view) = results[position] else { continue }
            // Only the bank's approval has the number of an agreement.
            if view.record.kind == .sign, view.status == .accepted {
                let approval = try? await client.payment(view.record.id)?.instruction
                view = PaymentView(
                    approval ?? view.record, approval == nil ? nil : view.decision, message: view.message)
                await keep(ifSigning: view)
            }
            remember(ifRefund: view)
            results[position] = .success(await described(view, for: view.record.id.instructing))
        }
        return results
    }

    /// Waits for the last of the reserved payments, and then queries the others together, until none is left.
    private func awaitAuthorisers(
        of results: inout [Result<PaymentView, Problem>], with client: SuanpanClient, until end: ContinuousClock.Instant
    ) async {
        var open = results.enumerated().compactMap { position, result in
            if case .success(let view) = result, view.outcome == .reserved {
                (position: position, view: view)
            } else {
                nil
            }
        }
        while .now < end, var last = open.popLast() {
            let left = ContinuousClock.now.duration(to: end)
            let outcome = try? await client.finalOutcome(of: last.view.record.id, within: left)
            last.view.decision = outcome ?? last.view.decision
            results[last.position] = .success(last.view)
            if Task.isCancelled { return }
            let time = max(ContinuousClock.now.duration(to: end), Self.shortestWait)
            guard let decisions = try? await client.query(open.map(\.view.record.id), within: time) else { continue }
            for (index, decision) in decisions.enumerated() where decision.status == .decided && decision.isFinal {
                open[index].view.decision = decision
                results[open[index].position] = .success(open[index].view)
            }
            open.removeAll(where: \.view.isFinal)
        }
    }

    /// The record that has the id, if it is a try of the same request, or the cancellation of the id.
    ///
    /// - Throws: `idConflict` or `referenceCollision` if it is another payment; the objection if there is none.
    private func earlierTry(of submission: Submission, with client: SuanpanClient) async throws -> PaymentNotification {
        guard let status = try await client.payment(submission.record.id), let record = status.instruction else {
            if let objection = submission.objection { throw objection }
            throw ClientError.outcomeUnknown(.noReply("a record with this id cannot be read"))
        }
        if record.kind == .queryOrVoid { return PaymentNotification(status.decision, submission.record) }
        if submission.isRetry(of: record) { return PaymentNotification(status.decision, record) }
        let other = try await views(of: [PaymentNotification(status.decision, record)])[0]
        guard submission.id.names(record, message: other.message) else { throw Problem.collision }
        let advice =
            record.kind == .notice || submission.record.kind == .notice
            ? "another of your payments or notices has this id: take another reference"
            : "another payment has this id, and it is \(other.status): look at it before you pay again"
        throw Problem(.idConflict, advice, payment: PaymentView(record, status.decision, withoutMessage: other.id))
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
