import ArgumentParser
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanSupervisor
import SuanpanText
import SuanpanWorkspace

struct ClusterRun: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "run", abstract: "Run a program, such as your tests, beside a temporary cluster.",
        usage: "suanpan cluster run [<options>] -- PROGRAM [ARGUMENT ...]",
        discussion: """
            The cluster is small: unless the flags say otherwise, it has 2 shards and 30 generated participants. It \
            takes free ports, and a new workspace in $TMPDIR. The program gets the variables of 'cluster env'. See \
            docs/test-your-integration.md.

            The exit code is the program's. No process or file is left behind, also if this command is killed.

            Example:
              suanpan cluster run -- suanpan pay --debtor 17 --creditor 2 --amount 52.00
            """)

    @OptionGroup var cluster: NewClusterOptions
    @Flag(help: "Keep the workspace, with the logs and all payments.") var keep = false
    @OptionGroup var page: ConsoleOptions
    @Argument(parsing: .remaining, help: "The program and its arguments.") var program: [String] = []

    func run() async throws {
        try page.check()
        let program = try UserProgram(program)
        var new = try cluster.request(allowingFaults: true, shards: 2, participants: 30)
        new.hasSmallDisks = true
        new.isTemporary = !keep
        let workspace = Workspace.temporary()
        let work = { [new] in try await untilInterrupted { try await run(program, beside: new, in: workspace) } }
        defer {
            if workspace.hasCluster {
                Terminal.note(
                    "kept \(workspace.root)\n  suanpan cluster up\(workspace.dirOption)\n"
                        + "  suanpan cluster purge\(workspace.dirOption)")
            }
        }
        throw ExitCode(keep ? try await work() : try await workspace.removing(after: work))
    }

    /// Returns the program's exit code.
    private func run(_ program: UserProgram, beside new: NewCluster, in workspace: Workspace) async throws -> Int32 {
        let began = ContinuousClock.now
        try FileStore.makeDirectory(workspace.root, mode: 0o700)
        var children = Supervisor.Program.own
        children.hasOwnSession = false
        if let warning = IdleUse(new).warning() { Terminal.note(warning) }
        return try await Supervisor.run(workspace, creating: new, program: children) { supervisor in
            // On a crowded machine, a late start is better than a failed test.
            let timeout = Duration.seconds(120)
            try await supervisor.up(timeout: timeout)
            try await supervisor.requireChildren(during: "the start")
            // A test may kill a node at once.
            try await supervisor.awaitHealth(timeout: timeout)
            await page.start(supervisor, report: Terminal.note)
            let environment = try await ProgramEnvironment(workspace)
            Terminal.note("the cluster is ready after \(Int(began.duration(to: .now) / .milliseconds(1))) ms")
            let exit = try await program.run(in: environment)
            try Task.checkCancellation()
            // A graceful stop takes a second, and nobody will read these files again.
            for child in try await supervisor.children() where !keep { try await supervisor.stop(child.name) }
            return exit.code
        }
    }
}

struct ClusterEnv: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "env", abstract: "Print the variables with which a program reaches the cluster.",
        discussion: """
            They name the gateway, the nodes, two participants with their certificates, the business day and the \
            workspace. A shell takes them with eval "$(suanpan cluster env)". See docs/test-your-integration.md.

            The gateway's host is added to what no_proxy and NO_PROXY have for this command.

            Example:
              suanpan cluster env
            """)

    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let variables = try await ProgramEnvironment(workspace, host: workspace.supervision()?.gatewayHost).variables
        let lines = variables.map { "export \($0.key)=\($0.value.shellWord)\n" }.sorted()
        // As bytes, because a line must not be wrapped to the terminal's width.
        Terminal.out(lines: Array((output.json ? JSON.text(variables) + "\n" : lines.joined()).utf8))
    }
}
