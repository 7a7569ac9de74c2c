import ArgumentParser
import SuanpanCommandSupport
import SuanpanSupervisor

/// The flags of commands that can start a console beside their cluster.
struct ConsoleOptions: ParsableArguments {
    @Flag(help: "Also show the cluster in the browser: prints the address of the page.") var console = false
    @Option(
        in: 0...65_535,
        help: "With --console: the port of the page (default \(ConsoleCommand.usualPort), if it is free).")
    var consolePort: Int?
    @Option(help: "With --console: the IP address of the page; 0.0.0.0 = all (default 127.0.0.1).")
    var consoleHost: String?

    func check() throws(Failure) {
        if consolePort != nil, !console { throw Failure.usage("--console-port goes with --console") }
        guard let consoleHost else { return }
        guard console else { throw Failure.usage("--console-host goes with --console") }
        try ConsoleCommand.check(host: consoleHost, of: "--console-host")
    }

    /// Starts the console if the user wants it, and prints its address. The cluster does not need it, so a failure is
    /// only reported.
    func start(_ supervisor: SupervisorClient, report: (String) -> Void, warn: (String) -> Void = Terminal.note) async {
        guard console else { return }
        if let address = (try? supervisor.workspace.supervision())?.consoleAddress {
            return report("console: \(address)")
        }
        do {
            let page = try await supervisor.start(.console(host: consoleHost, port: consolePort))
            if let address = page.report?.address { report("console: \(address)") }
            if let consoleHost, let warning = ConsoleCommand.warning(about: consoleHost) { warn(warning) }
        } catch {
            if !Task.isCancelled { warn("the console was not started: \(error)") }
        }
    }
}
