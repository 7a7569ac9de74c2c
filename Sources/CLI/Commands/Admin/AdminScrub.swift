import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct AdminScrub: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "scrub", abstract: "Let all nodes read their files now, to find and repair damage.",
        discussion: """
            Each node does this by itself once a week. This command makes it read at full speed, which may slow \
            payments down. A node repairs what it finds from the others. Ctrl-C ends only the wait.

            Example:
              suanpan admin scrub
            """)
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    /// The pass of one node.
    struct Row: Encodable {
        enum State: String, Encodable { case reading, done, unreachable, restarted }

        let node: NodeID
        var state = State.unreachable
        var bytes = 0
        var damaged = 0
    }

    func run() async throws {
        let workspace = location.workspace
        let before = try await workspace.admin.reports()
        let nodes = try Nodes(of: workspace)
        var rows = try await workspace.survey().nodes.map { Row(node: $0.id) }
        var passes: [NodeID: Int] = [:]
        for (position, row) in rows.enumerated() {
            passes[row.node] = try? await Int(nodes.send(.scrub, to: row.node))
            if passes[row.node] != nil { rows[position].state = .reading }
        }
        var heard = Dictionary(
            uniqueKeysWithValues: before.map { (NodeID($0.node), (scrub: $0.scrub, at: ContinuousClock.now)) })
        while rows.contains(where: { $0.state == .reading }) {
            try await Task.sleep(for: .milliseconds(200))
            let reports = try await workspace.admin.reports()
            for (position, row) in rows.enumerated() where row.state == .reading {
                let last = heard[row.node]
                guard let scrub = reports.first(where: { NodeID($0.node) == row.node })?.scrub else {
                    if last.map({ .now - $0.at > .seconds(5) }) ?? true { rows[position].state = .unreachable }
                    continue
                }
                heard[row.node] = (scrub, .now)
                rows[position].bytes = scrub.doneBytes
                rows[position].damaged += max(scrub.damaged - (last?.scrub?.damaged ?? 0), 0)
                if scrub.finished >= passes[row.node] ?? 0 { rows[position].state = .done }
                if scrub.begun < last?.scrub?.begun ?? 0 { rows[position].state = .restarted }
            }
            let done = rows.reduce(0) { $0 + $1.bytes }
            let total = reports.reduce(1) { $0 + ($1.scrub?.totalBytes ?? 0) }
            Terminal.progress(
                "scrubbed \(done >> 20) of \(total >> 20) MiB", done: min(Double(done) / Double(total), 1))
        }
        Terminal.progress(nil)
        try report(rows, in: workspace)
    }

    private func report(_ rows: [Row], in workspace: Workspace) throws {
        let cells = rows.map { ["\($0.node)", $0.state.rawValue, "\($0.bytes >> 20)", "\($0.damaged)"] }
        output.render(rows, text: Table(["node", "pass", "MiB", "damaged"], rows: cells).text)
        let status = "'suanpan cluster status'"
        if rows.contains(where: { $0.damaged > 0 }) { Terminal.note("the nodes repair the damage: see \(status)") }
        let missed = rows.filter { $0.state != .done }.map(\.node)
        guard missed.isEmpty else { throw Failure(.nodeUnreachable, "no whole pass on \(missed.named): see \(status)") }
    }
}
