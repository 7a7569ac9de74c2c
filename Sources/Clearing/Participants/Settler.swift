import ClearingModel
import CommandSupport
import ISO20022
import LocalCluster
import Participants
import Settlement
import SuanpanClient
import Text
import Wire

/// Settles closed windows, one after the other.
///
/// ```
///   reports of all shards ──▶ central bank ──▶ file ──▶ directory: defaults ──▶ directory: settled
/// ```
/// Each step is idempotent. So it does not matter where an earlier settlement has stopped.
struct Settler {
    enum Step {
        /// Every window that was cut off is settled.
        case nothingToDo(open: WindowID)
        /// The next window is not closed yet. The error says why.
        case waiting(SettlementError)
        /// The central bank's reply was lost.
        case noReply(WindowID)
        case settled(Settlement, CentralBank.Booking)
    }

    private let workspace: Workspace
    private let file: String?
    private let agent: ParticipantID
    private let client: SuanpanClient
    private let reader: SuanpanClient

    /// - Parameter file: where the settlement file of each window is written. The name ends in .csv or .xml. The number
    ///   of the window is added to it.
    init(_ workspace: Workspace, file: String? = nil) throws {
        self.workspace = workspace
        self.file = file
        let reader = try Access.asRegulator(workspace)
        self.reader = reader
        do {
            agent = try Access.settlementAgent(of: DirectoryContents(reader).participants, in: workspace)
            client = try Access.asParticipant(agent, workspace)
        } catch {
            reader.close()
            throw error
        }
    }

    func close() {
        client.close()
        reader.close()
    }

    /// Polls the windows' status, and settles the next one if it is closed.
    func step() throws -> Step {
        let known = try client.windows()
        let next = known.windows.settled.next
        guard next < known.windows.open else { return .nothingToDo(open: known.windows.open) }
        // The reports are large. So fetch them only when all of them are there.
        let waits = try WindowStatusPoll(reader, known).waits(for: next)
        guard waits.isEmpty else { return .waiting(.notClosed(next, waits)) }
        let settlement = try noteRefusal(of: next) { try reader.settlement(of: next) }
        guard let booking = try noteRefusal(of: next, { try submit(settlement) }) else { return .noReply(next) }
        if let file { try write(settlement, booking, to: file) }
        try declareDefault(of: booking.inDefault, after: settlement)
        let reply = try client.windows(.settled(next, digest: settlement.digest))
        guard reply.result != .otherDigest else {
            throw LaunchError.failed(
                "window \(next) was settled already, with other positions than these (digest "
                    + "\(settlement.digestText)). Run 'suanpan audit\(workspace.flag)', keep the data, and report this "
                    + "as a bug")
        }
        return .settled(settlement, booking)
    }

    /// Lets `cluster status` know if a step fails in a way that a second try does not mend.
    private func noteRefusal<Value>(of window: WindowID, _ step: () throws -> Value) throws -> Value {
        do {
            return try step()
        } catch let error where error is SettlementError || error is LaunchError {
            // The first error is the one that the operator needs.
            try? workspace.noteRefusal(of: window, why: "\(error)")
            throw error
        }
    }

    /// `nil` = the reply was lost. The same window may be submitted again, and is booked once.
    private func submit(_ settlement: Settlement) throws -> CentralBank.Booking? {
        let now = Clocks.wall()
        let (booking, behaviour, isLost) = try workspace.atCentralBank { bank throws(CentralBank.Refusal) in
            let booking = try bank.settle(settlement, at: now)
            return (booking, bank.behaviour, bank.losesReply())
        }
        if behaviour.delayMilliseconds > 0 {
            Deadline.pause(milliseconds: behaviour.delayMilliseconds) { Interrupts.count > 0 }
            // Ctrl-C ends the pause early, before the reply has come.
            if Interrupts.count > 0 { return nil }
        }
        return isLost ? nil : booking
    }

    private func declareDefault(of numbers: [UInt32], after settlement: Settlement) throws {
        // If another command has settled the window, a participant may have paid since then, and may send again.
        guard !numbers.isEmpty, try client.windows().windows.settled < settlement.window else { return }
        let participants = numbers.map { ParticipantID($0) }
        let version = try DirectoryImport.send(participants.map { .defaulted($0, true) }, to: workspace)
        for participant in participants {
            // The settlement lets a participant pay again. So its shard must know of the default first.
            let deadline = Deadline(seconds: 10)
            while try reader.position(of: participant).directoryVersion < version {
                if deadline.hasPassed {
                    throw LaunchError.unavailable("a shard lags behind the directory", in: workspace)
                }
                Deadline.pause(milliseconds: 10)
            }
            guard let position = settlement.positions.first(where: { $0.participant == participant }) else { continue }
            let due = Money(position.due, currency: position.currency)
            Terminal.note(
                "participant \(participant) is in default: it could not pay the \(due) that were due, and its "
                    + "collateral has paid them. It can neither send payments nor withdraw money until "
                    + participant.release(in: workspace))
        }
    }

    // MARK: - The settlement file

    private func write(_ settlement: Settlement, _ booking: CentralBank.Booking, to file: String) throws {
        let ending = file.suffix(4)
        let isMessage = ending.lowercased() == ".xml"
        let time = WallTime(booking.time)
        let message = SettlementMessage(settlement, agent: agent, time: time, client.topology.calendar)
        // ISO 20022 has no message without transfers.
        guard !isMessage || !message.positions.isEmpty else {
            return Terminal.note("window \(settlement.window): no money moves, so there is no file")
        }
        // `settlement.csv` becomes `settlement-7.csv`.
        let path = "\(file.dropLast(4))-\(settlement.window)\(ending)"
        try LoadSetup.write(isMessage ? message.xml() : settlement.csv, to: path)
        Terminal.note("written: \(path)")
    }
}
