import Foundation
import SuanpanClearingModel
import SuanpanWire
import Testing

extension RealProcesses {
    @Test func banksAnswerQuestions() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let bank = try cluster.startBanks(
            "--latency", "20ms", "--tail", "100ms", "--decline", "0", "--repeat", "0.1", "--json")

        let payments = (1...1_000).map { number in
            var payment = Instruction(
                id: Payment(sequence: UInt64(number)).id, kind: .gatewayPayment, amount: 5_200, currency: 156,
                creditor: ParticipantID(2))
            payment.authorisedBy = .debtor
            payment.timeoutOrReason = 50
            return payment
        }
        var request = WireWriter()
        Submit.encode(request: 1, shard: ShardID(1), payments, into: &request)
        let institution = try TLSProbe(try cluster.node(1).listener, try cluster.credentials(of: 1))
        #expect(try institution.isAnswered(cluster.hello(try #require(ClusterID(cluster.clusterID)))))
        #expect(try institution.isAnswered(request.bytes))
        try eventually("all payments are accepted") { try cluster.position(of: 17) == (5_200_000, 0) }

        bank.signal(SIGINT)
        let ended = try bank.wait()
        #expect(ended.code == 130, "\(ended)")
        #expect(ended.json["requests"] as? Int == 1_000 && ended.json["approved"] as? Int == 1_000, "\(ended)")
        #expect(ended.json["booked"] as? Int == 1_000 && ended.json["open"] as? Int == 0, "\(ended)")
        try cluster.expectValidAudit()
    }

    @Test func anOperatorFreesMoneyThatAnInstitutionKeepsReserved() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let header = "instructing,debtors,kinds,maximumAmountMinorUnits,floorLimitMinorUnits,reservedCapMinorUnits\n"
        try cluster.mustRun([
            "participants", "import", cluster.file("m.csv", header + "1,17,payments,9000,9000,16000\n"),
        ])
        func pay(_ sequence: UInt64, _ flag: String) -> [String] {
            ["pay", "--json", flag, "--response-timeout", "10m"] + Payment(sequence: sequence).arguments
        }
        for (sequence, flag) in zip(UInt64(1)..., ["--authorise", "--authorise-creditor", "--authorise-creditor"]) {
            let payer = try cluster.start(pay(sequence, flag) + ["--timeout", "10m"])
            try payer.awaitWhileRunning("the reservation") { payer.error.contains("awaiting authorisation") }
            payer.signal(SIGINT)
            _ = try payer.wait()
        }
        let fourth = try cluster.run(pay(4, "--authorise-creditor"))
        #expect(fourth.json["outcome"] as? String == "permissionLimitExceeded", "\(fourth)")
        #expect(try cluster.run(pay(1, "--authorise") + ["--timeout", "200ms", "--currency", "CNY"]).code == 2)
        // The reservations are not among the log's last records.
        _ = try cluster.run("load", "--rate", "50000", "--batch", "2000", "--for", "2s", "--mix", "transfers")
        let listed = try cluster.mustRun(["participants", "reservations", "17"])
        #expect(listed.error.contains("3 payments reserved, CNY 156.00 in all"), "\(listed)")
        let cancelled = try cluster.mustRun(["participants", "reservations", "--cancel", "17", "--instructing", "1"])
        #expect(cancelled.error.contains("2 payments cancelled, CNY 104.00 in all"), "\(cancelled)")
        #expect(try cluster.mustRun(["participants", "position", "17", "--json"]).json["reserved"] as? Int == 5_200)
        try cluster.expectValidAudit()
    }

    @Test func aPaymentAsksItsBank() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        func submit(_ payment: Payment, _ options: String...) throws -> Outcome {
            try cluster.run(["pay", "--json"] + payment.arguments + options)
        }
        func story(_ payment: Payment) throws -> Outcome { try cluster.run("payment", "\(payment.id)") }

        let subscriber = try cluster.start("payment", "subscribe", "17", "--from", "start", "--authorisations")
        #expect(try submit(Payment(sequence: 1, creditor: 2)).code == 0)
        try eventually("the subscriber hears of payments") { subscriber.out.contains("accepted\n") }

        // Bank 17 does not answer.
        let silent = Payment(sequence: 2, creditor: 2)
        let over = try submit(silent, "--authorise", "--timeout", "20s")
        #expect(over.error.contains("awaiting authorisation by participant 17"), "\(over)")
        #expect(over.code == 1 && over.json["outcome"] as? String == "debtorTimeout", "\(over)")
        let silence = try story(silent)
        #expect(silence.code == 1 && silence.out.contains("debtorTimeout (AB11, retryable) at "), "\(silence)")
        #expect(silence.out.contains("no response from bank 17 was recorded in time (AB11)"), "\(silence)")
        #expect(silence.out.contains("wait a moment, then run 'suanpan payment resume"), "\(silence)")
        for line in ["reserved; awaiting 17\n", "debtorTimeout\n"] {
            try eventually("the subscriber hears '\(line)'") { subscriber.out.contains("CNY 52.00 to 2  \(line)") }
        }

        // Bank 18 says yes, and bank 19 says no.
        let banks = [
            try cluster.startBanks("--participants", "18", "--decline", "0"),
            try cluster.startBanks("--participants", "19", "--decline", "1:accountInsufficientFunds"),
        ]
        let yes = try submit(Payment(debtor: 18, sequence: 1, creditor: 2), "--authorise", "--timeout", "20s")
        #expect(yes.code == 0 && yes.json["outcome"] as? String == "accepted", "\(yes)")
        let refused = Payment(debtor: 19, sequence: 1, creditor: 2)
        let no = try submit(refused, "--authorise", "--timeout", "20s")
        #expect(no.code == 1 && no.json["guidance"] as? String == "fund", "\(no)")
        let refusal = try story(refused)
        #expect(refusal.code == 1 && refusal.out.contains("accountInsufficientFunds (AM04, resumable)"), "\(refusal)")
        #expect(refusal.out.contains("insufficient funds (AM04): fund the account "), "\(refusal)")
        for bank in banks { #expect(bank.isRunning) }

        // A permission that a person writes asks the bank, unless it says something else.
        let permission = try cluster.file(
            "m.csv", "instructing,debtors,kinds,maximumAmountMinorUnits\n1,18,payments,9000\n")
        try cluster.mustRun(["participants", "import", permission])
        let unauthorised = try submit(Payment(debtor: 18, sequence: 2, creditor: 2))
        #expect(
            unauthorised.code == 1 && unauthorised.json["outcome"] as? String == "authorisationRequired",
            "\(unauthorised)")
        #expect(try submit(Payment(debtor: 18, sequence: 3, creditor: 2), "--authorise", "--timeout", "20s").code == 0)
    }
}

