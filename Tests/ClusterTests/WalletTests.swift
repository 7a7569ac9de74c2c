import Foundation
import Testing

/// The foreign wallet of a new cluster pays the merchant 5005, whose acquirer is 3002.
extension RealProcesses {
    @Test func aForeignWalletScansQuotesPaysAndGetsRefunds() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (wallet, acquirer, stranger) = try (
            cluster.gateway(as: 3003), cluster.gateway(as: 3002), cluster.gateway(as: 3001)
        )
        let code = try cluster.code()
        #expect(try wallet.post("/v1/codes/read", body(["code": code])).json["acquirer"] as? Int == 3002)
        // CNY 250.00 at 7.75 and 3% are EUR 33.2258.
        let quote = try wallet.post("/v1/quotes", body(["code": code, "amount": "25000"]))
        #expect(quote["name", "price", "fee", "priceCurrency"] == "West Lake Tea House 3323 97 EUR", "\(quote)")
        try wallet.post("/v1/quotes", body(["code": code])).expect(422, "the QR code has no amount")
        try wallet.post("/v1/quotes", body(["code": code, "amount": "3500001"])).expect(422, "CNY 35,000.00")
        try stranger.post("/v1/quotes", body(["code": code, "amount": "1"])).expect(422, "no rate from CNY to CNY")
        try stranger.post("/v1/quotes?participant=3003", body(["code": code, "amount": "1"])).expect(403, "3003")

        let (id, order) = (wallet.id("1"), order(code, 25_000, for: 3_323))
        let path = "/v1/exchanges/\(id)"
        for price in [1, 3_322, 3_324] {
            try wallet.put(path, self.order(code, 25_000, for: price)).expect(422, "not quoted: the price is EUR 33.23")
        }
        try wallet.put(path, order.replacing("EUR", with: "JPY")).expect(422, "no rate from JPY to CNY")
        for other in [acquirer, stranger] { try other.put(path, order).expect(403, "does not name participant 3003") }
        try wallet.get(path).expect(404, "no payment of yours")
        let paid = try wallet.put(path, order)
        try #require(paid["status"] == "accepted", "\(paid)")
        #expect(try wallet.get(path).body == paid.body)
        try wallet.put(path, self.order(code, 7_750, for: 1_000)).expect(409, "idConflict")
        for other in [acquirer, stranger] { try other.get(path).expect(404, "no payment of yours") }

