import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSettlement
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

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
            StatementCommand.self, ReconcileCommand.self, CalendarCommand.self,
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

extension WindowID: ExpressibleByArgument {
    public init?(argument: String) {
        guard let number = UInt32(argument), number > 0 else { return nil }
        self.init(number)
    }

    /// The warning for a window that had opened before a loss.
    var lossNote: String {
        """
        window \(self) is older than the last loss. It may lack payments, or have corrections
        of other windows. The difference after the loss settles all of them together.
        """
    }
}

struct WindowList: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the open window, the unsettled ones, and the last settled one.",
        discussion: """
            Accepted payments are booked in the open window. When it is cut off, the next one opens. The old one is \
            closed as soon as every shard has all credits of it. Then 'suanpan settle' can settle it.

            Example:
              suanpan window list
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    private struct Result: Encodable {
        struct Window: Encodable {
            let window: WindowID
            let state: WindowStatusPoll.State
        }

        let open, settled: WindowID
        let scheduleSeconds: UInt32
        let lastCutOff: WallTime
        let windows: [Window]
    }

    func run() async throws {
        let client = try location.workspace.admin.asRegulator()
        defer { client.close() }
        let status = try await WindowStatusPoll(client)
        let reply = status.directory
        let first = max(reply.windows.settled.rawValue, 1)
        let windows = (first...reply.windows.open.rawValue).reversed().map { WindowID($0) }
        let calendar = client.topology.calendar
        var text = Table(["window", "state"], rows: windows.map { ["\($0)", status.text(of: $0)] }).text
        text += WindowSchedule.text(reply.scheduleSeconds, calendar)
        if reply.cutOffAt > .zero { text += "\nlast cut-off: \(Self.text(reply.cutOffAt))" }
        if reply.scheduleSeconds > 0 {
            text +=
                "\nnext cut-off: \(Self.text(calendar.nextCutOff(after: Clocks.wall(), every: reply.scheduleSeconds)))"
        }
        let result = Result(
            open: reply.windows.open, settled: reply.windows.settled, scheduleSeconds: reply.scheduleSeconds,
            lastCutOff: reply.cutOffAt, windows: windows.map { .init(window: $0, state: status.state(of: $0)) }
        )
        output.render(result, text: text)
    }

    private static func text(_ time: WallTime) -> String { "\(time.date) \(time.timeOfDay) UTC" }
}

struct WindowShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show what a window waits for, or its totals.",
        discussion: WindowCommand.examples("show 1"))
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The window. Windows are numbered from 1.") var window: WindowID
    @OptionGroup var output: OutputOptions

    private struct Result: Output {
        struct Totals: Encodable {
            let currency: UInt16
            let participants: Int
            let payments: UInt64
            let amount, due: UInt128
        }

        let window: WindowID
        let state: WindowStatusPoll.State
        var digest: String?
        var waits: [String] = []
        /// Left out if it is false.
        var precedesLoss: Bool?
        var currencies: [Totals] = []

        var text: String {
            let head = "window \(window) is \(state.rawValue)" + (digest.map { ", digest \($0)" } ?? "")
            guard !currencies.isEmpty else { return ([head] + waits).joined(separator: "\n  ") }
            let rows = currencies.map { sum in
                [Money.letters(sum.currency), sum.participants.grouped, sum.payments.grouped]
                    + [sum.amount, sum.due].map { Money($0, currency: sum.currency).number }
            }
            let header = ["currency", "participants", "payments", "amount", state == .settled ? "collected" : "due"]
            return head + "\n\n" + Table(header, rows: rows).text
        }
    }

    func run() async throws {
        let client = try location.workspace.admin.asRegulator()
        defer { client.close() }
        let status = try await WindowStatusPoll(client)
        if window > status.directory.windows.open { try await client.requireCutOff(window) }
        var result = Result(window: window, state: status.state(of: window))
        switch result.state {
        case .open: break
        case .closing: result.waits = status.waits(for: window).map(\.description)
        case .closed, .settled:
            let settlement = try await client.settlement(of: window)
            result.digest = settlement.digestText
            if settlement.precedesLoss {
                result.precedesLoss = true
                Terminal.note(window.lossNote)
            }
            result.currencies = settlement.sums.map { sum in
                .init(
                    currency: sum.currency, participants: settlement.rows.count { $0.currency == sum.currency },
                    payments: sum.debitCount, amount: sum.debits, due: sum.due)
            }
        }
        output.render(result)
    }
}

struct WindowPositions: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "positions", abstract: "Show the multilateral net positions of a closed window.",
        discussion: """
            'debits' is what the participant has paid, and 'credits' what it has received. \
            'net' is the credits minus the debits. 'due' is what the central bank has to collect from the \
            participant's own account, because its money at the settlement agent is not enough. Once the window is \
            settled, that column is called 'collected'.

            \(WindowCommand.examples("positions 1"))
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The window. Windows are numbered from 1.") var window: WindowID
    @Flag(help: "The settlement file, as CSV, with the totals at the end.") var csv = false
    @Flag(help: "The settlement file of a settled window as an ISO 20022 message (pacs.009).") var xml = false
    @Option(help: "With --xml: the currency of the message, if money moves in several.") var currency: String?
    @OptionGroup var output: OutputOptions

    private struct Position: Encodable {
        let participant: ParticipantID
        let currency: UInt16
        let debits, credits, due: UInt128
        let net: Int128
    }

    func run() async throws {
        if [csv, xml, output.json].count(where: { $0 }) > 1 {
            throw Failure.usage("give only one of --csv, --xml and --json")
        }
        if currency != nil, !xml { throw Failure.usage("--currency needs --xml") }
        let client = try location.workspace.admin.asRegulator()
        defer { client.close() }
        try await client.requireCutOff(window)
        let settlement = try await client.settlement(of: window)
        if settlement.precedesLoss, !xml { Terminal.note(window.lossNote) }
        if csv { return Terminal.out(settlement.csv) }
        if xml { return Terminal.out(try await message(settlement, client)) }
        let names = await ParticipantNames(of: settlement.rows.map(\.participant), in: location.workspace)
        let positions = settlement.rows.map {
            Position(
                participant: $0.participant, currency: $0.currency, debits: $0.debits, credits: $0.credits, due: $0.due,
                net: $0.net)
        }
        let isSettled = try await window <= client.windows().settled
        output.render(positions, text: text(settlement, names, due: isSettled ? "collected" : "due"))
    }

    private func text(_ settlement: Settlement, _ names: ParticipantNames, due: String) -> String {
        func amounts(_ row: SettlementRow) -> [String] {
            [Int128(row.debits), Int128(row.credits), row.net, Int128(row.due)]
                .map { Money($0, currency: row.currency).number }
        }
        // One table for each currency.
        let tables = settlement.sums.map { sum in
            let header =
                ["id", "name"] + ["debits", "credits", "net", due].map { "\($0) \(Money.letters(sum.currency))" }
            let rows = settlement.rows.filter { $0.currency == sum.currency }
                .map { ["\($0.participant)", names.name($0.participant)] + amounts($0) }
            return Table(header, rows: rows + [["sum", ""] + amounts(sum)], right: [0, 2, 3, 4, 5], left: [1])
                .shortening(column: 1).text
        }
        return tables.isEmpty ? "window \(window) has no payments" : tables.joined(separator: "\n")
    }

    /// The message that 'suanpan settle --out' writes. It has the time when the central bank has booked the window.
    private func message(_ settlement: Settlement, _ client: SuanpanClient) async throws -> String {
        let workspace = location.workspace
        let bookings = try workspace.centralBank().bookings
        let booking = bookings.last {
            $0.window == window && ($0.difference != nil || $0.digest == settlement.digestText)
        }
        guard let booking else {
            if let later = bookings.compactMap(\.difference).first(where: { $0.window > window }) {
                throw Failure(
                    .notFound,
                    "window \(window) is part of the difference after a loss: see window \(later.window)"
                )
            }
            throw Failure(.notSettled, "the central bank has not booked window \(window): 'suanpan settle' settles it")
        }
        if booking.difference != nil { Terminal.note("this is the difference of all windows up to \(window)") }
        let agent = try await Access.settlementAgent(of: client.allParticipants(), in: workspace)
        let messages = try await client.messages(of: booking.difference ?? settlement, booking, agent: agent)
            .filter { currency == nil || $0.currency.letters == currency?.uppercased() }
        guard let message = messages.first else {
            let money = currency ?? "money"
            throw Failure(
                .notFound, "no \(money) moves in window \(window), and ISO 20022 has no message without transfers")
        }
        guard messages.count == 1 else {
            let letters = messages.map(\.currency.letters).joined(separator: ", ")
            throw Failure.usage("window \(window) has a message for each of \(letters): choose one with --currency")
        }
        return message.text
    }
}

