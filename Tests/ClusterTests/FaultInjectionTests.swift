import Foundation
import SuanpanWire
import Testing

/// Injected faults, and that nothing of them stays behind.
extension RealProcesses {
    @Test func aPartitionedNodeLosesItsShardsAlsoAfterARestart() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, "--allow-faults")
        defer { cluster.end() }
        let victim = try cluster.awaitLeader(of: 1)
        func isReplaced() throws -> Bool {
            guard let leader = try cluster.leader(of: 1) else { return false }
            return leader != victim
        }
        func report() throws -> NodeFaultReport? { try cluster.report(of: cluster.node(victim))?.faults }

        let cut = try cluster.mustRun(["fault", "partition", "\(victim)"])
        #expect(cut.out.contains("partition between node \(victim) and all others"), "\(cut)")
        let sample = "suanpan_fault_active{kind=\"partition\",peer=\"\(victim == 1 ? 2 : 1)\"}"
        #expect(try cluster.metrics(of: victim)[sample] == 1)
        try eventually("another node leads") { try isReplaced() }
        try eventually("a payment is decided") { try cluster.submit(Payment(sequence: 1)).code == 0 }

        try cluster.kill(.node(victim))
        try cluster.restart(.node(victim))
        try eventually("the new process has the fault too") { try report()?.revision ?? 0 > 0 }
        #expect(try cluster.awaitLeader(of: 1) != victim)
        let status = try cluster.run("cluster", "status")
        #expect(status.out.contains("fault injection, partition between"), "\(status)")

        let heal = try cluster.mustRun(["fault", "heal"])
        #expect(heal.out.contains("ended: partition between"), "\(heal)")
        try cluster.awaitCaughtUp()
        #expect(try cluster.mustRun(["fault", "list", "--json"]).out == "[]\n")
    }

    @Test func killedAndPausedNodesComeBackByThemselves() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1, banksAuthorise: true)
        defer { cluster.end() }
        for (fault, state) in [("kill", "stopped"), ("pause", "paused")] {
            let before = try cluster.node(2).pid
            let command = try cluster.start("fault", fault, "2", "--for", "1h")
            try command.awaitWhileRunning("the \(fault)") { command.error.contains("lasts 1h") }
            #expect(try cluster.node(2).state == state)
            command.signal(SIGINT)
            #expect(try command.wait().code == 130)
            try cluster.awaitCaughtUp()
            #expect(try (cluster.node(2).pid == before) == (fault == "pause"))
        }
        let banks = try cluster.mustRun(["fault", "kill", "banks", "--for", "100ms"])
        #expect(banks.out.hasSuffix("ended: outage of all banks\n"), "\(banks)")
        #expect(try cluster.mustRun(["fault", "list", "--json"]).out == "[]\n")
    }

    @Test func aFaultEndsWhenItsTerminalCloses() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        func closeTerminal(_ start: [String], seconds: Int) throws -> Outcome {
            let fault = ["fault", "power-off", "2", "--for", "\(seconds)s", "--dir", cluster.directory]
            let command = try cluster.launch(start + [LocalCluster.binary()] + fault)
            try eventually("node 2 has no power") { command.error.contains("lasts \(seconds)s") }
            command.signal(SIGHUP)
            return try command.wait(seconds: 30)
        }
        let ended = try closeTerminal([], seconds: 60)
        #expect(ended.code == 130 && ended.out.contains("ended: power-off of node 2"), "\(ended)")
        let survived = try closeTerminal(["nohup"], seconds: 2)
        #expect(survived.code == 0, "\(survived)")
    }

    @Test func nothingStaysBehindAKilledCommand() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        let before = try #require(try cluster.node(2).pid)
        let command = try cluster.start("fault", "power-off", "2", "--for", "60s")
        try eventually("node 2 has no power") { command.error.contains("power-off of node 2") }
        #expect(try cluster.node(2).state == "paused")
        command.signal(SIGKILL)
        _ = try command.wait()
        try eventually("the end of the fault") { try cluster.run("fault", "list").out == "no injected faults\n" }
        try cluster.awaitCaughtUp()
        #expect(try cluster.node(2).pid != before)

        // Network, disk and clock faults need nodes that allow them. The message has the command for this.
        let refused = try cluster.run("fault", "disk", "3", "--stall")
        #expect(refused.code == 78, "\(refused)")
        #expect(refused.error.contains("'suanpan cluster restart 3 --allow-faults --dir "), "\(refused)")
        try cluster.mustRun(["cluster", "restart", "3", "--allow-faults"])
        try cluster.mustRun(["fault", "disk", "3", "--stall"])
        let other = try cluster.run("fault", "clock", "1", "--ahead", "3s")
        #expect(other.failure == .faultsDisabled, "\(other)")
    }

    @Test func oneBankFailsAndReturns() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, banksAuthorise: true, "--replicas", "1")
        defer { cluster.end() }
        func pay(debtor: Int) throws -> Outcome {
            try cluster.run(
                "pay", "--debtor", "\(debtor)", "--creditor", "2", "--amount", "1.00", "--currency", "CNY",
                "--authorise")
        }
        try cluster.mustRun(["fault", "kill", "bank:17"])
        #expect(try cluster.status().banks?.authorising == 29)
        try eventually("a timeout at bank 17") { try pay(debtor: 17).out.contains("AB11") }
        try eventually("an approval by bank 18") { try pay(debtor: 18).code == 0 }
        try cluster.mustRun(["fault", "heal"])
        try eventually("an approval by bank 17") { try pay(debtor: 17).code == 0 }
    }
}
