import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanSQL

/// The one way of all payments and notices to the cluster, whatever their format, and however many a request has.
///
/// ```
///  requests ──▶ group: check agreements ──▶ sync new messages ──▶ submit ──▶ each request: wait for authorisers
/// ```
final class Submitter: GatewayPart {
    /// What the submissions of a group have in common. So none fails or waits because of another's shard, day, share
    /// of the store or patience, and each caller has its own turns at the store.
    private struct Group: Hashable {
        let tenant: UInt64
        let sender: ParticipantID
        let shard: ShardID
        let day: BusinessDay
        let seconds: Int64

        func hash(into hasher: inout Hasher) { hasher.combine(UInt64(sender.rawValue) << 16 | UInt64(shard.rawValue)) }
    }

    /// What has become of a submission in its group.
    private enum FirstReply {
        case sent(RecordResult)
        case objected(Problem)
        case notStored(Problem)
    }

    /// How long the cluster gets for its first reply, even if the caller does not want to wait.
    static let shortestWait = Duration.seconds(1)

    let context: GatewayContext
    let lookups: Lookups
    private let cardNetworks: [ParticipantID]
    private let groups = GroupCommit<Group, Submission, FirstReply>()

    init(context: GatewayContext, lookups: Lookups, cardNetworks: [ParticipantID]) {
        self.context = context
        self.lookups = lookups
        self.cardNetworks = cardNetworks
    }

    func submit(_ submission: Submission, wait: Duration) async throws -> PaymentView {
        try await submit([submission], wait: wait)[0].get()
    }

    /// Syncs the messages to the store, submits the records, and waits for their final outcomes.
    ///
    /// The caller has checked that its caller may act for each instructing participant.
    ///
    /// - Returns: one result for each submission. A problem says that this call has not sent or changed anything.
    func submit(_ submissions: [Submission], wait: Duration) async -> [PaymentResult] {
        guard let trapped = TrappedRequest.current else { return await send(submissions, wait: wait) }
        return await trapped.traps.submit(submissions, wait: wait, in: trapped)
    }

    /// Like `submit`, but without the traps of a chaos run.
    func send(_ submissions: [Submission], wait: Duration) async -> [PaymentResult] {
        let end = ContinuousClock.now + wait
        var results = [PaymentResult](awaiting: submissions.count)
        let limit = await dayLimit(for: submissions.lazy.map(\.record.id))
        let parts = parts(of: submissions, within: limit, wait: wait, refusingIn: &results)
        await results.place(parts) { await self.submit($1, in: $0, until: end) }
        return results
    }

    /// Sorts the submissions into their groups, and fills in the results of those that cannot be sent.
    ///
    /// It is not inlined, because an async function would allocate its large local values for each request.
    @inline(never)
    private func parts(
        of submissions: [Submission], within limit: DayLimit, wait: Duration,
        refusingIn results: inout [PaymentResult]
    ) -> [Group: Positioned<Submission>] {
        let slots = reader.topology.slots
        let tenant = Tenant.current
        let firstDay = messageDays.lowerBound
        var parts: [Group: Positioned<Submission>] = [:]
        for (position, submission) in submissions.enumerated() {
            let id = submission.record.id
            // A record is sent only after its message is stored, and the store takes only some days.
            if id.day < firstDay {
                results[position] = .failure(.dayExpired)
            } else if let problem = limit.problem(with: id) {
                results[position] = .failure(problem)
            } else if cardNetworks.contains(id.debtor), let problem = cardProblem(in: submission.message) {
                results[position] = .failure(problem)
            } else {
                let group = Group(
                    tenant: tenant, sender: id.instructing, shard: slots.route(id), day: id.day,
                    seconds: wait.components.seconds)
                parts[group, default: Positioned()].append(submission, at: position)
            }
        }
        return parts
    }

    private func submit(_ submissions: [Submission], in group: Group, until end: ContinuousClock.Instant) async
        -> [PaymentResult]
    {
        guard let client = members[group.sender]?.client else {
            let problem = Problem(.forbidden, "this gateway does not serve participant \(group.sender)")
            return submissions.map { _ in .failure(problem) }
        }
        let replies = await groups.run(submissions, under: group, commit: store) { all, failure in
            if let failure { return all.map { _ in .notStored(failure) } }
            let records = all.compactMap { $0.objection == nil ? $0.record : nil }
            var sent = (try? await client.submit(records, within: max(end - .now, Self.shortestWait)))?[...] ?? []
            return all.map { $0.objection.map { .objected($0) } ?? .sent(sent.popFirst()?.result ?? .unknown) }
        }
        let first = results(of: submissions, after: replies)
        var results = first.results
        if first.areComplete { return results }
        let earlier = await first.doubtful.values.concurrentResults(startingBefore: .now + client.timeout) {
            let line = try await self.earlierTry(of: $0, with: client)
            return PaymentView(line.payment, line.decision, shared: $0.shared)
        }
        results.place(earlier.map { $0.mapError(Problem.init) }, at: first.doubtful.positions)
        await awaitAuthorisers(of: &results, with: client, until: end)
        await rememberProducts(among: &results, with: client)
        await lookups.describe(&results, for: group.sender)
        return results
    }

