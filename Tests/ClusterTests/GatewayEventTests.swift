import Foundation
import SuanpanClearingModel
import Testing

/// The gateway's events, stand-in, statements and store, through curl.
extension RealProcesses {
    @Test func whoeverWasAskedHearsOfACancellation() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (payer, bank) = (try cluster.gateway(as: 3001), try cluster.addToGateway(18))
        var reader = EventReader(bank)
        for reference in ["live", "missed"] {
            #expect(try payer.transfer(reference, 100, to: 18, timeout: 300, wait: 0).status == 202)
            #expect(try reader.next(1).map(\.summary) == ["authorisationRequest \(reference)"])
            if reference == "live" {
                #expect(try payer.put("/v1/payments/\(payer.id(reference))/cancellation").outcome == "voided")
            } else {
                try cluster.killGateway { try cluster.run("payment", "void", payer.id(reference)).expect(1, "voided") }
            }
            #expect(try reader.next(1).map(\.summary) == ["rejection \(reference)"])
        }
        try cluster.expectValidAudit()
    }

    @Test func eventsAndStatementsSurviveTheLossOfTheInbox() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (payer, payee) = (try cluster.gateway(as: 3001), try cluster.gateway(as: 3002))
        #expect(try payer.transfer("rent", 5_200, to: 3002).outcome == "accepted")
        var reader = EventReader(payee)
        let credit = try reader.next(1)[0]
        #expect(credit.summary == "credit rent" && credit.payment.debtor?.name == "=王小明")

        // The gateway stands in: it approves only credits whose message it has.
        #expect(try payer.transfer("asked", 100, to: 3002, timeout: 20).outcome == "accepted")
        let bare = Payment(sequence: 7, creditor: 3002).arguments
        let declined = try cluster.run(
            ["pay", "--json", "--authorise-creditor", "--response-timeout", "20s", "--timeout", "20s"] + bare)
        #expect(declined.json["outcome"] as? String == "debitDeclined", "\(declined)")
        let debit = Payment(debtor: 3002, sequence: 8).arguments
        let refused = try cluster.run(
            ["pay", "--json", "--authorise", "--response-timeout", "20s", "--timeout", "20s"] + debit)
        #expect(refused.json["outcome"] as? String == "debitDeclined", "\(refused)")
        #expect(try payer.transfer("huge", 900_000_000_000, to: 3002).outcome == "insufficientFunds")
        #expect(
            try Set(reader.next(6).map(\.summary)) == [
                "authorisationRequest asked", "credit asked", "authorisationRequest 7", "rejection 7",
                "authorisationRequest 8", "rejection 8",
            ], "a creditor sees no rejection unless it is the authoriser")

        // A participant that comes later gets its history.
        #expect(try payer.transfer("early", 300, to: 18).outcome == "accepted")
        var late = EventReader(try cluster.addToGateway(18))
        #expect(try late.next(1).map(\.summary) == ["credit early"])
        #expect(try payer.get("/v1/events?after=\(try #require(late.cursor))").status == 400, "another's cursor")

        // The cursor outlives a process, a file that is deleted under it, and one that is damaged.
        let inbox = "\(cluster.path)/gateway/inbox-1.sqlite"
        let losses: [() throws -> Void] = [
            { try cluster.killGateway() },
            { try FileManager.default.removeItem(atPath: inbox) },
            { try cluster.killGateway { try "damaged".write(toFile: inbox, atomically: true, encoding: .utf8) } },
        ]
        for (number, lose) in losses.enumerated() {
            try lose()
            #expect(try payer.transfer("again-\(number)", 1, to: 3002).outcome == "accepted")
            #expect(try reader.next(1).map(\.summary) == ["credit again-\(number)"])
        }
        #expect(try payee.get("/v1/events?last=1").events.map(\.summary) == ["credit again-2"])

        #expect(try payee.transfer("back", 40, to: 3001).outcome == "accepted")
        #expect(try payee.get("/v1/statements/3002/1").json["code"] as? String == "windowNotClosed")
        try cluster.mustRun(["window", "cut-off"])
        let statement = try payee.statement(1)
        #expect(["credits", "debits"].map { statement.json[$0] as? String } == ["5303", "40"], "\(statement)")
        #expect((statement.json["entries"] as? [Any])?.count == 6)
        let csv = try payee.get("/v1/statements/3002/1?format=csv").body
        let first = csv.split(separator: "\n")[1]
        #expect(first.hasPrefix("\(payer.id("rent")),credit,5200,CNY,3001,rent,"), "\(csv)")
        #expect(first.contains("Z,1,'0012345678,Zoë Müller,DE89370400440532013000,'=王小明,secret rent,"), "\(csv)")
        let file = try cluster.file("statement.csv", csv)
        try cluster.mustRun(["window", "reconcile", file, "--participant", "3002", "--window", "1"])
        try cluster.mustRun(["window", "cut-off"])
        let empty = try payee.statement(2).json
        #expect(empty["currency"] as? String == "CNY" && (empty["entries"] as? [Any])?.isEmpty == true)

        try cluster.down()
        let patterns = ["王小明", "Müller", "DE89370400440532013000", "0012345678", "secret rent"].flatMap { ["-e", $0] }
        let found = try cluster.launch(["grep", "-rlaF"] + patterns + [cluster.directory]).wait().out
        #expect(found.split(separator: "\n").allSatisfy { $0.contains("/gateway/messages/") }, "\(found)")
        #expect(found.isEmpty == (LocalCluster.postgres != nil), "the search finds the store's own files")
    }

    @Test func theInboxOutlivesTheClustersDaysAndSaysWhatItHasLost() throws {
        let cluster = try LocalCluster.up(
            nodes: 1, shards: 1, gateways: 1, "--replicas", "1", "--retained-days", "1", "--allow-faults")
        defer { cluster.end() }
        let (payer, payee) = (try cluster.gateway(as: 3001), try cluster.gateway(as: 3002))
        let start = try #require(try payee.get("/v1/events").json["next"] as? String)
        #expect(try payer.transfer("old", 1, to: 3002).outcome == "accepted")
        #expect(try payer.transfer("other", 1, to: 18).outcome == "accepted")
        var reader = EventReader(payee)
        #expect(try reader.next(1).map(\.summary) == ["credit old"])
        try cluster.mustRun(["window", "cut-off"])
        try cluster.mustRun(["settle"])
        for jump: UInt16 in 1...2 {
            let date = BusinessDay(Payment(sequence: 1).id.day.rawValue + 5 * jump).compactText
            try cluster.moveClock(by: "120h", confirming: date)
        }
        try eventually("the first day's end") { try payer.get("/v1/payments/\(payer.id("old"))").status == 410 }

        // The gap in a new member's history is no gap for the others.
        #expect(try cluster.addToGateway(18).statement(1).status == 410)
        #expect(try payee.get("/v1/events?after=\(start)").events.map(\.summary) == ["credit old"])
        #expect(try payee.statement(1).json["credits"] as? String == "1")
        let current = try #require(try payee.get("/v1/events").json["next"] as? String)

        try FileManager.default.removeItem(atPath: "\(cluster.path)/gateway/inbox-1.sqlite")
        let refused = try payee.get("/v1/events?wait=20&after=\(start)")
        #expect(refused.status == 410, "\(refused)")
        for cursor in [current, try #require(refused.json["next"] as? String)] {
            #expect(try payee.get("/v1/events?after=\(cursor)").events.isEmpty)
        }
    }

    /// It damages SQLite's files, so `GatewayStoreTests` has the same for PostgreSQL.
    @Test(.enabled(if: LocalCluster.postgres == nil))
    func aGatewayWhoseStoreIsLostDownOrFull() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, diskMegabytes: 2_500, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        func shell(_ script: String) throws {
            let outcome = try cluster.launch(["sh", "-c", "cd \"$0/gateway\" && \(script)", cluster.directory]).wait()
            guard outcome.code == 0 else { throw Failure("\(outcome)") }
        }
        let (payer, bank) = (try cluster.gateway(as: 3001), try cluster.addToGateway(18))
        func outcome(_ reference: String) throws -> String? {
            try payer.get("/v1/payments/\(payer.id(reference))").outcome
        }

        // Without its inbox, the gateway gets open requests again. It declines and hides one whose message is gone.
        #expect(try payer.transfer("paid", 1, to: 18).outcome == "accepted")
        #expect(try payer.transfer("lost", 2, to: 18, timeout: 600, wait: 0).status == 202)
        var reader = EventReader(bank)
        let seen = try reader.next(2)
        #expect(seen.map(\.summary) == ["credit paid", "authorisationRequest lost"])
        try cluster.killGateway { try shell("rm messages/* inbox-*") }
        try eventually("the decline") { try outcome("lost") == "debitDeclined" }
        reader = EventReader(bank)
        let bare = try reader.next(2)
        #expect(bare.map(\.type) == ["credit", "rejection"] && bare[0].payment.messageMissing == true)
        #expect(bare.map(\.payment.ledgerId) == seen.map(\.payment.ledgerId))
        #expect(try payer.transfer("paid", 1, to: 18).outcome == "accepted")
        #expect(try bank.get("/v1/events").events.first?.summary == "credit paid", "the retry restores the message")

        // A store that is down has not said that a message is missing.
        #expect(try payer.transfer("open", 3, to: 18, timeout: 600, wait: 0).status == 202)
        try cluster.killGateway {
            try shell("rm inbox-* && mv messages good && mkdir bad && ln -s bad messages")
            try shell("cd good && for day in *.sqlite; do mkdir ../bad/$day; done")
        }
        #expect(try payer.transfer("down", 4, to: 18).status == 503)
        #expect(try bank.get("/v1/events").status == 503)
        try shell("ln -sfn good messages")
        #expect(try reader.next(1).map(\.summary) == ["authorisationRequest open"])
        let approval = try bank.put("/v1/payments/\(payer.id("open"))/authorisation", #"{"approved": true}"#)
        #expect(approval.outcome == "accepted", "\(approval)")

        // Both get a small disk. While the inbox is full, the gateway still pays and stands in.
        let fill = "{ cat /dev/zero >filler || true; }"
        try cluster.killGateway {
            try shell("mount -t tmpfs -o size=4m none . && cd \"$PWD\" && mkdir messages && \(fill)")
            try shell("mount -t tmpfs -o size=4m none messages")
        }
        #expect(try payer.transfer("stand-in", 5, to: 3002, timeout: 20).outcome == "accepted")
        var payee = EventReader(try cluster.gateway(as: 3002))
        #expect(try payee.caller.get("/v1/events").status == 503)
        try shell("rm filler && cd messages && \(fill)")
        #expect(try payee.next(1).map(\.summary) == ["credit stand-in"])
        var number = 0
        try eventually("a full store") {
            number += 1
            return try payer.transfer("full-\(number)", 6, to: 3002).status == 503
        }
        #expect(try payer.get("/v1/payments/\(payer.id("full-\(number)"))").status == 404, "nothing is half done")
        try eventually("an unhealthy gateway") { try payer.get("/healthz").status == 503 }
        try shell("rm messages/filler")
        try eventually("a healthy gateway") { try payer.get("/healthz").status == 200 }
        #expect(try payer.transfer("full-\(number)", 6, to: 3002).outcome == "accepted")
    }

    @Test func aRefundWhoseOriginalNobodyKeepsNeedsAConfirmation() throws {
        let cluster = try LocalCluster.up(
            nodes: 1, shards: 1, gateways: 1, "--replicas", "1", "--retained-days", "1", "--allow-faults")
        defer { cluster.end() }
        let payer = try cluster.gateway(as: 3001)
        #expect(try payer.transfer("old", 1, to: 18).outcome == "accepted")
        try cluster.mustRun(["window", "cut-off"])
        try cluster.mustRun(["settle"])
        // The gateway's own clock stays, and it takes ids up to three days ahead.
        let later = Payment(sequence: 1).id.day.next.next.next.compactText
        var day = Payment(sequence: 1).id.day
        try cluster.closeYesterday()
        for _ in 1...3 {
            day = day.next
            try cluster.moveClock(by: "24h", confirming: day.compactText)
            try eventually("the next day") { try payer.get("/v1/caller").json["day"] as? String == day.compactText }
        }
        try eventually("the first day's end") { try payer.get("/v1/payments/\(payer.id("old"))").status == 410 }
        let invented = try cluster.gateway(as: 3002).refund(
            payer.id("never"), as: "3002-3002-\(later)-1", isConfirmed: true)
        #expect(invented.status == 404, "this inbox has the whole day")
        let late = try cluster.addToGateway(18)
        let own = #"{"original": "\#(late.id("1"))", "amount": "1", "currency": "CNY", "reason": "FRAD""#
        #expect(try late.put("/v1/recalls/18-18-\(later)-1", own + "}").json["code"] as? String == "originalUnverified")
        #expect(try late.put("/v1/recalls/18-18-\(later)-1", own + #", "to": 3001}"#).json["unverified"] != nil)
        func refund(_ original: String, isConfirmed: Bool) throws -> [String: Any] {
            try late.refund(payer.id(original), as: "18-18-\(later)-\(original)", isConfirmed: isConfirmed).json
        }
        #expect(try refund("old", isConfirmed: false)["code"] as? String == "originalUnverified")
        #expect(try refund("old", isConfirmed: true)["unverified"] as? Bool == true)
        try cluster.mustRun(["oversight", "block", "add", "18", "--account", "1"])
        #expect(try refund("old", isConfirmed: false)["outcome"] as? String == "accepted", "a retry")
        #expect(try refund("never", isConfirmed: true)["outcome"] as? String == "accountMissing")
    }
}

