import Foundation
import Testing

extension RealProcesses {
    /// Institution 3 debits bank 20 through a gateway, and pays bank 21.
    @Test func aBlockStopsPaymentsAlsoAfterTheDirectoryIsRecovered() throws {
        let cluster = try LocalCluster.up(nodes: 6, shards: 4, gateways: 1)
        defer { cluster.end() }
        let sender = try cluster.addToGateway(3)
        var number = 0
        func pay(from payer: String = "0012345678", to payee: String = "555") throws -> [String] {
            number += 1
            let reply = try sender.put(
                "/v1/payments/20-3-\(Payment(sequence: 1).id.day.compactText)-\(number)?wait=20",
                """
                {"amount": "100", "currency": "CNY", "authorisedBy": "nobody", "debtor": {"account": "\(payer)"},
                 "creditor": {"participant": 21, "account": "\(payee)"}}
                """)
            return ["outcome", "isoReason", "guidance"].compactMap { reply.json[$0] as? String }
        }
        @discardableResult
        func block(_ arguments: String...) throws -> String {
            try cluster.mustRun(["oversight", "block"] + arguments).out
        }
        let stopped = ["blockedByAuthority", "RR04", "none"]

        #expect(try block("add", "20", "--account", "0012-345678").contains("applied by every shard"))
        #expect(try pay() == stopped && pay(from: "12345678") == stopped && pay(from: "7") == ["accepted"])
        let lifted = try cluster.mustRun(["oversight", "block", "remove", "20", "--account", "12345678"])
        #expect(lifted.error.contains("0012345678 stays blocked"), "\(lifted)")
        #expect(try pay() == stopped && pay(from: "12345678") == ["accepted"])
        let token = try #require(try block("list").split(separator: "\n").last?.split(separator: " ")[1])
        let file = "\(cluster.root)/blocks.csv"
        try block("list", "--csv").write(toFile: file, atomically: true, encoding: .utf8)
        try block("remove", "20", "--token", String(token))
        #expect(try pay() == ["accepted"])
        let twice = try cluster.run("oversight", "block", "remove", "20", "--token", "-5")
        #expect(twice.code != 0 && twice.failure == .notFound, "\(twice)")
        try cluster.expectValidAudit()

        // The replica of the directory that is left has missed two changes, which some shards still have.
        let replicas = try cluster.status().directory.replicas
        try cluster.mustRun(["fault", "kill", "\(replicas[0])"])
        try block("import", file)
        try block("add", "21", "--token", "5")
        #expect(try pay() == stopped)
        try cluster.mustRun(["fault", "kill", "\(replicas[1]),\(replicas[2])"])
        for node in replicas[1...] { try FileManager.default.removeItem(atPath: "\(cluster.path)/node-\(node)/data") }
        try cluster.mustRun(["cluster", "restart", "\(replicas[0])"])
        let recovered = try cluster.mustRun(["admin", "recover", "--accept-loss"])
        #expect(recovered.out.contains("repeat the last changes of the directory"), "\(recovered)")
        try cluster.mustRun(["admin", "reopen", "--force"])
        #expect(try block("list").contains(token), "the directory has recalled the blocks")
        try block("add", "21", "--account", "555", "--scope", "receiving")
        let status = try cluster.status()
        let versions = (status.shards + [status.directory]).map(\.directoryVersion)
        #expect(Set(versions).count == 1, "no shard is ahead of the directory: \(versions)")
        #expect(try pay(from: "7") == stopped)
    }
}
