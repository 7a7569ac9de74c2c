import ArgumentParser
import ClearingModel
import CommandSupport
import Glibc
import LocalCluster
import Text

struct ClusterFaults: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "faults", abstract: "List the injected faults.",
        discussion: """
            Example:
              suanpan cluster faults
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let faults = try location.workspace.activeFaults()
        if json { return Terminal.out(faults.map(Self.object).json) }
        guard !faults.isEmpty else { return Terminal.out("no injected faults") }
        Terminal.out(Table(["number", "since (UTC)", "ended by", "fault"], rows: faults.map(Self.row)).text)
    }

    private static func object(_ fault: ActiveFault) -> JSONObject {
        let process: Int? = fault.keeper.map { Int($0.pid) }
        return [
            "number": fault.number, "kind": fault.kind.rawValue, "nodes": fault.nodes, "text": fault.text,
            "way": fault.way, "since": fault.since, "process": process,
        ]
    }

    private static func row(_ fault: ActiveFault) -> [String] {
        let since = WallTime(rawValue: fault.since)
        return [
            "\(fault.number)", "\(since.date) \(since.timeOfDay.dropLast(4))",
            fault.keeper.map { "process \($0.pid)" } ?? "cluster heal", fault.text,
        ]
    }
}

struct ClusterHeal: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "heal", abstract: "End injected faults.",
        discussion: """
            After 'cluster kill' or 'cluster pause' without --for, use 'cluster restart' or 'cluster unpause' instead.

            Examples:
              suanpan cluster power-off 3
              suanpan cluster heal
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "Numbers from 'cluster faults' (default: all).") var numbers: [Int] = []
    /// Waits until the process that has started this one is gone, and then heals. So no fault stays active even after
    /// SIGKILL. That process holds the other end of the standard input, and writes `done` if there is nothing to heal.
    @Flag(help: .hidden) var afterParent = false
    /// With `--after-parent`: also stops and removes the cluster.
    @Flag(help: .hidden) var purge = false

    func run() throws {
        let launcher = Launcher.local(location.workspace)
        if afterParent { return try healAfterParent(launcher) }
        let ended = try launcher.heal(numbers)
        if ended.isEmpty { Terminal.out("no injected faults") }
        for fault in ended { Terminal.out("ended: \(fault.text)") }
    }

    private func healAfterParent(_ launcher: Launcher) throws {
        // Ctrl-C, or a closed terminal, also reaches this process.
        for number in [SIGINT, SIGTERM, SIGHUP, SIGPIPE] { signal(number, SIG_IGN) }
        let parent = ProcessIdentity(pid: getppid())
        while let line = readLine() {
            if line == "done" { return }
        }
        guard launcher.workspace.hasCluster else { return }
        // Nodes end together with their launcher, if it was in the foreground. Then none of them should start again.
        let isOver = try parent != nil && launcher.workspace.state().launcher == parent
        if purge || isOver { _ = try launcher.drain(onlyOwn: false) { true } } else { _ = try launcher.heal() }
        if purge { try launcher.purge() }
    }
}
