import ArgumentParser
import CommandSupport
import Glibc
import LocalCluster

/// The flags of commands that can start a console beside their cluster.
struct ConsoleOptions: ParsableArguments {
    @Flag(help: "Also show the cluster in the browser: prints the address of the page.") var console = false
    @Option(help: "With --console: the port of the page (default \(ConsoleCommand.usualPort)).")
    var consolePort: Int?

    func check() throws(FlagError) {
        guard let consolePort else { return }
        guard console else { throw FlagError("--console-port goes with --console") }
        try ConsoleCommand.check(consolePort, "--console-port")
    }

    /// Starts the console if the user wants it, and prints its address. The cluster does not need it, so a failure is
    /// only reported.
    ///
    /// The console is a process of its own. It ends with the thread that calls this, or, if it is `detached`, when the
    /// cluster is stopped.
    func start(beside launcher: Launcher, detached: Bool = false, report: (String) -> Void = Terminal.out) {
        guard console else { return }
        do throws(LaunchError) {
            report("console: \(try address(beside: launcher, detached: detached))")
        } catch {
            Terminal.note("the console was not started: \(error)")
        }
    }

    private func address(beside launcher: Launcher, detached: Bool) throws(LaunchError) -> String {
        let workspace = launcher.workspace
        let log = workspace.consoleLog
        // The address lets people in, so nobody else may read this file.
        let file = open(log, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0o600)
        guard file >= 0 else { throw .file(path: log, action: "create", code: errno) }
        close(file)
        let port = consolePort ?? ConsoleCommand.usualPort
        let command = ["console", "--port", "\(port)", "--dir", workspace.root]
        let process =
            try detached
            ? launcher.startConsole(command)
            : ProcessIdentity(
                pid: ChildProcess.start(launcher.binary, command + ["--parent", "\(getpid())"], log: log))
        let deadline = Deadline(seconds: 10)
        while true {
            let isAlive = process?.isAlive ?? false
            let lines = (FileStore.read(log) ?? "").split(separator: "\n").map(String.init)
            if let address = lines.first(where: { $0.hasPrefix("http://") }) { return address }
            guard isAlive, !deadline.hasPassed else { throw .failed(lines.last ?? "see \(log)") }
            Deadline.pause(milliseconds: 20)
        }
    }
}
