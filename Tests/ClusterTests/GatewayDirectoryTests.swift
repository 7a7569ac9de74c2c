import Foundation
import Testing

/// An acquirer's own merchants, and a bank's repair address.
extension RealProcesses {
    @Test func anAcquirerChangesOnlyItsOwnMerchants() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1)
        defer { cluster.end() }
        let acquirer = try cluster.gateway(as: 3002)
        let other = try cluster.gateway(as: 3001)
        let path = "/v1/merchants/3002000001"
        let shop = #"{"account": "0012", "category": "0742", "name": "西湖茶馆", "city": "杭州"}"#
        #expect(try other.put(path, shop).status == 403)
        #expect(try other.get(path).status == 404)
        for _ in 1...2 { #expect(try acquirer.put(path, shop).status == 200) }
        #expect(try other.get(path).json["name"] as? String == "西湖茶馆")
        for target in [path, "\(path)?participant=3002", "/v1/merchants/5001", "/v1/merchants/3001001001"] {
            #expect(try other.put(target, shop).status == 403, "\(target)")
        }
        #expect(try cluster.gateway(as: 3003).put("/v1/merchants/3003000001", shop).body.contains("#/country"))

        func importing(_ numbers: ClosedRange<Int>, _ status: String) throws -> [String] {
            let rows = numbers.map { "\(3_002_000_000 + $0),3002,0012,742,Tea,Hangzhou,\(status)\n" }
            let text = "merchant,acquirer,account,category,name,city,status\n" + rows.joined()
            return ["participants", "import", try cluster.file("shops.csv", text)]
        }
        try cluster.mustRun(importing(1...1, "suspended"))
        #expect(try acquirer.put(path, shop).status == 403)
        let lifted = try cluster.run(importing(1...1, "active") + ["--as", "3002"])
        #expect(lifted.code == 1 && lifted.error.contains("only the operator"), "\(lifted)")
        #expect(try other.get(path).json["status"] as? String == "suspended")
        // These are more than the directory takes in a second.
        try cluster.mustRun(importing(2...30, "closed") + ["--as", "3002"])
        #expect(try other.get("/v1/merchants/3002000030").json["status"] as? String == "closed")

        let taken = try cluster.run("participants", "set", "3002", "--code-prefix", "25")
        #expect(taken.code == 1 && taken.error.contains("another participant"), "\(taken)")
        try cluster.expectValidAudit()
    }

    @Test func aRejectionLeadsToTheRepairAndASmallerPayment() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1)
        defer { cluster.end() }
        let wallet = try cluster.addToGateway(3)
        let bank = try cluster.addToGateway(20)
        let payee = try cluster.addToGateway(21)
        let address = "https://bank.example/limits?from=wallet"
        try cluster.mustRun(["participants", "set", "20", "--repair-url", address, "--response-timeout", "60s"])
        let ids = "20-3-\(Payment(sequence: 1).id.day.compactText)"
        func pay(_ number: Int, _ amount: Int, _ more: String) throws -> GatewayCaller.Reply {
            let order = #"{"amount": "\#(amount)", "currency": "CNY", "creditor": {"participant": 21}, \#(more)}"#
            return try wallet.put("/v1/payments/\(ids)-\(number)?wait=0", order)
        }
        func decline(_ number: Int, by side: String, _ authoriser: GatewayCaller) throws -> GatewayCaller.Reply {
            let more = #""authorisedBy": "\#(side)", "authorisationTimeout": 300"#
            #expect(try pay(number, 5_200, more).status == 202)
            let response = #"{"approved": false, "reason": "accountLimitExceeded"}"#
            #expect(try authoriser.put("/v1/payments/\(ids)-\(number)/authorisation", response).status == 200)
            return try pay(number, 5_200, more)
        }
        let declined = try decline(1, by: "debtor", bank)
        #expect(declined.json["repairUrl"] as? String == address && declined.json["resumableUntil"] != nil)
        #expect(try cluster.run("payment", "\(ids)-1").out.contains(address))
        #expect(try decline(2, by: "creditor", payee).json["repairUrl"] == nil, "the payer's account is fine")

        let resumes = #""resumes": "\#(ids)-1""#
        #expect(try pay(3, 3_000, resumes).status == 202)
        #expect(try pay(4, 2_200, resumes).status == 422)
        #expect(try bank.put("/v1/payments/\(ids)-3/authorisation", #"{"approved": true}"#).status == 200)
        #expect(try pay(3, 3_000, resumes).json["status"] as? String == "accepted")

        _ = try decline(5, by: "debtor", bank)
        let resume = ["payment", "resume", "\(ids)-5", "--timeout", "1s", "--json", "--amount"]
        #expect(try cluster.run(resume + ["52.01"]).error.contains("--amount"))
        let next = try #require(try cluster.run(resume + ["10.00"]).json["id"] as? String)
        #expect(try bank.put("/v1/payments/\(next)/authorisation", #"{"approved": true}"#).status == 200)
        #expect(try cluster.run(resume + ["42.00"]).error.contains("nothing was paid now"))
        #expect(try cluster.position(of: 20).debits == 4_000)
    }
}
