import Foundation
import SuanpanClearingModel
import Testing

/// A local cluster comes back from what happens to it outside of fault injection, and says what is wrong meanwhile.
extension RealProcesses {
    @Test func healLetsNodesRunThatSignalsHaveStopped() throws {
        let cluster = try LocalCluster.up(nodes: 5, shards: 1, "--replicas", "5")
        defer { cluster.end() }
        let paused = try #require(try cluster.node(2).pid)
        kill(try #require(try cluster.node(1).pid), SIGKILL)
        kill(paused, SIGSTOP)
        try eventually("status sees both") {
            try cluster.status().nodes.prefix(2).map(\.state) == ["stopped", "paused"]
        }
        // The number of a fault heals only that fault.
        try cluster.kill(.node(3))
        #expect(try !cluster.mustRun(["fault", "heal", "1"]).error.contains("running again"))
        #expect(try cluster.mustRun(["fault", "heal"]).error.hasSuffix("running again: nodes 1, 2\n"))
        try cluster.awaitCaughtUp()
        #expect(try cluster.node(2).pid == paused)
        #expect(try cluster.mustRun(["fault", "heal"]).error.isEmpty)
    }

    @Test func theOldProgramStartsAfterANewOneHasDiedOnAllNodes() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        let old = try LocalCluster.binary()
        let broken = "\(cluster.root)/broken"
        let new = try cluster.file("new", "#!/bin/sh\n[ -e '\(broken)' ] && exit 1\nexec '\(old)' \"$@\"\n")
        try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: new)
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        try cluster.mustRun(["cluster", "restart", "all", "--program", new])

        try "".write(toFile: broken, atomically: true, encoding: .utf8)
        for pid in try cluster.status().nodes.compactMap(\.pid) { kill(pid, SIGKILL) }
        try eventually("the supervisor ends with its nodes") { cluster.processes.isEmpty }
        #expect(try cluster.run("cluster", "up", "--detach").code != 0)

        #expect(try cluster.run("cluster", "restart", "all", "--program", "/bin/true").code == 78)
        try cluster.mustRun(["cluster", "restart", "all", "--program", old])
        #expect(try cluster.submit(Payment(sequence: 1)).json["status"] as? String == "duplicate")
        #expect(try cluster.submit(Payment(sequence: 2)).code == 0)
    }

    @Test func upRestartsNodesThatLagBehindTheClockOfTheirMachine() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1", "--allow-faults")
        defer { cluster.end() }
        // A node that followed an injected jump would close the business day permanently.
        try cluster.mustRun(["fault", "clock", "1", "--ahead", "15h"])
        try cluster.awaitHealth("degraded: the clock of node 1 has jumped by ", code: 4)
        let first = try cluster.node(1).pid
        try cluster.upAgain()
        #expect(try cluster.node(1).pid == first)
        try cluster.mustRun(["fault", "heal"])

        // For a node that has started 15 hours behind, the end of this fault is the morning after a suspension.
        try cluster.mustRun(["fault", "clock", "1", "--behind", "15h"])
        try cluster.restart(.node(1))
        // Its log ends in the future. If its clock shows yesterday, the supervisor does not confirm that date.
        try eventually("the node goes on") {
            let status = try cluster.run("cluster", "status", "--json")
            guard let day = status.out.firstMatch(of: /node 1 shows ([0-9]{8})/)?.1 else { return status.code == 4 }
            return try cluster.run("window", "calendar", "confirm", "--day", "\(day)").code == 0
        }
        try cluster.mustRun(["fault", "heal"])
        try eventually("the node ignores the jump") {
            try cluster.run("cluster", "status").out.contains("has jumped by 5")
        }
        let tomorrow = Payment(sequence: 1).id.day.next.next.compactText
        let pay = ["pay", "--id", "17-1-\(tomorrow)-1", "--creditor", "2", "--amount", "1.00"]
        let early = try cluster.run(pay, withClockAt: time(nil) + 2 * 86_400)
        #expect(early.out.contains("dayNotOpen") && early.out.contains("run 'suanpan cluster up"), "\(early)")
        try cluster.upAgain()
        try cluster.awaitHealth("healthy: ", code: 0)
    }

    @Test func pausedBanksAndGatewaysAreNotHealthy() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, banksAuthorise: true, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let status = try cluster.status()
        let helpers = [
            (status.banks?.pid, "the simulated banks are", "banks"),
            (status.gateways?.first?.pid, "gateway 1 is", "gateways"),
        ]
        for (pid, subject, target) in helpers {
            kill(try #require(pid), SIGSTOP)
            try cluster.awaitHealth("degraded: \(subject) paused", code: 4)
            try cluster.mustRun(["cluster", "restart", target])
            try cluster.awaitHealth("healthy: ", code: 0)
        }
    }

    @Test func aLookUpWithoutAReplyIsNoUsageError() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.pause(.node(1))
        let rest = ["--amount", "1.00", "--timeout", "1s"]
        let first = try cluster.run(["pay", "--debtor", "17", "--creditor", "2"] + rest)
        #expect(first.code == 1 && first.error.contains("[unavailable] the currency of debtor 17"), "\(first)")
        // An earlier try with this id may have been accepted.
        let retry = try cluster.run(["pay", "--id", "\(Payment(sequence: 1).id)", "--creditor", "2"] + rest)
        #expect(retry.code == 2 && retry.error.contains("do not pay in another way"), "\(retry)")
    }
}
