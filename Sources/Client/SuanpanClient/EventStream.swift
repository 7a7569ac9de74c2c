import NIOCore
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire

/// Events of one shard, in the order of its log.
public struct EventBatch: Sendable {
    /// The shard that has decided them. There is no order between shards.
    public let shard: ShardID
    /// Each has a `payment` and its `decision`. Each shard sends a batch at once, and then at least every second, so
    /// this is often empty.
    public let events: [PaymentNotification]
    /// Where to continue after this batch, in all shards. Store it atomically with what you book from the batch: then
    /// you book each event exactly once.
    public let cursor: FeedCursor
    /// Whether earlier events may be missing, because the cluster no longer keeps their business day, or because
    /// they were given up after a disaster.
    public let mayHaveGaps: Bool
    /// After a recovery from a disaster: the cluster has lost the events of this shard that you have received with a
    /// later `decision.ledgerTime` than this. Reverse what you have booked from them. Such a batch has no events. A
    /// lost payment may be sent again, and then comes as a new event. `nil` = nothing was lost.
    public let lostAfter: WallTime?

    /// The payments that wait for this participant's approval. Respond to each one, with ``SuanpanClient/approve(_:)``
    /// or ``SuanpanClient/decline(_:reason:)``, before you store ``cursor``.
    public func authorisationRequests(to authoriser: ParticipantID) -> [Instruction] {
        events.filter { $0.decision.outcome == .reserved && $0.payment.authoriser == authoriser }.map(\.payment)
    }
}

extension SuanpanClient {
    /// Subscribes to the decisions about a participant's payments. The subscription begins with the iteration.
    ///
    /// - Parameters:
    ///   - participant: `none` = all participants that the certificate names; for a regulator, everybody.
    ///   - filter: a bank adds `authorisations`.
    ///   - cursor: a stored ``EventBatch/cursor``, or `FeedCursor.start(of:)`. `nil` = each shard begins with what it
    ///     decides after its first batch. Until each shard has sent one, a stored cursor also says "from now on" for
    ///     the others. So to book every event, begin with `FeedCursor.start(of:)`.
    public func events(
        of participant: ParticipantID = .none, filter: FeedFilter = .results, from cursor: FeedCursor? = nil
    ) -> EventStream {
        EventStream(client: self, participant: participant, filter: filter, cursor: cursor ?? .now(of: topology))
    }
}

/// The events of a subscription. It moves to another replica when one fails, and neither skips nor repeats an event.
///
/// Each iteration has connections of its own. While 64 batches wait for the reader, it stops reading from them. So a
/// slow reader needs about 20 MiB at most, loses nothing, and delays no payment.
///
/// The sequence ends without an error when its task is cancelled or the client is closed.
public struct EventStream: AsyncSequence, Sendable {
    fileprivate typealias Producer = NIOThrowingAsyncSequenceProducer<
        NotificationBatch, any Error, NIOAsyncSequenceProducerBackPressureStrategies.HighLowWatermark, Demand
    >

    let client: SuanpanClient
    let participant: ParticipantID
    let filter: FeedFilter
    let cursor: FeedCursor

    /// Makes an iterator with a subscription of its own, which ends when the iterator is released.
    public func makeAsyncIterator() -> Iterator { Iterator(stream: self, cursor: cursor) }

    /// Reads the batches of one subscription.
    public struct Iterator: AsyncIteratorProtocol {
        fileprivate let stream: EventStream
        fileprivate var cursor: FeedCursor
        fileprivate var parts: Producer.AsyncIterator?

        /// Waits for the next batch.
        ///
        /// - Throws: ``ClientError/refused(_:)`` if the certificate may not see the participant, or has too many
        ///   subscriptions, or the cursor is ahead of the log; ``ClientError/misconfigured(_:)`` if the cursor belongs
        ///   to another cluster.
        public mutating func next() async throws(ClientError) -> EventBatch? {
            if parts == nil { parts = try stream.subscribe().makeAsyncIterator() }
            do {
                guard !Task.isCancelled, let part = try await parts?.next() else { return nil }
                cursor.pass(part)
                return EventBatch(
                    shard: part.shard, events: part.lines, cursor: cursor, mayHaveGaps: part.isExpired,
                    lostAfter: part.lostAfter)
            } catch let error as ClientError {
                throw error
            } catch {
                // The task was cancelled while it waited.
                return nil
            }
        }
    }

    private func subscribe() throws(ClientError) -> Producer {
        let topology = client.topology
        let parent = client.session
        let token = client.newToken()
        guard cursor.shardCount == topology.shardCount else {
            throw .misconfigured("the cursor has \(cursor.shardCount) shards, and the cluster \(topology.shardCount)")
        }
        let session = try Session.start(on: parent.eventLoop, topology: topology, identities: [client.identities[0]])
        let made = Producer.makeSequence(
            backPressureStrategy: .init(lowWatermark: 32, highWatermark: 64), finishOnDeinit: true,
            delegate: Demand(session: session, parent: parent, token: token))
        let source = made.source
        session.eventLoop.execute { [participant, filter, cursor] in
            if parent.value.isClosed { session.value.close() } else { parent.value.streams[token] = session }
            session.value.subscribe(to: participant, filter: filter, from: cursor, identity: 0, token: token) { event in
                switch event {
                case .received(let part):
                    if source.yield(part) == .stopProducing { session.value.driver.isPaused = true }
                case .refused(let refusal): source.finish(ClientError(refusal))
                }
            } onClose: {
                source.finish()
            }
        }
        return made.sequence
    }

    /// Tells the session what the reader wants.
    fileprivate struct Demand: NIOAsyncSequenceProducerDelegate {
        let session: Session.Bound
        let parent: Session.Bound
        let token: UInt64

        func produceMore() { session.eventLoop.execute { session.value.driver.isPaused = false } }

        func didTerminate() {
            session.eventLoop.execute {
                parent.value.streams[token] = nil
                session.value.close()
            }
        }
    }
}
