import NIOHTTP1
import SuanpanClearingModel
import SuanpanClient
import SuanpanFaults
import SuanpanGateway
import SuanpanHTTP
import SuanpanToolTestKit
import Synchronization
import Testing

/// Plays a chaos run. It rejects an order by making its id void, and never delivers a late request.
private final class ScriptedRun: TrapOwner {
    let notes = Mutex<[TrapNote]>([])
    let client: SuanpanClient

    init(_ client: SuanpanClient) { self.client = client }

    var hits: [Trap] { notes.withLock { $0.compactMap { if case .hit(let trap, _, _) = $0 { trap } else { nil } } } }

    func note(_ note: TrapNote) { notes.withLock { $0.append(note) } }

    func perform(_ trap: Trap, with record: Instruction?) async -> Bool {
        guard let record, trap != .lateRequest else { return true }
        return (try? await client.submit([trap.isForPayer ? .queryOrVoid(record.id) : record])) != nil
    }
}

private struct OnlyTraps: FaultSource {
    let traps: Traps
    let isActive = true

    func traps(for caller: Authority) -> Traps? { caller.mayInstruct(ParticipantID(4100)) ? traps : nil }
    func refusal(of request: HTTPRequest) -> Int? { nil }
    func fault(of response: HTTPResponse, to request: HTTPRequest) -> ResponseFault? { nil }
    func repeatedEvents(of payments: [TransactionID]) -> [Int] { [] }
}

/// The program acts as bank 4100.
@MainActor
struct TrapTests {
    private let network: TestNetwork
    private let run: ScriptedRun
    private let order = GatewayCaller.order(100, to: 3002)

    init() throws {
        network = try TestNetwork(shards: 1)
        run = ScriptedRun(try network.connect(as: TestNetwork.members))
    }

    private func end() {
        run.client.close()
        network.end()
    }

    private func program(_ planned: [Trap]) throws -> GatewayCaller {
        let plan = TrapPlan(participant: ParticipantID(4100), senders: [ParticipantID(18)], traps: planned)
        let traps = Traps(plan, for: run, after: run.notes.withLock { $0 })
        return try network.gateway(as: 4100, faults: OnlyTraps(traps: traps))
    }

    /// The statuses of all tries, until one has 200 or 404.
    private func tries(_ caller: GatewayCaller, _ method: HTTPMethod, _ path: String, _ body: String = "") throws
        -> String
    {
        var texts: [String] = []
        try eventually("the end of a trap") {
            let reply = try caller.start(method, path, body).reply()
            texts.append(
                reply.status == 0 ? reply.body : reply.status == 200 ? reply["status"] ?? "200" : "\(reply.status)")
            return [200, 404].contains(reply.status)
        }
        return texts.joined(separator: " ")
    }

    private func pay(_ payer: GatewayCaller, _ reference: String) throws -> String {
        try tries(payer, .PUT, "/v1/payments/\(payer.id(reference))?wait=60", order)
    }

