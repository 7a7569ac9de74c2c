import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

/// Shows the open business days. An operator can keep days open longer, or open the next day
/// early.
struct CalendarCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "calendar", abstract: "Show and override the business days.",
        discussion: """
            Example:
              suanpan window calendar
            """,
        subcommands: [CalendarShow.self, CalendarHold.self, CalendarOpenNext.self, CalendarConfirm.self],
        defaultSubcommand: CalendarShow.self)

    /// Changes the operator's overrides of business days.
    static func changeOverrides(
        in workspace: Workspace, _ output: OutputOptions, mayClose: Bool = false,
        _ change: (inout CalendarOverrides, _ usual: ClosedRange<BusinessDay>) -> Void
    ) async throws {
        let (version, isChanged) = try await workspace.admin.changeCalendar { overrides in
            var calendar = try workspace.topology().calendar
            calendar.overrides = overrides
            let now = Clocks.wall()
            let first = calendar.openDays(at: now).lowerBound
            change(&overrides, calendar.usualDays(at: now))
            calendar.overrides = overrides
            guard mayClose || calendar.openDays(at: now).lowerBound <= first else {
                throw Failure(
                    .notAllowed,
                    "that would permanently close \(first.compactText), which is held open: at most "
                        + "\(Limits.maximumOpenDays) days are open. If it may close, "
                        + "'suanpan window calendar hold --cancel' first")
            }
        }
        try await workspace.report(version, isChanged: isChanged, output)
    }
}

struct CalendarShow: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the hours, the overrides, and each shard's open days.",
        discussion: """
            Example:
              suanpan window calendar show
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    private struct Result: Output {
        struct Shard: Encodable {
            let id: ShardID
            let openDays: [String]
        }

        let today, nextDayOpens, previousDayCloses: String
        let zoneOffsetMinutes: Int32
        let heldFrom, openedThrough: String?
        let shards: [Shard]

        var text: String {
            var rows = [
                ["today", today], ["next day opens at", nextDayOpens], ["previous day closes at", previousDayCloses],
                ["zone", zone(zoneOffsetMinutes)],
            ]
            if let heldFrom { rows.append(["held open from", heldFrom]) }
            if let openedThrough { rows.append(["opened early", openedThrough]) }
            rows += shards.map {
                ["open days, shard \($0.id)", $0.openDays.isEmpty ? "none" : $0.openDays.joined(separator: " ")]
            }
            return Table(["calendar", ""], rows: rows).text
        }
    }

    func run() async throws {
        let client = try location.workspace.admin.asRegulator()
        defer { client.close() }
        let calendar = try await client.cluster().topology.calendar
        let today = calendar.day(at: Clocks.wall())
        let overrides = calendar.overrides
        var shards: [Result.Shard] = []
        for shard in try await client.livingShards() {
            shards.append(.init(id: shard, openDays: Self.days(try await client.openDays(of: shard))))
        }
        let result = Result(
            today: today.compactText, nextDayOpens: hoursAndMinutes(calendar.nextDayOpens),
            previousDayCloses: hoursAndMinutes(calendar.previousDayCloses),
            zoneOffsetMinutes: calendar.zoneOffsetMinutes,
            heldFrom: overrides.heldFrom == .none ? nil : overrides.heldFrom.compactText,
            openedThrough: overrides.openedThrough >= today ? overrides.openedThrough.compactText : nil, shards: shards)
        output.render(result)
    }

    /// Formats a time zone's offset, as in `UTC+08:00`.
    static func zone(_ minutes: Int32) -> String {
        "UTC" + (minutes < 0 ? "-" : "+") + hoursAndMinutes(minutes.magnitude)
    }

    private static func days(_ open: ClosedRange<BusinessDay>?) -> [String] {
        guard let open else { return [] }
        return (open.lowerBound.rawValue...open.upperBound.rawValue).map { BusinessDay($0).compactText }
    }
}

struct CalendarHold: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "hold", abstract: "Keep the open days open past their hours.",
        discussion: """
            A day that has closed never opens again. At most three days are open: a fourth closes the first.

            Examples:
              suanpan window calendar hold
              suanpan window calendar hold --cancel
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Let days close at their usual hours again.") var cancel = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
        guard !cancel else { return try await release() }
        try await CalendarCommand.changeOverrides(in: location.workspace, output) { overrides, usual in
            // If days are already held open, they stay open.
            overrides.heldFrom =
                overrides.heldFrom == .none ? usual.lowerBound : min(overrides.heldFrom, usual.lowerBound)
        }
        output.remark("open days stay open until 'suanpan window calendar hold --cancel'")
    }

    private func release() async throws {
        try await CalendarCommand.changeOverrides(in: location.workspace, output, mayClose: true) { overrides, _ in
            overrides.heldFrom = .none
        }
        output.remark("days close at their usual hours again")
    }
}

struct CalendarOpenNext: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "open-next",
        abstract: "Open the next business day now.",
        discussion: """
            Payments then continue in a shard that has closed today early. Today stays open until its usual hour.

            In a local cluster, a test so begins the next day: 'pay', 'cluster env' and the gateway's /v1/caller then \
            name it. They are at most one day ahead of the clock, so a second call changes nothing.

            Example:
              suanpan window calendar open-next
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let client = try location.workspace.admin.asOperator()
        defer { client.close() }
        let day = client.topology.calendar.day(at: Clocks.wall()).next
        try await CalendarCommand.changeOverrides(in: location.workspace, output) { overrides, usual in
            overrides.openedThrough = usual.upperBound.next
        }
        var open = day
        for shard in try await client.livingShards() {
            let isOpen = try await waitUntil(every: .milliseconds(20), for: .seconds(5)) {
                (try? await client.testDay(of: shard)) ?? .none >= day
            }
            guard isOpen else {
                return Terminal.note("\([shard].named) has not opened the day yet: see 'suanpan window calendar'")
            }
            open = max(open, try await client.payableDay(of: shard))
        }
        let closed = open > day ? "business day \(day.compactText) has closed for good; " : ""
        output.remark("\(closed)business day \(open.compactText) is open")
    }
}

struct CalendarConfirm: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "confirm", abstract: "Let the cluster go on after all of it was down for over ten minutes.",
        discussion: """
            The command refuses if this workspace, the central bank or the backup knows entries that the logs lack. \
            Otherwise the shards close all earlier business days permanently. So check the date first. On a local \
            cluster, 'cluster up' does the same.

            Without --day it takes this machine's date, if the kernel calls the clock synchronised, and the logs are \
            at most 30 days old.

            Example:
              suanpan window calendar confirm --day $(TZ=UTC-8 date +%Y%m%d)
            """)
    @OptionGroup var location: WorkspaceOptions
    @Option(help: "Today in the calendar's zone, as YYYYMMDD. Do not take it from the nodes' clocks.")
    var day: BusinessDay?
    @OptionGroup var output: OutputOptions

    private struct Result: Encodable {
        let date: String
        let confirmed: Bool
    }

    func run() async throws {
        let workspace = location.workspace
        let hasWaited = try await workspace.admin.confirm(date: day.map { .typed($0) } ?? .synchronisedClock)
        let date = try day ?? workspace.topology().calendar.day(at: Clocks.wall())
        output.render(Result(date: date.compactText, confirmed: hasWaited), text: "all shards follow their clocks")
    }
}
