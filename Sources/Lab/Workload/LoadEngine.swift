import NIOCore
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanWire

/// A running load, on one event loop.
///
/// The schedule sets the intended time of each payment in advance. Latency counts from this time, whatever caused a
/// delay (open loop). So if the cluster stops for a moment, the latencies of all payments that had to wait show it.
final class LoadEngine: ClientDriverOwner {
    enum Phase {
        case connecting(since: MonotonicTime)
        case running
        /// The plan is over. The load waits for the payments in flight.
        case draining(since: MonotonicTime)
        case ended
    }

    let configuration: LoadConfiguration
    var driver: ClientDriver!
    var phase = Phase.connecting(since: MonotonicTime(0))
    var generator: PaymentGenerator
    var schedule: LoadSchedule
    var tally: LoadTally
    /// Whether some payments need authorisation. Only then the load subscribes, and keeps a list of its open payments.
    let banksAuthorise: Bool
    /// `nil` = nobody resumes a failed payment.
    var payers: Payers?
    var planter: Planter?
    private var visitors: Visitors?
    /// How many authorisation responses the load was notified of since the last report.
    var bankResponses = 0
    /// The last report before which a bank had responded.
    var banksHeardAt: MonotonicTime = MonotonicTime(0)
    /// The subscriptions that have delivered nothing yet.
    var silentFeeds: Set<Int> = []
    /// The intended time of the first payment.
    var start = MonotonicTime(0)
    /// Notes about failed payments count too.
    var queriesInFlight = 0
    var nextReport = MonotonicTime(0)
    private var nextStopCheck = MonotonicTime(0)
    private var nextJournalFlush = MonotonicTime(0)
    /// When the measurement began.
    private(set) var measuredSince = ContinuousClock.now
    /// When payments were last made.
    private var produced = MonotonicTime(0)
    let series: LineFile?
    /// How often the load has stopped something, see `LoadConfiguration.stops`.
    private var stops = 0
    /// Whether `live` knows that the load waits, and why.
    var isWaitReported = false
    let finished: EventLoopPromise<LoadResult>
    let timeout: MonotonicTime.Span
    let intervalSpan: MonotonicTime.Span
    /// Length of the warm-up in nanoseconds.
    private let warmUp: UInt64
    private(set) var isWarm = false
    private let paymentsInFlight: Int
    /// The client limits only the requests without a reply. A payment that waits for its bank has had its reply.
    private let largestOutstanding: Int
    /// The most payments that one loop iteration makes without a rate. After that the load reads replies first.
    private static let paymentsPerIteration = 4_096
    /// In an overload, a payment that is later than so many nanoseconds is counted as not sent.
    private static let latestInOverload: UInt64 = 100_000_000
    /// A load that is killed loses the journal's lines of at most this time.
    private static let betweenJournalFlushes = MonotonicTime.Span.milliseconds(500)

