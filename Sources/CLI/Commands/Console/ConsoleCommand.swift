import ArgumentParser
import Glibc
import SuanpanAdmin
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanConsole
import SuanpanSupervisor
import SuanpanWorkspace

struct ConsoleCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "console", abstract: "Watch payments and nodes in a browser, send load, and inject faults.",
        discussion: """
            Open the address that the command prints. The part after '#' is the access token: keep it secret. \
            The page has no TLS, so use --host only in a container, or on a network that you trust.

            Ctrl-C ends the console and its load. The cluster stays as it is, and so do injected faults. \
            Only if the nodes run on other machines, the faults end too.

            Example:
              suanpan console --port 0
            """)
    static let usualPort = 7390

    @OptionGroup var location: WorkspaceOptions
    @Option(help: "The IP address to listen on; 0.0.0.0 = all.") var host: String = ConsoleServer.usualHost
    @Option(
        in: 0...65_535,
        help: "The port of the page; 0 = any free port (default \(ConsoleCommand.usualPort), if it is free).")
    var port: Int?
    @Flag(help: "Only show the cluster: no faults, load, payments, settlement or changes of nodes.") var readOnly =
        false

    func run() async throws {
        try Self.check(host: host, of: "--host")
        let workspace = location.workspace
        let supervises = workspace.admin.processes == nil && !readOnly
        let source = LiveConsoleSource(workspace) { try await workspace.loadConfiguration(plan: $0) }
        try await untilInterrupted { [host, port, readOnly] in
            let server = try await Self.listen(source, host: host, port: port, isReadOnly: readOnly)
            Terminal.out(server.address)
            Supervisor.report(ChildReport(address: server.address))
            Terminal.note("the console of the cluster in \(workspace.root). Ctrl-C ends it; the cluster keeps running")
            if let warning = Self.warning(about: host) { Terminal.note(warning) }
            await withDiscardingTaskGroup { tasks in
                if supervises { tasks.addTask { await Self.supervise(workspace) } }
                await server.run()
                tasks.cancelAll()
            }
        }
        let faults = (try? workspace.supervision())?.faults ?? []
        if !faults.isEmpty {
            let texts = faults.map(\.text).joined(separator: "; ")
            Terminal.note("faults still active: \(texts). 'suanpan fault heal' ends them")
        }
        throw ExitCode(ExitStatus.interrupted)
    }

    static func check(host: String, of flag: String) throws(Failure) {
        guard TopologyFile.isNumericAddress(host) else {
            throw Failure.usage("\(flag) takes an IP address, such as 0.0.0.0, and '\(host)' is none")
        }
    }

    static func warning(about host: String) -> String? {
        if host == ConsoleServer.usualHost { return nil }
        return "the console listens on \(host) without TLS: whoever can read its traffic gets its token"
    }

    /// Unless the user has chosen the port, any free one serves if another cluster's console has the usual one.
    private static func listen(
        _ source: LiveConsoleSource, host: String, port: Int?, isReadOnly: Bool
    ) async throws -> ConsoleServer {
        do {
            return try await ConsoleServer(source: source, host: host, port: port ?? usualPort, isReadOnly: isReadOnly)
        } catch let failure as Failure where failure.code == .portInUse && port == nil {
            return try await ConsoleServer(source: source, host: host, port: 0, isReadOnly: isReadOnly)
        }
    }

    /// Keeps the faults of a cluster elsewhere, whenever no other command does it. Runs until it is cancelled.
    private static func supervise(_ workspace: Workspace) async {
        repeat {
            try? await Supervisor.visit(workspace) { _ in
                if try workspace.supervision()?.pid == getpid() { try await Task.sleep(for: .seconds(Int32.max)) }
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }
}
