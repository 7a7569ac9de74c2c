import Foundation
import Testing

/// What is left of payments after their shard has lost most of its disks.
extension RealProcesses {
    /// The replica that is left was paused for some seconds. So it lacks payments that other shards have credited.
    ///
    /// - Parameter losesLeader: whether another shard loses its leader while the restart of its credits waits.
    @Test(arguments: [false, true])
    func creditsBeginAgainAfterALoss(losesLeader: Bool) throws {
        let cluster = try LocalCluster.up(nodes: 6, shards: 4)
        defer { cluster.end() }
        let load = try Load(cluster, rate: 500, seconds: 120)
        try load.awaitSecond(1)
        let shard = try #require(try cluster.status().shards.first)
        let kept = try #require(shard.replicas.first { $0 != shard.leader })
        let lost = shard.replicas.filter { $0 != kept }
        try cluster.pause(.node(kept))
        try load.awaitSecond(4)
        try cluster.mustRun(["cluster", "kill", lost.map { "\($0)" }.joined(separator: ",")])
        for node in lost { try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data") }
        try cluster.resume(.node(kept))

        let recover = try cluster.start("cluster", "recover", "--accept-loss")
        if losesLeader {
            var leader: Int?
            try recover.awaitWhileRunning("the request to restart the credits of shard 2") {
                leader = (1...6).first { cluster.log(of: $0).contains("restartCredits(source: 2, destination: 3") }
                return leader != nil
            }
            try cluster.kill(.node(try #require(leader)))
        }
        let recovered = try recover.wait()
        #expect(recovered.code == 0, "\(recovered)")
        load.interrupt()
        let loaded = try load.finish()
        #expect(loaded.code == 130, "\(loaded)")
        #expect((1...6).contains { cluster.log(of: $0).contains("event=credits_corrected") })
        let again = try cluster.run("cluster", "recover", "--credits")
        #expect(again.code == 0 && again.out.contains("no credits have stopped"), "\(again)")

        // The lost payments belong to a window that no shard had closed. So its sum is 0.
        try cluster.mustRun(["window", "cut-off"])
        var windows = ""
        try? eventually("all shards close the window") {
            windows = try cluster.mustRun(["window"]).out
            return windows.contains("\n     1  closed\n")
        }
        try #require(windows.contains("\n     1  closed\n"))
        let settled = try cluster.mustRun(["settle"])
        #expect(settled.out.contains("window 1 is settled"), "\(settled)")
    }
}
