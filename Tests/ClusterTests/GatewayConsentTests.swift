import Foundation
import SuanpanTestKit
import Testing

/// No money moves that its owner did not agree to.
@Suite(.needsCluster)
struct GatewayConsentTests {
    private let day = Payment(sequence: 1).id.day.compactText

    @Test func nobodyDebitsABankWithStandIn() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (old, late) = try (cluster.addToGateway(3), cluster.addToGateway(21))
        func debit(_ bank: Int, _ reference: Int, by caller: GatewayCaller, side: String = "nobody") throws -> String? {
            let order = """
                {"amount": "20000", "currency": "CNY", "authorisedBy": "\(side)",
                 "creditor": {"participant": \(caller.participant)}}
                """
            return try caller.put("/v1/payments/\(bank)-\(caller.participant)-\(day)-\(reference)", order).json[
                "outcome"] as? String
        }
        func permit(_ row: String) throws -> Bool {
            let header = "instructing,debtors,kinds,maximumAmountMinorUnits,floorLimitMinorUnits,dailyCapMinorUnits\n"
            return try cluster.run(["participants", "import", cluster.file("permission.csv", header + row + "\n")]).code
                == 0
        }
        #expect(try debit(3001, 1, by: old) == "authorisationRequired" && debit(20, 1, by: old) == "accepted")
        #expect(try debit(3001, 2, by: old, side: "creditor") == "authorisationRequired")
        try cluster.addToGateway(20, standsIn: true)
        #expect(try debit(20, 1, by: old) == "accepted" && debit(20, 2, by: old) == "authorisationRequired")

        // Neither a later institution nor an import of the bank's row ends that.
        let row = try cluster.file("bank.csv", "id,kind,currency,netDebitCapDecimal\n20,bank,CNY,9000.00\n")
        try cluster.mustRun(["participants", "import", row])
        #expect(
            try permit("21,every bank,payments,20000,20000,90000") && debit(20, 1, by: late) == "authorisationRequired")
        #expect(try !permit("21,20,payments,20000,20000,0") && permit("21,20,payments,20000,20000,30000"))
        #expect(try debit(20, 2, by: late) == "accepted" && debit(20, 3, by: late) == "permissionLimitExceeded")
        try cluster.addToGateway(20, standsIn: false)
        #expect(try debit(20, 3, by: old) == "accepted")
        let edited = cluster.text("gateway.yaml").replacing("20, standIn: false", with: "20, standIn: true")
        try edited.write(toFile: "\(cluster.path)/gateway.yaml", atomically: true, encoding: .utf8)
        try eventually("a failed check") { cluster.text("logs/gateway-1.log").contains("lets institutions debit 20") }
        try cluster.expectValidAudit()
    }

    @Test func nothingLeavesABlockedAccountAndNoCutFileIsPaid() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (bank, other) = try (cluster.gateway(as: 3001), cluster.gateway(as: 3002))
        func pay(_ reference: String, from account: String) throws -> String? {
            let order = #"{"amount": "1", "currency": "CNY", "creditor": {"participant": 3002}, "#
            return try bank.put("/v1/payments/\(bank.id(reference))", order + #""debtor": {"account": \#(account)}}"#)
                .json["outcome"] as? String
        }
        #expect(try pay("a", from: "null") == "accepted" && pay("b", from: #""0012345678""#) == "accepted")
        try cluster.mustRun(["oversight", "block", "add", "3001", "--account", "0012345678"])
        #expect(try pay("c", from: #""0012.345.678""#) == "blockedByAuthority")
        #expect(try pay("d", from: "null") == "accountMissing" && pay("a", from: "null") == "accepted")
        #expect(
            try other.refund(bank.id("b"), as: other.id("stopped")).json["outcome"] as? String == "blockedByAuthority")
        try cluster.mustRun(["oversight", "block", "add", "3001", "--account", "0012345678", "--scope", "paying"])
        #expect(try other.refund(bank.id("b"), as: other.id("back")).json["outcome"] as? String == "accepted")
        #expect(try bank.refund(other.id("back"), as: bank.id("forth")).status == 422)
        #expect(try cluster.run(["payment", "refund", other.id("back")]).failure == .notRefundable)

        let cut = "date,reference,creditor,account,name,amountDecimal\n\(day),cut,3001,7,A,52"
        let statuses = try ["", "?total=5200.00", "?total=52.00", ""].map {
            try other.post("/v1/batches\($0)", cut).status
        }
        #expect(statuses == [422, 422, 200, 200], "the last upload only shows the outcomes")
        let account = "date,reference,creditor,name,amountDecimal,account\n\(day),short,3001,A,52,62"
        #expect(try other.post("/v1/batches?total=52.00", account).status == 422)
        try cluster.expectValidAudit()

        // A gateway that starts refuses an older revocation list.
        let lists = cluster.text("certificates/revoked.pem")
        try cluster.mustRun(["admin", "certificates", "revoke", "participant-3002"])
        try eventually("the revocation") { try other.get("/v1/windows").status == 0 }
        try lists.write(toFile: "\(cluster.path)/certificates/revoked.pem", atomically: true, encoding: .utf8)
        let started = try cluster.run(["gateway", "--number", "2", "--port", "0"])
        #expect(started.code != 0 && started.error.contains("is older than the one in use"), "\(started)")
    }
}

extension GatewayCaller {
    /// Refunds a payment of one fen.
    func refund(_ original: String, as id: String, isConfirmed: Bool = false) throws -> Reply {
        let order = #"{"original": "\#(original)", "originalAmount": "1", "amount": "1", "currency": "CNY", "#
        return try put("/v1/refunds/\(id)", order + #""confirmUnverified": \#(isConfirmed)}"#)
    }
}