        // The acquirer sees a part of the message of the source leg, and never its bytes.
        let leg = paid["destinationLeg"]
        let credit = try acquirer.get("/v1/payments/\(leg)")
        #expect(
            credit["amount", "currency", "merchant", "text", "sourceLeg"] == "25000 CNY 5005 tea \(id)", "\(credit)")
        try acquirer.get("/v1/messages/\(leg)/\(credit["digest"])").expect(404, "no message")
        try stranger.get("/v1/messages/\(leg)/\(credit["digest"])").expect(404, "no payment of yours")
        try acquirer.get("/v1/exchanges/\(leg)").expect(404, "no payment of yours")
        try eventually("the acquirer's event") { try acquirer.credits().map { $0["merchant"] as? String } == ["5005"] }

        // The rate changes. Refunds keep the old one: in all 3323 − ⌈3323 × what the merchant keeps ÷ 25000⌉.
        let start = Date().addingTimeInterval(2).formatted(.iso8601)
        try cluster.put("rates.csv", cluster.text("rates.csv") + "\(start),EUR,CNY,1,8,0,0.00,35000.00\n")
        for (number, amount) in [10_000, 4_999, 10_001].enumerated() {
            let refund = body(["original": leg, "originalAmount": "25000", "amount": "\(amount)", "currency": "CNY"])
            try stranger.put("/v1/refunds/\(stranger.id("\(number)"))", refund).expect(404, "#/original")
            try acquirer.put("/v1/refunds/\(acquirer.id("\(number)"))", refund).expect(200, #""status":"accepted""#)
            try eventually("refund \(number)") { try wallet.credits().count == number + 1 }
        }
        let refunds = try wallet.credits()
        #expect(refunds.map { $0["amount"] as? String } == ["1329", "664", "1330"], "\(refunds)")
        #expect(refunds.allSatisfy { $0["original"] as? String == id })
        #expect(try cluster.position(of: 3003) == (3_323, 3_323))
        try eventually("the new rate") {
            try wallet.post("/v1/quotes", body(["code": code, "amount": "25000"]))["price"] == "3125"
        }
        #expect(try wallet.put("/v1/exchanges/\(wallet.id("tea"))", order)["status"] == "accepted", "the quote holds")

        try aBillIsPaidOnce(cluster, wallet, stranger)
        try aRetryOutlivesItsQuote(cluster, path, order)
        try cluster.expectValidAudit()
    }

    private func aBillIsPaidOnce(_ cluster: LocalCluster, _ wallet: GatewayCaller, _ bank: GatewayCaller) throws {
        let bill = try cluster.code("--amount", "80.00", "--bill", "INV-1")
        let paid = try cluster.mustRun(["exchange", "pay", bill, "--json"])
        #expect(paid.error.contains("West Lake Tea House, Hangzhou: CNY 80.00 cost EUR 10.00"), "\(paid)")
        let id = try #require(paid.json["id"] as? String)
        #expect(try cluster.mustRun(["exchange", "pay", bill, "--id", id]).out.hasPrefix("\(id)  accepted"))
        try wallet.put("/v1/exchanges/\(wallet.id("3"))", order(bill, 8_000, for: 1_000)).expect(409, "billPaid")
        let till = try cluster.gateway(as: 3002)
        let leg = try #require(paid.json["destinationLeg"] as? String)
        #expect(try till.get("/v1/bills/\(till.id("INV-1"))")["status", "payment"] == "paid \(leg)")
        #expect(try till.get("/v1/payments/\(leg)")["bill", "billMatch"] == "INV-1 paid")
        let domestic = body(["code": bill, "amount": "8000", "currency": "CNY"])
        try bank.put("/v1/payments/\(bank.id("bill"))", domestic).expect(409, "billPaid")

        // If the merchant cannot be paid, nobody pays, and the bill stays open.
        let open = try cluster.code("--amount", "80.00", "--bill", "INV-2")
        try cluster.mustRun(["participants", "set", "3002", "--status", "suspended"])
        let failed = try cluster.run("exchange", "pay", open)
        #expect(failed.code == 1 && failed.error.contains("a participant is suspended"), "\(failed)")
        try cluster.run("exchange", "pay", "--merchant", "5005", "--amount", "80.00")
            .expect(1, "rejected: the payee cannot be paid")
        try cluster.mustRun(["participants", "set", "3002", "--status", "active"])
        try cluster.mustRun(["exchange", "pay", open])
        #expect(try cluster.position(of: 3003).0 == 2 * 3_323 + 2 * 1_000)
    }

    /// Nobody waits ten minutes: a new gateway gets a file in which the old rate has ended an hour ago.
    private func aRetryOutlivesItsQuote(_ cluster: LocalCluster, _ path: String, _ order: String) throws {
        let wallet = try cluster.gateway(as: 3003)
        let (first, old) = try (wallet.get(path).body, #require(cluster.status().gateways?.first?.pid))
        let start = Date().addingTimeInterval(-3_600).formatted(.iso8601)
        let lines =
            cluster.text("rates.csv").split(separator: "\n").prefix(3) + ["\(start),EUR,CNY,1,8,0,0.00,500.00\n"]
        try cluster.put("rates.csv", lines.joined(separator: "\n"))
        try wallet.post("/v1/quotes", body(["code": cluster.code(), "amount": "80000"])).expect(200, #""10000""#)
        #expect(cluster.text("logs/gateway-1.log").contains("line 4: this rate was changed or removed"))
        try FileManager.default.removeItem(atPath: "\(cluster.path)/gateway/rates-in-force.csv")
        kill(old, SIGKILL)
        try eventually("a new gateway") { try wallet.get(path).status == 200 }
        #expect(try wallet.put(path, order).body == first)
        try wallet.put("/v1/exchanges/\(wallet.id("4"))", order).expect(422, "has expired: the price is EUR 31.25")
    }

    /// No text of this test needs an escape.
    private func body(_ fields: [String: String], more: String = "") -> String {
        "{" + fields.map { #""\#($0)": "\#($1)""# }.joined(separator: ", ") + more + "}"
    }

    private func order(_ code: String, _ amount: Int, for price: Int) -> String {
        let fields = ["code": code, "amount": "\(amount)", "price": "\(price)", "priceCurrency": "EUR", "text": "tea"]
        return body(fields, more: #", "debtor": {"name": "Zoë"}"#)
    }
}

extension LocalCluster {
    func code(_ options: String...) throws -> String {
        try #require(try mustRun(["qr", "make", "--merchant", "5005", "--json"] + options).json["code"] as? String)
    }
}

extension GatewayCaller {
    fileprivate func credits() throws -> [[String: Any]] {
        let events = try get("/v1/events").json["events"] as? [[String: Any]] ?? []
        return events.filter { $0["type"] as? String == "credit" }.compactMap { $0["payment"] as? [String: Any] }
    }
}

extension GatewayCaller.Reply {
    /// These fields, with spaces between them.
    fileprivate subscript(names: String...) -> String { names.map { "\(json[$0] ?? "-")" }.joined(separator: " ") }

    fileprivate func expect(_ code: Int, _ text: String, at place: SourceLocation = #_sourceLocation) {
        #expect(status == code && body.contains(text), "\(self)", sourceLocation: place)
    }
}
