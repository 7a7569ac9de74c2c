import ArgumentParser
import Bench
import ClearingModel
import CommandSupport
import LocalCluster

/// `make demo`: starts a cluster in three cities, breaks it under load, and audits the result. Takes about a minute.
struct DemoCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "demo", abstract: "Start a cluster, load it, kill a node and audit the ledger.")

    @Option(help: "Where the cluster is made.", completion: .directory) var dir = ".build/demo"
    @Option(help: "Payments a second to offer.") var rate = 40_000
    @Option(help: "Seconds of load; the busiest leader is killed after a third and restarted after two thirds.")
    var seconds = 30
    @OptionGroup var page: ConsoleOptions

    func run() throws {
        try page.check()
        guard (1...100_000_000).contains(rate) else { throw FlagError("--rate \(rate): give 1 to 100000000") }
        // A node is killed after a third of this time, and restarted after another third.
        guard (3...3_600).contains(seconds) else { throw FlagError("--seconds \(seconds): give 3 to 3600") }
        let directory = Workspace(path: dir)
        let started = Deadline.now()
        try ScratchCluster.removeEarlier(directory, maker: .demo)
        Interrupts.install()
        Terminal.out("Suanpan demo: \(Host.description)")
        Terminal.out("Six nodes and the load share these cores; a real cluster has one machine for each.\n")
        let cluster = try ScratchCluster(
            directory, maker: .demo, TopologyPlan(nodes: 6, shards: 12, replicas: 3, sites: "3x2"), banksAuthorise: true)
        do {
            page.start(beside: cluster.launcher)
            let times = try cluster.start()
            try cluster.launcher.awaitBanks()
            Terminal.out(try cluster.status().table(in: directory))
            Terminal.out(
                "\(cluster.topology.nodes.count) processes and a leader for every shard after \(times.leaders) ms; "
                    + "\(ScratchCluster.participants) participants in force on every shard after another "
                    + "\(times.directory) ms.\n")
            let subscribers = try DemoSubscribers(cluster)
            try DemoPayment(cluster: cluster, subscribers: subscribers).run()
            let load = DemoLoad(cluster, subscribers, rate: rate, seconds: seconds)
            try load.run()
            try DemoSettlement(cluster: cluster).run()
            let verdict = try load.finish()
            Terminal.out("\nThe demo took \((Deadline.now() - started) / 1_000_000_000) s.")
            // A wrong cluster stays as it is, so that its disks can show what went wrong.
            let goesOn = page.console && verdict == ExitStatus.ok
            if goesOn {
                try cluster.launcher.start(foreground: true)
                try cluster.launcher.awaitLeaders()
                Terminal.out("The cluster runs again, so that the console can show it, and break it.")
            }
            let up = goesOn ? "" : "\n  .build/release/suanpan cluster up --detach"
            Terminal.out(
                """

                Next, on the same cluster\(goesOn ? ", in another terminal" : ""):
                  export SUANPAN_DIR=\(directory.root)\(up)
                  .build/release/suanpan load --rate 20000 --duration 10s
                  .build/release/suanpan cluster kill site:Beijing      # a whole city
                  .build/release/suanpan cluster status
                  .build/release/suanpan cluster restart all
                  .build/release/suanpan participants position \(cluster.population.instructing[0].participant)
                  .build/release/suanpan cluster down
                """)
            if verdict != ExitStatus.ok { throw ExitCode(verdict) }
            if goesOn { try cluster.launcher.supervise(since: started) }
        } catch {
            _ = try? cluster.launcher.drain { true }
            throw error
        }
    }
}
