import SuanpanClearingModel
import SuanpanClient
import SuanpanGatewayModel
import SuanpanGatewayStore
import SuanpanText
import SuanpanWire
import Synchronization

/// What a payment's description needs besides its record and its message.
extension Lookups {
    /// The lines of a member, with all that events and statements show.
    func described(_ lines: [PaymentNotification], for party: ParticipantID) async throws -> [PaymentView] {
        try await described(views(of: lines), for: party)
    }

    /// Adds the originals of refunds and recalls, and the authorisers' own reasons for declines.
    func described(_ views: [PaymentView], for party: ParticipantID) async throws -> [PaymentView] {
        guard views.contains(where: \.lacksDetails) else { return views }
        let wanted = Set(views.compactMap { $0.record.refund?.original ?? NoticeView($0)?.record.notice?.recalled })
            .union(views.compactMap { $0.message?.notice?.answers?.transaction })
        let names = views.map { view in view.outcome.flatMap { Self.name(ofDecline: $0, of: view.record.id) } }
        let declines = names.compactMap { $0 }
        let originals = wanted.isEmpty ? [:] : try await payments(wanted, of: party)
        let reasons = declines.isEmpty ? [:] : try await messages.values(of: declines)
        return await zip(guided(views), names).map { view, name in
            var view = view
            if let original = view.record.refund.flatMap({ originals[$0.original] }) { view.refunds(original) }
            view.markUnlessVerified(for: party)
            if let original = view.record.notice?.recalled.flatMap({ originals[$0] }) { view.recalls(original) }
            if let id = view.message?.notice?.answers, let request = originals[id.transaction] { view.refuses(request) }
            view.declineReason = name.flatMap { reasons[$0] }.flatMap { try? JSON.decode(from: $0) }
            return view
        }
    }

    /// Adds the details to the payment of a reply. If a store fails, returns the payment without them, because the
    /// caller needs the outcome most.
    func described(_ view: PaymentView, for party: ParticipantID) async -> PaymentView {
        if let described = try? await described([view], for: party)[0] { return described }
        var view = view
        view.markUnlessVerified(for: party)
        return view
    }

    /// The same for the payments of a reply to many.
    func describe(_ results: inout [PaymentResult], for party: ParticipantID) async {
        let lacking = results.payments(where: \.lacksDetails)
        guard !lacking.isEmpty, let views = try? await described(lacking.map(\.view), for: party) else { return }
        for (old, view) in zip(lacking, views) { results[old.position] = .success(view) }
    }

    /// Adds to each rejection where the payer can repair its cause, and until when the purchase can be resumed.
    private func guided(_ views: [PaymentView]) async -> [PaymentView] {
        let banks = views.map { $0.record.repairingBank(after: $0.outcome) }
        let stale = Set(banks.compactMap { $0 }).filter { bank in
            repairURLs.withLock { $0[bank].map { $0.until < .now } ?? true }
        }
        await withDiscardingTaskGroup { group in
            for bank in stale {
                group.addTask {
                    // While the directory is down, the last address stays, and only few rejections wait for it.
                    let url = await self.reader.repairURL(of: bank)
                    self.repairURLs.withLock { $0[bank] = (url ?? $0[bank]?.url ?? "", .now + .seconds(10)) }
                }
            }
        }
        return zip(views, banks).map { view, bank in
            var view = view
            if let bank, let url = repairURLs.withLock({ $0[bank]?.url }), !url.isEmpty { view.repairURL = url }
            if view.outcome?.canBeResumed == true {
                view.resumableUntil = reader.topology.calendar.closingTime(of: view.record.id.day)
            }
            return view
        }
    }

    /// Stores the authoriser's own reasons before its declines are sent, so that whoever sees one finds its reason.
    func keepReasons(of responses: [(TransactionID, AuthorisationResponse)], by authoriser: ParticipantID) async {
        let bindings = responses.compactMap { id, response -> Binding? in
            guard case .declined(let outcome, let reason?) = response else { return nil }
            return Self.name(ofDecline: outcome, of: id).map { Binding([$0], to: JSON.bytes(reason), day: id.day) }
        }
        // A full store must not keep a bank from declining.
        if !bindings.isEmpty { _ = try? await messages.bind(bindings, for: authoriser) }
    }

    private static func name(ofDecline outcome: Outcome, of id: TransactionID) -> [UInt8]? {
        Outcome.declineReasons.contains(outcome) ? Array("decline \(id) \(outcome.rawValue)".utf8) : nil
    }

    /// The accepted payments and the notices among `ids`, as far as the inbox or the cluster has them.
    ///
    /// - Throws: while the cluster fails to reply, but only for `longestFailure`. Later events must not wait for ever.
    private func payments(_ ids: Set<TransactionID>, of party: ParticipantID) async throws -> [TransactionID:
        PaymentView]
    {
        var lines = try await inbox.lines(of: party, sequences: ids.map(\.sequence))
            .filter { ids.contains($0.payment.id) && [.accepted, .noted].contains($0.decision.outcome) }
        // The inbox follows each shard by itself, so it may have a refund before its original.
        let missing = ids.subtracting(lines.map(\.payment.id)).map { FetchRequest($0) }
        if !missing.isEmpty, let client = members[party]?.client {
            var failure: ClientError?
            for result in await client.send(all: missing) {
                switch result {
                case .success(let reply): lines += reply.payment.map { [PaymentNotification(reply.decision, $0)] } ?? []
                case .failure(let error): if error.isTransient { failure = error }
                }
            }
            try Task.checkCancellation()
            let now = context.clock()
            let since = failingSince.withLock { times in
                times[party] = failure == nil ? nil : times[party] ?? now
                return times[party] ?? now
            }
            if let failure, now.milliseconds < since.milliseconds + Self.longestFailure { throw failure }
        }
        return Dictionary(try await views(of: lines).map { ($0.record.id, $0) }) { first, _ in first }
    }
}

extension PaymentView {
    /// Whether record and message may not say all. A notice that is sent has the status of a rejected payment.
    fileprivate var lacksDetails: Bool { record.kind == .refund || status == .rejected }
}
