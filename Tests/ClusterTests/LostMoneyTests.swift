import Foundation
import SuanpanClearingModel
import SuanpanClient
import Testing

/// Money that has moved outside the cluster for something that the cluster then loses.
extension RealProcesses {
    @Test func aLostWithdrawalIsNotPaidOutAgain() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        try cluster.prefundBank()
        try cluster.leaveNodeThreeBehind()
        try cluster.mustRun(["participants", "withdraw", "17", "500.00"])
        try cluster.keepOnlyNodeThree()

        // Without the certificate of the settlement agent, the recovery cannot send the withdrawal again.
        let agent = try #require(cluster.text("central-bank.json").firstMatch(of: /"agent": ?(\d+)/)).1
        let certificate = "\(cluster.path)/certificates/participant-\(agent).pem"
        try FileManager.default.moveItem(atPath: certificate, toPath: "\(cluster.root)/agent.pem")
        let recovered = try cluster.mustRun(["admin", "recover", "--accept-loss"])
        #expect(recovered.error.contains("admin reopen"), "\(recovered)")
        let status = try cluster.run("cluster", "status")
        #expect(status.code == 5 && status.out.contains("withdrawals") && status.out.contains("second"), "\(status)")
        try cluster.restart(.node(1))
        try eventually("a second voter") {
            try !cluster.run("cluster", "status", "--json").out.contains("voterAwaited")
        }
        let forced = try cluster.run("admin", "reopen", "--force")
        #expect(forced.code != 0 && forced.error.contains("--without-withdrawals"), "\(forced)")
        let early = try cluster.run(["pay", "--timeout", "1s"] + Payment(sequence: 1, amount: 50_000).arguments)
        #expect(early.code != 0, "\(early)")
        #expect(try cluster.money(of: 17) == 50_000 && cluster.position(of: 17).debits == 0)

        try FileManager.default.moveItem(atPath: "\(cluster.root)/agent.pem", toPath: certificate)
        try cluster.mustRun(["admin", "reopen"])
        try cluster.expectEmptyBank()
        try cluster.restart(.node(2))
        try cluster.awaitCaughtUp()
        try cluster.expectValidAudit()
    }

    @Test func aBackupThatIsSeventyWindowsOldSettlesAgain() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2)
        defer { cluster.end() }
        let (saved, file) = ("\(cluster.root)/saved", "\(cluster.root)/settlement.csv")
        try cluster.prefundBank()
        let backup = try cluster.start("backup", saved)
        try backup.awaitWhileRunning("a current backup") { backup.error.contains("is current") }
        backup.end()
        try cluster.mustRun(["participants", "withdraw", "17", "500.00"])
        try cluster.pay([Payment(debtor: 18, sequence: 1, creditor: 2, amount: 700)])
        for window in 1...70 {
            try cluster.mustRun(["window", "cut-off"])
            if window % 35 == 0 { try cluster.mustRun(["settle", "--out", file]) }
        }
        try cluster.down()
        try FileManager.default.removeItem(atPath: "\(cluster.path)/node-1/data")

        let preview = try cluster.run("admin", "restore", saved)
        #expect(preview.failure == .notConfirmed && preview.error.contains("windows 1 to 70"), "\(preview)")
        try cluster.mustRun(["admin", "restore", saved, "--accept-loss"])
        try cluster.upAgain()
        try cluster.expectEmptyBank()
        try cluster.settleDifference()
        try cluster.pay([Payment(debtor: 18, sequence: 2, creditor: 2, amount: 30)])
        try cluster.mustRun(["window", "cut-off"])
        let settled = try cluster.mustRun(["settle", "--out", file])
        #expect(settled.error.contains("settlement-2-epoch-1.csv"), "\(settled)")
        #expect(try cluster.centralBank() == [2: 30, 17: 0, 18: 0])
        try cluster.expectValidAudit()
    }

    /// Participant 2 is paid in three ways before the loss, in the lost history, and afterwards. The senders repeat
    /// the lost payments, and in the end each one is paid once.
    @Test func authorisedPaymentsCardsAndExchangesCrossALoss() async throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2, banksAuthorise: true, gateways: 1, "--card-link")
        defer { cluster.end() }
        _ = try cluster.provider()
        let wallet = try await cluster.wallet()
        defer { wallet.close() }
        func pay(round: Int) async throws {
            let sequence = UInt64(round)
            let debit = Payment(sequence: sequence, creditor: 2, amount: 300_000)
            try cluster.mustRun(["pay", "--authorise", "--timeout", "20s"] + debit.arguments)
            let sale = Payment(debtor: 3006, instructing: 3002, sequence: sequence, creditor: 2, amount: 900)
            try cluster.mustRun(["pay", "--card", "tok_visitor"] + sale.arguments)
            let id = Payment(debtor: 3003, instructing: 3003, sequence: sequence).id
            try #require(try await wallet.exchange(id).outcome == .accepted)
            try eventually("the credits of round \(round)") { try cluster.position(of: 2).credits == round * 308_650 }
            try eventually("the end of the exchanges") {
                try cluster.exchanges() == Array(repeating: "done", count: round)
            }
            try eventually("the end of the card's rows") {
                try cluster.run("gateway", "card-link", "list").out.hasPrefix("all")
            }
        }
        try await pay(round: 1)
        try cluster.leaveNodeThreeBehind()
        try await pay(round: 2)
        try cluster.keepOnlyNodeThree()
        try cluster.mustRun(["admin", "recover", "--accept-loss"])
        #expect(try cluster.position(of: 2).credits == 308_650)
        try cluster.mustRun(["cluster", "restart", "1,2"])
        try eventually("the card link's notice") { cluster.text("logs/card-link.log").contains("card_payment_lost") }
        try eventually("the provider's notice") { try cluster.exchanges() != ["done", "done"] }
        try cluster.awaitCaughtUp()

        // The issuer would decline a second charge under the same id.
        for round in 2...3 { try await pay(round: round) }
        let debits = try [17, 3006, 3003, 3005].map { try cluster.position(of: $0).debits }
        #expect(debits == [900_000, 2_700, 3_000, 23_250])
        try cluster.settleDifference()
        let books = try cluster.centralBank()
        #expect(books[2] == 3 * 308_650 && books[3004] == 3_000, "\(books)")
        #expect(try !cluster.expectValidAudit().contains(" owes "))
    }
}

extension LocalCluster {
    fileprivate func leaveNodeThreeBehind() throws {
        try awaitCaughtUp()
        try kill(.node(3))
        try awaitLeaders()
    }

    fileprivate func keepOnlyNodeThree() throws {
        try mustRun(["fault", "kill", "1,2"])
        for node in 1...2 { try FileManager.default.removeItem(atPath: "\(path)/node-\(node)/data") }
        try restart(.node(3))
    }

    /// Bank 17 gets CNY 500.00, and may owe nothing.
    func prefundBank() throws {
        try mustRun(["participants", "set", "17", "--net-debit-cap", "0.00"])
        try mustRun(["participants", "fund", "17", "500.00"])
    }

    /// Bank 17 can neither withdraw nor pay its CNY 500.00.
    func expectEmptyBank() throws {
        let withdrawal = try run("participants", "withdraw", "17", "500.00")
        #expect(withdrawal.failure == .transferRefused, "\(withdrawal)")
        let payment = try submit(Payment(sequence: 1, amount: 50_000))
        #expect(payment.json["outcome"] as? String == "insufficientFunds", "\(payment)")
    }
}
