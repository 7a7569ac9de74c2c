import Foundation
import Testing

extension RealProcesses {
    @Test func payerAndPayeeAreNotified() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        func pay(_ sequence: UInt64) throws -> String {
            let payment = Payment(sequence: sequence, creditor: 2)
            try eventually("payment \(sequence) is accepted") { try cluster.submit(payment).code == 0 }
            return "\"id\": \"\(payment.id)\""
        }
        func receives(_ child: Child, _ payment: String) throws {
            try eventually("the subscriber is notified of \(payment)") {
                guard child.isRunning else { throw Failure("\(try child.wait())") }
                return child.out.contains(payment)
            }
        }
        let first = try pay(1)
        let payer = try cluster.start("payment", "subscribe", "17", "--from", "start", "--json")
        let payee = try cluster.start("payment", "subscribe", "2", "--from", "start", "--json")
        let stranger = try cluster.start("payment", "subscribe", "18", "--from", "start", "--json")
        let regulator = try cluster.start("payment", "subscribe", "all", "--from", "start", "--json")
        for subscriber in [payer, payee, regulator] { try receives(subscriber, first) }

        // Every node that notifies them dies once.
        for node in 1...3 {
            try cluster.kill(.node(node))
            let next = try pay(UInt64(1 + node))
            for subscriber in [payer, payee, regulator] { try receives(subscriber, next) }
            try cluster.restart(.node(node))
        }
        payer.signal(SIGINT)
        let ended = try payer.wait()
        #expect(ended.code == 130, "\(ended)")
        #expect(ended.out.split(separator: "\n").count == 4, "each payment once: \(ended)")
        let cursor = try #require(ended.error.firstMatch(of: /suanpan payment subscribe 17 --from (\S+)/), "\(ended)").1

        for wrong in ["\(cursor.prefix { $0 != "." })", "\(cursor).0"] {
            let refused = try cluster.run("payment", "subscribe", "17", "--from", wrong)
            #expect(refused.code == 64 && refused.error.contains("a number for each shard (2)"), "\(refused)")
        }

        // The next run begins behind what this one has received.
        let last = try pay(9)
        let again = try cluster.start("payment", "subscribe", "17", "--from", String(cursor))
        try receives(again, "\(Payment(sequence: 9).id)  CNY 52.00 to 2  accepted")
        #expect(again.out.split(separator: "\n").count == 1, "\(again.out)")
        stranger.signal(SIGINT)
        #expect(try stranger.wait().out.isEmpty)

        // The audit compares the regulator's notifications with the log.
        try receives(regulator, last)
        let file = "\(cluster.root)/notifications.json"
        func audit(_ lines: String) throws -> Outcome {
            try Data(lines.utf8).write(to: URL(fileURLWithPath: file))
            return try cluster.run("audit", "--notifications", file, "--json")
        }
        let notifications = regulator.out
        let whole = try audit(notifications)
        #expect(whole.code == 0 && whole.json["notifications"] as? Int == 5, "\(whole)")
        let end = try #require(notifications.dropLast().lastIndex(of: "\n"))
        let part = try audit(String(notifications[...end]))
        #expect(part.code == 1 && part.json["missingNotifications"] as? Int == 1, "\(part)")
    }
}
