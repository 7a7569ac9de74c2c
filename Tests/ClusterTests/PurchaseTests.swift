import Foundation
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire
import Testing

/// Purchases that are resumed after a failure, and refunds.
extension RealProcesses {
    @Test func aPurchaseIsPaidOnce() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4, gateways: 1)
        defer { cluster.end() }
        try cluster.addToGateway(1)
        try cluster.giveTimeToAnswer(18...20)
        let banks = [
            try cluster.startBanks("--participants", "18,20", "--decline", "0"),
            try cluster.startBanks("--participants", "19", "--decline", "1:accountInsufficientFunds"),
        ]
        func fail(_ sequence: UInt64) throws -> String {
            let payment = Payment(debtor: 19, sequence: sequence, creditor: 2)
            let failed = try cluster.run(["pay", "--json", "--authorise", "--timeout", "20s"] + payment.arguments)
            #expect(failed.code == 1 && failed.json["repairedBy"] as? String == "payer", "\(failed)")
            #expect(failed.json["resumableUntil"] as? Int ?? 0 > 0, "\(failed)")
            return "\(payment.id)"
        }
        func resume(_ id: String, _ options: String...) throws -> Child {
            try cluster.start(["payment", "resume", id, "--timeout", "20s", "--json"] + options)
        }
        let first = try fail(1)
        #expect(try cluster.run("payment", first).out.contains("then run 'suanpan payment resume \(first)"))
        // The same bank declines again. The next try names the first payment, and goes on with the last one.
        let again = try resume(first).wait()
        #expect(again.code == 1 && again.json["outcome"] as? String == "accountInsufficientFunds", "\(again)")
        let paid = try resume(first, "--from", "18:42").wait()
        let id = try #require(paid.json["id"] as? String)
        #expect(paid.code == 0 && id.hasPrefix("18-1-"), "\(paid)")
        let late = try resume(first, "--from", "20:42").wait()
        #expect(late.code == 0 && late.json["id"] as? String == id, "\(late)")
        #expect(late.error.contains("paid before: nothing was paid now"), "\(late)")
        let shown = try cluster.run("payment", first)
        #expect(shown.code == 1 && shown.out.hasSuffix("\npaid instead by \(id)\n"), "\(shown)")
        let refund = try cluster.run("payment", "refund", first)
        #expect(refund.code == 1 && refund.error.contains("'suanpan payment refund \(id)"), "\(refund)")

        // Two programs of the same institution, at the same time.
        let second = try fail(2)
        let both = try [resume(second, "--from", "18:42"), resume(second, "--from", "20:42")].map { try $0.wait() }
        #expect(both.allSatisfy { $0.code == 0 } && both[0].json["id"] as? String == both[1].json["id"] as? String)
        #expect(try cluster.position(of: 18).debits + cluster.position(of: 20).debits == 2 * 5_200)

        for bank in banks { #expect(bank.isRunning) }
        try cluster.expectValidAudit()
    }

    @Test func aPartyResumesAndRefundsWithItsOwnKey() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (bank, payee) = try (cluster.gateway(as: 3001), cluster.gateway(as: 3002))
        try cluster.mustRun(["participants", "set", "3001", "--net-debit-cap", "0.00"])
        let order = """
            {"amount": "5200", "currency": "CNY", "text": "a sofa", "debtor": {"account": "41", "name": "Li Na"},
             "creditor": {"participant": 3002, "account": "7", "name": "Wang Wei"}}
            """
        #expect(try bank.put("/v1/payments/\(bank.id("sofa"))", order).json["status"] as? String == "rejected")
        let poster = try #require(
            payee.runAlone(["qr", "make", "--merchant", "5005", "--json"]).json["code"] as? String)
        try bank.runAlone(["qr", "pay", poster, "--from", "3001:41", "--amount", "3.00", "--id", bank.id("tea")])
            .expect(1, "then run 'suanpan payment resume")
        try cluster.mustRun(["participants", "set", "3001", "--net-debit-cap", "500.00"])

        let resume = ["payment", "resume", bank.id("sofa"), "--json"]
        let id = try #require(bank.runAlone(resume).json["id"] as? String)
        try bank.runAlone(resume).expect(0, "paid before")
        let credit = try payee.get("/v1/payments/\(id)")
        for text in ["accepted", "a sofa", "41", "Li Na", "7", "Wang Wei"] {
            #expect(credit.body.contains("\"\(text)\""), "\(credit)")
        }
        let tea = try bank.runAlone(["payment", "resume", bank.id("tea"), "--json"])
        #expect(tea.json["merchant"] as? String == "5005" && tea.out.contains("qrMerchantPresented"), "\(tea)")

        let refund = ["payment", "refund", id, "--amount", "2.00"]
        #expect(try bank.runAlone(refund).failure == .notRefundable)
        for _ in 1...2 { try payee.runAlone(refund + ["--id", payee.id("back")]).expect(0, "accepted") }
        try eventually("the refund") { try cluster.position(of: 3001) == (5_500, 200) }

        // As a plain payment, an exchange would pay the FX provider and nobody else.
        let exchange = try cluster.gateway(as: 3003).id("1")
        try cluster.mustRun(["participants", "set", "3003", "--net-debit-cap", "0.00"])
        #expect(
            try cluster.run("exchange", "pay", "--merchant", "5005", "--amount", "8.00", "--id", exchange).code == 1)
        try cluster.run("payment", "resume", exchange).expect(1, "is an exchange")
    }

    @Test func aPaymentOfPayNeedsAGatewayAndKeepsItsAccount() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (paid, failed) = (Payment(sequence: 1, creditor: 2), Payment(sequence: 2, creditor: 2))
        #expect(try cluster.submit(paid).code == 0)
        for account in ["41", "42"] { try cluster.mustRun(["oversight", "block", "add", "17", "--account", account]) }
        try cluster.run(["pay", "--account", "41"] + failed.arguments).expect(1, "blockedByAuthority")
        let (resume, refund) = (["payment", "resume", "\(failed.id)"], ["payment", "refund", "\(paid.id)"])
        for (command, party) in [(resume, 1), (refund, 2)] {
            try cluster.run(command).expect(78, "'suanpan gateway add \(party)")
            let remote = try cluster.gateway(as: party).runAlone(command)
            #expect(remote.code != 0 && remote.error.contains("'suanpan gateway add \(party)"), "\(remote)")
        }
        #expect(try cluster.run("payment", "\(failed.id.note)").out.contains("not found"))
        #expect(try cluster.position(of: 2).debits == 0)

        try cluster.addToGateway(1)
        for _ in 1...2 { try cluster.run(resume).expect(1, "blockedByAuthority") }
        try cluster.run(resume + ["--from", "17:42"]).expect(1, "blockedByAuthority")
        // The last payment no longer has the first one's account.
        try cluster.run(resume).expect(64, "missing: --from")
        try cluster.run(resume + ["--from", "17:43"]).expect(0, "accepted")
        let payee = try cluster.addToGateway(2)
        try payee.runAlone(refund).expect(1, "send a payout")
        for account in ["41", "42"] {
            try cluster.mustRun(["oversight", "block", "add", "17", "--account", account, "--scope", "paying"])
        }
        try payee.runAlone(refund).expect(0, "accepted")

        // A payment without the card's token must not take the failed one's place.
        let card = Payment(debtor: 3006, sequence: 3, creditor: 2)
        try cluster.mustRun(["participants", "set", "3006", "--net-debit-cap", "0.00"])
        #expect(try cluster.run(["pay", "--card", "tok_visitor"] + card.arguments).code == 1)
        try cluster.run("payment", "resume", "\(card.id)").expect(64, "missing: --from")
        #expect(try cluster.run("payment", "\(card.id.note)").out.contains("not found"))
    }

    /// A program has named the next payment, and has ended before it could send it.
    @Test func aPurchaseOutlivesItsProgram() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.addToGateway(1)
        try cluster.giveTimeToAnswer(18...19)
        let banks = [
            try cluster.startBanks("--participants", "18", "--decline", "0"),
            try cluster.startBanks("--participants", "19", "--decline", "1:accountBlocked"),
        ]
        let payment = Payment(debtor: 19, sequence: 1, creditor: 2)
        #expect(try cluster.run(["pay", "--authorise", "--timeout", "20s"] + payment.arguments).code == 1)
        let named = Payment(debtor: 18, sequence: 7, creditor: 2)
        try cluster.send([.note(payment.id, resumedBy: named.id)])

        let resumed = try cluster.run("payment", "resume", "\(payment.id)", "--from", "18:42", "--timeout", "3s")
        #expect(resumed.code == 0 && resumed.error.contains("\(named.id) has replaced it"), "\(resumed)")
        // The payment that was named can never be paid any more.
        #expect(try cluster.submit(named).json["outcome"] as? String == "voided")
        for bank in banks { #expect(bank.isRunning) }
    }

    /// A program of the institution has written wrong notes.
    @Test func aCycleOfPaymentsEnds() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.addToGateway(1)
        let payments = [Payment(sequence: 1, creditor: 2), Payment(sequence: 2, creditor: 2)]
        // Bank 17 has another currency, so both payments fail.
        for payment in payments {
            #expect(try cluster.run(["pay"] + payment.arguments.dropLast() + ["USD"]).code == 1)
        }
        let (first, second) = (payments[0].id, payments[1].id)
        try cluster.send([.note(first, resumedBy: second), .note(second, resumedBy: first)])
        let resumed = try cluster.run("payment", "resume", "\(first)")
        #expect(resumed.code == 1 && resumed.failure == .notResumable, "\(resumed)")
    }

    @Test func refundsNeverExceedThePayment() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4, gateways: 1)
        defer { cluster.end() }
        try cluster.addToGateway(2)
        let payment = Payment(sequence: 1, creditor: 2)
        func refund(_ options: String...) throws -> Child {
            try cluster.start(["payment", "refund", "\(payment.id)", "--json"] + options)
        }
        let early = try refund().wait()
        #expect(early.code == 1 && early.failure == .notRefundable, "\(early)")
        #expect(early.error.contains("nothing was refunded"), "\(early)")
        #expect(try cluster.submit(payment).code == 0)
        let part = try refund("--amount", "20.00").wait()
        #expect(part.code == 0 && part.json["outcome"] as? String == "accepted", "\(part)")
        let id = try #require(part.json["id"] as? String)
        #expect(part.error.contains("\(id)  refunding CNY 20.00, 2 → 17"), "\(part)")
        // The clerk has not seen the outcome, and runs the command again.
        let again = try refund("--amount", "20.00", "--id", id).wait()
        #expect(again.code == 0 && again.out == part.out, "\(again)")
        #expect(again.json["id"] as? String == id, "\(again)")
        let different = try refund("--amount", "19.99", "--id", id).wait()
        #expect(different.code == 1 && different.error.contains("'suanpan payment \(id)"), "\(different)")
        #expect(!different.error.contains("nothing was refunded"), "\(different)")
        let mistaken = try refund("--id", "\(payment.id)").wait()
        #expect(mistaken.code == 64 && mistaken.error.contains("has shown begins with 2-2-"), "\(mistaken)")
        let whole = try refund().wait()
        #expect(whole.code == 1 && whole.json["outcome"] as? String == "refundExceeded", "\(whole)")
        #expect(whole.error.contains("together may give back CNY 52.00"), "\(whole)")
        // The command does not believe a wrong amount while the cluster knows the right one.
        let wrong = try refund("--payee", "2", "--paid", "99.99").wait()
        #expect(wrong.code == 64 && wrong.error.contains("--paid: the original has paid 5200"), "\(wrong)")
        // Two clerks at the same time.
        let both = try [refund("--amount", "32.00"), refund("--amount", "32.00")].map { try $0.wait().code }
        #expect(both.sorted() == [0, 1])
        try eventually("the payer has its money back") { try cluster.position(of: 17) == (5_200, 5_200) }

        // The cluster does not keep payments for as long as shops take goods back.
        let old = ["payment", "refund", "17-1-20200101-1"]
        let unknown = try cluster.run(old)
        #expect(unknown.code == 1 && unknown.error.contains("--payee and --paid"), "\(unknown)")
        #expect(unknown.failure == .expired, "\(unknown)")
        // The gateway has all events of the payee, and so it knows that nobody has made this payment.
        let invented = try cluster.run(old + ["--payee", "2", "--paid", "52.00"])
        #expect(invented.code == 1 && invented.failure == .notRefundable, "\(invented)")
        try cluster.expectValidAudit()
    }

    /// The ledger looks at the payee's money first, and then at the earlier refunds.
    @Test func aPayeeWithoutMoneyRefunds() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.addToGateway(2)
        let payment = Payment(sequence: 1, creditor: 2)
        func refund(_ amount: Int) throws -> Outcome {
            try cluster.run("payment", "refund", "\(payment.id)", "--amount", yuan(amount))
        }
        #expect(try cluster.submit(payment).code == 0)
        try cluster.mustRun(["participants", "set", "2", "--net-debit-cap", "0.00"])
        #expect(try refund(2_000).code == 0)
        #expect(try refund(4_000).out.contains("if earlier refunds have left this much, deposit"))
        let tooMuch = try refund(6_000)
        #expect(tooMuch.code == 1 && tooMuch.error.contains("only CNY 52.00 were paid: refund less"), "\(tooMuch)")

        let purchase = Payment(debtor: 2, instructing: 2, sequence: 1, creditor: 3, amount: 3_200)
        #expect(try cluster.submit(purchase).code == 0)
        let poor = try refund(3_200)
        #expect(poor.code == 1 && poor.out.contains("'suanpan participants fund 2 32.00"), "\(poor)")
        #expect(poor.error.contains("nothing was refunded"), "\(poor)")
        try cluster.mustRun(["participants", "fund", "2", "32.00"])
        #expect(try refund(3_200).code == 0)
    }

    /// A node allows a regulator 16 subscriptions to a participant's payments. All of them are taken.
    @Test func aRefundScansNoShard() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.addToGateway(2)
        let payment = Payment(sequence: 1, creditor: 2)
        #expect(try cluster.submit(payment).code == 0)
        let end = try withExtendedLifetime(cluster.takeSubscriptions()) {
            try cluster.run("payment", "refund", "\(payment.id)")
        }
        #expect(end.code == 0, "\(end)")
    }

    @Test func commandsThatReadPaymentsNeedLeaders() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, gateways: 1)
        defer { cluster.end() }
        try cluster.addToGateway(2)
        let payment = Payment(sequence: 1, creditor: 2)
        #expect(try cluster.submit(payment).code == 0)
        try cluster.mustRun(["fault", "kill", "2,3"])
        // Shortly after the loss of its leader, a replica still serves its subscriptions.
        try eventually("node 1 has no leader") { cluster.log(of: 1).contains("event=no_leader") }
        let commands = try [["participants", "reservations", "17"], ["payment", "refund", "\(payment.id)"]].map {
            try cluster.start($0)
        }
        let ends = try commands.map { try $0.wait(seconds: 30) }
        for end in ends {
            #expect(end.code == 1 && end.failure == .unavailable, "\(end)")
            #expect(end.error.contains("see 'suanpan cluster status"), "\(end)")
        }
        #expect(ends[1].error.contains("nothing was refunded"), "\(ends[1])")
    }
}

extension LocalCluster {
    /// Subscribes to participant 1 as often as a node allows, until the connection ends.
    fileprivate func takeSubscriptions() throws -> TLSProbe {
        let id = try #require(ClusterID(clusterID))
        var requests = WireWriter()
        for request in 1...Limits.listenerSubscriptions {
            Subscribe(shard: ShardID(1), participant: ParticipantID(1), cluster: id)
                .encode(request: UInt64(request), into: &requests)
        }
        let credentials = TLSCredentials(authority: try CertificateAuthority(stored("ca")), issued: stored("regulator"))
        let regulator = try TLSProbe(try node(1).listener, credentials)
        #expect(try regulator.isAnswered(hello(id)))
        #expect(try regulator.isAnswered(requests.bytes))
        return regulator
    }

    /// Sends records to shard 1 as institution 1, without a command that looks after them.
    fileprivate func send(_ records: [Instruction]) throws {
        var request = WireWriter()
        Submit.encode(request: 1, shard: ShardID(1), records, into: &request)
        let institution = try TLSProbe(try node(1).listener, try credentials(of: 1))
        #expect(try institution.isAnswered(hello(try #require(ClusterID(clusterID)))))
        #expect(try institution.isAnswered(request.bytes))
    }
}