    init(
        configuration: LoadConfiguration, loop: any EventLoop, journal: LineFile?, series: LineFile?,
        kept: KeptJournal?, finished: EventLoopPromise<LoadResult>
    ) throws {
        let wall = Clocks.wall()
        let calendar = configuration.topology.calendar
        let today = calendar.day(at: wall)
        // The first sequence is the current millisecond of the day, times 2^20. So each millisecond has a million
        // sequences of its own. Loads that start at different times never use the same ids. The highest bit stays 0.
        let midnight = calendar.start(of: today)
        let first = (wall.milliseconds - midnight.milliseconds) << 20
        let senders = configuration.identities.map(\.participants)
        guard
            let generator = PaymentGenerator(
                population: configuration.population, identities: senders,
                mix: configuration.mix, credits: configuration.credits, slots: configuration.topology.slots,
                authorisations: configuration.authorisations,
                seed: configuration.seed, day: configuration.day(at: wall), sequence: first)
        else { throw Failure.noIdentity }
        guard generator.canCredit else {
            throw Failure(
                .experiment,
                "credits '\(configuration.credits.rawValue)': participants are on too few shards, or alone on theirs")
        }
        self.configuration = configuration
        paymentsInFlight = configuration.paymentsInFlight
        self.generator = generator
        if !generator.authorisesOthers { self.generator.largestDebit = configuration.largestDebit }
        // The ledger takes the longer of a payment's timeout and its bank's, so the shortest one leaves it to the bank.
        if configuration.banks != nil { self.generator.bankTimeout = 1 }
        banksAuthorise = generator.banksAuthorise
        largestOutstanding = generator.banksAuthorise ? configuration.maximumPending : .max
        payers = generator.banksAuthorise ? configuration.payers.map { Payers($0, seed: configuration.seed) } : nil
        if configuration.plants {
            planter = try Planter(
                population: configuration.population, senders: senders.flatMap { $0 },
                seconds: configuration.plan.totalSeconds, seed: configuration.seed)
        }
        if configuration.mix == .clearing, configuration.credits == .mix, generator.banksAuthorise {
            visitors = Visitors(configuration.abroad, identities: senders, seed: configuration.seed)
        }
        self.finished = finished
        self.series = series
        schedule = LoadSchedule(plan: configuration.plan)
        let shards = configuration.topology.placements.count
        tally = LoadTally(
            LoadStatistics(shards: shards, apart: configuration.apart),
            LoadLanes(identities: configuration.identities.count, shards: shards, size: configuration.batch),
            banksAuthorise: generator.banksAuthorise, journal: journal, kept: kept)
        tally.statistics.banks = configuration.banks.map { BankMeter($0, in: configuration.topology) }
        timeout = .milliseconds(UInt64(configuration.timeoutSeconds * 1_000))
        intervalSpan = MonotonicTime.Span(nanoseconds: UInt64(configuration.intervalSeconds * 1e9))
        warmUp = UInt64(configuration.warmUpSeconds * 1e9)
        driver = try ClientDriver(
            loop: loop, topology: configuration.topology, identities: configuration.identities,
            configuration: configuration.clientConfiguration, owner: self)
    }

    func begin() {
        phase = .connecting(since: Clocks.monotonic())
        if banksAuthorise { subscribe() }
        driver.start()
    }

    /// How long a load waits for its first connection. A crowded node needs 5 s to close the connections that never say
    /// who they are.
    private static let maximumWait = MonotonicTime.Span.seconds(10)

    // MARK: - Loop iterations

    let tickInterval: MonotonicTime.Span? = .milliseconds(1)

    func driverWillSend(_ driver: ClientDriver, now: MonotonicTime, isTick: Bool) {
        if isTick { followExcuses(now) }
        if banksAuthorise, isTick { endOverdue(now) }
        if isTick, now >= nextJournalFlush {
            nextJournalFlush = now + Self.betweenJournalFlushes
            tally.flushJournal()
        }
        switch phase {
        case .connecting(let since):
            let ready = driver.core.readyConnections
            // A handshake would count as latency, so a node that seems silent gets a moment more.
            let isConnected =
                now - since > .seconds(1) ? driver.core.isConnectedToLiveNodes : driver.core.isFullyConnected
            let isReady = ready > 0 && (isConnected && silentFeeds.isEmpty || now - since > .seconds(3))
            if stopIfRequested(now) || isReady {
                isWaitReported = false
                run(from: now)
            } else if now - since > Self.maximumWait {
                let reason = driver.errors.last.map { ": \($0)" } ?? ""
                end(.failure(Failure(.nodeUnreachable, "no node can be reached\(reason)")))
            } else {
                reportWait("connecting: within 3 s, the load begins without unreachable nodes", ifLonger: since, now)
            }
        case .running:
            stopIfRequested(now)
            if !isWarm, (now - start).nanoseconds >= warmUp { measure(now) }
            if now >= nextReport { report(now) }
            // With a rate, payments leave once a millisecond, so that many of them share one write. Without a rate, new
            // payments leave as soon as replies arrive. A load that is behind waits for its tick too: otherwise NIO
            // would never come to read the replies.
            if isTick || schedule.isUnlimited { produce(now) }
            guard isTick else { return }
            plant(now)
            guard !schedule.isPaused else { return tally.statistics.service.outages.pause() }
            resumePurchases(now)
            payFromAbroad(now)
        case .draining(let since):
            let seconds = Int(configuration.timeoutSeconds.rounded(.up))
            // Attempts that have begun may end after the plan.
            let isPlanting = !tally.statistics.interrupted && planter?.hasMore == true
            if isPlanting {
                plant(now)
                sendLanes(now, all: true)
            }
            let open = tally.outstanding + queriesInFlight
            reportWait(
                "waiting up to \(seconds) s for \(open) more outcomes; Ctrl-C ends the wait", ifLonger: since, now)
            if now >= nextReport { report(now) }
            if open == 0 && !isPlanting || stopIfRequested(now) { finish(now) }
        case .ended: break
        }
    }

