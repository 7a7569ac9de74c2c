import Foundation
import Testing

extension RealProcesses {
    @Test(arguments: [0, 1])
    func faultsOfMissingProcessesAdviseNoRestart(gateways: Int) throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: gateways)
        defer { cluster.end() }
        let reasons = [
            ["kill", "gateway:99"]: "has \(gateways) gateway", ["pause", "gateway:2"]: "has \(gateways) gateway",
            ["kill", "banks"]: "no simulated banks", ["kill", "bank:17"]: "no simulated banks",
        ]
        for (words, reason) in reasons {
            let refused = try cluster.run("fault", words[0], words[1])
            let message = refused.error.split(whereSeparator: \.isWhitespace).joined(separator: " ")
            #expect(refused.failure == .noSuchTarget, "\(refused)")
            #expect(message.contains(reason) && !message.contains("restart"), "\(refused)")
        }
    }

    @Test func gatewaysLoseDelayAndRepeatByCount() throws {
        let cluster = try LocalCluster.up(gateways: 2)
        defer { cluster.end() }
        try cluster.mustRun(["cluster", "restart", "all", "--allow-faults"])
        let payers = try [1, 2].map { try cluster.gateway(as: 3001, number: $0) }
        let path = "/v1/payments/\(payers[0].id("lost"))"
        let body = #"{"amount": "5200", "currency": "CNY", "creditor": {"participant": 3002}}"#

        // The count holds for both gateways together, and the payment is made.
        try cluster.mustRun(["fault", "lose-response", "--count", "2"])
        #expect(try payers[0].put(path, body).status == 0)
        #expect(try payers[0].get(path).json["status"] as? String == "accepted")
        #expect(try payers[1].put(path, body).status == 0)
        #expect(try payers[1].put(path, body).status == 200)

        // The oldest fault comes first, and a request for the day uses up none.
        for words in [["lose-response"], ["refuse-request", "--status", "429"], ["refuse-request"]] {
            try cluster.mustRun(["fault"] + words)
        }
        #expect(try payers[0].get("/v1/caller").status == 200)
        #expect(try (1...4).map { _ in try payers[0].put(path, body).status } == [0, 429, 503, 200])

        try cluster.mustRun(["fault", "delay-response", "--delay", "1s"])
        let start = ContinuousClock.now
        #expect(try payers[0].put(path, body).status == 200 && start.duration(to: .now) >= .seconds(1))

        try cluster.mustRun(["fault", "repeat-events"])
        let payee = try cluster.gateway(as: 3002)
        for count in [2, 1] { #expect(try (payee.get("/v1/events?wait=30").json["events"] as? [Any])?.count == count) }
        try cluster.mustRun(["fault", "pause", "gateway:1", "--for", "100ms"])
        try eventually("the faults end") { try cluster.mustRun(["fault", "list"]).out.contains("no injected") }

        let arguments = ["chaos", "run", "integration", "--dir", cluster.directory, "--out", "\(cluster.root)/run"]
        let idle = try cluster.launch([LocalCluster.binary()] + arguments + ["--json", "--", "echo"]).wait(seconds: 120)
        #expect(idle.code == 1 && idle.json["safety"] as? String == "valid", "\(idle)")
        #expect((idle.json["mistakes"] as? [String: [String]])?["nothingSent"]?.count == 1, "\(idle)")
    }
}
