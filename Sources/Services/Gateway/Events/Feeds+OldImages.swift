import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanGatewayStore
import SuanpanWire

/// Halts the gateway while its cluster has forgotten what the inbox has seen, as on old disk images.
///
/// ```
///  cursorAhead for the inbox ──▶ halted ──┬── a new epoch ──▶ the inbox finds its own forks ──┬──▶ serving
///                                         └── the cluster has the missing events again ───────┘
/// ```
/// Only a leader that a quorum has just confirmed says `cursorAhead`, so a lagging replica halts nothing. A log that
/// grows past the cursor ends no halt, because its new entries are not the forgotten ones.
extension Feeds {
    static let haltReason =
        "the cluster lacks payments that this gateway has seen, so its nodes may run on old disk images. Bring the "
        + "right disks back, or run 'suanpan admin recover --copied-back'. If they are back and this stays, stop the "
        + "gateway, and move its inbox-N.sqlite files away"

    /// Runs until the task is cancelled.
    func endHalts() async {
        var reported: String?
        while !Task.isCancelled {
            do {
                if let halt = await inbox.halt { try await examine(halt) }
            } catch {
                if !Task.isCancelled, exchange(&reported, with: "\(error)") != "\(error)" {
                    log.write(.jobFailed, ["job": "halt", "error": "\(error)"])
                }
            }
            try? await Task.sleep(for: .milliseconds(500))
        }
    }

    private func examine(_ halt: Inbox.Halt) async throws {
        var batches = reader.events(filter: .authorisations).makeAsyncIterator()
        guard let first = try await batches.next() else { return }
        let epoch = first.cursor.epochID(of: first.shard)
        let shards = try await reader.livingShards()
        if epoch.number > halt.epoch {
            // The cluster's forks are where the epoch began. They miss all that the old images have overwritten.
            var forks: [Fork] = []
            for shard in shards {
                let kept = try await newestEvent(of: shard, where: isKept)
                let time = kept?.line.decision.ledgerTime ?? .zero
                forks.append(Fork(of: shard, in: epoch, time: time, next: kept?.since ?? .zero))
            }
            return try await inbox.endHalt(forks: forks)
        }
        for shard in shards {
            guard let newest = try await newestEvent(of: shard, where: { _ in true }), try await !isKept(newest) else {
                continue
            }
            return try await inbox.store(Inbox.Halt(epoch: halt.epoch, hasMissedEvents: true))
        }
        if halt.hasMissedEvents { try await inbox.endHalt(forks: []) } else { try await inbox.store(halt) }
    }

    /// Looks only at final outcomes of payments, because the cluster shows only those to each party for ever.
    private func newestEvent(of shard: ShardID, where isWanted: (Inbox.StoredEvent) async throws -> Bool) async throws
        -> Inbox.StoredEvent?
    {
        var last: Inbox.StoredEvent?
        while true {
            let events = try await inbox.events(of: Set(members.keys), in: shard, before: last)
            guard !events.isEmpty else { return nil }
            for event in events where event.line.decision.isFinal && event.line.payment.kind != .notice {
                if try await isWanted(event) { return event }
            }
            last = events.last
        }
    }

    /// A payment that was lost and sent again has another time.
    private func isKept(_ event: Inbox.StoredEvent) async throws -> Bool {
        let client = members[event.participant]?.client ?? reader
        do throws(ClientError) {
            let now = try await client.send(FetchRequest(event.line.payment.id)).decision
            return now.status == .expired || now.status == .decided && now.ledgerTime == event.line.decision.ledgerTime
        } catch {
            guard case .refused = error, !error.isTransient else { throw error }
            return false
        }
    }
}