struct WindowCutOff: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "cut-off", abstract: "Cut off the open window now.",
        discussion: """
            Later payments are booked in the next window.

            Example:
              suanpan window cut-off
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        let (window, open) = try await client.cutOff()
        output.render(
            ["window": window, "open": open], text: "window \(window) is cut off, and window \(open) is open")
    }
}

struct WindowSchedule: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "schedule", abstract: "Schedule cut-offs: at midnight, and then at an interval.",
        discussion: """
            Examples:
              suanpan window schedule 2h
              suanpan window schedule off
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The time between two cut-offs, 1s to 24h, or 'off'.", transform: Self.seconds) var every: UInt32
    @OptionGroup var output: OutputOptions

    private static func seconds(_ text: String) throws -> UInt32 {
        if text == "off" { return 0 }
        guard let seconds = DurationOption(argument: text).flatMap({ UInt32(exactly: $0.seconds) }),
            (1...86_400).contains(seconds)
        else { throw ValidationError("give whole seconds from 1s to 24h, as in 2h, or 'off'") }
        return seconds
    }

    func run() async throws {
        let client = try location.workspace.admin.asOperator()
        defer { client.close() }
        let reply = try await client.windows(.schedule(seconds: every))
        output.render(
            ["scheduleSeconds": reply.scheduleSeconds], text: Self.text(reply.scheduleSeconds, client.topology.calendar)
        )
    }

    /// - Parameter seconds: 0 = there is no schedule.
    static func text(_ seconds: UInt32, _ calendar: ClearingCalendar) -> String {
        if seconds == 0 { return "cut-offs: only by 'suanpan window cut-off'" }
        let units: [(UInt32, String)] = [(3_600, "h"), (60, "m"), (1, "s")]
        let unit = units.first { seconds % $0.0 == 0 } ?? (1, "s")
        let zone = CalendarShow.zone(calendar.zoneOffsetMinutes)
        return "cut-offs: every \(seconds / unit.0)\(unit.1), counted from midnight (\(zone))"
    }
}
