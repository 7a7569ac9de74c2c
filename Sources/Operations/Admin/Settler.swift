import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanISO20022
import SuanpanSettlement
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// Drives a `SettlementAgent` with the cluster and the central bank of a workspace. It may be cancelled or killed at
/// any moment: the next settler continues the work, and no window is settled twice.
package struct Settler: Sendable {
    private let admin: Admin
    private var workspace: Workspace { admin.workspace }
    /// Where the settlement file of each window is written. The name ends in .csv or .xml, and gets its number.
    package var file: String?
    /// How long to wait until a window is closed, or until the central bank replies.
    package var timeout = Duration.seconds(30)
    /// Gets messages for people.
    package var note: @Sendable (String) -> Void = { _ in }
    /// Is called when the settler has the agent's certificate and the central bank's books.
    package var started: @Sendable () -> Void = {}

    /// Gets the difference after a loss, once, and says whether to book it. If not, settlement stops there, until
    /// another settler has booked it.
    package var confirms: @Sendable (CentralBank.Difference) async -> Bool = { _ in false }

    package init(_ admin: Admin) { self.admin = admin }

    /// Settles every window that is cut off, and returns the open one.
    ///
    /// - Parameter follows: whether to settle later windows too, until the task is cancelled. Then it also outlasts
    ///   the timeout, a cluster that is down, and a full disk.
    package func run(follows: Bool, _ settled: (Settlement, CentralBank.Booking) -> Void) async throws -> WindowID {
        let reader = try admin.asRegulator()
        defer { reader.close() }
        let id = try await Access.settlementAgent(of: reader.allParticipants(), in: workspace)
        let client = try admin.asParticipant(id)
        defer { client.close() }
        var agent = SettlementAgent(client.topology)
        // Without the books, a settler that follows would seem to work until a window closes.
        if follows { _ = try workspace.centralBank() }
        started()
        var deadline = ContinuousClock.now + timeout
        var hasComparedBooks = false
        var shown = CentralBank.Difference?.none
        var lastNote = ""
        func noteOnce(_ text: String) {
            if text != lastNote { note(text) }
            lastNote = text
        }
        while true {
            try Task.checkCancellation()
            do {
                switch try await step(&agent, as: id, client, reader) {
                case .advanced: break
                case .idle(let open):
                    if !hasComparedBooks { try await compareBooks(reader) }
                    guard follows else { return open }
                    deadline = .now + timeout
                    hasComparedBooks = true
                    lastNote = ""
                    try await Task.sleep(for: .milliseconds(100))
                case .waiting(let window, .fork):
                    let error = await failure(of: window, .fork, reader)
                    guard follows else { throw error }
                    noteOnce("\(error)")
                    try await Task.sleep(for: .seconds(1))
                case .waiting(let window, let obstacle):
                    var pause = 50
                    if obstacle == .centralBank {
                        noteOnce("window \(window): the central bank has not replied; retrying until it does")
                        pause = 200
                    } else if case .transfer = obstacle {
                        pause = 1_000
                    }
                    if deadline <= .now {
                        let error = await failure(of: window, obstacle, reader)
                        guard follows else { throw error }
                        if obstacle != .centralBank { note("\(error)") }
                        deadline = .now + max(timeout, .seconds(1))
                    }
                    try await Task.sleep(for: .milliseconds(pause))
                case .unconfirmed(let difference):
                    if difference != shown, await confirms(difference) {
                        agent.confirmed = difference.digestText
                    } else {
                        guard follows else { throw Failure(.notConfirmed, request(toConfirm: difference)) }
                        noteOnce(request(toConfirm: difference) + "\nthis command then goes on by itself")
                        try await Task.sleep(for: .milliseconds(500))
                    }
                    shown = difference
                    deadline = .now + timeout
                case .defaulted(let position):
                    let due = position.due > 0 ? "\(Money(position.due, currency: position.currency))" : "amounts"
                    note(
                        "participant \(position.participant) is in default: it could not pay the \(due) that were due, "
                            + "and its collateral has paid them. It can neither send payments nor withdraw money until "
                            + position.participant.endDefaultCommand)
                case .settled(let settlement, let booking):
                    settled(settlement, booking)
                    deadline = .now + timeout
                }
            } catch let error where follows && Self.isTransient(error) && !Task.isCancelled {
                agent.receivedNothing()
                noteOnce("\(error); trying again")
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// Gives these shards back the deposits and withdrawals that they have lost, and so ends their wait for them. It
    /// settles nothing.
    func repair(_ shards: [ShardID]) async throws {
        let reader = try admin.asRegulator()
        defer { reader.close() }
        let id = try await Access.settlementAgent(of: reader.allParticipants(), in: workspace)
        let client = try admin.asParticipant(id)
        defer { client.close() }
        var agent = SettlementAgent(client.topology)
        agent.urgent = shards
        // A repair may take long. So the timeout runs only from an obstacle until the next shard is done.
        var deadline: ContinuousClock.Instant?
        while agent.step == .windows(nil) || agent.unrepaired.contains(where: shards.contains) {
            try Task.checkCancellation()
            let left = agent.unrepaired.count
            let mayWait = deadline.map { .now < $0 } ?? true
            do {
                let progress = try await step(&agent, as: id, client, reader)
                if case .idle = progress { return }
                if agent.unrepaired.count < left { deadline = nil }
                guard case .waiting(let window, let obstacle) = progress else { continue }
                guard mayWait else { throw await failure(of: window, obstacle, reader) }
                if case .transfer = obstacle { try await Task.sleep(for: .milliseconds(500)) }
            } catch let error as ClientError where error.isTransient && mayWait {
                agent.receivedNothing()
            }
            deadline = deadline ?? .now + timeout
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    private func request(toConfirm difference: CentralBank.Difference) -> String {
        """
        the difference after the loss is not booked, and no window is settled before it. To book it:
            suanpan settle --confirm \(difference.digestText)\(file.map { " --out \($0)" } ?? "")
        """
    }

    /// A shard may have no leader for a while, all nodes may be down, and a disk may be full.
    private static func isTransient(_ error: any Error) -> Bool {
        switch error {
        case ClientError.misconfigured: false
        case is ClientError: true
        // The central bank refuses an old epoch only until the disaster recovery has ended.
        case let failure as Failure: [.oldEpoch, .file, .notDurable, .notRunning].contains(failure.code)
        default: false
        }
    }

    /// Why the wait for a window has timed out.
    private func failure(
        of window: WindowID, _ obstacle: SettlementAgent.Obstacle, _ reader: SuanpanClient
    ) async -> any Error {
        switch obstacle {
        case .notClosed(let wait):
            // The agent has seen only the first shard that waits. Another one may be the cause.
            let waits = (try? await WindowStatusPoll(reader))?.waits(for: window) ?? []
            return SettlementError.notClosed(window, waits.isEmpty ? [wait] : waits)
        case .centralBank:
            return Failure(
                .notSettled,
                "the central bank has not replied for window \(window). It may have booked it: "
                    + "'suanpan settle' retries, and nothing is booked twice")
        case .fork:
            return Failure(
                .forked,
                "window \(window) is not settled: the log of a shard has forked, and acknowledged payments may be "
                    + "missing. See 'suanpan cluster status'")
        case .lagging(let shard):
            return Failure.unavailable("shard \(shard) lags behind the directory")
        case .transfer(let participant, let result):
            let reason =
                switch result {
                case .decided(let decision), .conflict(let decision): decision.outcomeName
                case .refused(let code): code.reason
                case .unknown, .expired: "no reply in time"
                }
            return Failure(
                .notSettled,
                "the ledger does not take the deposits and withdrawals of participant \(participant) again "
                    + "(\(reason)). If the participant or the settlement agent was lost too, add it again. "
                    + "Then repeat the command")
        }
    }

    // MARK: - Steps

    private func step(
        _ agent: inout SettlementAgent, as id: ParticipantID, _ client: SuanpanClient, _ reader: SuanpanClient
    ) async throws -> SettlementAgent.Progress {
        switch agent.step {
        case .windows(.cutOffDifference(let window)):
            let office = try admin.asOperator()
            defer { office.close() }
            return try await agent.received(office.windows(.cutOffDifference(window)))
        case .reopen(let request):
            let office = try admin.asOperator()
            defer { office.close() }
            return try await agent.received(office.send(request))
        case .visit(let window):
            if admin.processes?.isCentralBankDown == true { return .waiting(window, .centralBank) }
            let old = agent
            let calendar = client.topology.calendar
            let progress: SettlementAgent.Progress
            (agent, progress) = try await workspace.atCentralBank { bank in
                var new = old
                let now = Clocks.wall()
                let progress = try new.visit(&bank, as: id, on: calendar.day(at: now), at: now)
                return (new, progress)
            }
            return progress
        case .submit(let records):
            // A transfer keeps the id of the agent that began it.
            let sender = records[0].id.instructing
            let own = sender == id ? nil : try admin.asParticipant(sender)
            defer { own?.close() }
            for end in try await (own ?? client).submit(records.filter { $0.id.instructing == sender }) {
                agent.received(end.result, of: end.id)
            }
            return .advanced
        case .windows(let operation): return try await agent.received(client.windows(operation))
        case .change(let changes): return try await agent.received(admin.change(changes))
        case .position(let participant): return try await agent.received(reader.position(of: participant))
        case .report(let request):
            do {
                return try await agent.received(reader.send(request))
            } catch let error as ClientError where error.isTransient {
                agent.receivedNothing()
                return .waiting(request.window, .notClosed(SettlementError.Wait(shard: request.shard, waitsFor: nil)))
            } catch let error as SettlementError {
                throw noted(error, request.window)
            }
        case .book(let settlement):
            let booking: CentralBank.Booking?
            do { booking = try await book(settlement) } catch let error as Failure where error.code != .oldEpoch {
                throw noted(error, settlement.window)
            }
            // The file comes first, because no agent returns to a window that is settled.
            if let booking { try await write(booking.difference ?? settlement, booking, agent: id, client) }
            return agent.received(booking)
        }
    }

    /// A cluster whose disks were copied back may have nothing to settle, and still lack what is booked.
    private func compareBooks(_ reader: SuanpanClient) async throws {
        guard admin.processes?.isCentralBankDown != true, let books = try? workspace.centralBank() else { return }
        let directory = try await reader.windows(nil)
        do {
            try await workspace.atCentralBank { _ in try books.require(directory) }
        } catch let error as Failure where error.code != .oldEpoch {
            throw noted(error, directory.windows.open)
        }
    }

    /// Lets `cluster status` know why a window cannot be settled.
    private func noted(_ error: any Error, _ window: WindowID) -> any Error {
        // The first error is the one that the operator needs.
        try? workspace.noteRefusal(of: window, why: "\(error)")
        return error
    }

    /// `nil` = no reply has come.
    private func book(_ settlement: Settlement) async throws -> CentralBank.Booking? {
        if admin.processes?.isCentralBankDown == true { return nil }
        let (booking, isLost, delay) = try await admin.atCentralBank { bank in
            (try bank.settle(settlement, at: Clocks.wall()), bank.losesReply(), bank.behaviour.delayMilliseconds)
        }
        try await Task.sleep(for: .milliseconds(delay))
        return isLost ? nil : booking
    }

    private func write(
        _ settlement: any SettlementFile, _ booking: CentralBank.Booking, agent: ParticipantID, _ client: SuanpanClient
    ) async throws {
        guard let file else { return }
        let ending = file.suffix(4)
        var parts = [(name: "", text: settlement.csv)]
        if ending.lowercased() == ".xml" {
            parts = try await client.messages(of: settlement, booking, agent: agent)
                .map { ("-\($0.currency.letters)", $0.text) }
        }
        if parts.isEmpty { note("window \(settlement.window): no money moves, so there is no file") }
        for part in parts {
            // `settlement.csv` becomes `settlement-7.csv`, and `settlement.xml` becomes `settlement-7-CNY.xml`.
            let epoch = booking.repeatedIn.map { "-epoch-\($0)" } ?? ""
            let mark = epoch + (booking.difference == nil ? "" : "-difference")
            let path = "\(file.dropLast(4))-\(settlement.window)\(mark)\(part.name)\(ending)"
            try FileStore.replace(path, with: part.text, mode: 0o600)
            note("written: \(path)")
        }
    }
}

extension SuanpanClient {
    /// The settlement file in ISO 20022: a message for each currency.
    package func messages(
        of settlement: any SettlementFile, _ booking: CentralBank.Booking, agent: ParticipantID
    ) async throws -> [(currency: CurrencyCode, text: String)] {
        let agents = AgentDirectory(try await profiles())
        return try settlement.messages(
            agent: agent, time: booking.time, (topology.cluster, topology.calendar), agents,
            repeatedIn: booking.repeatedIn)
    }
}

extension ParticipantID {
    /// The command that ends the participant's default.
    package var endDefaultCommand: String { "'suanpan participants end-default \(self)'" }
}