extension LocalCluster {
    /// Starts simulated banks, and waits until they miss no authorisation request.
    func startBanks(_ options: String...) throws -> Child {
        let bank = try start(["simulate", "bank"] + options)
        try eventually("the banks receive all requests") {
            guard bank.isRunning else { throw Failure("\(try bank.wait())") }
            return bank.error.contains("participants authorise payments now")
        }
        return bank
    }

    /// Banks usually have one second for an answer. On a busy machine, that is not always enough.
    func giveTimeToAnswer(_ banks: ClosedRange<Int>) throws {
        for bank in banks { try mustRun(["participants", "set", "\(bank)", "--response-timeout", "15s"]) }
    }
}

/// The simulated banks that belong to a cluster.
extension RealProcesses {
    @Test func aClusterHasBanks() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, banksAuthorise: true)
        defer { cluster.end() }
        let status = try cluster.run("cluster", "status")
        #expect(status.out.contains("  authorising for 30 participants\n"), "\(status)")
        // Up to 200.00, no bank has to be asked.
        let permissions = try cluster.run("participants", "list", "--permissions", "--csv")
        #expect(permissions.out.contains(",20000,0,1000000000000,active\n"), "\(permissions)")

        let load = try cluster.run("load", "--rate", "500", "--for", "2s", "--json")
        #expect(Load.ends.contains(load.code) && load.error.contains("mix: clearing, because"), "\(load)")
        #expect(
            load.json["withAuthorisation"] as? Int ?? 0 > 500 && load.json["accepted"] as? Int ?? 0 > 500, "\(load)")

        // Without banks, the nodes go on.
        try cluster.mustRun(["fault", "kill", "banks"])
        let silent = try cluster.run("load", "--rate", "100", "--for", "3s")
        #expect(silent.error.contains("no bank responds"), "\(silent)")
        let stopped = try cluster.run("cluster", "status")
        #expect(stopped.code == 4 && stopped.out.contains(/\nbanks +stopped:/), "\(stopped)")
        try cluster.mustRun(["cluster", "restart", "banks"])
        #expect(try cluster.status().banks?.authorising == 30)
    }

    @Test func theBanksComeAndGoWithTheCluster() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, banksAuthorise: true, "--replicas", "1")
        defer { cluster.end() }
        var last: pid_t?
        func expectNewBanks() throws {
            let banks = try #require(try cluster.status().banks)
            #expect(banks.authorising == 30 && banks.pid != nil && banks.pid != last)
            last = banks.pid
        }
        try expectNewBanks()
        try cluster.down()
        #expect(cluster.processes.isEmpty)
        try cluster.upAgain()
        try expectNewBanks()
        // They outlive a crash and a restart of the only node.
        try cluster.kill(.all)
        try cluster.restart(.all)
        try cluster.restart(.all)
        #expect(try cluster.status().banks?.pid == last)
    }

    @Test func participantsWhoComeLaterAnswerToo() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let flags = ["--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "0"]
        try cluster.mustRun(["cluster", "up", "--detach"] + flags)
        #expect(try cluster.status().banks?.authorising == 0)
        func add(_ name: String, _ text: String) throws {
            try cluster.mustRun(["participants", "import", try cluster.file(name, text)])
        }
        try add(
            "first.csv",
            "id,kind,currency,netDebitCapMinorUnits\n1,paymentInstitution,CNY,500000000\n17,bank,CNY,500000000\n")
        try eventually("two participants answer") { try cluster.status().banks?.authorising == 2 }
        try add("second.csv", "id,kind,currency,netDebitCapMinorUnits\n18,bank,CNY,500000000\n")
        try add(
            "permissions.csv", "instructing,debtors,kinds,maximumAmountMinorUnits\n1,every bank,payments,500000000\n")
        try eventually("three participants answer") { try cluster.status().banks?.authorising == 3 }
        try cluster.mustRun(["participants", "certify", "1"])
        let load = try cluster.run("load", "--rate", "200", "--for", "2s", "--json")
        #expect(Load.ends.contains(load.code) && load.json["accepted"] as? Int ?? 0 > 200, "\(load)")
    }
}
