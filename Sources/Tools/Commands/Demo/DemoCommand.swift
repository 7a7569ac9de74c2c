import ArgumentParser
import ClearingModel
import CommandSupport
import Experiments
import LocalCluster
import Text
import Workload

/// Starts a cluster in three cities, kills a node under load, and audits the result. `make demo` runs it.
struct DemoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo", abstract: "Start a cluster, load it, kill a node and audit the ledger.",
        discussion: """
            Starts six nodes in three cities, follows one payment, runs a load, kills the busiest leader, settles the \
            window and audits the replicas' logs. It takes about a minute. The cluster stays in --dir, stopped.

            Example:
              suanpan demo --rate 2000 --duration 6s
            """)

    @Option(help: "The workspace of the demo's cluster.", completion: .directory) var dir = ".build/demo"
    @Option(help: "The offered load, in payments per second (TPS).") var rate = 40_000
    @Option(help: "How long the load runs. The busiest leader is killed after a third, and restarted after two thirds.")
    var duration = "30s"
    @OptionGroup var page: ConsoleOptions

    func run() throws {
        try page.check()
        guard (1...100_000_000).contains(rate) else { throw FlagError("--rate \(rate): give 1 to 100000000") }
        // A node is killed after a third of this time, and restarted after another third.
        guard let seconds = LoadPlan.seconds(duration).map({ Int($0) }), (3...3_600).contains(seconds) else {
            throw FlagError("--duration '\(duration)': give 3s to 1h")
        }
        let workspace = Workspace(path: dir)
        let started = Deadline.now()
        try ScratchCluster.removeEarlier(workspace, maker: .demo)
        Interrupts.install()
        Terminal.out("Suanpan demo: \(Host.description)")
        Terminal.out("Six nodes and the load generator share these cores.\n\n")
        let cluster = try ScratchCluster(
            workspace, maker: .demo, TopologyPlan(nodes: 6, shards: 12, replicas: 3, sites: "3x2"), banksAuthorise: true
        )
        do {
            page.start(beside: cluster.launcher)
            let times = try cluster.start()
            try cluster.launcher.awaitBanks()
            Terminal.out(try cluster.status().table(in: workspace))
            Terminal.out(
                "\nEvery shard had a Raft leader after \(times.leaders) ms. Importing "
                    + "\(ScratchCluster.participants.grouped) participants took \(times.directory) ms.\n\n")
            let subscribers = try DemoSubscribers(cluster)
            try DemoPayment(cluster: cluster, subscribers: subscribers).run()
            let load = DemoLoad(cluster, subscribers, rate: rate, seconds: seconds)
            try load.run()
            try DemoSettlement(cluster: cluster).run()
            let verdict = try load.finish()
            Terminal.out("\nThe demo took \((Deadline.now() - started) / 1_000_000_000) s.")
            // After a failed audit the cluster stays as it is, so that its disks can show what went wrong.
            let goesOn = page.console && verdict == ExitStatus.ok
            if goesOn {
                try cluster.launcher.start(foreground: true)
                try cluster.launcher.awaitLeaders()
                Terminal.out("The cluster runs again: watch it and inject faults in the console.")
            }
            let program = CommandLine.arguments[0].shellWord
            let up = goesOn ? "" : "\n  \(program) cluster up --detach"
            Terminal.out(
                """

                Next, on the same cluster\(goesOn ? ", in another terminal" : ""):
                  export SUANPAN_DIR=\(workspace.root)\(up)
                  \(program) load --rate 20000 --duration 10s
                  \(program) cluster kill site:Beijing      # a whole city
                  \(program) cluster status
                  \(program) cluster restart all
                  \(program) participants position \(cluster.population.instructing[0].participant)
                  \(program) cluster down
                """)
            if verdict != ExitStatus.ok { throw ExitCode(verdict) }
            if goesOn { try cluster.launcher.supervise(since: started) }
        } catch {
            _ = try? cluster.launcher.drain { true }
            throw error
        }
    }
}
