import Foundation
import Testing

/// Damage costs only the shard that it hits, and only what no other copy has.
extension RealProcesses {
    @Test(arguments: [false, true])
    func aFlippedBitOnTheOnlySurvivorStopsNoRecovery(hasBackup: Bool) throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let (hit, other) = try cluster.paymentsOfTwoShards()
        try cluster.pay([hit[0], hit[1], other[0], other[1]])
        if hasBackup { try cluster.catchUpBackup() }
        try cluster.pay([hit[2], other[2]])
        try cluster.awaitCaughtUp()
        try cluster.mustRun(["fault", "kill", "1,2,3"])
        try cluster.removeDisks(of: [1, 2])
        try cluster.flipBit(in: hit[1], below: "\(cluster.path)/node-3/data")
        try cluster.restart(.node(3))

        let backup = hasBackup ? ["--backup", cluster.savedPath] : []
        let done = try cluster.mustRun(["admin", "recover", "--accept-loss"] + backup)
        #expect(done.out.contains(hasBackup ? "node 3 and the backup" : "Damage ends the log"), "\(done)")
        try cluster.mustRun(["cluster", "restart", "1,2"])
        try cluster.awaitCaughtUp()
        #expect(try cluster.areKnown(other + hit) == [true, true, true, true, hasBackup, hasBackup])
        try cluster.settleDifference()
        try cluster.expectValidAudit()
    }

    @Test func aFlippedBitInTheBackupCostsTheOtherShardNothing() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let (hit, other) = try cluster.paymentsOfTwoShards()
        for pair in zip(hit, other) {
            try cluster.pay([pair.0, pair.1])
            try cluster.catchUpBackup()
        }
        try cluster.down()
        try cluster.removeDisks(of: [1, 2, 3])
        try cluster.flipBit(in: hit[1], below: cluster.savedPath)

        let done = try cluster.mustRun(["admin", "restore", cluster.savedPath, "--accept-loss"])
        #expect(done.out.contains("Damage ends the log"), "\(done)")
        try cluster.upAgain()
        #expect(try cluster.areKnown(other + hit) == [true, true, true, true, false, false])
        try cluster.expectValidAudit()
    }

    @Test func aShardWithoutAnyDiskStaysDownUntilABackupIsFound() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        let (hit, other) = try cluster.paymentsOfTwoShards()
        let shard = try #require(cluster.submit(hit[0]).json["shard"] as? Int)
        try cluster.catchUpBackup()
        let node = try cluster.awaitLeader(of: shard)
        try cluster.kill(.node(node))
        try cluster.removeDisks(of: [node])

        let done = try cluster.mustRun(["admin", "recover", "--accept-loss", "--without-backup"])
        #expect(done.out.contains("Nothing is left of shard \(shard)"), "\(done)")
        try cluster.restart(.node(node))
        try cluster.down()
        #expect(try cluster.run("cluster", "up", "--detach").code == 5)
        try cluster.pay(other)
        let status = try cluster.run("cluster", "status")
        #expect(status.code == 5 && status.out.contains("no window can settle"), "\(status)")

        try cluster.mustRun(["admin", "recover", "--accept-loss", "--backup", cluster.savedPath])
        #expect(try cluster.areKnown([hit[0], hit[1]]) == [true, false])
        try cluster.settleDifference()
        try cluster.expectValidAudit()
    }
}

extension LocalCluster {
    fileprivate var savedPath: String { "\(root)/saved" }

    /// Three payments of each of two shards.
    fileprivate func paymentsOfTwoShards() throws -> ([Payment], [Payment]) {
        func home(_ debtor: UInt32) throws -> Int? {
            try mustRun(["participants", "position", "\(debtor)", "--json"]).json["shard"] as? Int
        }
        let first = try home(17)
        let other = try #require(try (18...30).first { try home($0) != first })
        return ((1...3).map { Payment(sequence: $0) }, (1...3).map { Payment(debtor: other, sequence: $0) })
    }

    fileprivate func catchUpBackup() throws {
        try awaitCaughtUp()
        let backup = try start("backup", savedPath)
        defer { backup.end() }
        try backup.awaitWhileRunning("a current backup") { backup.error.contains("is current") }
    }

    fileprivate func removeDisks(of nodes: [Int]) throws {
        for node in nodes { try FileManager.default.removeItem(atPath: "\(path)/node-\(node)/data") }
    }

    /// Flips a bit of the payment's record, in the log file of this directory that has it.
    fileprivate func flipBit(in payment: Payment, below directory: String) throws {
        for name in try FileManager.default.contentsOfDirectory(atPath: directory) where name.contains("log") {
            let file = try #require(FileHandle(forUpdatingAtPath: "\(directory)/\(name)"))
            defer { try? file.close() }
            guard let found = try file.read(upToCount: 4 << 20)?.range(of: Data(payment.idBytes)) else { continue }
            try file.seek(toOffset: UInt64(found.lowerBound))
            return try file.write(contentsOf: [payment.idBytes[0] ^ 1])
        }
        throw Failure("no file in \(directory) has \(payment.id)")
    }

    /// Sends the payments again. All must be accepted, now or earlier.
    fileprivate func areKnown(_ payments: [Payment]) throws -> [Bool] {
        try payments.map { try mustRun(["pay", "--json"] + $0.arguments).json["status"] as? String == "duplicate" }
    }
}