    /// Ends the plan if a stop was requested. Returns whether that is so.
    @discardableResult
    private func stopIfRequested(_ now: MonotonicTime) -> Bool {
        guard now >= nextStopCheck else { return false }
        nextStopCheck = now + .milliseconds(100)
        guard configuration.stops() > stops else { return false }
        stops += 1
        tally.statistics.interrupted = true
        schedule.stop(at: (now - start).nanoseconds)
        return true
    }

    private func run(from now: MonotonicTime) {
        phase = .running
        start = now
        tally.origin = Clocks.wall()
        produced = now
        nextReport = now + intervalSpan
        tally.statistics.begin(now: now, elapsed: 0, processes: configuration.processes)
        if warmUp == 0 { measure(now) }
        produce(now)
    }

    /// Begins the measurement, because the warm-up is over.
    private func measure(_ now: MonotonicTime) {
        if warmUp > 0 {
            // End the current interval, because it still belongs to the warm-up.
            report(now)
            nextReport = now + intervalSpan
            tally.statistics.begin(now: now, elapsed: (now - start).nanoseconds, processes: configuration.processes)
        }
        isWarm = true
        measuredSince = .now
        tally.statistics.service.steps = StepMeter(configuration.plan)
        payers?.begin()
        configuration.phase(.measuring)
    }

    /// Sends the payments that are due, and begins to drain when the plan is over.
    private func produce(_ now: MonotonicTime) {
        let elapsed = (now - start).nanoseconds
        // To send the payments of a standstill all at once would be an overload that nobody has planned. Only a long
        // gap can hide a standstill, so usual iterations take no lock to ask for one.
        if now - produced > .seconds(1), case let gap = Duration.nanoseconds((now - produced).nanoseconds),
            let end = Standstills.lastEnd, end > .now - gap
        {
            schedule.skip(to: elapsed)
        }
        produced = now
        let isPlanOver = makeDue(elapsed, now, &generator, &tally)
        sendLanes(now, all: isPlanOver)
        guard isPlanOver else { return }
        phase = .draining(since: now)
        tally.statistics.planEnded(elapsed, processes: configuration.processes)
        configuration.phase(.draining)
    }

    /// Makes the payments that are due, up to a limit. Returns whether the plan is over.
    ///
    /// The last two parameters are this load's own properties, which are borrowed once for all payments.
    private func makeDue(
        _ elapsed: UInt64, _ now: MonotonicTime, _ generator: inout PaymentGenerator, _ tally: inout LoadTally
    ) -> Bool {
        var made = 0
        // On a busy machine, iterations are rare. A load with a rate must keep to its schedule all the same.
        let most = Self.paymentsPerIteration * (schedule.isUnlimited ? 1 : schedule.isOverload ? 2 : 4)
        while made < most {
            let intended: UInt64
            switch schedule.due(at: elapsed) {
            case .at(let time) where elapsed - time > Self.latestInOverload && schedule.isOverload:
                skip(generator.instruction, time, elapsed, &tally)
                continue
            case .at(let time): intended = time
            case .unlimited where tally.outstanding < min(paymentsInFlight, largestOutstanding): intended = elapsed
            case .unlimited, .none: return false
            case .ended: return true
            }
            switch generator.next() {
            case .payment(let identity):
                schedule.taken()
                pay(generator.instruction, identity: identity, intended, elapsed, now, &tally)
            // The rate counts payments. Queries come on top of it.
            case .query(let id, let identity): query(id, identity: identity, now)
            }
            made += 1
        }
        return false
    }

