import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Synchronization

/// A connection to a Suanpan cluster, with one certificate.
///
/// Make one client with ``connect(to:authority:certificate:key:revocations:timeout:)``, and share it between all tasks.
/// It sends each request to the leader of its shard, follows failovers, and reconnects by itself. It also follows
/// the cluster when nodes come and go. Concurrent calls share writes to the sockets.
/// Up to 65,536 calls may be open; further ones are refused as `overloaded`.
///
/// Cancelling a task ends its call at once, with ``ClientError/Cause/cancelled``. It does not cancel a payment.
public final class SuanpanClient: Sendable {
    /// The cluster's nodes, shards and calendar. Nodes and placements follow the cluster, some seconds late at most.
    public var topology: ClusterTopology { shared.value.withLock { $0 } }
    /// How long a call retries before it throws, unless it is given a time of its own.
    public let timeout: Duration
    /// The participants that the certificate names, in ascending order. Operators and regulators have none.
    public let participants: [ParticipantID]

    let identities: [ClientIdentity]
    let session: Session.Bound
    private let shared: SharedTopology
    private let lastToken = Atomic<UInt64>(0)

    /// Connects only when a call needs it, or after some seconds to request the cluster map.
    ///
    /// - Parameter identities: certificates for `subscribe`. All other calls use the first one.
    package init(
        topology: ClusterTopology, identities: [ClientIdentity], timeout: Duration = .seconds(10)
    ) throws(ClientError) {
        shared = SharedTopology(topology)
        self.identities = identities
        self.timeout = timeout
        let roles = identities[0].credentials.uris.compactMap { CertificateHolder(uri: $0, cluster: topology.cluster) }
        participants = Authority(roles: roles).participants
        // This group never ends, so a call after `close` still finds its event loop.
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        session = try Session.start(on: loop, topology: topology, identities: identities, sharing: shared)
    }

    deinit {
        let session = session
        session.eventLoop.execute { session.value.close() }
    }

    /// Says goodbye to the nodes, and ends all event streams. Open and later calls throw
    /// ``ClientError/Cause/cancelled``. It does not wait for the network. A client that nobody holds closes itself.
    public func close() {
        let session = session
        let closed = session.eventLoop.submit { session.value.close() }
        // The program may end next, and the goodbye should have left by then.
        if MultiThreadedEventLoopGroup.currentEventLoop == nil { try? closed.wait() }
    }

    /// Sends a request to its target, and again after a failover if it is idempotent.
    ///
    /// - Parameter time: `nil` = the client's timeout.
    @discardableResult
    package func send<Sent: Request>(
        _ request: Sent, within time: Duration? = nil
    ) async throws(ClientError) -> Sent.Reply {
        let span = MonotonicTime.Span(time ?? timeout)
        let body: [UInt8] = try await wait { $0.call(request, within: span, token: $1, $2) }
        do {
            return try Sent.Reply.decode(body)
        } catch {
            throw .outcomeUnknown(.noReply("a reply that cannot be read: \(error)"))
        }
    }

    /// Submits records. Returns one result for each, in the same order.
    package func submit(
        _ records: [Instruction], within time: Duration? = nil
    ) async throws(ClientError) -> [Completion] {
        if records.isEmpty { return [] }
        let span = MonotonicTime.Span(time ?? timeout)
        return try await wait { $0.submit(records, within: span, token: $1, $2) }
    }

    /// Subscribes until `close`, without backpressure and without connections of its own. So one client can carry
    /// hundreds of subscribers.
    ///
    /// - Parameters:
    ///   - identity: the position of the certificate with which to subscribe.
    ///   - handler: is called on an event loop that other clients use too, so it must not block.
    package func subscribe(
        to participant: ParticipantID, filter: FeedFilter = .results, from cursor: FeedCursor, identity: Int = 0,
        _ handler: @escaping @Sendable (FeedEvent) -> Void
    ) {
        let session = session
        let token = newToken()
        session.eventLoop.execute {
            session.value.subscribe(
                to: participant, filter: filter, from: cursor, identity: identity, token: token, handler)
        }
    }

    func newToken() -> UInt64 { lastToken.add(1, ordering: .relaxed).newValue }

    /// Starts a request on the event loop, and suspends until its result is there or the task is cancelled.
    private func wait<Value: Sendable>(
        _ start: @escaping @Sendable (Session, _ token: UInt64, @escaping Session.Handler<Value>) -> Void
    ) async throws(ClientError) -> Value {
        let session = session
        let token = newToken()
        let cancelled = ClientError.outcomeUnknown(.cancelled)
        guard !Task.isCancelled else { throw cancelled }
        let promise = session.eventLoop.makePromise(of: Result<Value, ClientError>.self)
        // The request is queued first, so a cancellation cannot overtake it on the event loop.
        session.eventLoop.execute {
            guard !session.value.isClosed else { return promise.succeed(.failure(cancelled)) }
            start(session.value, token) { promise.succeed($0) }
        }
        let result = await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in promise.futureResult.whenSuccess { waiter.resume(returning: $0) }
            }
        } onCancel: {
            session.eventLoop.execute { session.value.cancel(token) }
        }
        // A client that was released meanwhile would have closed itself.
        return try withExtendedLifetime(self) { result }.get()
    }
}

extension MonotonicTime.Span {
    /// At least a millisecond, and at most a year.
    init(_ duration: Duration) {
        let bounded = min(max(duration, .milliseconds(1)), .seconds(365 * 86_400))
        self.init(nanoseconds: UInt64(bounded / .nanoseconds(1)))
    }
}
