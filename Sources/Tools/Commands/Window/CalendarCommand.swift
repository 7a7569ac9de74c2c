import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import SuanpanClient
import Text
import Wire

/// `suanpan calendar …`: shows the open business days. An operator can keep days open longer, or open the next day
/// early.
struct CalendarCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "calendar", abstract: "Show and override the business days.",
        discussion: """
            Example:
              suanpan calendar
            """,
        subcommands: [CalendarShow.self, CalendarHold.self, CalendarOpenNext.self, CalendarConfirm.self],
        defaultSubcommand: CalendarShow.self)

    /// Changes the operator's overrides of business days.
    static func changeOverrides(
        in workspace: Workspace, mayClose: Bool = false,
        _ change: (inout CalendarOverrides, _ usual: ClosedRange<BusinessDay>) -> Void
    ) throws {
        let client = try Access.asOperator(workspace)
        let calendar = try client.cluster().topology.calendar
        client.close()
        let now = Clocks.wall()
        var changed = calendar
        change(&changed.overrides, calendar.usualDays(at: now))
        let (first, next) = (calendar.openDays(at: now).lowerBound, changed.openDays(at: now).lowerBound)
        guard mayClose || next <= first else {
            throw LaunchError.failed(
                "that would close \(first.compactText), which is held open, for good: at most "
                    + "\(Limits.maximumOpenDays) days are open. If it may close, "
                    + "'suanpan calendar hold --release\(workspace.flag)' first")
        }
        try Launcher.local(workspace).apply([.calendar(changed.overrides)])
    }
}

struct CalendarShow: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the hours, the overrides, and each shard's open days.",
        discussion: """
            Example:
              suanpan calendar show
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let client = try Access.asRegulator(location.workspace)
        defer { client.close() }
        let calendar = try client.cluster().topology.calendar
        let today = calendar.day(at: Clocks.wall())
        let overrides = calendar.overrides
        let heldFrom: String? = overrides.heldFrom == .none ? nil : overrides.heldFrom.compactText
        let openedThrough: String? = overrides.openedThrough >= today ? overrides.openedThrough.compactText : nil
        let shards = client.topology.placements.map(\.shard).filter { !$0.isDirectory }
        let open = try shards.map { shard in (shard: shard, days: Self.days(try client.openDays(of: shard))) }
        let (opens, closes) = (hoursAndMinutes(calendar.nextDayOpens), hoursAndMinutes(calendar.previousDayCloses))
        if json {
            let openDays = open.map { one -> JSONObject in ["id": one.shard.rawValue, "openDays": one.days] }
            let fields: JSONObject = [
                "today": today.compactText, "nextDayOpens": opens, "previousDayCloses": closes,
                "zoneOffsetMinutes": Int(calendar.zoneOffsetMinutes), "heldFrom": heldFrom,
                "openedThrough": openedThrough, "shards": openDays,
            ]
            return Terminal.out(fields.json)
        }
        var rows = [
            ["today", today.compactText], ["next day opens at", opens], ["previous day closes at", closes],
            ["zone", Self.zone(calendar.zoneOffsetMinutes)],
        ]
        if let heldFrom { rows.append(["held open from", heldFrom]) }
        if let openedThrough { rows.append(["opened early", openedThrough]) }
        for (shard, days) in open {
            rows.append(["open days, shard \(shard)", days.isEmpty ? "none" : days.joined(separator: " ")])
        }
        Terminal.out(Table(["calendar", ""], rows: rows).text)
    }

    /// As in `UTC+08:00`.
    static func zone(_ minutes: Int32) -> String {
        "UTC" + (minutes < 0 ? "-" : "+") + hoursAndMinutes(minutes.magnitude)
    }

    private static func days(_ open: ClosedRange<BusinessDay>?) -> [String] {
        guard let open else { return [] }
        return (open.lowerBound.rawValue...open.upperBound.rawValue).map { BusinessDay($0).compactText }
    }
}

struct CalendarHold: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hold", abstract: "Keep the open days open past their hours, until --release.",
        discussion: """
            A day that has closed never opens again. At most three days are open: a fourth closes the first.

            Examples:
              suanpan calendar hold
              suanpan calendar hold --release
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Let days close at their usual hours again.") var release = false

    func run() throws {
        try CalendarCommand.changeOverrides(in: location.workspace, mayClose: release) { overrides, usual in
            // If days are already held open, they stay open.
            let held = overrides.heldFrom == .none ? usual.lowerBound : min(overrides.heldFrom, usual.lowerBound)
            overrides.heldFrom = release ? .none : held
        }
        Terminal.out(
            release
                ? "days close at their usual hours again"
                : "days that are open stay open until 'suanpan calendar hold --release\(location.workspace.flag)'")
    }
}

struct CalendarOpenNext: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "open-next",
        abstract: "Open the next business day now.",
        discussion: """
            Payments then continue in a shard that has closed today early.

            Example:
              suanpan calendar open-next
            """)
    @OptionGroup var location: WorkspaceOptions

    func run() throws {
        try CalendarCommand.changeOverrides(in: location.workspace) { overrides, usual in
            overrides.openedThrough = usual.upperBound.next
        }
        Terminal.out(
            "every shard opens the next day with its next entry; "
                + "'suanpan calendar\(location.workspace.flag)' shows it")
    }
}

struct CalendarConfirm: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "confirm", abstract: "Confirm the date, after the cluster was down for more than two days.",
        discussion: """
            The shards then close all earlier business days, for good. So check the date first.

            Example:
              suanpan calendar confirm --date $(TZ=UTC-8 date +%Y%m%d)
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "Today in the calendar's zone, as YYYYMMDD. Do not take it from the nodes' clocks.")
    var date: String

    func run() throws {
        guard let today = BusinessDay(compactText: date) else {
            throw FlagError("--date '\(date)': give a date, as in 20261123")
        }
        let client = try Access.asOperator(location.workspace)
        defer { client.close() }
        let deadline = Deadline(seconds: 30)
        for shard in client.topology.placements.map(\.shard) {
            while try !confirm(today, to: shard, client) {
                guard !deadline.hasPassed else {
                    throw LaunchError.unavailable("\([shard].named) logs nothing", in: location.workspace)
                }
                Deadline.pause(milliseconds: 20)
            }
        }
        Terminal.out("all shards follow their clocks")
    }

    /// Returns whether the shard's log has reached the date.
    private func confirm(_ today: BusinessDay, to shard: ShardID, _ client: SuanpanClient) throws -> Bool {
        let operation = Operation.confirmDate(shard: shard, today: today)
        let reply = try location.workspace.query { try client.operate(operation, at: .leader(shard)) }
        guard reply.result == .done || reply.result == .started else {
            throw LaunchError.failed("\(reply.message): set the clocks, or name the right day with --date")
        }
        return reply.result == .done
    }
}
