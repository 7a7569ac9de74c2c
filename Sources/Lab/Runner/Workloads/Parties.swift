import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkload
import SuanpanWorkspace

/// The parties that use the cluster beside the load: banks, the settlement agent, and subscribers. Banks and agent have
/// processes of their own, so that their CPU time stands apart, and so that they can fail.
final class Parties {
    let feeds = FeedMeter()
    /// `nil` if the scenario has no gateways.
    let gateways: GatewayLoad?
    let program: ProgramRun?
    private let scenario: Scenario
    private let testbed: Testbed
    private let bookkeeper: Bookkeeper?
    private var children: [String] = []
    private var clients: [SuanpanClient] = []
    private var streams: [EventStream.AsyncIterator] = []
    private var scheduled: RunClock?
    private var stored: StoredPayments?

    init(_ scenario: Scenario, _ testbed: Testbed, program: ProgramRun.Settings?, keepsBooks: Bool) throws {
        self.program = try program.map { try ProgramRun($0, traps: scenario.traps, on: testbed) }
        self.scenario = scenario
        self.testbed = testbed
        bookkeeper = keepsBooks ? try Bookkeeper(testbed) : nil
        let hasPauses = scenario.steps.contains { $0.fault.kind == .pauseGateway }
        gateways = scenario.gateways.map { _ in GatewayLoad(testbed.workspace, expectsPauses: hasPauses) }
    }

    /// The banks that the scenario fails one by one.
    var failingBanks: [ParticipantID] {
        Set(scenario.steps.compactMap { if case .bank(let bank) = $0.fault { bank } else { nil } }).sorted()
    }

    /// Whether the cluster runs simulated banks of its own.
    private var hasBanks: Bool { get throws { try testbed.workspace.state().hasBanks && !testbed.isElsewhere } }

    func start() async throws {
        if let banks = scenario.banks, try testbed.isOwn || !hasBanks {
            try await start(banks)
        }
        if let seconds = scenario.windows {
            let client = try testbed.workspace.admin.asOperator()
            defer { client.close() }
            _ = try await client.windows(.schedule(seconds: UInt32(seconds)))
            scheduled = RunClock()
            try await start(Child(name: "settle", arguments: ["settle", "--follow"]))
        }
        // New participants make the gateways connect anew, which must not disturb their load.
        try await program?.prepare()
        if let rate = scenario.gateways?.rate { try await gateways?.start(rate: rate) }
        // The bureaus must know the banks of the gateways too.
        if let subscribers = scenario.subscribers { try await start(subscribers) }
        guard let count = scenario.load.stored else { return }
        stored = try await cancelWhenGracefulShutdown { [testbed, bookkeeper, readers] in
            let stored = try await StoredPayments(count: count, in: testbed.workspace)
            // Subscribers that catch up would disturb the baseline.
            try await bookkeeper?.awaitBureaus(readers, for: 10 * Run.timeout)
            return stored
        }
    }

    private var readers: Int { scenario.subscribers.map { $0.areReading ? $0.count : 0 } ?? 0 }

    private func start(_ banks: Scenario.Banks) async throws {
        let options = banks == .instant ? ["--latency", "0", "--decline", "0", "--bookings"] : []
        let apart = failingBanks.map(\.description)
        let others = options + (apart.isEmpty ? [] : ["--except", apart.joined(separator: ",")])
        // The cluster's own banks are the usual ones. Others take their place.
        if try !others.isEmpty || !hasBanks { try await start(.banks(others)) }
        for bank in apart { try await start(.banks(name: "bank-\(bank)", options + ["--participants", bank])) }
    }

    private func start(_ child: Child) async throws {
        children.append(child.name)
        try await testbed.supervisor.start(child)
    }

