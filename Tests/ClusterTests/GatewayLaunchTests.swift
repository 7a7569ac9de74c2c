import Foundation
import Testing

/// How gateways start, get participants, and end.
extension RealProcesses {
    private static let small = ["--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "30"]

    @Test func aNewClusterHasAGatewayThatPays() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let up = try cluster.mustRun(["cluster", "up", "--detach"] + Self.small)
        let line = try #require(up.out.firstMatch(of: /(?s)curl -K .*?}'/), "\(up)").output
        let paid = try cluster.launch(["sh", "-c", String(line)]).wait()
        #expect(paid.json["status"] as? String == "accepted", "\(paid)")
        #expect(try cluster.position(of: 3001) == (5_200, 0))

        // The commands know the payment by the same id.
        let id = try #require(paid.json["id"] as? String)
        #expect(try cluster.mustRun(["payment", id]).out.hasPrefix("\(id)  accepted"))
        try cluster.mustRun(["payment", "refund", id, "--amount", "2.00"])
        let bank = try cluster.gateway(as: 3001)
        try cluster.run("payment", "void", bank.id("late")).expect(1, "voided")
        #expect(try bank.pay("late").json["status"] as? String == "rejected")
        // Another payment has the sequence of this reference.
        let taken = try #require(try cluster.run("payment", bank.id("twin"), "--json").json["ledgerId"] as? String)
        try cluster.mustRun(["pay", "--id", taken, "--creditor", "3002", "--amount", "1.00"])
        for command in [[bank.id("twin")], ["void", bank.id("twin")], ["refund", bank.id("twin")]] {
            let outcome = try cluster.run(["payment"] + command)
            #expect(outcome.code != 0 && outcome.error.contains("belongs to another reference"), "\(outcome)")
        }

        let first = try #require(try cluster.status().gateways?.first)
        kill(try #require(first.pid), SIGKILL)
        try eventually("a new gateway") { try ![nil, first.pid].contains(cluster.status().gateways?.first?.pid) }
        #expect(try cluster.gateway(as: 3001).address == first.address)
        #expect(try bank.get("/v1/payments/\(id)").json["status"] as? String == "accepted")
        #expect(try cluster.mustRun(["cluster", "logs"]).out.contains(/\ng1 .*gateway_listening/))
        #expect(cluster.text("prometheus-targets.json").contains(first.admin.trimmingPrefix("http://")))

        try cluster.down()
        #expect(cluster.processes.isEmpty && cluster.text("logs/gateway-1.log").contains("gateway_stopping"))
        try cluster.mustRun(["cluster", "purge"])
        #expect(!FileManager.default.fileExists(atPath: cluster.path))
    }

    @Test func participantsJoinAGatewayThatRuns() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, banksAuthorise: true, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        #expect(try cluster.run("gateway", "add", "99").failure == .unknownParticipant)
        try cluster.run("gateway", "add", "Hill", "--sponsor", "17").expect(64, "--net-debit-cap")
        let rural = ["gateway", "add", "Hill Rural Bank", "--sponsor", "17", "--net-debit-cap", "500.00", "--json"]
        for _ in 0..<2 { #expect(try cluster.mustRun(rural).json["participant"] as? Int == 17 + 1 << 20) }
        #expect(try cluster.gateway(as: 17 + 1 << 20).pay("1").json["status"] as? String == "accepted")

        // These banks would approve at once.
        _ = try cluster.startBanks("--latency", "0", "--decline", "0")
        let bank = try cluster.addToGateway(18)
        #expect(try bank.pay("1").json["status"] as? String == "accepted")
        let debit = try cluster.run(
            ["pay", "--authorise", "--timeout", "20s"] + Payment(debtor: 18, sequence: 1, amount: 50_000).arguments)
        #expect(debit.code == 1 && debit.out.contains("debtorTimeout"), "\(debit)")
        let load = try cluster.run("load", "--rate", "500", "--for", "1s", "--mix", "transfers")
        #expect([0, 3].contains(load.code), "\(load)")
        #expect(try cluster.position(of: 18) == (100, 0))

        let good = cluster.text("gateway.yaml")
        try cluster.put("gateway.yaml", good + "standin: true\n")
        try eventually("the warning") { cluster.text("logs/gateway-1.log").contains("unknown key 'standin'") }
        #expect(try bank.pay("2").status == 200)
        try cluster.put("gateway.yaml", good.replacing("  - {id: 18, standIn: false}\n", with: ""))
        try eventually("the end of participant 18") { try bank.pay("2").status == 403 }

        try cluster.mustRun(["admin", "certificates", "new-authority"])
        let other = try cluster.gateway(as: 3001)
        try eventually("the new authority") { try other.pay("3").json["status"] as? String == "accepted" }
        try cluster.mustRun(["admin", "certificates", "revoke", "participant-3001"])
        try eventually("the revocation") { try other.get("/v1/caller").status == 0 }
    }

    @Test func aGatewayByHand() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        var bank = try cluster.gateway(as: 3001)
        #expect(try bank.pay("1").status == 200)
        let port = String(try #require(bank.address.split(separator: ":").last))
        #expect(try cluster.run("gateway").failure == .alreadyRunning)
        try cluster.run("gateway", "--number", "2", "--port", port).expect(78, "give another --port")
        let secret = try cluster.run("gateway", "--store", "mysql://u:secret@h/d")
        #expect(secret.code == 64 && !secret.error.contains("secret"), "\(secret)")

        let second = try cluster.start("gateway", "--number", "2", "--port", "0")
        bank.address = try second.gatewayAddress()
        let read = try bank.get("/v1/payments/\(bank.id("1"))")
        #expect(read.json["text"] as? String == "rent", "the gateways share their messages: \(read)")
        try cluster.down()
        #expect(try cluster.run("cluster", "purge").failure == .alreadyRunning)

        // Another machine has only these files. Its gateway starts before the nodes.
        let machine = "\(cluster.root)/machine"
        let copy = """
            cd "$0" && mkdir "$1" && cp --parents topology.yaml gateway.yaml certificates/ca.pem \
            certificates/revoked.pem certificates/account.key certificates/gateway-* "$1"
            """
        #expect(try cluster.launch(["sh", "-c", copy, cluster.directory, machine]).wait().code == 0)
        // It waits for its first participant.
        let file = try String(contentsOfFile: "\(machine)/gateway.yaml", encoding: .utf8)
        try "version: 1\nparticipants: []\n".write(toFile: "\(machine)/gateway.yaml", atomically: true, encoding: .utf8)
        let third = try cluster.launch([LocalCluster.binary(), "gateway", "--dir", machine, "--port", "0"])
        try third.awaitWhileRunning("the gateway") { third.error.contains("has no participant") }
        try file.write(toFile: "\(machine)/gateway.yaml", atomically: true, encoding: .utf8)
        bank.address = try third.gatewayAddress()
        try cluster.upAgain()
        try eventually("the gateway knows what is revoked") { try bank.get("/v1/caller").status == 200 }
        #expect(try bank.pay("2").json["status"] as? String == "accepted")
        for (gateway, signal) in [(second, SIGINT), (third, SIGTERM)] {
            gateway.signal(signal)
            #expect(try gateway.wait().code == 0)
        }
    }
}

extension GatewayCaller {
    fileprivate func pay(_ reference: String) throws -> Reply {
        let body = #"{"amount": "100", "currency": "CNY", "creditor": {"participant": 3002}, "text": "rent"}"#
        return try put("/v1/payments/\(id(reference))", body)
    }
}

extension Child {
    func gatewayAddress() throws -> String {
        try awaitWhileRunning("the gateway") { error.contains("gateway_listening") }
        return "https://127.0.0.1:\(try #require(error.firstMatch(of: /\sport=(\d+)/)).1)"
    }
}

extension Outcome {
    func expect(_ code: Int32, _ text: String, at place: SourceLocation = #_sourceLocation) {
        #expect(self.code == code && (out + error).contains(text), "\(self)", sourceLocation: place)
    }
}
