import Foundation
import Testing

extension LocalCluster {
    /// The age of the backup in the status; `nil` = it has none.
    func backupAge() throws -> Double? {
        (try run("cluster", "status", "--json").json["backup"] as? [String: Any])?["ageSeconds"] as? Double
    }

    fileprivate func awaitPayments(_ count: Int, inBackup target: String) throws {
        try eventually("\(count) payments in the backup") {
            let audit = try run("audit", "--backup", target, "--json")
            return audit.code == 0 && audit.json["payments"] as? Int == count
        }
    }
}

extension RealProcesses {
    @Test func aRecoveryAsksForTheBackupAndLostPaymentsAreListed() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let target = "\(cluster.root)/saved"
        let payments = (1...3).map { Payment(sequence: $0, creditor: 2) }
        try #require(try cluster.submit(payments[0]).code == 0)
        #expect(try cluster.backupAge() == nil)
        let backup = try cluster.start("backup", target)
        try eventually("the backup in the map") { try cluster.metrics(of: 3)["suanpan_map_number"] == 2 }
        try eventually("its age") { try cluster.run("cluster", "status").out.contains(/backup +[0-9]+ s old/) }
        let forced = try cluster.run("admin", "recover", "--copied-back", "--backup", target, "--accept-loss")
        #expect(forced.failure == .recoveryRefused && forced.error.contains("admin restore"), "\(forced)")
        try cluster.kill(.node(3))
        try cluster.awaitLeaders()
        for payment in payments[1...] { try #require(try cluster.submit(payment).code == 0) }
        try #require(try cluster.submit(Payment(sequence: 4, creditor: 999_999)).code == 1)
        try cluster.awaitPayments(3, inBackup: target)
        backup.end()
        try cluster.mustRun(["fault", "kill", "1,2"])
        let disks = (1...2).map { "\(cluster.root)/old-\($0)" }
        for (node, disk) in zip(1...2, disks) {
            try FileManager.default.moveItem(atPath: "\(cluster.path)/node-\(node)/data", toPath: disk)
        }
        try cluster.restart(.node(3))
        let asked = try cluster.run("admin", "recover", "--accept-loss")
        #expect(asked.failure == .recoveryRefused && asked.error.contains(target), "\(asked)")

        try cluster.mustRun(["admin", "recover", "--accept-loss", "--without-backup"])
        try cluster.mustRun(["admin", "reopen", "--force"])
        try #require(try cluster.submit(payments[1]).code == 0)
        _ = try cluster.start("backup", target)
        try cluster.awaitPayments(2, inBackup: target)
        for (number, sources) in [disks, [target], [disks[0], target, "--backup", target]].enumerated() {
            let folder = "\(cluster.root)/lost-\(number)"
            try cluster.mustRun(["admin", "lost-payments", "--out", folder] + sources)
            let names = try FileManager.default.contentsOfDirectory(atPath: folder).sorted()
            #expect(names == [1, 17, 2].map { "participant-\($0).csv" })
            for name in names {
                let rows = try String(contentsOfFile: "\(folder)/\(name)", encoding: .utf8).split(separator: "\n")
                    .dropFirst().map { $0.components(separatedBy: ",") }
                let expected = [["\(payments[1].id)", "52.00", "accepted"], ["\(payments[2].id)", "52.00", ""]]
                #expect(rows.map { [$0[0], $0[6], $0[9]] } == expected, "\(sources)")
            }
        }
        #expect(try cluster.run("admin", "lost-payments", cluster.root, "--out", "\(cluster.root)/none").code == 2)
    }

    @Test func aDeletedBackupIsFetchedAgainAndRestoredFromReadOnlyStorage() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, ownNetwork: true)
        defer { cluster.end() }
        let (target, payment) = ("\(cluster.root)/saved", Payment(sequence: 1, creditor: 2))
        try #require(try cluster.submit(payment).code == 0)
        let backup = try cluster.start("backup", target)
        func awaitCurrent() throws {
            try backup.awaitWhileRunning("a current backup") { backup.error.hasSuffix("is current\n") }
        }
        try awaitCurrent()
        try cluster.kill(.node(1))
        try FileManager.default.moveItem(atPath: target, toPath: "\(cluster.root)/gone")
        try backup.awaitWhileRunning("a complaint") { backup.error.contains("cannot list the directory") }
        try FileManager.default.createDirectory(atPath: target, withIntermediateDirectories: false)
        try backup.awaitWhileRunning("a complaint") { backup.error.contains("is incomplete") }
        #expect(!backup.error.hasSuffix("is current\n"))
        try cluster.restart(.node(1))
        try awaitCurrent()
        backup.end()

        try cluster.down()
        try FileManager.default.removeItem(atPath: "\(cluster.path)/node-1/data")
        let readOnly = #"mount --bind "$0" "$0" && mount -o remount,bind,ro "$0" && exec "$@""#
        let command = [try LocalCluster.binary(), "admin", "restore", target, "--accept-loss", "--dir", cluster.path]
        let restored = try cluster.launch(["unshare", "--mount", "sh", "-c", readOnly, target] + command).wait()
        try #require(restored.code == 0, "\(restored)")
        try cluster.upAgain()
        #expect(try cluster.submit(payment).json["status"] as? String == "duplicate")
    }
}
