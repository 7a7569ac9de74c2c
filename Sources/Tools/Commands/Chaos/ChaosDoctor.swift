import ArgumentParser
import CommandSupport
import Experiments
import Faults
import Glibc
import LocalCluster
import Text

struct ChaosDoctor: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "doctor", abstract: "Show which faults can be injected here, and what the others need.",
        discussion: """
            This inspects the cluster in --dir. A scenario with 'cluster:' makes its own cluster, in which all faults \
            are possible. No fault needs root.

            Example:
              suanpan chaos doctor
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        let workspace = location.workspace
        let rows = try Fault.Kind.allCases.map { kind in
            (kind: kind, blocker: try blocker(kind, workspace))
        }
        if json {
            let objects = rows.map { row -> JSONObject in
                ["fault": row.kind.rawValue, "mechanism": row.kind.mechanism, "missing": row.blocker]
            }
            return Terminal.out(objects.json)
        }
        let cells = rows.map { [$0.kind.rawValue, $0.kind.mechanism, $0.blocker.map { "no: \($0)" } ?? "yes"] }
        let place = workspace.hasCluster ? "This is about the cluster in" : "There is no cluster in"
        Terminal.out(Table(["fault", "mechanism", "possible"], rows: cells).text)
        Terminal.out("\(place) \(workspace.root)")
        Terminal.out("A scenario with 'cluster:' makes its own, in which all faults are possible.")
        if rows.contains(where: { $0.blocker == Self.noGates }) {
            Terminal.out("To change this cluster: suanpan cluster restart all --allow-faults\(workspace.flag)")
        }
    }

    private static let noGates = "needs --allow-faults"

    /// What a cluster lacks for this fault. `nil` = it can be injected.
    private func blocker(_ kind: Fault.Kind, _ workspace: Workspace) throws -> String? {
        guard workspace.hasCluster else { return nil }
        let state = try workspace.state()
        if try workspace.isElsewhere() { return "its nodes run on other machines" }
        if state.running.isEmpty { return "the cluster does not run" }
        let isForeign = state.running.compactMap(\.process).contains { kill($0.pid, 0) != 0 && errno == EPERM }
        if isForeign { return "its processes belong to another user" }
        return kind.isInsideNode && !state.allowFaults ? Self.noGates : nil
    }
}

extension Fault.Kind {
    /// How it is injected.
    fileprivate var mechanism: String {
        switch self {
        case .kill: "SIGKILL"
        case .pause: "SIGSTOP, then SIGCONT"
        case .powerOff: "SIGSTOP, then SIGKILL"
        case .partition: "messages held back"
        case .slow: "messages delayed"
        case .reset: "connections reset"
        case .disk: "writes delayed or refused"
        case .clock: "an offset added to the time"
        case .restart: "SIGTERM, then a start"
        case .wipe: "SIGKILL, then an empty disk"
        }
    }
}
