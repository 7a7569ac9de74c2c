import ArgumentParser
import ServiceLifecycle
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanRunner
import SuanpanText
import SuanpanWorkspace

/// Shows a failover at the peak on a cluster in three cities, and audits the result. `make demo` runs it.
struct DemoCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo", abstract: "Show a failover at the midnight peak, then settle and audit.",
        discussion: """
            Starts three nodes in three cities, and measures this machine. Then it offers the peak load, with \
            banks that authorise. Meanwhile a city loses power, and comes back. At last it settles the window, \
            audits the replicas' logs, and removes the cluster. It takes less than a minute.

            Example:
              suanpan demo --rate 2000 --for 3s
            """)

    @Option(help: "The workspace of the demo's cluster.", completion: .directory) var dir = ".build/demo"
    @Option(in: 1_000...999_999, help: "The peak, in payments per second (TPS). A slower machine gets a lower one.")
    var rate = DemoPlan.usual.peak
    @Option(
        name: .customLong("for"), in: DurationOption(seconds: 3)...DurationOption(argument: "1h")!,
        help: "How long the peak lasts. The power cut takes a quarter of that.")
    var duration = DurationOption(seconds: Int(DemoPlan.usual.seconds))
    @Flag(help: "Keep the stopped cluster: 2 to 3 GB. After a failure it always stays.") var keep = false
    @OptionGroup var page: ConsoleOptions

    func run() async throws {
        try page.check()
        Build.warnIfDebug()
        let limits = ResourceLimits()
        let memory = limits.memoryBytes
        if memory < 1 << 30 {
            Terminal.note(
                "warning: the demo may need 1 GiB of memory, and the limit here is \(memory >> 20) MiB. If the kernel "
                    + "kills it, raise the limit, or give a lower --rate")
        }
        let plan = DemoPlan(peak: rate, seconds: duration.seconds, cores: limits.cores)
        let lock = try RunLock(new: [Workspace(path: dir)])
        defer { lock.release() }
        try await interruptible {
            let display = DemoDisplay(title: "Suanpan demo: 3 nodes, the banks and the load share \(Host.cores)")
            defer { display.close() }
            display.begin(.cluster, "starting three nodes in three cities")
            let testbed = try await OwnCluster.start(for: plan.midnight, in: Workspace(path: dir), yieldsToLoad: true)
            let demo = Demo(testbed: testbed, display: display)
            do {
                try await cancelWhenGracefulShutdown { try await show(demo, plan) }
            } catch {
                let isInterrupted = Task.isShuttingDownGracefully
                display.close()
                await testbed.close(keepingFiles: keep || !isInterrupted)
                if testbed.workspace.hasCluster {
                    Terminal.note("the cluster stays until 'suanpan cluster purge'")
                }
                throw isInterrupted ? ExitCode(ExitStatus.interrupted) : error
            }
            await testbed.close(keepingFiles: keep)
            display.close(with: advice(testbed.workspace))
        }
    }

    private func show(_ demo: Demo, _ plan: DemoPlan) async throws {
        let supervisor = demo.testbed.supervisor
        let display = demo.display
        await page.start(supervisor, report: display.note, warn: display.note)
        try await demo.showCluster()
        let plan = try await demo.measureMachine(for: plan)
        try await demo.surge(plan)
        try await demo.settle()
        try await demo.audit()
        guard page.console else { return }
        try await supervisor.up()
        display.close(with: ["The cluster runs again for the console, until Ctrl-C."])
        try await supervisor.runUntilInterrupted()
    }

    private func advice(_ workspace: Workspace) -> [String] {
        let program = CommandLine.arguments[0].shellWord
        guard workspace.hasCluster else { return ["The cluster is removed. Start your own: \(program) cluster up"] }
        let root = workspace.root.shortPath
        return [
            "Start it again: \(program) cluster up --dir \(root)", "Remove it: \(program) cluster purge --dir \(root)",
        ]
    }
}
