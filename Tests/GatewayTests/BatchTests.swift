import Foundation
import SuanpanClearingModel
import SuanpanDigests
import Testing

@MainActor
struct BatchTests {
    /// Each row pays CNY 1.00.
    private func file(_ date: String, _ references: [String], to creditor: String = "3002") -> String {
        "date,reference,creditor,account,name,amountDecimal\n"
            + references.map { "\(date),\($0),\(creditor),0012 \($0),王芳,1.00\n" }.joined()
    }

    private func upload(_ bank: GatewayCaller, _ file: String, _ query: String = "") throws -> GatewayCaller.Reply {
        try bank.post("/v1/batches?wait=60&\(query)", file)
    }

    /// How many rows the bank has paid.
    private func paid(_ bank: GatewayCaller) throws -> Int {
        let windows = try #require(try bank.get("/v1/positions/3001").json["windows"] as? [[String: Any]])
        return windows.compactMap { ($0["debits"] as? String).flatMap { Int($0) } }.reduce(0, +) / 100
    }

    private func lines(_ reply: GatewayCaller.Reply) -> [Int] {
        (reply.json["errors"] as? [[String: Any]] ?? []).compactMap { $0["line"] as? Int }
    }

    @Test func noRowIsPaidTwiceWhateverTheClerkUploads() throws {
        let network = try TestNetwork()
        defer { network.end() }
        let (bank, other) = (try network.gateway(as: 3001), try network.gateway(as: 3001, number: 2))
        let today = network.firstDay
        let (day, next) = (today.compactText, today.next.compactText)
        let references = (1...1_100).map { "wage-\($0)" }
        let wages = file(day, references)

        // Another's batch, a misspelt preview, a wrong row, a date that is not open, and a preview send nothing.
        let stranger = try network.gateway(as: 3002)
        #expect(try upload(stranger, wages, "participant=3001").status == 403)
        #expect(try stranger.post("/v1/statements/3001/1/reconciliation", "id").status == 403)
        #expect(try upload(bank, wages, "preveiw=true").status == 400)
        let wrong = try upload(
            bank, file(day, ["a"]) + "\(day),b,NOBKCNBJ,1,A,1.00\n\(today.next.next.compactText),c,2,1,A,1\n")
        #expect(wrong.status == 422 && lines(wrong) == [3, 4], "\(wrong)")
        let preview = try upload(bank, wages, "preview=true").json["open"] as? [String: Any]
        #expect(preview?["count"] as? Int == 1_100 && preview?["amount"] as? String == "110000")
        #expect(try paid(bank) == 0)

        // Any gateway takes the file again, or its outcomes.
        let outcomes = try upload(bank, wages)
        #expect(outcomes.status == 200 && outcomes.body.ranges(of: ",accepted,accepted,").count == 1_100)
        #expect(try upload(other, outcomes.body).body == outcomes.body)
        let profiles = try #require(
            try bank.get("/v1/participants?after=3001").json["participants"] as? [[String: Any]])
        let bic = try #require(profiles.first?["bic"] as? String)
        #expect(try upload(bank, file(day, ["wage-1"], to: bic)).body.contains(",accepted,"))
        #expect(lines(try upload(bank, file(day, ["new", "wage-1"], to: "2"))) == [3])
        #expect(try paid(bank) == 1_100)

        // Another date needs a confirmation of each row, and only once.
        try network.advance(minutes: 11 * 60)
        let again = file(next, ["new", "wage-1", "wage-2"])
        try eventually("the next day") { try upload(other, again).status == 409 }
        #expect(lines(try upload(other, again, "confirm=1")) == [3, 4])
        #expect(try paid(bank) == 1_100)
        #expect(try upload(other, again, "confirm=2").status == 200)
        #expect(try upload(bank, again).status == 200)
        #expect(try paid(bank) == 1_103)

        // A payment that is on its way is known only to the store.
        let early = "3001-3001-\(next)-early"
        let message = #"{"id":"\#(early)","amount":"100","currency":"CNY","creditor":{"participant":3002}}"#
        #expect(try bank.put("/v1/messages/\(early)/\(Digest(of: Array(message.utf8)))", message).status == 200)
        #expect(try upload(other, file(day, ["early"])).body.contains("whose outcome is unknown"))

        // Two gateways get the same rows with different dates at once.
        let rush = (1...500).map { "rush-\($0)" }
        let uploads = [(bank, day), (other, next)].map { caller, date in
            caller.start(.POST, "/v1/batches?wait=60", file(date, rush))
        }
        let files = try uploads.map { try $0.reply().body }
        #expect(files.joined().ranges(of: ",accepted,accepted,").count == 500)
        #expect(try paid(bank) == 1_103 + 500)
    }
}