    /// Adds the objections of agreements and duplicates, and syncs the messages of the submissions that have none.
    func store(_ submissions: [Submission]) async -> (checked: [Submission], failure: Problem?) {
        var checked = await checkingAgreements(of: submissions)
        do {
            try await storeMessages(of: &checked)
        } catch {
            return (checked, Problem(error))
        }
        for stored in checked where stored.objection == nil {
            lookups.recentMessages.add(stored.shared, as: stored.name, bytes: stored.bytes.count)
        }
        return (checked, nil)
    }

    /// - Returns: also the submissions whose ids must be looked up, and whether all are plain, accepted payments.
    @inline(never)
    private func results(of submissions: [Submission], after replies: [FirstReply])
        -> (results: [PaymentResult], doubtful: Positioned<Submission>, areComplete: Bool)
    {
        var results = [PaymentResult](awaiting: submissions.count)
        var doubtful = Positioned<Submission>()
        var complete = 0
        for (position, var submission) in submissions.enumerated() {
            switch replies[position] {
            case .sent(.decided(let decision)):
                results[position] = .success(PaymentView(submission, decision))
                if decision.outcome == .accepted, submission.record.product == .payment { complete += 1 }
            case .sent(.unknown): results[position] = .success(PaymentView(submission, nil))
            case .sent(.refused(let code)): results[position] = .failure(Problem(ClientError.refused(Refusal(code))))
            case .sent(.expired): results[position] = .failure(.dayExpired)
            case .notStored(let problem): results[position] = .failure(problem)
            case .sent(.conflict): doubtful.append(submission, at: position)
            case .objected(let objection):
                submission.objection = objection
                doubtful.append(submission, at: position)
            }
        }
        return (results, doubtful, complete == results.count)
    }

    /// Lets a caller find its accepted signings and refunds in its very next request.
    private func rememberProducts(among results: inout [PaymentResult], with client: SuanpanClient) async {
        let products = results.payments {
            ($0.record.kind == .sign || $0.record.kind == .refund) && $0.status == .accepted
        }
        for (position, view) in products {
            lookups.remember(ifRefund: view)
            guard view.record.kind == .sign else { continue }
            // Only the bank's approval has the number of an agreement.
            let approval = try? await client.payment(view.record.id)?.instruction
            let signing = PaymentView(
                approval ?? view.record, approval == nil ? nil : view.decision, message: view.message)
            await messages.keep(ifSigning: signing)
            results[position] = .success(signing)
        }
    }

    /// Waits for the last of the reserved payments, and then queries the others together, until none is left.
    private func awaitAuthorisers(
        of results: inout [PaymentResult], with client: SuanpanClient, until end: ContinuousClock.Instant
    ) async {
        var open = results.payments { $0.outcome == .reserved }
        while .now < end, var last = open.popLast() {
            let left = ContinuousClock.now.duration(to: end)
            let outcome = try? await client.finalOutcome(of: last.view.record.id, within: left)
            last.view.decision = outcome ?? last.view.decision
            results[last.position] = .success(last.view)
            if open.isEmpty || Task.isCancelled { return }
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
        let other = try await lookups.views(of: [PaymentNotification(status.decision, record)])[0]
        guard submission.id.names(record, message: other.message) else { throw Problem.collision }
        let advice =
            record.kind == .notice || submission.record.kind == .notice
            ? "another of your payments or notices has this id: take another reference"
            : "another payment has this id, and it is \(other.status): look at it before you pay again"
        throw Problem(.idConflict, advice, payment: PaymentView(record, status.decision, withoutMessage: other.id))
    }

    /// No card number may reach the store.
    func cardProblem(in message: Message) -> Problem? {
        if message.notice != nil, message.debtor == nil { return nil }
        guard cardNetworks.contains(message.id.transaction.debtor), message.debtor?.account?.isCardNumber != false
        else { return nil }
        return Problem(pointer: "#/debtor/account", "give the card network's token, and never a card number")
    }

}

extension Submission {
    /// The key of its message in the store.
    var name: MessageKey { MessageKey(id: record.id, digest: digest) }
}

extension SuanpanClient {
    /// Sends records that end reservations or void ids.
    ///
    /// - Returns: the outcome of each payment, whatever has decided it; `nil` = unknown.
    func end(with records: [Instruction], within time: Duration) async -> [Result<Decision?, Problem>] {
        guard let completions = try? await submit(records, within: max(time, Submitter.shortestWait)) else {
            return records.map { _ in .success(nil) }
        }
        return completions.map { completion in
            switch completion.result {
            case .decided(var decision), .conflict(var decision):
                // The reservation has ended since its look-up, and only the sender's cancellation leaves no trace.
                if decision.outcome == .notReserved { decision.outcomeCode = Outcome.voided.rawValue }
                return .success(decision)
            case .unknown: return .success(nil)
            case .refused(let code): return .failure(Problem(ClientError.refused(Refusal(code))))
            case .expired: return .failure(.dayExpired)
            }
        }
    }
}
