import ArgumentParser
import ClearingModel
import ClientConnection
import CommandSupport
import LocalCluster
import Settlement
import Text
import Wire
import Workload

/// `suanpan window …`: shows the settlement windows, and cuts them off.
struct WindowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "window", abstract: "Settlement windows: where they stand, who owes how much, cut one off.",
        subcommands: [
            WindowList.self, WindowShow.self, WindowPositions.self, WindowCutOff.self, WindowSchedule.self,
            StatementCommand.self, ReconcileCommand.self,
        ], defaultSubcommand: WindowList.self)
}

struct WindowList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "The open window, those that are not settled yet, and the last settled one.",
        discussion: """
            Accepted payments are booked in the open window. When it is cut off, the next one opens. The old one is \
            closed as soon as every shard has all credits of it. Then 'suanpan settle' can settle it.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let client = try Access.asRegulator(location.directory)
        defer { client.close() }
        let survey = try WindowStatusPoll(client)
        let reply = survey.directory
        let first = max(reply.windows.settled.rawValue, 1)
        let windows = (first...reply.windows.open.rawValue).reversed().map { WindowID($0) }
        if json {
            let states = windows.map { window -> JSONObject in
                ["window": window.rawValue, "state": survey.state(of: window).rawValue]
            }
            let fields: JSONObject = [
                "open": reply.windows.open.rawValue, "settled": reply.windows.settled.rawValue,
                "scheduleSeconds": reply.scheduleSeconds, "lastCutOff": reply.cutOffAt.rawValue, "windows": states,
            ]
            return Terminal.out(fields.json)
        }
        Terminal.out(Table(["window", "state"], rows: windows.map { ["\($0)", survey.text(of: $0)] }).text)
        let calendar = client.topology.calendar
        Terminal.out(WindowSchedule.text(reply.scheduleSeconds, calendar, in: location.directory))
        if reply.cutOffAt > .zero { Terminal.out("last cut-off: \(Self.text(reply.cutOffAt))") }
        guard reply.scheduleSeconds > 0 else { return }
        let next = calendar.nextCutOff(after: Clocks.wall(), every: reply.scheduleSeconds)
        Terminal.out("next cut-off: \(Self.text(next))")
    }

    private static func text(_ time: WallTime) -> String { "\(time.date) \(time.timeOfDay) UTC" }
}

/// A window, and the cluster that has it.
struct WindowOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The window's number.") var window: UInt32

    func id() throws(FlagError) -> WindowID {
        guard window > 0 else { throw FlagError("window 0: windows are numbered from 1") }
        return WindowID(window)
    }
}

struct WindowShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "One window: what it waits for, or its sums. Money is in minor units.")
    @OptionGroup var options: WindowOptions
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let (id, directory) = (try options.id(), options.location.directory)
        let client = try Access.asRegulator(directory)
        defer { client.close() }
        let survey = try WindowStatusPoll(client)
        guard id <= survey.directory.windows.open else { return try client.requireCutOff(id, in: directory) }
        let (state, waits) = (survey.state(of: id), survey.waits(for: id))
        let hasSums = state == .closed || state == .settled
        let settlement = try hasSums ? client.settlement(of: id) : nil
        let sums = settlement?.sums ?? []
        func participants(_ currency: UInt16) -> Int { settlement?.rows.count { $0.currency == currency } ?? 0 }
        if json {
            let reasons = state == .closing ? waits.map(\.description) : []
            let currencies = sums.map { sum -> JSONObject in
                [
                    "currency": sum.currency, "participants": participants(sum.currency), "payments": sum.debitCount,
                    "amount": sum.debits, "due": sum.due,
                ]
            }
            let fields: JSONObject = [
                "window": id.rawValue, "state": state.rawValue, "digest": settlement?.digestText,
                "waits": reasons, "currencies": currencies,
            ]
            return Terminal.out(fields.json)
        }
        Terminal.out("window \(id) is \(state.rawValue)" + (settlement.map { ", digest \($0.digestText)" } ?? ""))
        if state == .closing { for wait in waits { Terminal.out("  \(wait)") } }
        guard !sums.isEmpty else { return }
        let rows = sums.map { sum in
            [
                "\(sum.currency)", "\(participants(sum.currency))", "\(sum.debitCount)", "\(sum.debits)", "\(sum.due)",
            ]
        }
        Terminal.out("\n" + Table(["currency", "participants", "payments", "amount", "due"], rows: rows).text)
    }
}

struct WindowPositions: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "positions", abstract: "What each participant owes or is owed for a closed window.",
        discussion: """
            Money is in minor units. 'debits' is what the participant has paid, and 'credits' what it has received. \
            'net' is positive if the participant is owed money. 'due' is what the central bank has to collect from the \
            participant's own account, because its money at the settlement agent is not enough.
            """)
    @OptionGroup var options: WindowOptions
    @Flag(help: "The settlement file, with the sums in the last line.") var csv = false
    @Flag(help: "The settlement file of a settled window as an ISO 20022 message (pacs.009).") var xml = false
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        if [csv, xml, json].count(where: { $0 }) > 1 { throw FlagError("give only one of --csv, --xml and --json") }
        let (id, directory) = (try options.id(), options.location.directory)
        let client = try Access.asRegulator(directory)
        defer { client.close() }
        try client.requireCutOff(id, in: directory)
        let settlement = try client.settlement(of: id)
        if csv { return Terminal.out(settlement.csv) }
        if xml { return Terminal.out(try message(settlement, client).xml()) }
        if json {
            let rows = settlement.rows.map { row -> JSONObject in
                [
                    "participant": row.participant.rawValue, "currency": row.currency, "debits": row.debits,
                    "credits": row.credits, "net": row.net, "due": row.due,
                ]
            }
            return Terminal.out(rows.json)
        }
        func cells(_ name: String, _ row: SettlementRow) -> [String] {
            [name, "\(row.currency)", "\(row.debits)", "\(row.credits)", "\(row.net)", "\(row.due)"]
        }
        let header = ["participant", "currency", "debits", "credits", "net", "due"]
        let rows = settlement.rows.map { cells("\($0.participant)", $0) } + settlement.sums.map { cells("sum", $0) }
        Terminal.out(Table(header, rows: rows, right: [0, 4]).text)
    }

    /// The message that 'suanpan settle --file' writes. It has the time when the central bank has booked the window.
    private func message(_ settlement: Settlement, _ client: SuanpanClient) throws -> SettlementMessage {
        let (window, directory) = (settlement.window, options.location.directory)
        let booking = try directory.centralBank().bookings.last {
            $0.window == window.rawValue && $0.digest == settlement.digestText
        }
        guard let booking else {
            throw LaunchError.failed(
                "the central bank has not booked window \(window): 'suanpan settle\(directory.flag)' settles it")
        }
        let agent = try Access.settlementAgent(of: DirectoryContents(client).participants, in: directory)
        let time = WallTime(booking.time)
        let message = SettlementMessage(settlement, agent: agent, time: time, client.topology.calendar)
        guard !message.positions.isEmpty else {
            throw LaunchError.failed(
                "no money moves in window \(window), and ISO 20022 has no message without transfers")
        }
        return message
    }
}

struct WindowCutOff: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cut-off", abstract: "End the open window now. Later payments are booked in the next one.")
    @OptionGroup var location: WorkspaceOptions

    func run() throws {
        let directory = location.directory
        let client = try Access.asOperator(directory)
        defer { client.close() }
        let window = try client.windows().windows.open
        let reply = try client.windows(.cutOff(window.next))
        guard reply.result != .backlog else {
            throw LaunchError.failed(
                "window \(window) stays open, because \(Limits.unsettledWindows - 1) windows are not settled yet: "
                    + "'suanpan settle\(directory.flag)' settles them")
        }
        // Somebody else may have cut off this window in the same moment.
        Terminal.out("window \(window) is cut off, and window \(reply.windows.open) is open")
    }
}

struct WindowSchedule: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedule", abstract: "Cut off by the clock: 2h = at midnight, and then every two hours.")
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The time between two cut-offs, 1s to 24h, or 'off'.") var every: String

    func run() throws {
        let seconds = every == "off" ? 0 : LoadPlan.seconds(every) ?? 0
        guard every == "off" || (1...86_400).contains(seconds), seconds == seconds.rounded() else {
            throw FlagError("'\(every)' is no schedule: give whole seconds from 1s to 24h, as in 2h, or 'off'")
        }
        let client = try Access.asOperator(location.directory)
        defer { client.close() }
        let reply = try client.windows(.schedule(seconds: UInt32(seconds)))
        Terminal.out(Self.text(reply.scheduleSeconds, client.topology.calendar, in: location.directory))
    }

    /// - Parameter seconds: 0 = there is no schedule.
    static func text(_ seconds: UInt32, _ calendar: ClearingCalendar, in directory: Workspace) -> String {
        if seconds == 0 { return "cut-offs: only by 'suanpan window cut-off\(directory.flag)'" }
        let units: [(UInt32, String)] = [(3_600, "h"), (60, "m"), (1, "s")]
        let unit = units.first { seconds % $0.0 == 0 } ?? (1, "s")
        let zone = CalendarShow.zone(calendar.zoneOffsetMinutes)
        return "cut-offs: every \(seconds / unit.0)\(unit.1), counted from midnight (\(zone))"
    }
}
