import Foundation
import SuanpanClearingModel
import SuanpanClient
import SuanpanCodes
import SuanpanTestKit
import Testing

/// Acquirer 3002, wallet 1 and the payer's bank 3001 each have only their own certificate, and HTTPS.
@Suite(.needsCluster)
struct GatewayBillTests {
    @Test func aBillIsPaidOnceAsRegisteredOrClosed() async throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, gateways: 2)
        defer { cluster.end() }
        let parties = try Parties(cluster)
        try parties.onlyTheAcquirerHandlesItsBills()
        try parties.anEditedCodeIsRefused()
        try parties.rejectedRequestsKillNoBill()
        try parties.closingWaitsForTheBank()
        try parties.aPayersCodePaysOnce()
        try await parties.strayCreditsAreMarked()
        try parties.retriesOutliveTheMerchant()
        try cluster.expectValidAudit()
    }
}

private struct Parties {
    typealias Reply = GatewayCaller.Reply

    let cluster: LocalCluster
    let till, wallet, bank: GatewayCaller
    private let day = Payment(sequence: 1).id.day
    private let merchant = "3002000001"
    private let shop = #""category": "5462", "name": "Tea", "city": "Wuxi""#

    init(_ cluster: LocalCluster) throws {
        self.cluster = cluster
        till = try cluster.gateway(as: 3002)
        bank = try cluster.addToGateway(3001)
        try cluster.addToGateway(1)
        wallet = try cluster.gateway(as: 1, number: 2)
        try till.put("/v1/merchants/\(merchant)", #"{"account": "77", \#(shop)}"#).has(200, merchant)
    }

    private func path(_ name: String) -> String { "/v1/bills/\(till.id(name))" }

    private func terms(_ more: String = "") -> String {
        #"{"merchant": "\#(merchant)", "amount": "25000", "currency": "CNY"\#(more)}"#
    }

    /// Returns the bill's code.
    private func register(_ name: String, _ more: String = "") throws -> String {
        let reply = try till.put(path(name), terms(more))
        return try #require(reply.json["code"] as? String, "\(reply)")
    }

    private func read(_ code: String) throws -> Reply { try wallet.post("/v1/codes/read", #"{"code": "\#(code)"}"#) }

    /// By default the wallet pays from its own funds, so no bank is asked.
    private func pay(
        _ code: String, as reference: String, from debtor: Int = 1, amount: Int = 25_000, _ more: String = ""
    ) throws -> Reply {
        try wallet.put(
            "/v1/payments/\(debtor)-1-\(day.compactText)-\(reference)",
            #"{"code": "\#(code)", "amount": "\#(amount)", "currency": "CNY", "debtor": {"account": "9"}\#(more)}"#)
    }

    func onlyTheAcquirerHandlesItsBills() throws {
        let code = try register("own")
        #expect(try cluster.gateway(as: 3002, number: 2).put(path("own"), terms()).json["code"] as? String == code)
        try till.put(path("own"), terms().replacing("25000", with: "1")).has(409, "idConflict")
        try till.put(path("euro"), terms().replacing("CNY", with: "EUR")).has(422, "#/currency")
        try till.get(path("own") + "/code.svg").has(200, "<svg")
        try till.put(path("none") + "/closure").has(404, "no bill")
        try wallet.get(path("own")).has(403, "3002")
        try wallet.put(path("own") + "/closure").has(403, "3002")
        try wallet.put("/v1/bills/\(wallet.id("own"))", terms()).has(403, "another acquirer")
        try till.put(path("own") + "/closure").has(200, "closed")
        try pay(code, as: "closed").has(409, "billClosed")

        let brief = try register("brief", #", "expiresIn": 1"#)
        try till.get(path("brief") + "?wait=30").has(200, "closed")
        try pay(brief, as: "expired").has(409, "billClosed")
    }

    func anEditedCodeIsRefused() throws {
        let code = try register("INV-1")
        let token = try #require(MerchantCode(code).bill?.token)
        let edits = [
            ("5406250.00", "54040.01"), ("5406250.00", ""), ("010212", "010211"), ("INV-1", "INV-2"),
            ("5303156", "5303978"), (token, String(token.dropLast(8)) + "00000000"),
        ]
        for (old, new) in edits {
            try read(code.edited(old, new)).has(422, "#/code")
            try pay(code.edited(old, new), as: "edited", amount: 1).has(422, "#/code")
        }
        try pay(code, as: "less", amount: 1).has(422, "#/amount")
        let sticker = try #require(till.get("/v1/merchants/\(merchant)/code").json["code"] as? String)
        let other = try pay(sticker.edited("6004Wuxi", "6004Wuxi62090105INV-1"), as: "static")
        #expect(other.json["status"] as? String == "accepted" && other.json["bill"] == nil, "\(other)")
        try till.get(path("INV-1")).has(200, "open")

        let paid = try pay(code, as: "true")
        try till.get(path("INV-1")).has(200, #require(paid.json["ledgerId"] as? String))
        try pay(code.edited("010212", "010211"), as: "again").has(422, "differs from the bill")
        try pay(code, as: "again").has(409, "billPaid")
    }

    func rejectedRequestsKillNoBill() throws {
        let code = try register("hardy")
        let order = #"{"code": "\#(code)", "amount": "25000", "currency": "CNY"}"#
        for number in 1...32 {
            try bank.put("/v1/payments/17-3001-\(day.compactText)-\(number)", order).has(403, "may not debit")
        }
        try pay(code, as: "resumed", #", "resumes": "\#(wallet.id("true"))""#).has(422, "#/resumes")
        try pay(code, as: "hardy").has(200, "accepted")
    }

    func closingWaitsForTheBank() throws {
        for (name, isApproved, status) in [("yes", true, "paid"), ("no", false, "closed")] {
            let code = try register(name)
            try eventually("the reservation") {
                try pay(code, as: "\(name)?wait=0", from: 3001, #", "authorisationTimeout": 60"#).body
                    .contains("reserved")
            }
            try till.put(path(name) + "/closure?wait=0").has(202, "pending")
            try bank.put(
                "/v1/payments/3001-1-\(day.compactText)-\(name)/authorisation", #"{"approved": \#(isApproved)}"#
            )
            .has(200, name)
            try till.put(path(name) + "/closure").has(200, status)
        }
    }

    func aPayersCodePaysOnce() throws {
        var random = SeededRandom(seed: 1)
        let shown = PayerCode(prefix: "10", using: &random).text
        try read(shown).has(200, #"{"wallet":1}"#)
        try read(PayerCode(prefix: "99", using: &random).text).has(422, "no wallet")
        let scan = #""payerCode": "\#(shown)""#
        let codes = try [register("first"), register("second")]
        for name in ["first", "first", "second"] {
            try till.put(path(name) + "/payer-code", "{\(scan)}").has(200, "open")
        }
        try eventually("one notice for each bill") {
            try wallet.parts("notice", ofEvents: "payerCode").map { $0["code"] as? String } == codes
        }
        for _ in 1...2 { try pay(codes[0], as: "shown", ", \(scan)").has(200, "accepted") }
        try pay(codes[1], as: "shown", ", \(scan)").has(409, "idConflict")
        try pay(codes[1], as: "shown-2", ", \(scan)").has(409, "codeUsed")
        let request = try #require(wallet.parts("notice", ofEvents: "payerCode")[1]["id"] as? String)
        try wallet.put("/v1/refusals/\(wallet.id("used"))", #"{"answers": "\#(request)", "reason": "codeUsed"}"#)
            .has(200, "sent")
        try eventually("the refusal") {
            try till.parts("notice", ofEvents: "payerCodeRefusal").map { $0["code"] as? String } == [codes[1]]
        }
        try till.put(path("first") + "/closure").has(200, "paid")
        try till.put(path("second") + "/closure").has(200, "closed")
    }

    /// A hostile wallet skips the gateway, and pays without a claim.
    func strayCreditsAreMarked() async throws {
        let code = try register("stray")
        let hostile = try await cluster.connect(as: 2)
        defer { hostile.close() }
        let id = try #require(TransactionID("2-2-\(day.compactText)-1"))
        var stray = Instruction(
            id: id, kind: .qrMerchantPresented, amount: 1, currency: 156, creditor: ParticipantID(3002))
        stray.bill = BillName("stray")?.id(at: stray.creditor, on: day)
        #expect(try await hostile.pay(stray).outcome == .accepted)
        try till.get("/v1/payments/\(id)").has(200, #""billMatch":"undecided""#)
        try pay(code, as: "honest").has(200, "accepted")
        try till.get("/v1/payments/\(id)").has(200, #""billMatch":"refundDue""#)
        try eventually("the marks in the events") {
            let marks = try till.parts("payment", ofEvents: "credit").compactMap { $0["billMatch"] as? String }
            return marks.sorted() == Array(repeating: "paid", count: 5) + ["refundDue"]
        }
    }

    func retriesOutliveTheMerchant() throws {
        let code = try register("last")
        try till.put("/v1/merchants/\(merchant)", #"{"account": "78", \#(shop)}"#).has(200, merchant)
        try pay(code, as: "last").has(200, "accepted")
        try till.put("/v1/merchants/\(merchant)", #"{"account": "78", "status": "closed", \#(shop)}"#).has(
            200, "closed")
        try pay(code, as: "last").has(200, "accepted")
        try till.put(path("last"), terms()).has(200, "paid")
        try till.put(path("later"), terms()).has(422, "is closed")
        let moved = "merchant,acquirer,account,category,name,city\n\(merchant),2,79,5462,Tea,Wuxi\n"
        try cluster.mustRun(["participants", "import", cluster.file("moved.csv", moved)])
        try pay(code, as: "last").has(200, "accepted")
    }
}

extension String {
    /// A merchant's code with one change, and with its checksum mended.
    fileprivate func edited(_ old: String, _ new: String) -> String {
        let text = String(dropLast(4)).replacing(old, with: new, maxReplacements: 1)
        var sum: UInt16 = 0xFFFF
        for byte in text.utf8 {
            sum ^= UInt16(byte) << 8
            for _ in 0..<8 { sum = sum << 1 ^ (sum >> 15) * 0x1021 }
        }
        return text + String(format: "%04X", sum)
    }
}

extension GatewayCaller {
    fileprivate func parts(_ key: String, ofEvents type: String) throws -> [[String: Any]] {
        let events = try get("/v1/events").json["events"] as? [[String: Any]] ?? []
        return events.filter { $0["type"] as? String == type }.compactMap { $0[key] as? [String: Any] }
    }
}

extension GatewayCaller.Reply {
    fileprivate func has(_ code: Int, _ text: String, at place: SourceLocation = #_sourceLocation) {
        #expect(status == code && body.contains(text), "\(self)", sourceLocation: place)
    }
}
