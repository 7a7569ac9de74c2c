import Foundation
import Testing

extension RealProcesses {
    @Test func allDisksAreLostAndRestored() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, ownNetwork: true, gateways: 1)
        defer { cluster.end() }
        let (target, payment) = ("\(cluster.root)/saved", Payment(sequence: 1, creditor: 3002))
        let paid = try cluster.submit(payment)
        try #require(paid.code == 0, "\(paid)")
        try cluster.mustRun(["payment", "refund", "\(payment.id)", "--amount", "20.00"])
        let load = try Load(cluster, rate: 200, seconds: 120)
        let backup = try cluster.start("backup", target)
        try backup.awaitWhileRunning("a current backup") { backup.error.contains("is current") }
        try load.awaitMore(seconds: 2)
        let living = try cluster.run("admin", "restore", target, "--accept-loss")
        #expect(living.code == 1 && living.failure == .recoveryRefused, "\(living)")

        try cluster.mustRun(["fault", "kill", "1,2,3"])
        load.interrupt()
        backup.end()
        try cluster.down()
        for node in 1...3 { try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data") }
        let first = try #require(FileManager.default.contentsOfDirectory(atPath: target).filter { $0 > "log" }.min())
        let file = URL(filePath: "\(target)/\(first)")
        let bytes = try Data(contentsOf: file)
        try (bytes.dropLast() + [~bytes.last!]).write(to: file)
        let damaged = try cluster.run("admin", "restore", target)
        #expect(damaged.code != 0 && damaged.error.contains(first), "\(damaged)")
        #expect(try cluster.run("audit", "--backup", target).code == 1)
        try bytes.write(to: file)
        let preview = try cluster.run("admin", "restore", target)
        #expect(preview.code == 1 && preview.out.contains("the backup"), "\(preview)")
        // The new machines have other addresses than the backup knows.
        try cluster.mustRun(["admin", "restore", target, "--accept-loss", "--ports", "7000"])
        try cluster.upAgain()
        #expect(try cluster.run("cluster", "status").out.contains(" 7011 "))

        let again = try cluster.submit(payment)
        #expect(again.json["status"] as? String == "duplicate", "\(again)")
        #expect(again.json["index"] as? Int == paid.json["index"] as? Int, "\(again)")
        #expect(
            try cluster.run("payment", "refund", "\(payment.id)", "--amount", "32.01").out.contains("refundExceeded"))
        try cluster.mustRun(["payment", "refund", "\(payment.id)", "--amount", "32.00"])
        let next = try cluster.start("backup", target)
        try next.awaitWhileRunning("a current backup") { next.error.contains("is current") }
        let verified = try Outcome(of: [LocalCluster.binary(), "backup", "verify", target])
        #expect(verified.code == 0 && verified.out.contains("epoch 1"), "\(verified)")
    }

    @Test func aSurvivorGetsWhatTheBackupHasMore() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let (target, payment) = ("\(cluster.root)/saved", Payment(sequence: 1, creditor: 2))
        let processes = try (1...2).map { _ in try cluster.start("backup", target) }
        for one in processes { try one.awaitWhileRunning("a current backup") { one.error.contains("is current") } }
        try cluster.kill(.node(3))
        try cluster.awaitLeaders()
        let paid = try cluster.submit(payment)
        try #require(paid.code == 0, "\(paid)")
        try eventually("the payment in the backup") {
            let audit = try cluster.run("audit", "--backup", target, "--json")
            return audit.code == 0 && audit.json["payments"] as? Int == 1
        }
        try cluster.mustRun(["fault", "kill", "1,2"])
        for node in 1...2 { try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data") }
        try cluster.restart(.node(3))
        let recovered = try cluster.mustRun(["admin", "recover", "--backup", target, "--accept-loss"])
        #expect(recovered.out.contains("the backup"), "\(recovered)")
        try cluster.mustRun(["admin", "reopen", "--force"])
        let again = try cluster.submit(payment)
        #expect(again.json["status"] as? String == "duplicate", "\(again)")
        #expect(again.json["index"] as? Int == paid.json["index"] as? Int, "\(again)")
    }
}
