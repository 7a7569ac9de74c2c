import ArgumentParser
import ClearingModel
import CommandSupport
import ISO20022
import LocalCluster
import Settlement
import SuanpanClient
import Text
import Wire
import Workload

/// `suanpan window …`: shows the settlement windows, and cuts them off.
struct WindowCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "window", abstract: "Show and cut off settlement windows, with their net positions.",
        discussion: """
            Example:
              suanpan window
            """,
        subcommands: [
            WindowList.self, WindowShow.self, WindowPositions.self, WindowCutOff.self, WindowSchedule.self,
            StatementCommand.self, ReconcileCommand.self,
        ], defaultSubcommand: WindowList.self)

    /// The examples of a command that needs a closed window.
    static func examples(_ command: String) -> String {
        """
        Examples:
          suanpan pay --debtor 17 --creditor 2 --amount 52.00 --currency CNY
          suanpan window cut-off && suanpan settle
          suanpan window \(command)
        """
    }
}

struct WindowList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the open window, the unsettled ones, and the last settled one.",
        discussion: """
            Accepted payments are booked in the open window. When it is cut off, the next one opens. The old one is \
            closed as soon as every shard has all credits of it. Then 'suanpan settle' can settle it.

            Example:
              suanpan window list
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let client = try Access.asRegulator(location.workspace)
        defer { client.close() }
        let status = try WindowStatusPoll(client)
        let reply = status.directory
        let first = max(reply.windows.settled.rawValue, 1)
        let windows = (first...reply.windows.open.rawValue).reversed().map { WindowID($0) }
        if json {
            let states = windows.map { window -> JSONObject in
                ["window": window.rawValue, "state": status.state(of: window).rawValue]
            }
            let fields: JSONObject = [
                "open": reply.windows.open.rawValue, "settled": reply.windows.settled.rawValue,
                "scheduleSeconds": reply.scheduleSeconds, "lastCutOff": reply.cutOffAt.rawValue, "windows": states,
            ]
            return Terminal.out(fields.json)
        }
        Terminal.out(Table(["window", "state"], rows: windows.map { ["\($0)", status.text(of: $0)] }).text)
        let calendar = client.topology.calendar
        Terminal.out(WindowSchedule.text(reply.scheduleSeconds, calendar, in: location.workspace))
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
        commandName: "show", abstract: "Show what a window waits for, or its totals.",
        discussion: WindowCommand.examples("show 1"))
    @OptionGroup var options: WindowOptions
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let (id, workspace) = (try options.id(), options.location.workspace)
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        let status = try WindowStatusPoll(client)
        guard id <= status.directory.windows.open else { return try client.requireCutOff(id, in: workspace) }
        let (state, waits) = (status.state(of: id), status.waits(for: id))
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
                Money.letters(sum.currency), participants(sum.currency).grouped, sum.debitCount.grouped,
                Money(sum.debits, currency: sum.currency).number, Money(sum.due, currency: sum.currency).number,
            ]
        }
        Terminal.out("\n" + Table(["currency", "participants", "payments", "amount", "due"], rows: rows).text)
    }
}

struct WindowPositions: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "positions", abstract: "Show the multilateral net positions of a closed window.",
        discussion: """
            'debits' is what the participant has paid, and 'credits' what it has received. \
            'net' is positive if the participant is owed money. 'due' is what the central bank has to collect from the \
            participant's own account, because its money at the settlement agent is not enough.

            \(WindowCommand.examples("positions 1"))
            """)
    @OptionGroup var options: WindowOptions
    @Flag(help: "The settlement file, as CSV, with the totals at the end.") var csv = false
    @Flag(help: "The settlement file of a settled window as an ISO 20022 message (pacs.009).") var xml = false
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        if [csv, xml, json].count(where: { $0 }) > 1 { throw FlagError("give only one of --csv, --xml and --json") }
        let (id, workspace) = (try options.id(), options.location.workspace)
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        try client.requireCutOff(id, in: workspace)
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
        let names = ParticipantNames(of: settlement.rows.map(\.participant), in: workspace)
        func amounts(_ row: SettlementRow) -> [String] {
            [Int128(row.debits), Int128(row.credits), row.net, Int128(row.due)]
                .map { Money($0, currency: row.currency).number }
        }
        // One table for each currency.
        let tables = settlement.sums.map { sum in
            let header =
                ["id", "name"] + ["debits", "credits", "net", "due"].map { "\($0) \(Money.letters(sum.currency))" }
            let rows = settlement.rows.filter { $0.currency == sum.currency }
                .map { ["\($0.participant)", names.name($0.participant)] + amounts($0) }
            return Table(header, rows: rows + [["sum", ""] + amounts(sum)], right: [0, 2, 3, 4, 5], left: [1])
                .shortening(column: 1).text
        }
        Terminal.out(tables.isEmpty ? "window \(id) has no payments" : tables.joined(separator: "\n"))
    }

    /// The message that 'suanpan settle --file' writes. It has the time when the central bank has booked the window.
    private func message(_ settlement: Settlement, _ client: SuanpanClient) throws -> SettlementMessage {
        let (window, workspace) = (settlement.window, options.location.workspace)
        let booking = try workspace.centralBank().bookings.last {
            $0.window == window.rawValue && $0.digest == settlement.digestText
        }
        guard let booking else {
            throw LaunchError.failed(
                "the central bank has not booked window \(window): 'suanpan settle\(workspace.flag)' settles it")
        }
        let agent = try Access.settlementAgent(of: DirectoryContents(client).participants, in: workspace)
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
        commandName: "cut-off", abstract: "Cut off the open window now.",
        discussion: """
            Later payments are booked in the next window.

            Example:
              suanpan window cut-off
            """)
    @OptionGroup var location: WorkspaceOptions

    func run() throws {
        let workspace = location.workspace
        let client = try Access.asOperator(workspace)
        defer { client.close() }
        let window = try client.windows().windows.open
        let reply = try client.windows(.cutOff(window.next))
        guard reply.result != .backlog else {
            throw LaunchError.failed(
                "window \(window) stays open, because \(Limits.unsettledWindows - 1) windows are not settled yet: "
                    + "'suanpan settle\(workspace.flag)' settles them")
        }
        // Somebody else may have cut off this window in the same moment.
        Terminal.out("window \(window) is cut off, and window \(reply.windows.open) is open")
    }
}

struct WindowSchedule: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedule", abstract: "Schedule cut-offs: at midnight, and then at an interval.",
        discussion: """
            Examples:
              suanpan window schedule 2h
              suanpan window schedule off
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The time between two cut-offs, 1s to 24h, or 'off'.") var every: String

    func run() throws {
        let seconds = every == "off" ? 0 : LoadPlan.seconds(every) ?? 0
        guard every == "off" || (1...86_400).contains(seconds), seconds == seconds.rounded() else {
            throw FlagError("'\(every)' is no schedule: give whole seconds from 1s to 24h, as in 2h, or 'off'")
        }
        let client = try Access.asOperator(location.workspace)
        defer { client.close() }
        let reply = try client.windows(.schedule(seconds: UInt32(seconds)))
        Terminal.out(Self.text(reply.scheduleSeconds, client.topology.calendar, in: location.workspace))
    }

    /// - Parameter seconds: 0 = there is no schedule.
    static func text(_ seconds: UInt32, _ calendar: ClearingCalendar, in workspace: Workspace) -> String {
        if seconds == 0 { return "cut-offs: only by 'suanpan window cut-off\(workspace.flag)'" }
        let units: [(UInt32, String)] = [(3_600, "h"), (60, "m"), (1, "s")]
        let unit = units.first { seconds % $0.0 == 0 } ?? (1, "s")
        let zone = CalendarShow.zone(calendar.zoneOffsetMinutes)
        return "cut-offs: every \(seconds / unit.0)\(unit.1), counted from midnight (\(zone))"
    }
}
