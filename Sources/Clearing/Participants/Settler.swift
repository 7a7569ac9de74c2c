import ClearingModel
import ISO20022
import LocalCluster
import Settlement
import SuanpanClient
import Text
import Wire

/// Drives a `SettlementAgent` with the cluster and the central bank of a workspace. It may be cancelled or killed at
/// any moment: the next one goes on, and no window is settled twice.
package struct Settler: Sendable {
    private let workspace: Workspace
    /// Where the settlement file of each window is written. The name ends in .csv or .xml, and gets its number.
    package var file: String?
    /// How long to wait until a window is closed, or until the central bank replies.
    package var timeout = Duration.seconds(30)
    /// Gets messages for people.
    package var note: @Sendable (String) -> Void = { _ in }

    package init(_ workspace: Workspace) { self.workspace = workspace }

    /// Settles every window that is cut off, and returns the open one.
    ///
    /// - Parameter follows: whether to settle later windows too, until the task is cancelled. Then it also outlasts
    ///   the timeout, a cluster that is down, and a full disk.
    package func run(follows: Bool, _ settled: (Settlement, CentralBank.Booking) -> Void) async throws -> WindowID {
        let reader = try Access.asRegulator(workspace)
        defer { reader.close() }
        let id = try await Access.settlementAgent(of: reader.allParticipants(), in: workspace)
        let client = try Access.asParticipant(id, workspace)
        defer { client.close() }
        var agent = SettlementAgent(cluster: client.topology.cluster, shards: client.topology.shardCount)
        var deadline = ContinuousClock.now + timeout
        // The last window for which a note says that the central bank has not replied.
        var unanswered: WindowID?
        while true {
            try Task.checkCancellation()
            do {
                switch try await step(&agent, as: id, client, reader) {
                case .advanced: break
                case .idle(let open):
                    guard follows else { return open }
                    deadline = .now + timeout
                    try await Task.sleep(for: .milliseconds(100))
                case .waiting(let window, let obstacle):
                    if obstacle == .centralBank, unanswered != window {
                        note("window \(window): the central bank has not replied; retrying until it does")
                        unanswered = window
                    }
                    if deadline <= .now {
                        let error = await failure(of: window, obstacle, reader)
                        guard follows else { throw error }
                        if obstacle != .centralBank { note("\(error)") }
                        deadline = .now + max(timeout, .seconds(1))
                    }
                    try await Task.sleep(for: .milliseconds(obstacle == .centralBank ? 200 : 50))
                case .defaulted(let position):
                    note(
                        "participant \(position.participant) is in default: it could not pay the "
                            + "\(Money(position.due, currency: position.currency)) that were due, and its collateral "
                            + "has paid them. It can neither send payments nor withdraw money until "
                            + position.participant.release(in: workspace))
                case .settled(let settlement, let booking):
                    settled(settlement, booking)
                    deadline = .now + timeout
                }
            } catch let error where follows && Self.isTransient(error) && !Task.isCancelled {
                agent.receivedNothing()
                note("\(error); trying again")
                try await Task.sleep(for: .seconds(1))
            }
        }
    }

    /// A shard may have no leader for a while, all nodes may be down, and a disk may be full.
    private static func isTransient(_ error: any Error) -> Bool {
        switch error {
        case ClientError.misconfigured: false
        case is ClientError, LaunchError.file, LaunchError.notRunning: true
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
            return LaunchError.failed(
                "the central bank has not replied for window \(window). It may have booked it: "
                    + "'suanpan settle\(workspace.flag)' retries, and nothing is booked twice")
        case .lagging(let shard):
            return LaunchError.unavailable("shard \(shard) lags behind the directory", in: workspace)
        }
    }

    // MARK: - Steps

    private func step(
        _ agent: inout SettlementAgent, as id: ParticipantID, _ client: SuanpanClient, _ reader: SuanpanClient
    ) async throws -> SettlementAgent.Progress {
        switch agent.step {
        case .windows(let operation): return try await agent.received(client.windows(operation))
        case .change(let changes): return try await agent.received(workspace.change(changes))
        case .position(let participant): return try await agent.received(reader.position(of: participant))
        case .report(let request):
            do {
                return try await agent.received(reader.send(request))
            } catch let error as ClientError where error.isTransient {
                return .waiting(request.window, .notClosed(SettlementError.Wait(shard: request.shard, waitsFor: nil)))
            } catch let error as SettlementError {
                throw noted(error, request.window)
            }
        case .book(let settlement):
            let booking: CentralBank.Booking?
            do { booking = try await book(settlement) } catch let error as LaunchError {
                throw noted(error, settlement.window)
            }
            // The file comes first, because no agent returns to a window that is settled.
            if let booking { try await write(settlement, booking, agent: id, client) }
            return agent.received(booking)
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
        if workspace.isCentralBankDown { return nil }
        let (booking, isLost, delay) = try await workspace.atCentralBank { bank in
            (try bank.settle(settlement, at: Clocks.wall()), bank.losesReply(), bank.behaviour.delayMilliseconds)
        }
        try await Task.sleep(for: .milliseconds(delay))
        return isLost ? nil : booking
    }

    private func write(
        _ settlement: Settlement, _ booking: CentralBank.Booking, agent: ParticipantID, _ client: SuanpanClient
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
            let path = "\(file.dropLast(4))-\(settlement.window)\(part.name)\(ending)"
            try FileStore.replace(path, with: part.text)
            note("written: \(path)")
        }
    }
}

extension SuanpanClient {
    /// The settlement file in ISO 20022: a message for each currency.
    package func messages(
        of settlement: Settlement, _ booking: CentralBank.Booking, agent: ParticipantID
    ) async throws -> [(currency: CurrencyCode, text: String)] {
        let agents = AgentDirectory(try await profiles())
        return try settlement.messages(
            agent: agent, time: WallTime(booking.time), (topology.cluster, topology.calendar), agents)
    }
}

extension ParticipantID {
    /// The command that ends the participant's default.
    package func release(in workspace: Workspace) -> String {
        "'suanpan participants set \(self) --end-default\(workspace.flag)'"
    }
}
