import Foundation
import SuanpanClearingModel
import SuanpanClient
import Testing

/// Agreements that payers sign at simulated banks, at members of a gateway, and with a card network.
extension RealProcesses {
    @Test func anAgreementFromSigningToItsEnd() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let institution = try cluster.addToGateway(1)
        let bank = try cluster.startBanks("--latency", "0", "--decline", "0")
        func agreement(_ arguments: [String]) throws -> Outcome { try institution.runAlone(["agreement"] + arguments) }

        let signing = [
            "sign", "--debtor", "17", "--account", "41", "--amount", "25.00", "--maximum", "50.00", "--json",
        ]
        let signed = try agreement(signing)
        let number = try #require(signed.json["agreement"] as? String, "\(signed)")
        // The payer has not seen the outcome, and runs the command again.
        let id = try #require(signed.json["id"] as? String)
        #expect(try agreement(signing + ["--id", id]).out == signed.out && signed.code == 0)
        #expect(try cluster.position(of: 17) == (2_500, 0))

        func submit(_ amount: Int, by number: String) throws -> Outcome {
            try cluster.run(
                "pay", "--debtor", "17", "--account", "41", "--creditor", "1", "--amount", yuan(amount),
                "--agreement", number, "--authorise", "--timeout", "20s", "--json")
        }
        try submit(5_001, by: number).expect(1, "accountLimitExceeded")
        for unknown in [1, 0, 1 << 62, 1 << 62 + 5] { try submit(1, by: "\(unknown)").expect(1, "agreementMissing") }

        // The agreement outlives the program that responds for the bank.
        bank.signal(SIGINT)
        _ = try bank.wait()
        _ = try cluster.startBanks("--latency", "0", "--decline", "0")
        try submit(5_000, by: number).expect(0, "accepted")
        for _ in 1...2 { try agreement(["end", "17-1-\(number)"]).expect(0, "has ended") }
        let shown = try agreement(["show"])
        #expect(shown.out.hasSuffix("  ended\n") && shown.out.contains("\n17-1-\(number)  "), "\(shown)")

