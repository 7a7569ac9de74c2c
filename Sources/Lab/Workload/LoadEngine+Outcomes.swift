import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire

/// How payments end.
///
/// ```
///   plain payment      ──▶ reply: outcome
///   authorised payment ──▶ reply: reserved ──▶ the bank responds ──▶ notification: outcome
/// ```
extension LoadEngine {
    /// Subscribes to the outcomes of all payments that this load will send.
    func subscribe() {
        let now = Clocks.monotonic()
        let cursor = FeedCursor(configuration.topology, from: Subscribe.now)
        for identity in configuration.identities.indices {
            driver.subscribe(
                to: .none, filter: .instructed, from: cursor, identity: identity, token: UInt64(identity), now: now)
            for placement in configuration.topology.placements where !placement.shard.isDirectory {
                silentFeeds.insert(feed(of: identity, placement.shard))
            }
        }
    }

    /// The number of a shard's subscription with this certificate.
    private func feed(of identity: Int, _ shard: ShardID) -> Int {
        identity * configuration.topology.placements.count + Int(shard.rawValue)
    }

    /// Learns which banks and quorums the faults have stopped.
    func followExcuses(_ now: MonotonicTime) {
        let excuses = configuration.excuses.current
        let elapsed = (now - start).nanoseconds
        if excuses.banks != tally.statistics.service.excuses.banks {
            for id in tally.openPayments.markTouched(by: excuses) {
                let shard = configuration.topology.slots.route(id)
                tally.statistics.service.outages.withdraw(from: Int(shard.rawValue), at: elapsed)
            }
        }
        tally.statistics.service.follow(excuses, isOverloaded: schedule.excusesCluster(at: elapsed), at: elapsed)
    }

    func driver(_ driver: ClientDriver, ended output: ClientOutput) {
        queriesInFlight -= output.calls.count
        guard !output.completions.isEmpty || !output.feeds.isEmpty else { return }
        let now = Clocks.monotonic()
        let elapsed = (now - start).nanoseconds
        receive(output.completions, elapsed, &tally)
        for completion in output.completions where completion.id.isNote { noted(completion, now) }
        for (identity, event) in output.feeds { receive(event, identity: Int(identity), elapsed) }
    }

    /// Handles the replies to payments. `tally` is this load's own property, which is borrowed once for all of them.
    private func receive(_ completions: [Completion], _ elapsed: UInt64, _ tally: inout LoadTally) {
        for completion in completions where !completion.id.isNote {
            var intended = completion.token
            if configuration.batch > 1 {
                intended = tally.lanes.ended(batch: Int(completion.token), position: Int(completion.position))
            }
            let shard: ShardID
            switch completion.result {
            case .decided(let decision):
                shard = decision.shard
                tally.statistics.service.decisions.decided(
                    in: Int(shard.rawValue), by: completion.decider, due: intended, at: elapsed)
            default: shard = configuration.topology.slots.route(completion.id)
            }
            var payment = OpenPayment(intended: intended)
            if banksAuthorise {
                // After `reserved` the payment stays open. If it is not open any more, a line has overtaken this reply.
                if completion.result.isReserved, tally.openPayments.reserved(completion.id, at: elapsed),
                    let wait = tally.statistics.banks?.ownWait(for: completion.id)
                {
                    let position: Int = Int(shard.rawValue)
                    tally.statistics.service.outages.awaitBank(in: position, until: elapsed + wait, at: elapsed)
                }
                guard !completion.result.isReserved, let open = tally.openPayments.end(completion.id) else { continue }
                payment.isBankTouched = open.isBankTouched
            }
            ended(completion.id, completion.result, shard, payment, elapsed, &tally)
        }
    }

    private func receive(_ event: FeedEvent, identity: Int, _ elapsed: UInt64) {
        switch event {
        case .refused(let refusal):
            if case .ended = phase { return }
            let reason = "\(refusal.code.name): \(refusal.message)"
            end(.failure(Failure(.experiment, "the load cannot subscribe to the outcomes of its payments: \(reason)")))
        case .received(let part):
            if !silentFeeds.isEmpty { silentFeeds.remove(feed(of: identity, part.shard)) }
            receive(part, identity: identity, elapsed, &tally, &generator, &payers)
        }
    }

    /// The last three parameters are this load's own properties, which are borrowed once for all lines.
    private func receive(
        _ part: NotificationBatch, identity: Int, _ elapsed: UInt64, _ tally: inout LoadTally,
        _ generator: inout PaymentGenerator, _ payers: inout Payers?
    ) {
        var responses = 0
        // A line with the act `payment` repeats the reply: there was no authorisation, or the payment was rejected.
        for at in part.lines.indices where part.lines[at].payment.act != .payment {
            if at + 6 < part.lines.count { tally.openPayments.prefetch(part.lines[at + 6].payment.id) }
            let id = part.lines[at].payment.id
            let act = part.lines[at].payment.act
            let decision = part.lines[at].decision
            let isAnswered: Bool = act == .accept || act == .reject
            if isAnswered { responses += 1 }
            // The planter repeats its own payments.
            let isPlanted = configuration.plants && planter?.awaits(id) == true
            var isOwn = false
            while var payment = tally.openPayments.end(id) {
                payment.isAnswered = isAnswered
                tally.ended(id, .decided(decision), part.shard, payment, elapsed)
                if configuration.plants { planter?.ended(id, decision.outcome) }
                isOwn = true
            }
            guard isOwn, !isPlanted, let outcome = decision.outcome else { continue }
            if outcome == .accepted { generator.accepted(part.lines[at].payment, identity: identity) }
            payers?.ended(part.lines[at].payment, outcome, identity: identity, at: elapsed)
        }
        bankResponses += responses
    }

    /// Ends the payments whose outcome has not come in time, or all that are open.
    func endOverdue(_ now: MonotonicTime, all: Bool = false) {
        let elapsed = (now - start).nanoseconds
        // The client ends requests without a reply by itself, up to some milliseconds after the timeout.
        let limit: UInt64 = all ? .max : elapsed - min(elapsed, (timeout + .milliseconds(100)).nanoseconds)
        while let (id, payment) = tally.openPayments.endOldest(sentBefore: limit) {
            ended(id, .unknown, configuration.topology.slots.route(id), payment, elapsed, &tally)
        }
    }

    @inline(__always)
    private func ended(
        _ id: TransactionID, _ result: RecordResult, _ shard: ShardID, _ payment: OpenPayment, _ elapsed: UInt64,
        _ tally: inout LoadTally
    ) {
        tally.ended(id, result, shard, payment, elapsed)
        if configuration.plants { planter?.ended(id, result.finalOutcome) }
    }
}

extension RecordResult {
    var finalOutcome: Outcome? {
        if case .decided(let decision) = self { decision.outcome } else { nil }
    }

    /// Whether the payment waits for its bank.
    fileprivate var isReserved: Bool {
        guard case .decided(let decision) = self else { return false }
        return decision.outcomeCode == Outcome.reserved.rawValue
    }
}
