import NIOCore
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanWire
import Synchronization

/// The topology of the newest map that a session has seen, for other threads.
final class SharedTopology: Sendable {
    let value: Mutex<ClusterTopology>

    init(_ topology: ClusterTopology) { value = Mutex(topology) }
}

/// A `ClientDriver`, and those who wait for its results. It belongs to one event loop.
final class Session: ClientDriverOwner {
    typealias Bound = NIOLoopBoundBox<Session>
    /// Receives the result of a request, exactly once.
    typealias Handler<Value> = @Sendable (Result<Value, ClientError>) -> Void

    private enum Waiter {
        case submit(count: Int, [Completion], Handler<[Completion]>)
        case call(Handler<[UInt8]>)
        /// The second function is called when the session is closed.
        case subscription(@Sendable (FeedEvent) -> Void, onClose: @Sendable () -> Void)
    }

    private(set) var driver: ClientDriver!
    private var waiters: [UInt64: Waiter] = [:]
    /// The sessions of event streams. They end with this one.
    var streams: [UInt64: Bound] = [:]
    private(set) var isClosed = false
    private var shared: SharedTopology?
    private var sharedMapNumber: UInt64 = 0

    static func start(
        on loop: any EventLoop, topology: ClusterTopology, identities: [ClientIdentity],
        sharing shared: SharedTopology? = nil
    ) throws(ClientError) -> Bound {
        var configuration = ClientConfiguration()
        configuration.keepAllConnected = false
        configuration.maximumPending = 65_536
        let session = Session()
        session.shared = shared
        do {
            session.driver = try ClientDriver(
                loop: loop, topology: topology, identities: identities, configuration: configuration, owner: session)
        } catch {
            throw .misconfigured("\(error)")
        }
        let bound = Bound.makeBoxSendingValue(session, eventLoop: loop)
        loop.execute { bound.value.driver.start() }
        return bound
    }

    func close() {
        guard !isClosed else { return }
        isClosed = true
        driver.close()
        for token in waiters.keys { cancel(token) }
        for stream in streams.values { stream.value.close() }
        streams = [:]
    }

    /// Ends a wait. The core keeps trying the request until its deadline.
    func cancel(_ token: UInt64) {
        switch waiters.removeValue(forKey: token) {
        case .submit(_, _, let handler): handler(.failure(.outcomeUnknown(.cancelled)))
        case .call(let handler): handler(.failure(.outcomeUnknown(.cancelled)))
        case .subscription(_, let onClose): onClose()
        case nil: break
        }
    }

    // MARK: - Requests

    func submit(
        _ records: [Instruction], within span: MonotonicTime.Span, token: UInt64,
        _ handler: @escaping Handler<[Completion]>
    ) {
        let now = Clocks.monotonic()
        waiters[token] = .submit(count: records.count, [], handler)
        let taken = driver.submit(records, identity: 0, deadline: now + span, token: token, now: now)
        for position in taken..<records.count {
            complete(
                Completion(
                    token: token, position: UInt32(position), id: records[position].id, result: .refused(.overloaded)))
        }
        driver.scheduleIteration()
    }

    func call(
        _ request: some Request, within span: MonotonicTime.Span, token: UInt64, _ handler: @escaping Handler<[UInt8]>
    ) {
        let now = Clocks.monotonic()
        guard driver.call(request, deadline: now + span, token: token, now: now) else {
            let refusal =
                driver.core.hasRoom
                ? Refusal(.wrongShard, message: "the topology has no such node or shard")
                : Refusal(.overloaded, message: "the client has too many open requests")
            return handler(.failure(.refused(refusal)))
        }
        waiters[token] = .call(handler)
        driver.scheduleIteration()
    }

    func subscribe(
        to participant: ParticipantID, filter: FeedFilter, from cursor: FeedCursor, identity: Int, token: UInt64,
        _ handler: @escaping @Sendable (FeedEvent) -> Void, onClose: @escaping @Sendable () -> Void = {}
    ) {
        guard !isClosed else { return onClose() }
        waiters[token] = .subscription(handler, onClose: onClose)
        driver.subscribe(
            to: participant, filter: filter, from: cursor, identity: identity, token: token, now: Clocks.monotonic())
        driver.scheduleIteration()
    }

    // MARK: - Results

    func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) {
        guard driver.core.mapNumber != sharedMapNumber else { return }
        sharedMapNumber = driver.core.mapNumber
        shared?.value.withLock { $0 = driver.core.topology }
    }

    func driver(_ driver: ClientDriver, ended output: ClientOutput) {
        for (token, event) in output.feeds {
            if case .subscription(let handler, _) = waiters[token] { handler(event) }
        }
        for completion in output.completions { complete(completion) }
        for call in output.calls {
            guard case .call(let handler) = waiters.removeValue(forKey: call.token) else { continue }
            switch call.result {
            case .reply(_, let body): handler(.success(body))
            case .refused(let refusal): handler(.failure(ClientError(refusal)))
            case .unknown: handler(.failure(.outcomeUnknown(.noReply(driver.errors.last ?? ""))))
            }
        }
    }

    private func complete(_ completion: Completion) {
        guard case .submit(let count, var all, let handler) = waiters.removeValue(forKey: completion.token) else {
            return
        }
        all.append(completion)
        if all.count < count {
            waiters[completion.token] = .submit(count: count, all, handler)
        } else if all.allSatisfy({ $0.result == .refused(.wrongCluster) }), let refusal = driver.core.topologyMismatch {
            handler(.failure(ClientError(refusal)))
        } else {
            handler(.success(all.sorted { $0.position < $1.position }))
        }
    }
}
