import Foundation
import SuanpanWire
import Testing

/// Clusters that start on old images of their disks, or with a wrong date.
extension RealProcesses {
    /// - Parameter witness: the only one that is left to know of the withdrawal.
    @Test(arguments: ["this workspace", "the central bank", "the backup"])
    func oldImagesDecideNothing(witness: String) throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        try cluster.prefundBank()
        let saved = "\(cluster.root)/saved"
        let backup = witness == "the backup" ? try cluster.start("backup", saved) : nil
        try backup?.awaitWhileRunning("the backup") { try cluster.run("cluster", "status").out.contains(" old") }
        try cluster.down()
        try cluster.shell("mkdir ../old; cp -a node-? central-bank.* witness.json ../old")
        try cluster.upAgain()
        try cluster.mustRun(["participants", "withdraw", "17", "500.00"])
        if let backup {
            let files = try FileManager.default.contentsOfDirectory(atPath: saved)
            try cluster.mustRun(["window", "cut-off"])
            try eventually("the backup's next file") {
                try FileManager.default.contentsOfDirectory(atPath: saved).contains {
                    $0.hasPrefix("log-") && !$0.hasSuffix(".new") && !files.contains($0)
                }
            }
            backup.end()
        }
        try cluster.down()
        try cluster.shell("mkdir ../new; mv node-? ../new; cp -a central-bank.* ../new; cp -a ../old/node-? .")
        if witness != "this workspace" { try cluster.shell("cp ../old/witness.json .") }
        if witness != "the central bank" { try cluster.shell("cp ../old/central-bank.* .") }

        let up = try cluster.run("cluster", "up", "--detach")
        #expect(up.code == 1 && up.failure == .copiedBack, "\(up)")
        try cluster.kill(.all)
        try cluster.restart(.all)
        try eventually("the cause in the status") {
            let status = try cluster.run("cluster", "status", "--json")
            return status.code == 5 && status.out.contains("entries that \(witness) has seen")
                && status.out.contains("suanpan admin recover --copied-back")
        }
        let today = Payment(sequence: 1).id.day.compactText
        #expect(try cluster.run("window", "calendar", "confirm", "--day", today).failure == .copiedBack)
        let spent = try cluster.run(["pay", "--timeout", "1s"] + Payment(sequence: 1, amount: 50_000).arguments)
        #expect(try spent.code != 0 && cluster.position(of: 17).debits == 0, "\(spent)")

        if witness == "the central bank" {
            try cluster.mustRun(["admin", "recover", "--copied-back", "--accept-loss"])
        } else {
            try cluster.down()
            try cluster.shell("rm -r node-?; mv ../new/* .")
            try cluster.upAgain()
        }
        try cluster.expectEmptyBank()
        try cluster.down()
        try cluster.upAgain()
    }

    @Test func nodesThatStartByThemselvesWithAWrongDateCloseNoDay() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1", "--allow-faults")
        defer { cluster.end() }
        try cluster.down()
        let node = try cluster.startNode(hoursAhead: 30)
        let port = try cluster.node(1).adminPort
        try eventually("the node waits") {
            (try? HTTP.get("/status", port: port))?.body.contains("clockAheadOfLog") == true
        }
        node.signal(SIGTERM)
        _ = try node.wait()
        try cluster.upAgain()
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
    }

    @Test(arguments: [29, 365])
    func upNeedsTheDateAfterThirtyDays(days: Int) throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        try cluster.mustRun(
            ["cluster", "create", "--allow-faults", "--nodes", "1", "--shards", "1", "--participants", "30"])
        let node = try cluster.startNode(hoursAhead: -24 * days)
        try cluster.mustRun(["cluster", "init"])
        let port = try cluster.node(1).adminPort
        try eventually("a business day in the past") { try HTTP.get("/status", port: port).body.contains("openDays") }
        node.signal(SIGTERM)
        _ = try node.wait()

        let today = Payment(sequence: 1).id.day
        #expect(try cluster.run("cluster", "up", "--detach", "--day", today.next.compactText).failure == .refused)
        #expect((try? HTTP.get("/status", port: port)) == nil, "a node has started with a clock that --day denies")
        let up = try cluster.run("cluster", "up", "--detach")
        if days > 30 {
            #expect(up.failure == .notConfirmed && up.error.contains("--day"), "\(up)")
            try cluster.mustRun(["cluster", "up", "--detach", "--day", today.compactText])
        }
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0, "\(up)")
    }

    @Test func aRunningClusterReplacesDamagedNotes() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.shell("echo '{' > witness.json")
        try cluster.mustRun(["cluster", "status"])
        try cluster.shell("grep -q ledgerTime witness.json")
    }

    @Test func afterAWrongDateWasConfirmedTheStatusSaysHowToPay() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1", "--allow-faults")
        defer { cluster.end() }
        let today = Payment(sequence: 1).id.day
        try cluster.moveClock(by: "240h", confirming: (1...10).reduce(today) { day, _ in day.next }.compactText)
        try cluster.down()
        try cluster.upAgain()
        let status = try cluster.run("cluster", "status", "--json").out
        let day = try #require(status.firstMatch(of: /pay with the date ([0-9]{8})/), "\(status)").1
        try cluster.mustRun(["pay", "--id", "17-1-\(day)-1", "--creditor", "2", "--amount", "1.00"])
        let opened = try cluster.mustRun(["window", "calendar", "open-next"])
        #expect((opened.out + opened.error).contains("\(today.next.compactText) has closed"), "\(opened)")
    }
}

extension LocalCluster {
    /// Runs a script in the workspace.
    fileprivate func shell(_ script: String) throws {
        let done = try launch(["sh", "-ec", "cd \(path); \(script)"]).wait()
        try #require(done.code == 0, "\(done)")
    }

    /// Starts node 1 without a supervisor, as systemd would.
    fileprivate func startNode(hoursAhead: Int) throws -> Child {
        var faults = NodeFaults()
        faults.clockMilliseconds = .init(hoursAhead) * 3_600_000
        _ = try file("cluster/node-1/faults.json", String(decoding: JSONEncoder().encode(faults), as: UTF8.self))
        return try launch([Self.binary(), "node", "--config", "\(path)/node-1/node.yaml"])
    }
}