    /// Counts a payment without making it. The shards take turns.
    private func skip(_ payment: Instruction, _ intended: UInt64, _ elapsed: UInt64, _ tally: inout LoadTally) {
        schedule.taken()
        tally.statistics.counts.offered += 1
        let shard = 1 + Int(tally.statistics.counts.offered) % configuration.topology.shardCount
        tally.count(payment, isSent: false, to: shard, intended, elapsed)
    }

    private func payFromAbroad(_ now: MonotonicTime) {
        let elapsed = (now - start).nanoseconds
        guard case .running = phase,
            let next = visitors?.next(offered: tally.statistics.counts.offered, at: elapsed, from: &generator)
        else { return }
        schedule.taken()
        pay(next.payment, identity: next.identity, elapsed, elapsed, now, &tally)
    }

    private func plant(_ now: MonotonicTime) {
        let elapsed = (now - start).nanoseconds
        while !tally.statistics.interrupted, let next = planter?.next(at: elapsed, from: &generator) {
            pay(next.payment, identity: next.identity, elapsed, elapsed, now, &tally)
        }
    }

    /// Sends a payment, or puts it into a request that is not full yet.
    @inline(__always)
    func pay(
        _ payment: Instruction, identity: Int, _ intended: UInt64, _ elapsed: UInt64, _ now: MonotonicTime,
        _ tally: inout LoadTally
    ) {
        let hasRoom = tally.offered(intended, elapsed) < largestOutstanding
        let shard = configuration.topology.slots.route(payment.id)
        guard hasRoom else { return tally.count(payment, isSent: false, to: Int(shard.rawValue), intended, elapsed) }
        if configuration.batch == 1 {
            let isSent = driver.submit(payment, identity: identity, deadline: now + timeout, token: intended, now: now)
            tally.count(payment, isSent: isSent, to: Int(shard.rawValue), intended, elapsed)
        } else {
            let full = tally.lanes.add(payment, identity: identity, shard: shard, intended, opened: elapsed)
            if let full { send(full, now, &tally) }
        }
    }

    private func query(_ id: TransactionID, identity: Int, _ now: MonotonicTime) {
        let query = Query(id, in: configuration.topology.slots)
        let taken = driver.call(query, identity: identity, deadline: now + timeout, token: 0, now: now)
        if taken { queriesInFlight += 1 }
    }

    // MARK: - Requests of many records

    /// Sends the requests that have waited long enough, or all of them.
    ///
    /// Without a rate, payments cannot be late, so the load waits up to a second until requests are full.
    func sendLanes(_ now: MonotonicTime, all: Bool) {
        guard configuration.batch > 1 else { return }
        let elapsed = (now - start).nanoseconds
        let linger = schedule.isUnlimited ? 1_000_000_000 : LoadConfiguration.lingerNanoseconds
        let openedBefore = all ? .max : elapsed - min(elapsed, linger)
        while let lane = tally.lanes.oldest(openedBefore: openedBefore) { send(lane, now, &tally) }
    }

    private func send(_ lane: Int, _ now: MonotonicTime, _ tally: inout LoadTally) {
        let elapsed = (now - start).nanoseconds
        let batch = tally.lanes.take(lane)
        if schedule.isUnlimited { tally.lanes.restamp(batch, elapsed) }
        let taken = driver.submit(
            tally.lanes.batches[batch].instructions, identity: tally.lanes.identity(lane), deadline: now + timeout,
            token: UInt64(batch), now: now)
        tally.count(tally.lanes.batches[batch], taken: taken, to: tally.lanes.shard(lane), elapsed)
        tally.lanes.sent(batch, taken: taken)
    }
}