    private func start(_ subscribers: Scenario.Subscribers) async throws {
        switch subscribers {
        case .bureaus(let count):
            let bureaus = try testbed.bureaus(count)
            let client = try SuanpanClient(topology: try testbed.workspace.topology(), identities: bureaus)
            clients.append(client)
            let start: FeedCursor = bookkeeper == nil ? .now(of: testbed.topology) : .start(of: testbed.topology)
            for (identity, participants) in bureaus.map({ ParticipantSet($0.participants) }).enumerated() {
                client.subscribe(to: .none, from: start, identity: identity) { [feeds, bookkeeper] event in
                    feeds.receive(event)
                    if case .received(let part) = event { bookkeeper?.receive(part, at: identity, for: participants) }
                }
            }
        case .unread(let count):
            let client = try testbed.workspace.admin.asRegulator()
            clients.append(client)
            for _ in 0..<count {
                // The first batch confirms the subscription. Nobody asks for the next one.
                var stream = client.events().makeAsyncIterator()
                _ = try await stream.next()
                streams.append(stream)
            }
        }
    }

    /// `nil` if the scenario has no windows.
    func windows() async throws -> RunRecord.Windows? {
        guard let scheduled else { return nil }
        let client = try testbed.workspace.admin.asRegulator()
        defer { client.close() }
        let state = try await client.windows()
        return RunRecord.Windows(seconds: scheduled.now, settled: state.settled, open: state.open)
    }

    /// `nil` if the scenario has no gateways, or the run has not reached its end.
    func gatewayObservations(after run: RunRecord, _ checks: Checks) async throws -> GatewayObservations? {
        guard let gateways, let count = scenario.gateways?.count, mayCheck(.gateways, after: run, checks) else {
            return nil
        }
        let processes =
            count + (run.faults.map(\.kind) + (run.foreignFaults ?? []).map(\.kind)).count { $0 == .gateway }
        return try await checks.perform("closing the books of the gateways", for: .gateways) { _ in
            try await gateways.finish(processes: processes)
        }
    }

    /// `nil` if no payments were stored, or the run has not reached its end.
    func repeats(after run: RunRecord, _ checks: Checks) async throws -> RunRecord.Repeats? {
        guard let stored, mayCheck(.repeats, after: run, checks) else { return nil }
        return try await checks.perform("repeating stored payments", for: .repeats) { _ in
            try await stored.sendAgain()
        }
    }

    /// `nil` if nobody keeps books, or if some payment may still be open.
    func closeBooks(after run: RunRecord, _ checks: Checks) async throws -> BookCheck? {
        guard let bookkeeper else { return nil }
        guard mayCheck(.books, after: run, checks), run.unknown == 0 else {
            guard !run.isCutOff else { return nil }
            _ = try await checks.perform("keeping the notifications", for: nil) { await bookkeeper.abandon($0) }
            return nil
        }
        let bureaus = readers
        let settles = scheduled != nil
        return try await checks.perform("closing the books", for: .books) {
            try await bookkeeper.close(bureaus: bureaus, settles: settles, progress: $0)
        }
    }

    /// Whether the cluster has recovered, which these checks need. If the run gave it no time, the check is omitted.
    private func mayCheck(_ check: RunRecord.Check, after run: RunRecord, _ checks: Checks) -> Bool {
        if run.isCutOff { checks.omitted.append(check) }
        return run.lastingOutage == nil && !run.isCutOff
    }

    /// Writes the journal of the subscribers after an error.
    func keepNotifications() async { await bookkeeper?.abandon { _, _ in } }

    func stop() async {
        await program?.stop()
        await gateways?.stop()
        streams = []
        for client in clients { client.close() }
        // If this fails, the supervisor has ended, and its children with it.
        for name in children { try? await testbed.supervisor.stop(name) }
    }
}

extension Testbed {
    /// The certificates of so many service bureaus. Each one names its part of all participants, large and small ones.
    fileprivate func bureaus(_ count: Int) throws -> [ClientIdentity] {
        let generated = Population.generate(count: Self.participants).participants.map(\.id)
        let all = GatewayParticipants(workspace).now.union(generated).sorted()
        return try (0..<count).map { first in
            try Access.bureau(for: stride(from: first, to: all.count, by: count).map { all[$0] }, workspace)
        }
    }
}