    @Test func eachNewOrderMeetsTheNextTrap() throws {
        defer { end() }
        let payer = try program(Trap.allCases.filter { !$0.isCrash })
        let seen = try (1...16).map { number in
            // Neither another caller nor a retry of a finished order uses up a trap.
            #expect(try pay(network.gateway(as: 3001), "\(number)") == "accepted")
            if number > 1 { #expect(try pay(payer, "1") == "accepted") }
            return try pay(payer, "\(number)")
        }
        let expected = [
            "lost 429 accepted", "cutInBody 504 accepted", "502 cutInBody accepted", "reset cutInHead accepted",
            "cutInHead reset accepted", "lost accepted", "(202 ){2,12}accepted", "rejected",
            "cutInBody cutInHead rejected", "202 202 rejected", "lost 503 429 accepted", "(lost ){1,11}accepted",
            "202 accepted", "late (stalledInBody )?accepted", "(503 ){2,12}accepted", "accepted",
        ]
        for (tries, pattern) in zip(seen, expected) { #expect(try tries.wholeMatch(of: Regex(pattern)) != nil) }
        #expect(run.hits.last == .unavailable)
        #expect(try network.debits(of: 4100) == 1_300)
        try network.expectValidAudit()
    }

    @Test func aTrapWaitsForAnOrderThatItCanHit() throws {
        defer { end() }
        let payer = try program([.unavailable, .rejection])
        #expect(try payer.transfer("large", 2 * Int(TestNetwork.netDebitCap), to: 3002).result == "insufficientFunds")
        var gone = payer
        gone.hasHungUp = true
        #expect(try pay(gone, "gone") == "accepted" && run.hits == [])
        #expect(try payer.transfer("1", 100, to: 3002).status == 503 && network.debits(of: 4100) == 200)

        network.stop(gateway: 1)
        #expect(try pay(program([.unavailable, .rejection]), "2") == "rejected")
    }

    @Test func concurrentOrdersMeetOneTrapEach() throws {
        defer { end() }
        let planned: [Trap] = [.rejection, .unknownThenAccepted, .lostRequest, .unavailable]
        let payer = try program(planned)
        let requests = (1...4).map { payer.start(.PUT, "/v1/payments/\(payer.id("\($0)"))?wait=60", order) }
        #expect(try requests.map { try $0.reply().status }.sorted() == [0, 200, 202, 503] && run.hits == planned)
    }

    @Test func aBulkRequestGetsAnErrorForAnItemAndForTheWhole() throws {
        defer { end() }
        let payer = try program([.lostResponse])
        func send(_ references: [String]) throws -> GatewayCaller.Reply {
            try payer.start(.POST, "/v1/payments?wait=60", Bulk.payments(references.map { (payer.id($0), order) }))
                .reply()
        }
        #expect(try send(["1", "2", "3"]).body == "lost" && network.debits(of: 4100) == 300)
        #expect(try send(["1", "2", "3"]).items().map(\.status) == [200, 429, 200])
        #expect(try send(["2", "4"]).status == 429 && network.debits(of: 4100) == 300)
        #expect(try send(["2", "5"]).body == "cutInBody" && send(["2", "5"]).status == 504)
        #expect(try send(["2", "5"]).items().map { $0["status"] } == ["accepted", "accepted"])
    }

    @Test(arguments: ["batches", "iso20022"])
    func otherFormatsMeetTheSameTraps(route: String) throws {
        defer { end() }
        let payer = try program([.unknownThenAccepted, .rejection, .lostResponse])
        let bank = XMLBank(caller: payer)
        let seen = try (1...3).map { number in
            let file =
                "date,reference,creditor,account,name,amountDecimal\n\(payer.day.compactText),\(number),3002,\(number),Li,1\n"
            let message = bank.pacs008(bank.transfer("T\(number)", uetr: number, to: 3002))
            return try tries(payer, .POST, "/v1/\(route)?wait=60", route == "batches" ? file : message)
        }
        #expect(seen[0].hasPrefix("202") && seen[1] == "200" && seen[2].hasSuffix("429 200"), "\(seen)")
        #expect(try run.hits.count == 4 && network.debits(of: 4100) == 200)
    }

    @Test func lookUpsAndCancellationsOfOrdersInDoubt() throws {
        defer { end() }
        let payer = try program([.newDay, .lateRequest, .earlyLookUp, .lateCancellation])
        for reference in ["paid", "late"] { #expect(try payer.transfer(reference, 100, to: 3002).body == "lost") }
        #expect(try tries(payer, .GET, "/v1/payments/\(payer.id("late"))") == "404")
        #expect(try tries(payer, .PUT, "/v1/payments/\(payer.id("late"))/cancellation?wait=60") == "rejected")
        #expect(try tries(payer, .PUT, "/v1/payments/\(payer.id("paid"))/cancellation?wait=60") == "202 503 accepted")
        #expect(run.hits == [.newDay, .lateRequest, .earlyLookUp, .lateCancellation])
    }

    @Test func pagesRepeatAndFailButLoseNoCredit() throws {
        defer { end() }
        let bank = try program([.repeatInPage, .repeatInNextPage, .failedEventPolls, .lateRepeat, .emptyPage])
        var cursor = ""
        var seen: [String] = []
        for amount in 1...6 {
            #expect(try network.gateway(as: 3001).transfer("\(amount)", amount, to: 4100).result == "accepted")
            try eventually("credit \(amount)") {
                let reply = try bank.get("/v1/events?wait=60\(cursor)")
                let amounts = (reply.json["events"] as? [GatewayCaller.Object])?.compactMap {
                    ($0["payment"] as? GatewayCaller.Object)?["amount"] as? String
                }
                seen.append(amounts?.joined(separator: "+") ?? "\(reply.status)")
                cursor = reply["next"].map { "&after=\($0)" } ?? cursor
                return amounts?.contains("\(amount)") == true
            }
        }
        #expect(seen == ["1+1", "1+2", "503", "0", "429", "3", "0", "502", "4", "0", "0", "1+5", "", "6"])
    }

    @Test func answersFailAndAnApprovedCreditFails() throws {
        defer { end() }
        let bank = try program([.failedAnswers, .vanishedRequest, .failedApproval])
        var seen: [String] = []
        try eventually("all traps") {
            let id = TransactionID(
                debtor: ParticipantID(18), instructing: ParticipantID(18), day: bank.day,
                sequence: UInt64(seen.count + 1))
            var credit = Instruction(id: id, kind: .payout, amount: 100, currency: 156, creditor: ParticipantID(4100))
            credit.requestAuthorisation(by: .creditor)
            _ = try blocking { [credit, run] in try await run.client.submit([credit]) }
            let path = "/v1/payments/\(id)/authorisation?wait=60"
            seen.append(try tries(bank, .PUT, path, #"{"approved": true}"#))
            try eventually("the same response from a gateway without traps") {
                let usual = try tries(network.gateway(as: 4100, number: 2), .PUT, path, #"{"approved": true}"#)
                return seen.last?.hasSuffix(usual) == true
            }
            return run.hits.contains(.failedApproval)
        }
        // On a busy machine, a request may be too old for a trap.
        let failures = ["503", "lost", "202", "502", "cutInBody"].map { "\($0) accepted" }
        #expect(seen.filter { $0 != "accepted" } == failures + ["rejected", "rejected"])
    }
}
