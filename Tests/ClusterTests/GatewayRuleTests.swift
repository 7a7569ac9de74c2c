import Foundation
import Testing

extension RealProcesses {
    @Test func theRulesSeeTransfersThroughTheGatewayInAnyTimeZone() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let bank = try cluster.gateway(as: 3001)
        for n in 0..<40 {
            let order = """
                {"amount": "100", "currency": "CNY", "debtor": {"account": "victim"},
                 "creditor": {"participant": 3002, "account": "thief"}}
                """
            let reply = try bank.put("/v1/payments/\(bank.id("theft-\(n)"))?wait=20", order)
            try #require(reply.json["outcome"] as? String == "accepted", "\(reply)")
        }
        let day = Payment(sequence: 1).id.day.compactText
        let wages = (0..<25).map { "\(day),wage-\($0),3002,\(700 + $0),A,1.00,employer\n" }
        let payroll = "date,reference,creditor,account,name,amountDecimal,debtorAccount\n" + wages.joined()
        try #require(try bank.post("/v1/batches?wait=60", payroll, type: "text/csv").status == 200)
        try cluster.mustRun(["window", "cut-off"])
        let archive = "\(cluster.root)/archive [1]"
        try cluster.mustRun(["oversight", "export", "--until-window", "1", "--archive", archive])

        func sql(_ query: String, zone: String = "UTC") throws -> [String] {
            let command = ["/usr/bin/env", "TZ=\(zone)", "LC_ALL=th_TH.UTF-8", try LocalCluster.binary()]
            let result = try cluster.launch(command + ["oversight", "sql", "--csv", "--archive", archive, query]).wait()
            try #require(result.code == 0, "\(result)")
            return result.out.split(whereSeparator: \.isNewline).dropFirst().map(String.init)
        }
        let recent = "SELECT count(*) FROM payments WHERE kind = 'payout' AND time > now() - INTERVAL 1 HOUR"
        #expect(try sql(recent) == ["65"] && sql(recent, zone: "Asia/Shanghai") == ["65"])

        // The key has the theft. An employer's first payroll is a false alert of two rules.
        let theft = try sql(
            """
            SELECT 1, 'theft', debtor, token_text(debtor_account), id FROM payments
            QUALIFY count(*) OVER (PARTITION BY debtor_account) = 40
            """)
        let rows = ["attempt,pattern,participant,account,payment"] + theft
        let key = try cluster.file("key.csv", rows.map { $0 + "\n" }.joined())
        let score = try cluster.mustRun(["oversight", "score", "--archive", archive, "--key", key]).out
        #expect(score.contains(/velocity +2 +1 +0.50 +1\b/) && score.contains(/fan-out +1 +0\b/), "\(score)")
    }
}
