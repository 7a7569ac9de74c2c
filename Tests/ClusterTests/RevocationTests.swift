import Foundation
import Testing

/// Gateways and nodes that are set up from files which are older than a revocation.
extension RealProcesses {
    @Test(arguments: [false, true])
    func aGatewayWithOlderFilesRefusesARevokedKey(hasNewAuthority: Bool) throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        if hasNewAuthority {
            try cluster.mustRun(["admin", "certificates", "revoke", "participant-2"])
            try cluster.mustRun(["admin", "certificates", "new-authority"])
        }
        var (thief, honest) = (try cluster.gateway(as: 3001), try cluster.gateway(as: 3002))
        let machine = "\(cluster.root)/machine"
        let copy = """
            cd "$0" && mkdir "$1" && cp --parents topology.yaml gateway.yaml certificates/ca.pem \
            certificates/revoked.pem certificates/account.key certificates/gateway-* "$1"
            """
        #expect(try cluster.launch(["sh", "-c", copy, cluster.directory, machine]).wait().code == 0)
        func startGateway() throws -> Child {
            let gateway = try cluster.launch([LocalCluster.binary(), "gateway", "--dir", machine, "--port", "0"])
            thief.address = try gateway.gatewayAddress()
            honest.address = thief.address
            return gateway
        }
        try cluster.mustRun(["admin", "certificates", "revoke", "participant-3001"])
        try cluster.down()

        // It cannot know yet what is revoked.
        let first = try startGateway()
        let early = try thief.transfer("early", 900_000, to: 3002)
        #expect(early.status == 503 && early.body.contains("which certificates are revoked"), "\(early)")
        try cluster.upAgain()
        try eventually("the gateway serves") { try honest.get("/v1/caller").status == 200 }
        #expect(try thief.transfer("late", 900_000, to: 3002).status == 0)
        first.signal(SIGTERM)
        #expect(try first.wait().code == 0)
        #expect(try cluster.position(of: 3001) == (0, 0))

        try cluster.down()
        let fetched = URL(filePath: "\(machine)/gateway/fetched-revoked-gateway-1.pem")
        let lists = try Data(contentsOf: fetched)
        try lists.dropLast(20).write(to: fetched)
        try cluster.launch([LocalCluster.binary(), "gateway", "--dir", machine, "--port", "0"]).wait()
            .expect(78, "fetched-revoked-gateway-1.pem")
        try lists.write(to: fetched)
        _ = try startGateway()
        #expect(try honest.get("/v1/events").status == 200 && thief.get("/v1/events").status == 0)
        try cluster.upAgain()
        try cluster.mustRun(["admin", "certificates", "revoke", "participant-3002"])
        try eventually("the next revocation") { try honest.get("/v1/events").status == 0 }
    }

    @Test func anEmptyNodeWithOlderFilesRefusesARevokedKey() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 1)
        defer { cluster.end() }
        try cluster.put("certificates/older", cluster.text("certificates/revoked.pem"))
        try cluster.mustRun(["admin", "certificates", "revoke", "participant-2"])
        try cluster.put("node-3/node.yaml", cluster.text("node-3/node.yaml").replacing("revoked.pem", with: "older"))
        func isRefused() throws -> Bool {
            let files = "\(cluster.path)/certificates"
            let address = try #require(cluster.text("node-3/node.yaml").firstMatch(of: /listen: "(.*)"/)).1
            let reply = try cluster.launch([
                "curl", "--silent", "--show-error", "--insecure", "--noproxy", "*", "--max-time", "10", "--cert",
                "\(files)/participant-2.pem", "--key", "\(files)/participant-2.key", "https://\(address)",
            ]).wait()
            return reply.error.contains("revoked")
        }
        try cluster.mustRun(["cluster", "restart", "3", "--wipe"])
        try eventually("node 3 has joined") { try cluster.run("cluster", "status").code == 0 }
        #expect(try isRefused())

        // It remembers the list without its peers.
        try cluster.mustRun(["fault", "pause", "1,2"])
        let before = cluster.log(of: 3).ranges(of: "node started").count
        try cluster.mustRun(["fault", "kill", "3", "--for", "100ms"])
        try eventually("node 3 runs again") { cluster.log(of: 3).ranges(of: "node started").count > before }
        try eventually("the refusal") { try isRefused() }
    }
}