        // The payer signs again, with another account, and the purchase goes on.
        let failed = try #require(try submit(700, by: number).json["id"] as? String)
        let advice = try cluster.run("payment", failed).out
        #expect(advice.contains("'suanpan payment resume \(failed) --agreement NUMBER"), "\(advice)")
        let sign = ["sign", "--debtor", "17", "--account", "42", "--json"]
        try agreement(sign + ["--until", "20201231"]).expect(1, "this day is over")
        let second = try #require(try agreement(sign).json["agreement"] as? String)
        let resume = ["payment", "resume", failed, "--timeout", "20s", "--json", "--agreement", second]
        try cluster.run("payment", "resume", failed, "--from", "17:42").expect(64, "missing: --agreement")
        #expect(try cluster.run(resume).json["outcome"] as? String == "agreementMissing")
        #expect(try cluster.run(resume + ["--from", "17:42"]).json["outcome"] as? String == "accepted")
        try cluster.expectValidAudit()
    }

    /// The program that responds for the bank dies after it has stored the agreement.
    @Test func aFailedSigningLeavesNoAgreement() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.addToGateway(1)
        let bank = try cluster.startBanks("--latency", "1m", "--decline", "0")
        let signing = try cluster.start("agreement", "sign", "--debtor", "17", "--account", "42")
        try eventually("the bank has stored the agreement") { cluster.text("agreements.csv").hasSuffix(",signing\n") }
        bank.signal(SIGKILL)
        _ = try bank.wait()
        _ = try cluster.startBanks("--latency", "0", "--decline", "0")
        try signing.wait().expect(1, "debtorTimeout")
        try eventually("no bank keeps the agreement") { cluster.text("agreements.csv").hasSuffix(",void\n") }
        #expect(try cluster.mustRun(["agreement", "show", "--json"]).out == "[]\n")
    }

    @Test func anAgreementThatIsApprovedWhileNoGatewayRunsIsListed() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        #expect(try cluster.addToGateway(1).sign(1, at: 17, wait: 0).status == 202)
        try cluster.mustRun(["fault", "kill", "gateway:1"])
        _ = try cluster.startBanks("--latency", "0", "--decline", "0", "--from-start")
        try eventually("the approval") { cluster.text("agreements.csv").hasSuffix(",active\n") }
        try cluster.mustRun(["fault", "heal"])
        let institution = try cluster.gateway(as: 1)
        try eventually("the agreement") { try institution.statuses() == ["active"] }
    }

    @Test func aBankEndsAnAgreementForAllGateways() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, gateways: 2, "--replicas", "1")
        defer { cluster.end() }
        let bank = try cluster.addToGateway(20)
        try cluster.addToGateway(3)
        let (institution, stranger) = try (cluster.gateway(as: 3, number: 2), cluster.gateway(as: 3001))
        func approve(_ reference: Int) throws -> GatewayCaller.Reply {
            try eventually("the request") { try institution.sign(reference, at: 20, wait: 0).body.contains("reserved") }
            let path = "/v1/payments/\(institution.id(reference, at: 20))/authorisation"
            return try bank.put(path, #"{"approved": true, "agreement": "78"}"#)
        }
        func debit(_ reference: Int, _ more: String = "") throws -> String {
            try institution.debit(reference, at: 20, under: "78", #""authorisedBy": "nobody", \#(more)"#)
        }
        #expect(try approve(1).status == 200 && debit(2) == "accepted")
        #expect(try [bank, institution, stranger].map { try $0.statuses() } == [["active"], ["active"], []])
        #expect(try stranger.get("/v1/agreements?participant=20").status == 403)
        #expect(try stranger.end("20-3-78").status == 404 && bank.end("20-3-79").status == 404)

        for _ in 1...2 { #expect(try bank.end("20-3-78").json["status"] as? String == "sent") }
        #expect(try debit(3) == "agreementEnded" && debit(2) == "accepted" && institution.statuses() == ["ended"])
        try eventually("the notice") { try institution.get("/v1/events").body.contains("agreementEnd") }
        #expect(try approve(4).status == 422)

        // The gateway declines for the bank what has come by the client protocol.
        let failed = institution.id(5, at: 20)
        try cluster.run(
            "pay", "--id", failed, "--creditor", "3", "--amount", "1.00", "--agreement", "78", "--authorise",
            "--response-timeout", "20s", "--timeout", "20s"
        ).expect(1, "MD01")
        // A refused debit does not become the only payment that may replace the failed one.
        let resumes = #""resumes": "\#(failed)", "#
        #expect(try debit(6, resumes) == "agreementEnded")
        #expect(try institution.debit(7, at: 20, under: "79", #""authorisedBy": "nobody", \#(resumes)"#) == "invalid")
        let order = #"{"authorisedBy": "nobody", \#(resumes)"amount": "100", \#(institution.parties)}"#
        #expect(try institution.put("/v1/payments/\(institution.id(8, at: 20))", order).body.contains("accepted"))
    }

    @Test func onlyTheEndOfASignedAgreementCounts() async throws {
        let cluster = try LocalCluster.up(shards: 2, gateways: 1)
        defer { cluster.end() }
        let bank = try cluster.addToGateway(20)
        let client = try await cluster.connect(as: 3)
        defer { client.close() }
        let (debtor, institution) = (ParticipantID(20), ParticipantID(3))
        let id = try await client.newID(debtor: debtor, instructing: institution)
        _ = try await client.submit(
            .sign(
                id, paying: 0, currency: 156, to: institution, maximumAmount: 0, validUntil: .none,
                timeout: .seconds(99)))
        #expect(
            try bank.put("/v1/payments/\(id)/authorisation", #"{"approved": true, "agreement": "78"}"#).status == 200)
        for number: UInt64 in [79, 78] {
            let notice = Notice(.agreementEnd, to: debtor, about: id, agreement: number)
            _ = try await client.submit(
                .notice(notice, id: client.newID(debtor: institution, instructing: institution)))
        }
        try eventually("the end") { try bank.statuses() == ["ended"] }
        let unsigned = try cluster.addToGateway(3).debit(1, at: 20, under: "79", #""authorisedBy": "nobody", "#)
        #expect(unsigned == "invalid", "it is unknown, and not ended")
    }

    @Test func aWalletBindsAForeignCardAndPaysAbroad() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1", "--card-link")
        defer { cluster.end() }
        let (wallet, other) = try (cluster.gateway(as: 3001), cluster.gateway(as: 3002))
        let signed = try wallet.sign(1, at: 3006, wait: 20)
        let number = try #require(signed.json["agreement"] as? String, "\(signed)")
        #expect(try wallet.debit(2, at: 3006, under: number) == "accepted")
        #expect(try other.debit(2, at: 3006, under: number) == "agreementMissing")
        #expect(try wallet.end("3006-3001-\(number)").status == 200)
        #expect(try wallet.debit(3, at: 3006, under: number) == "agreementEnded")
        try cluster.run(
            "pay", "--id", wallet.id(4, at: 3006), "--card", "tok_visitor", "--creditor", "2", "--amount", "1.00",
            "--agreement", number
        ).expect(1, "MD01")

        try cluster.run("exchange", "pay", "--merchant", "5006", "--amount", "10.00", "--debtor", "3001")
            .expect(0, "EUR 10.00 cost CNY 78.50")
        try eventually("the credit") { try cluster.position(of: 3003) == (0, 1_000) }
        try cluster.expectValidAudit()
    }
}

extension GatewayCaller {
    fileprivate var parties: String {
        #""currency": "CNY", "debtor": {"account": "tok_visitor"}, "creditor": {"participant": \#(participant)}"#
    }

    fileprivate func id(_ reference: Int, at bank: Int) -> String {
        id("\(reference)").replacing(/^\d+/, with: "\(bank)")
    }

    fileprivate func sign(_ reference: Int, at bank: Int, wait: Int) throws -> Reply {
        try put("/v1/agreements/\(id(reference, at: bank))?wait=\(wait)", #"{"authorisationTimeout": 99, \#(parties)}"#)
    }

    /// Returns the outcome, or the code of the problem.
    fileprivate func debit(_ reference: Int, at bank: Int, under number: String, _ more: String = "") throws -> String {
        let order = #"{\#(more)"amount": "100", "agreement": "\#(number)", \#(parties)}"#
        let reply = try put("/v1/payments/\(id(reference, at: bank))", order)
        return (reply.json["outcome"] ?? reply.json["code"]) as? String ?? reply.description
    }

    fileprivate func end(_ agreement: String) throws -> Reply {
        try put("/v1/agreement-ends/\(id("end"))", #"{"ends": "\#(agreement)"}"#)
    }

    fileprivate func statuses() throws -> [String]? {
        try (get("/v1/agreements").json["agreements"] as? [[String: Any]])?.compactMap { $0["status"] as? String }
    }

    /// Runs a command in a workspace that has only this participant's key, and knows no node.
    func runAlone(_ arguments: [String]) throws -> Outcome {
        let folder = "\(cluster.root)/\(certificate)"
        try FileManager.default.createDirectory(atPath: "\(folder)/certificates", withIntermediateDirectories: true)
        for name in ["ca.pem", "\(certificate).pem", "\(certificate).key"].map({ "certificates/\($0)" })
        where !FileManager.default.fileExists(atPath: "\(folder)/\(name)") {
            try FileManager.default.copyItem(atPath: "\(cluster.directory)/\(name)", toPath: "\(folder)/\(name)")
        }
        return try cluster.launch([LocalCluster.binary()] + arguments + ["--dir", folder, "--gateway", address]).wait()
    }
}
