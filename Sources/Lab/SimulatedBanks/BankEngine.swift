import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanWire

/// Running banks, on one event loop. All responses of a loop iteration leave together.
final class BankEngine: ClientDriverOwner {
    enum Phase {
        /// Some subscriptions are not confirmed yet. The banks already respond to the requests that arrive.
        case subscribing
        case responding
        /// The banks take no more requests. They wait for the results of their responses.
        case draining
        case ended
    }

    private let configuration: BankConfiguration
    private let finished: EventLoopPromise<BankResult>
    private var driver: ClientDriver!
    private(set) var phase = Phase.subscribing
    private var responder: BankResponder
    private var signings: OpenSignings
    /// The unconfirmed subscriptions, numbered by certificate and shard.
    private var pending: Set<Int>
    private let start = Clocks.monotonic()
    /// In milliseconds from the start.
    private var tickedAt: UInt64 = 0
    /// The last report: its number, and the figures at that time.
    private var second = 0
    private var reported = BankResult()
    private var isInterrupted = false
    /// How long a response waits for its result. After that it is sent again.
    private static let timeout = MonotonicTime.Span.seconds(10)

    init(_ configuration: BankConfiguration, loop: any EventLoop, finished: EventLoopPromise<BankResult>) throws {
        self.configuration = configuration
        self.finished = finished
        let agreements = try AgreementBook(path: configuration.agreementFile)
        responder = BankResponder(
            configuration.behaviour, identities: configuration.identities.count, agreements: agreements,
            testAccounts: configuration.testAccounts)
        signings = try OpenSignings(in: agreements, of: configuration.identities)
        pending = Set(0..<configuration.identities.count * configuration.topology.shardCount)
        var client = ClientConfiguration()
        (client.name, client.cities) = ("suanpan simulate bank", configuration.cities)
        driver = try ClientDriver(
            loop: loop, topology: configuration.topology, identities: configuration.identities, configuration: client,
            owner: self)
    }

    func begin() {
        driver.start()
        var filter: FeedFilter = [.authorisations, .notices]
        if configuration.subscribesToBookings { filter.formUnion([.debits, .credits]) }
        let cursor = FeedCursor(configuration.topology, from: configuration.isFromStart ? .zero : Subscribe.now)
        for identity in configuration.identities.indices {
            driver.subscribe(
                to: .none, filter: filter, from: cursor, identity: identity, token: UInt64(identity),
                now: Clocks.monotonic())
        }
        signings.query(driver, now: Clocks.monotonic())
    }

    /// The banks begin to drain with the next tick.
    func interrupt() { isInterrupted = true }

    private func milliseconds(_ now: MonotonicTime) -> UInt64 { (now - start).nanoseconds / 1_000_000 }

    // MARK: - Requests and results

    func driver(_ driver: ClientDriver, ended output: ClientOutput) {
        do throws(Failure) {
            if !output.completions.isEmpty { try responder.ended(output.completions, mayRepeat: phase != .draining) }
            if !output.calls.isEmpty { try signings.receive(output.calls) }
            guard !output.feeds.isEmpty else { return }
            let now = milliseconds(Clocks.monotonic())
            let others = configuration.leftOut()
            for (token, event) in output.feeds {
                switch event {
                case .refused(let refusal): end(.failure(ClientError.refused(refusal)))
                case .received(let part): try receive(part, identity: Int(token), except: others, now)
                }
            }
        } catch {
            // Without their agreements, the banks must not respond.
            end(.failure(error))
        }
    }

    private func receive(
        _ part: NotificationBatch, identity: Int, except others: Set<ParticipantID>, _ now: UInt64
    ) throws(Failure) {
        guard phase == .subscribing || phase == .responding else { return }
        let lines = others.isEmpty ? part.lines : part.lines.filter { !others.contains($0.payment.authoriser ?? .none) }
        try responder.receive(lines, identity: identity, at: now)
        guard phase == .subscribing else { return }
        pending.remove(identity * configuration.topology.shardCount + Int(part.shard.rawValue) - 1)
        guard pending.isEmpty else { return }
        phase = .responding
        configuration.ready()
    }

    // MARK: - Loop iterations

    /// The next tick comes when the next bucket of delayed responses is due.
    var tickInterval: MonotonicTime.Span? {
        let bucket = BankQueue.bucketMilliseconds
        return responder.hasDelayedResponses ? .milliseconds(bucket - tickedAt % bucket) : nil
    }

    func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) {
        guard phase != .ended else { return }
        responder.send(at: milliseconds(now)) { responses, identity, token in
            driver.submit(responses, identity: identity, deadline: now + Self.timeout, token: token, now: now)
        }
        if isTick { poll(now) }
    }

    /// Reports once a second, and ends the banks when it is time.
    private func poll(_ now: MonotonicTime) {
        tickedAt = milliseconds(now)
        let elapsed = Double((now - start).nanoseconds) / 1e9
        if elapsed >= Double(second + 1) {
            report()
            signings.query(driver, now: now)
        }
        switch phase {
        case .subscribing, .responding:
            guard isInterrupted || elapsed >= configuration.seconds ?? .infinity else { return }
            phase = .draining
            if responder.waiting > 0 {
                configuration.live("waiting for the results of \(responder.waiting) responses; Ctrl-C ends the wait")
            }
        case .draining:
            guard responder.waiting == 0 else { return }
            var result = responder.result
            result.interrupted = isInterrupted
            result.errors = driver.errors
            end(.success(result))
        case .ended: break
        }
    }

    private func report() {
        second += 1
        guard phase != .subscribing else {
            let shards = Set(pending.map { $0 % configuration.topology.shardCount }).count
            let error = driver.errors.last.map { ": \($0)" } ?? ""
            return configuration.live("no subscription to \(shards) shards yet\(error)")
        }
        // Bookings have no column, so they alone get no line.
        var current = responder.result
        current.notified = reported.notified
        guard current != reported else { return }
        configuration.live(responder.result.text(second: second, since: reported))
        reported = responder.result
    }

    private func end(_ result: Result<BankResult, any Error>) {
        guard phase != .ended else { return }
        phase = .ended
        driver.close()
        finished.completeWith(result)
    }
}