struct GatewayEvent: Decodable {
    struct Payment: Decodable {
        struct Party: Decodable { let name: String? }
        let id, ledgerId: String
        let debtor: Party?
        let messageMissing: Bool?
    }

    let type: String
    let was: String?
    let payment: Payment

    /// The type and the reference.
    var summary: String { "\(type) \(payment.id.split(separator: "-", maxSplits: 3)[3])" }
}

/// Follows a participant's events, as a bank does.
struct EventReader {
    let caller: GatewayCaller
    var cursor: String?

    init(_ caller: GatewayCaller) { self.caller = caller }

    /// Polls until at least so many events have come.
    mutating func next(_ count: Int) throws -> [GatewayEvent] {
        var (events, cursor) = ([GatewayEvent](), cursor)
        try eventually("\(count) events") { [caller] in
            let reply = try caller.get("/v1/events?wait=15" + (cursor.map { "&after=\($0)" } ?? ""))
            if reply.status == 503 { return false }
            events += try reply.events
            cursor = reply.json["next"] as? String
            return events.count >= count
        }
        self.cursor = cursor
        return events
    }
}

extension GatewayCaller {
    /// - Parameter timeout: with one, the creditor authorises the payment.
    func transfer(
        _ reference: String, _ amount: Int, to creditor: Int, timeout: Int? = nil, wait: Int = 20
    ) throws -> Reply {
        let authorisation = timeout.map { #""authorisedBy": "creditor", "authorisationTimeout": \#($0), "# } ?? ""
        return try put(
            "/v1/payments/\(id(reference))?wait=\(wait)",
            """
            {\(authorisation)"amount": "\(amount)", "currency": "CNY", "text": "secret rent",
             "debtor": {"account": "DE89370400440532013000", "name": "=王小明"},
             "creditor": {"participant": \(creditor), "account": "0012345678", "name": "Zoë Müller"}}
            """)
    }

    /// Waits until the window is closed.
    func statement(_ window: Int) throws -> Reply {
        let path = "/v1/statements/\(participant)/\(window)"
        try eventually("the statement of window \(window)") { try get(path).status != 409 }
        return try get(path)
    }
}

extension GatewayCaller.Reply {
    fileprivate var outcome: String { json["outcome"] as? String ?? description }

    fileprivate var events: [GatewayEvent] {
        get throws {
            struct Page: Decodable { let events: [GatewayEvent] }
            guard status == 200 else { throw Failure(description) }
            return try JSONDecoder().decode(Page.self, from: Data(body.utf8)).events
        }
    }
}

extension LocalCluster {
    /// Freezes the gateway for `meanwhile`, kills it, and waits until the supervisor has started another one.
    fileprivate func killGateway(meanwhile: () throws -> Void = {}) throws {
        let pid = try #require(try status().gateways?.first?.pid)
        Glibc.kill(pid, SIGSTOP)
        let result = Result { try meanwhile() }
        Glibc.kill(pid, SIGKILL)
        try result.get()
        try eventually("a new gateway") { try ![nil, pid].contains(status().gateways?.first?.pid) }
        _ = try gateway(as: 3001)
    }
}
