import Foundation
import Testing

/// The card link and the simulated issuer of a new cluster. Tests/Judges/card-test.sh tests the link under faults.
extension RealProcesses {
    @Test func aForeignCardPays() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, banksAuthorise: true, gateways: 1, "--card-link")
        defer { cluster.end() }
        func pay(_ amount: String, card: String = "tok_visitor") throws -> Outcome {
            try cluster.run("pay", "--debtor", "3006", "--card", card, "--creditor", "2", "--amount", amount)
        }
        try pay("52.00").expect(0, "accepted")
        try pay("10000.01").expect(1, "AM04")
        try pay("35000.01").expect(1, "AM14")
        let number = "4111 1111 1111 1111"
        let refused = try pay("1.00", card: number)
        #expect(refused.code == 64 && !refused.error.contains("4111"), "\(refused)")

        let acquirer = try cluster.gateway(as: 3002)
        let id = acquirer.id("sale").replacing(/^3002/, with: "3006")
        func sell(_ card: String) throws -> GatewayCaller.Reply {
            let body = #"{"amount": "900", "currency": "CNY", "merchant": "5005", "debtor": {"account": "\#(card)"}}"#
            return try acquirer.put("/v1/payments/\(id)", body)
        }
        #expect(try sell(number).body.contains("never a card number"))
        #expect(try sell("tok_visitor").json["status"] as? String == "accepted")

        #expect(try cluster.run("gateway", "card-link").failure == .alreadyRunning)
        try cluster.run("gateway", "card-link", "close", id.replacing("sale", with: "1")).expect(1, "not unresolved")
        // The supervisor starts both again, and the refund waits for them.
        let victims = cluster.processes.filter { pid in
            let words = (try? String(contentsOfFile: "/proc/\(pid)/cmdline", encoding: .utf8))?.split(separator: "\0")
            return words?.contains("card-link") == true || words?.contains("issuer") == true
        }
        #expect(victims.count == 2)
        for pid in victims { kill(pid, SIGKILL) }
        try cluster.mustRun(["payment", "refund", id, "--amount", "4.00"])
        try eventually("a second start") {
            cluster.text("logs/card-link.log").matches(of: /card_link_started/).count == 2
        }
        try eventually("a payment") { try pay("1.00").code == 0 }
        try eventually("the end of all rows") {
            try cluster.mustRun(["gateway", "card-link", "list"]).out.hasPrefix("all")
        }

        let admin = try #require(cluster.text("prometheus-targets.json").firstMatch(of: /127\.0\.0\.2:[0-9]+/)).output
        let metrics = try cluster.launch(["curl", "-sS", "--noproxy", "*", "http://\(admin)/metrics"]).wait().out
        #expect(metrics.contains("suanpan_card_signed_on 1") && metrics.contains("{state=\"unresolved\"} 0"))

        // No other certificate of the authority passes for the issuer's.
        let files = "\(cluster.directory)/certificates"
        for ending in ["key", "pem"] {
            try cluster.put(
                "certificates/card-issuer-3006.\(ending)",
                String(contentsOfFile: "\(files)/gateway-server.\(ending)", encoding: .utf8))
        }
        try cluster.mustRun(["admin", "certificates", "renew", "participant-3006"])
        try eventually("the refusal") { cluster.text("logs/card-link.log").contains("hostname mismatch") }
        try pay("1.00").expect(1, "MS03")
        try cluster.mustRun(["admin", "certificates", "renew", "card-issuer-3006"])
        try eventually("a payment") { try pay("1.00").code == 0 }
    }
}
