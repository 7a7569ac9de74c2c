import Logging
import NIOCore
import NIOPosix
import SuanpanClearingModel
import SuanpanClient
import SuanpanHTTP
import SuanpanSQL
import SuanpanService
import SuanpanTLS
import Synchronization

/// Runs a `CardLink` between a cluster, an issuer and a file.
///
/// Inputs queue up while a step waits for the disk, and the next step takes all of them: that is group commit.
package final class CardLinkService: Sendable {
    package struct Issuer: Sendable {
        let address: CardAddress
        let name: String
        let credentials: @Sendable () throws -> TLSCredentials

        /// - Parameters:
        ///   - name: what the issuer's certificate must name.
        ///   - credentials: reads the link's own files.
        package init(address: CardAddress, name: String, credentials: @escaping @Sendable () throws -> TLSCredentials) {
            self.address = address
            self.name = name
            self.credentials = credentials
        }
    }

    private final class Disk {
        let file: CardFile
        var link: CardLink

        init(file: CardFile, link: CardLink) {
            self.file = file
            self.link = link
        }
    }

    private struct State {
        var inputs: [CardLink.Input] = []
        /// The next step saves it.
        var cursor: FeedCursor?
        var channel: (any Channel)?
        var status = CardLinkStatus()
    }

    private let client: SuanpanClient
    private let network: ParticipantID
    private let issuer: Issuer
    private let log: Logger
    private let disk: Worker<Disk>
    private let state = Mutex(State())
    private let wakes = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))
    private let loop = MultiThreadedEventLoopGroup.singleton.next()

    /// Blocks the calling thread. The caller makes sure that no other link has this file.
    package init(
        network: ParticipantID, yearLimit: UInt64, path: String, client: SuanpanClient, issuer: Issuer, log: Logger
    ) throws {
        self.network = network
        self.client = client
        self.issuer = issuer
        self.log = log
        let file = try CardFile(path: path)
        guard try file.cursor()?.cluster ?? client.topology.cluster == client.topology.cluster else {
            throw StoreError("\(path) belongs to another cluster")
        }
        disk = Worker(Disk(file: file, link: try CardLink(network: network, yearLimit: yearLimit, book: file)))
    }

    /// Runs until the task is cancelled, or the file fails.
    ///
    /// - Parameter ready: is called when the link has signed on, or has waited for that in vain.
    package func run(admin: CardAddress, ready: @escaping @Sendable (CardAddress) -> Void) async throws {
        let pages: [String: @Sendable () -> HTTPResponse] = [
            "GET /healthz": { self.state.withLock { $0.status }.health },
            "GET /metrics": { self.state.withLock { $0.status }.metrics },
        ]
        try await AdminServer.serve(pages, address: admin.host, port: admin.port) { port in
            try await work(admin: CardAddress(host: admin.host, port: port), ready: ready)
        }
    }

    private func work(admin bound: CardAddress, ready: @escaping @Sendable (CardAddress) -> Void) async throws {
        try await withThrowingDiscardingTaskGroup { group in
            group.addTask { try await self.keepConnected() }
            group.addTask { try await self.keepTime() }
            group.addTask {
                // Before the sign-on, the link would decline the requests that have waited for it.
                for _ in 0..<150 where !self.state.withLock({ $0.status.isSignedOn }) {
                    try await Task.sleep(for: .milliseconds(20))
                }
                self.log.write(.started, ["issuer": "\(self.issuer.address)", "admin": "\(bound)"])
                ready(bound)
                try await self.follow()
            }
            for await _ in wakes.stream {
                let responses = try await step()
                if !responses.isEmpty { group.addTask { await self.submit(responses) } }
            }
        }
    }

    private func put(_ inputs: [CardLink.Input], cursor: FeedCursor? = nil) {
        state.withLock { state in
            state.inputs += inputs
            state.cursor = cursor ?? state.cursor
        }
        wakes.continuation.yield()
    }

    private var waitingInputs: Int { state.withLock { $0.inputs.count } }

    /// Returns the responses for the ledger.
    private func step() async throws -> [Instruction] {
        let (inputs, cursor) = state.withLock { (exchange(&$0.inputs, with: []), $0.cursor.take()) }
        let (outputs, isSignedOn) = try await disk.run { disk in
            try disk.file.transaction {
                if let cursor { try disk.file.save(cursor) }
                return (try disk.link.step(inputs, now: Clocks.monotonic(), wall: Clocks.wall()), disk.link.isSignedOn)
            }
        }
        let channel = state.withLock { state in
            state.status.isSignedOn = isSignedOn
            return state.channel
        }
        var messages = [[UInt8]]()
        var responses = [Instruction]()
        for output in outputs {
            switch output {
            case .send(let message): if let bytes = try? message.encoded() { messages.append(bytes) }
            case .respond(let record): responses.append(record)
            case .disconnect: channel?.close(promise: nil)
            case .log(let event, let fields): note(event, fields)
            }
        }
        if !messages.isEmpty { channel?.send(messages) }
        return responses
    }

    private func note(_ event: CardEvent, _ fields: [String: String] = [:]) {
        state.withLock { $0.status.events[event, default: 0] += 1 }
        log.write(event, fields)
    }

    private func keepTime() async throws {
        for round in 0... {
            if round % 8 == 0 {
                let (backlog, hasGap) = try await disk.run { try ($0.file.backlog(), $0.file.hasGap()) }
                state.withLock { state in
                    state.status.backlog = backlog
                    state.status.hasGap = hasGap
                }
            }
            wakes.continuation.yield()
            try await Task.sleep(for: .milliseconds(250))
        }
    }

    // MARK: - The cluster

    /// If it learns nothing, the link responds again.
    private func submit(_ responses: [Instruction]) async {
        guard (try? await client.submit(responses, within: .seconds(2))) != nil else { return }
        // The reply to a response does not always have the payment's outcome.
        let ids = responses.map(\.id)
        guard let decisions = try? await client.query(ids, within: .seconds(2)) else { return }
        put(zip(ids, decisions).map { .decision($0, $1) })
    }

    private func follow() async throws {
        // An error here cancels only the other children of the group. The loop in its body must end too.
        defer { wakes.continuation.finish() }
        let saved = try await disk.run { try $0.file.cursor() }
        var cursor = saved ?? .start(of: client.topology)
        var savedAt = ContinuousClock.now
        var last = cursor
        while true {
            do {
                for try await batch in client.events(
                    of: network, filter: [.authorisations, .results, .notices], from: cursor)
                {
                    // A new file lacks nothing of the days before it.
                    if batch.mayHaveGaps, saved != nil || cursor[batch.shard] != .zero {
                        try await openGap("shard \(batch.shard) no longer keeps the payments after the cursor")
                    }
                    let old = cursor.epochID(of: batch.shard)
                    if batch.cursor.epochID(of: batch.shard) != old {
                        put(try await losses(of: batch.shard, since: old), cursor: batch.cursor)
                    }
                    cursor = batch.cursor
                    // Other participants move the cursor too. That is not worth a sync each time.
                    guard !batch.events.isEmpty || cursor != last && savedAt + .seconds(10) < .now else { continue }
                    last = cursor
                    savedAt = .now
                    put([.events(batch.events)], cursor: cursor)
                    while waitingInputs > 256 { try await Task.sleep(for: .milliseconds(5)) }
                }
            } catch let error as ClientError {
                note(.clusterFailed, ["error": "\(error)"])
            }
            try await Task.sleep(for: .seconds(1))
        }
    }

    /// The link also learns outcomes from queries, which its cursor does not cover. So it asks for all recent rows.
    private func losses(of shard: ShardID, since old: EpochID) async throws -> [CardLink.Input] {
        let time = try await client.fork(of: shard, from: old).time.milliseconds
        // A row is older than its outcome, and has the time of another clock.
        let since = WallTime(milliseconds: time - min(time, 600_000))
        let rows = try await disk.run { try $0.file.rows(since: since) }
            .filter { client.topology.slots.route($0.record.id) == shard }
        let payments = rows.filter { $0.record.id.debtor == network }
        var lost: [TransactionID] = []
        for (row, decision) in zip(payments, try await client.query(payments.map(\.record.id))) {
            let isChanged = row.state == .booked && decision.status == .decided && decision.outcome != .accepted
            if isChanged || decision.status == .notFound { lost.append(row.record.id) }
        }
        for id in rows.map(\.record.id) where id.debtor != network {
            if try await client.hasLost(id) { lost.append(id) }
        }
        return lost.map { .lost($0) }
    }

    /// The gap is on disk before the cursor passes it.
    private func openGap(_ reason: String) async throws {
        try await disk.run { try $0.file.openGap() }
        note(.gap, ["reason": reason])
    }

    // MARK: - The issuer

    private func keepConnected() async throws {
        for attempt in 0... {
            do {
                try await converse(issuer.credentials())
                note(.disconnected, ["error": "the connection has ended"])
            } catch {
                try Task.checkCancellation()
                // An issuer that starts together with the link needs a moment.
                if attempt % 30 == 10 { note(.disconnected, ["error": "\(error)"]) }
            }
            try await Task.sleep(for: .milliseconds(attempt < 10 ? 100 : 500))
        }
    }

    /// Returns when the connection has ended.
    private func converse(_ credentials: TLSCredentials) async throws {
        let channel = try await ClientBootstrap(group: loop).connectTimeout(.seconds(5)).channelInitializer {
            [self] channel in
            loop.makeCompletedFuture {
                try channel.carryCardMessages(with: credentials, issuer: issuer.name) { [self] result in
                    if case .failure(let error) = result { note(.disconnected, ["error": "\(error)"]) }
                } receive: { [self] bytes in
                    // The link repeats or reverses whatever stays without a response.
                    if waitingInputs < 4_096 { put([.received(bytes)]) }
                }
            }
        }.connect(host: issuer.address.host, port: issuer.address.port).get()
        state.withLock { $0.channel = channel }
        put([.connected])
        channel.closeFuture.whenComplete { _ in self.put([.disconnected]) }
        defer { channel.close(promise: nil) }
        // A new handshake checks changed certificates and revocation lists.
        while channel.isActive, (try? issuer.credentials()) ?? credentials == credentials {
            try await Task.sleep(for: .seconds(1))
        }
    }
}
