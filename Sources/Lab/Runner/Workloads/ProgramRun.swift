import Glibc
import ServiceLifecycle
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanFiles
import SuanpanGatewayStore
import SuanpanScenarios
import SuanpanSupervisor
import SuanpanText
import SuanpanVerdicts
import SuanpanWire
import SuanpanWorkspace

/// Takes a user's program through a run, and records what it does. It judges nothing: `ProgramCheck` does.
///
/// ```
/// the run's senders ──an ordinary day's traffic──▶ the program's bank ──pays──▶ its counterparty, with stand-in
///
/// start ──▶ first sign of life ──▶ traps ──▶ faults ──▶ calm, until a bank has caught up ──▶ SIGTERM ──▶ grace time
/// ```
package actor ProgramRun: PacingWorkload {
    package struct Settings: Sendable {
        let command: [String]
        /// An absolute path, because the program may change its directory.
        let journal: String
        let log: Testbed.Log

        package init(command: [String], journal: String, log: @escaping Testbed.Log) {
            (self.command, self.journal, self.log) = (command, journal, log)
        }
    }

    /// What `start` has made.
    struct Setup {
        var environment: ProgramEnvironment
        let traffic: OrdinaryDay
        let messages: MessageStore
        /// Later than today if today was closed early.
        let firstDay: BusinessDay
        /// Its certificate names the senders and the program's participants.
        let client: SuanpanClient

        var today: BusinessDay { max(firstDay, client.topology.calendar.day(at: Clocks.wall())) }

        /// Stores the messages, and submits the records. They pass no gateway, so they use up no count of a fault, and
        /// go on while the gateway is down.
        @discardableResult
        func send(_ items: [OrdinaryDay.Item]) async throws -> [RecordResult] {
            let rows = items.compactMap(\.submission).map {
                (MessageKey(id: $0.record.id, digest: $0.digest), $0.bytes)
            }
            try await messages.put(rows)
            return try await client.submit(items.map(\.record)).map(\.result)
        }
    }

    let settings: Settings
    let workspace: Workspace
    /// How many seconds the faults wait at most for the traps.
    let trapTime: Double
    private(set) var program: UserProgram
    private(set) var record: ProgramRecord
    var traps: TrapRecord
    var setup: Setup?
    private(set) var ledger: ProgramLedger?
    private(set) var clock: any RunClock = SystemClock()
    private var process, subscription, sending, following: Task<Void, any Error>?
    /// Whether the run still pays the program, and still asks for its authorisation.
    private var isSending = true
    private var isAsking = true
    private var hasBegun = false
    private(set) var hasEnded = false
    /// Whether the faults still wait for the traps, and whether the run still does its part of them.
    var awaitsTraps: Bool
    var setsTraps = true
    /// The crash that is under way, and those that have happened.
    var crash: Trap?
    private(set) var crashes: Set<Trap> = []
    /// The payments of traps that are still on their way, and when they arrive at the latest.
    var latePayments: [(record: Instruction, due: Double)] = []

    init(_ settings: Settings, traps: Scenario.Traps?, on testbed: any Testbed) throws {
        self.settings = settings
        workspace = testbed.workspace
        program = try UserProgram(settings.command)
        record = ProgramRecord(command: settings.command, participants: [])
        // The next day would stay open in a cluster that others use too.
        let planned = Trap.allCases.filter {
            $0.isCrash ? traps?.crashes == true : ![.newDay, .sameReference].contains($0) || testbed.isDisposable
        }
        self.traps = TrapRecord(planned: traps == nil ? [] : planned)
        trapTime = traps?.seconds ?? 0
        awaitsTraps = traps != nil
    }

    static func bank(_ id: ParticipantID) -> Participant {
        .bank(id, responseTimeout: UInt16(10 * ProgramRecord.responseTime))
    }

    /// Admits five new banks. So no id or event of an earlier run on the same cluster gets in the program's way.
    package func start() async throws {
        let reader = try workspace.admin.asOperator()
        defer { reader.close() }
        let taken = try await GatewayParticipants(workspace).now.union(reader.allParticipants().map(\.id))
        let ids = Array((UInt32(5_001)...).lazy.map { ParticipantID($0) }.filter { !taken.contains($0) }.prefix(5))
        record.participants = [ids[0], ids[1]]
        // The gateway comes first: the simulated banks would respond for any other new participant.
        try await workspace.admin.addToGateway(ids, standsIn: false)
        var edit = DirectoryEdit(ids.map { ConditionalChange(from: nil, to: .participant(Self.bank($0))) })
        try await reader.carryOut(&edit) { position, _ in
            throw Failure(.experiment, "somebody else has just added participant \(ids[position]): start the run again")
        }
        let traffic = OrdinaryDay(bank: ids[0], senders: Array(ids[2...]), key: try workspace.accountKey())
        try await workspace.changeDirectory([.standIn(ids[1], true)] + traffic.permissions.map { .permission($0) })
        try await workspace.admin.addToGateway([ids[1]], standsIn: true)

        var environment = try await ProgramEnvironment(workspace, participants: (ids[0], ids[1]))
        environment.variables["SUANPAN_JOURNAL"] = settings.journal
        try FileStore.replace(settings.journal, with: "")
        let client = try SuanpanClient(topology: workspace.topology(), identities: [Access.bureau(for: ids, workspace)])
        let day = try await reader.payableDay(of: reader.topology.slots.home(of: ids[2]))
        let messages = try MessageStore(location: workspace.gatewayFile().store ?? workspace.messageDirectory)
        setup = Setup(environment: environment, traffic: traffic, messages: messages, firstDay: day, client: client)
        ledger = try await ProgramLedger(of: record.participants, from: endOfLogs() ?? .start(of: client.topology))
        try tellGateway(traps.planned)
        if traps.planned.contains(.backlog) { try await payBacklog() }
    }

    package func begin(_: RunRecord, _ clock: any RunClock) { self.clock = clock }

    /// The first call starts the program, when the faults at 0 are in place. The other faults wait for its first sign of
    /// life, and for its traps.
    package func advance() -> WorkloadState {
        launch()
        let now: WorkloadState = state
        return now == .active && awaitsTraps ? .starting : now
    }

    private func launch() {
        guard process == nil, let setup, let cursor = ledger?.cursor else { return }
        settings.log("the program starts, as participant \(record.participants[0])")
        subscription = Task { [clock] in
            for try await batch in setup.client.events(filter: .all, from: cursor) { ledger?.add(batch, clock) }
        }
        sending = Task { try await payProgram(setup) }
        following = Task { try await followGateway() }
        process = Task { try await runProgram() }
    }

    /// Returns when the program has ended, other than by a crash that a trap has asked for.
    private func runProgram() async throws {
        defer { hasEnded = true }
        while let environment = setup?.environment {
            // Standard output belongs to the verdicts, which may be JSON.
            let exit = try await program.run(in: environment, output: STDERR_FILENO)
            guard let trap = crash.take(), exit.isKill else {
                record.exitCode = exit.code
                record.wasKilled = exit.wasLate
                record.ended = clock.now
                return settings.log("\(Int(clock.now)) s: the program has exited with code \(exit.code)")
            }
            settings.log("\(Int(clock.now)) s: the program was killed, and starts again")
            crashes.insert(trap)
            traps.crashes.append(clock.now)
            program = try UserProgram(settings.command)
        }
    }

    var hasBooked: Bool { journalLines.contains { $0.contains("\"booking\"") } }

    var state: WorkloadState {
        if !hasBegun, ledger?.hasActivity == true || hasBooked {
            hasBegun = true
            record.began = clock.now
        }
        if hasEnded { return .gone }
        guard hasBegun else { return clock.now > ProgramRecord.grace ? .gone : .starting }
        return .active
    }

    package nonisolated func check(_ run: inout RunRecord, _ checks: Checks) async throws {
        run.program = try await finish(after: run)
    }

    /// Ends the program, and returns all that the verdict needs.
    private func finish(after run: RunRecord) async throws -> ProgramRecord {
        record.isComplete = false
        guard !run.isCutOff, run.lastingOutage == nil else { return snapshot }
        do {
            try await cancelWhenGracefulShutdown { try await self.windDown(faults: run.faults) }
        } catch  where Task.isShuttingDownGracefully {
            // The verdict says that the run was interrupted.
        }
        return snapshot
    }

    /// Ends whatever still runs.
    package func stop() async {
        for task in [process, subscription, sending, following] { task?.cancel() }
        _ = await process?.result
        _ = await following?.result
        setup?.client.close()
        for id in record.participants { try? workspace.gatewayFaults.traps(of: id).remove() }
    }

    /// The program may be writing a line. If the journal cannot be read, its one line says why.
    private var journalLines: [String] {
        guard FileStore.exists(settings.journal) else { return [] }
        do {
            return try InputFile(settings.journal, limit: .table).bytes
                .split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
                .map { String(validating: $0, as: UTF8.self) ?? "(the text is not UTF-8)" }
        } catch {
            return ["(\(error.reason))"]
        }
    }

    private var snapshot: ProgramRecord {
        var now = record
        now.traps = traps
        now.payments = ledger?.payments ?? []
        now.journal = journalLines
        return now
    }

    private func windDown(faults: [RunRecord.Fault]) async throws {
        func check(dueUntil: Double? = nil) -> ProgramCheck {
            var now = snapshot
            now.isComplete = true
            now.dueUntil = dueUntil
            return ProgramCheck(now, faults: faults)
        }
        try await waitUntil(for: .seconds(ProgramRecord.grace)) { state != .starting }
        try await endTraps()
        if check().isAuthoriser {
            // Only the requests outside the faults are judged, so there must be some.
            let calm = clock.now
            try await awaitProgram(for: ProgramRecord.patience + 2) {
                ledger?.payments.count { $0.isAnswered && $0.requested ?? 0 > calm } ?? 0 >= 10
            }
            // The other credits go on meanwhile: they show that the cluster has not stalled.
            isAsking = false
            try await awaitProgram(for: ProgramRecord.patience) {
                ledger?.payments.contains { $0.isOpen && $0.requested != nil && !$0.wasLost } != true
            }
        }
        isSending = false
        let due = clock.now
        _ = try await awaitLedger()
        try await awaitProgram(for: ProgramRecord.patience) {
            let cases = check(dueUntil: due).cases
            // The last line may be half written.
            return cases[.neverBooked, default: []].isEmpty && cases[.wrongLine]?.count != 1
        }
        if !hasEnded {
            settings.log("\(Int(clock.now)) s: the program gets SIGTERM, and \(Int(ProgramRecord.grace)) s to finish")
            record.dueUntil = due
            program.stop(grace: .seconds(ProgramRecord.grace))
        }
        try await waitUntil(for: .seconds(2 * ProgramRecord.grace)) { hasEnded }
        try await process?.value
        try await sending?.value
        try await following?.value
        _ = try await awaitLedger()
        // A reservation that the program has left behind may still be paid.
        try await waitUntil(every: .milliseconds(200), for: .seconds(ProgramRecord.patience)) {
            ledger?.payments.contains { $0.isOpen && !$0.wasLost } != true
        }
        record.isComplete = try await awaitLedger()
    }

    /// Waits until the program has done something, or has ended, or the time is over.
    private func awaitProgram(for seconds: Double, _ isDone: () -> Bool) async throws {
        try await waitUntil(every: .seconds(1), for: .seconds(seconds)) { hasEnded || isDone() }
    }

    /// Waits until the subscription has brought all that is decided now. Returns whether it has.
    private func awaitLedger() async throws -> Bool {
        guard let shards = setup?.client.clearingShards, let end = try await endOfLogs() else { return false }
        return try await waitUntil(for: .seconds(Run.timeout)) {
            guard let cursor = ledger?.cursor else { return false }
            return shards.allSatisfy { (cursor.epoch(of: $0), cursor[$0]) >= (end.epoch(of: $0), end[$0]) }
        }
    }

    /// `nil` if a shard does not reply.
    private func endOfLogs() async throws -> FeedCursor? {
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        let shards = try await client.windowStatuses().compactMap(\.reply)
        var cursor = FeedCursor.start(of: client.topology)
        for one in shards { cursor.set(one.shard, to: one.next, in: one.epoch) }
        return shards.count == client.topology.shardCount ? cursor : nil
    }

    /// Sends the program ten payments a second, half of them for its authorisation, and the rarer events every ten
    /// seconds.
    private func payProgram(_ setup: Setup) async throws {
        let traffic = setup.traffic
        try await withThrowingDiscardingTaskGroup { group in
            for number in (Self.backlog + 1)... {
                guard isSending, !hasEnded else { break }
                let day = setup.today
                // Each sender has credits with and without a request.
                let asks = isAsking && (number + number / 4).isMultiple(of: 2)
                var parts = [[try traffic.credit(number, on: day, asks: asks)]]
                if isAsking, number % 50 == 25 { parts[0].append(try traffic.debit(number, on: day, asks: true)) }
                if isAsking, number.isMultiple(of: 100) { parts += try traffic.rarities(number, on: day) }
                // The subscription tells what has become of them.
                group.addTask { [parts] in for part in parts { _ = try? await setup.send(part) } }
                try await Task.sleep(for: .milliseconds(100))
            }
        }
    }
}
