import Foundation
import Testing

/// Two currencies in one cluster. Bank 17 pays in yuan, and bank 33 gets euros. The FX provider has participant 31 for
/// euros, and 32 for yuan.
extension RealProcesses {
    @Test func aPayerAndAPayeeWithTwoCurrencies() throws {
        // The simulated banks must leave the provider's authorisation requests to the provider.
        let cluster = try LocalCluster.up(nodes: 3, shards: 3, banksAuthorise: true)
        defer { cluster.end() }
        let strangers = try cluster.exchange()
        #expect(strangers.code == 1 && strangers.error.contains("there is no participant 33"), "\(strangers)")
        try cluster.importPeople()
        try eventually("the banks play 33 too") { try cluster.status().banks?.authorising == 31 }
        let same = try cluster.exchange(to: 18)
        #expect(same.code == 1 && same.error.contains("have the same currency, CNY"), "\(same)")

        // The payer presses Ctrl-C while no provider responds, and runs the command again.
        let first = try cluster.startExchange(["--response-timeout", "30s"])
        try eventually("the source leg waits") { first.error.contains("awaiting authorisation by participant 32") }
        first.signal(SIGINT)
        let interrupted = try first.wait()
        let id = try #require(
            interrupted.error.firstMatch(of: /([-0-9]+)  submitting CNY 77.50 for EUR 10.00/), "\(interrupted)"
        ).1
        let provider = try cluster.startProvider()
        let paid = try cluster.exchange("--response-timeout", "30s", "--id", String(id))
        #expect(paid.code == 0 && paid.out.matches(of: /"outcome":"accepted"/).count == 2, "\(paid)")
        #expect(paid.ids.first == String(id), "\(paid)")
        try eventually("everybody has got the right money") {
            try cluster.position(of: 33) == (0, 1_000) && cluster.position(of: 32) == (0, 7_750)
        }
        #expect(try cluster.exchanges() == ["done"])

        // A larger amount needs authorisation by the payer's bank. So the bank sends the payment itself.
        let large = try cluster.exchange(paying: 30_000)
        #expect(large.code == 1 && large.out.contains("authorisationRequired"), "\(large)")
        #expect(large.error.contains("participant 17 must send the payment itself, with --instructing 17"), "\(large)")
        let resumed = try cluster.run("payment", "resume", try #require(large.ids.first))
        #expect(resumed.code == 1 && resumed.error.contains("participant 17 must send it itself"), "\(resumed)")
        try cluster.mustRun(["participants", "set", "17", "--certificate"])
        let own = try cluster.exchange(paying: 30_000, instructing: 17)
        #expect(own.code == 0, "\(own)")

        // If the payee can get nothing, the payer keeps its money, and the provider's money is free again.
        try cluster.mustRun(["participants", "set", "33", "--status", "suspended"])
        let refused = try cluster.exchange()
        #expect(refused.code == 1 && refused.error.contains("nothing was paid"), "\(refused)")
        #expect(try cluster.mustRun(["participants", "position", "31", "--json"]).json["reserved"] as? Int == 0)
        #expect(try cluster.exchanges() == ["done", "done", "failed"])

        // Each currency is settled by itself.
        provider.signal(SIGINT)
        #expect(try provider.wait().code == 130)
        try cluster.mustRun(["window", "cut-off"])
        let settled = try cluster.mustRun(["settle", "--json"])
        let collected = #"[{"currency":156,"due":37750},{"currency":978,"due":2000}]"#
        #expect(settled.out.contains(collected), "\(settled)")
        try cluster.expectValidAudit()
    }

    @Test func anExchangeProviderThatIsAway() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        let nobody = try cluster.run("simulate", "fx-provider")
        #expect(nobody.code == 1 && nobody.error.contains("no active FX provider: "), "\(nobody)")
        try cluster.importPeople()

        // Nobody pays for nothing.
        let alone = try cluster.exchange("--response-timeout", "1s")
        #expect(alone.code == 1 && alone.out.contains("creditorTimeout"), "\(alone)")
        #expect(alone.error.contains("nothing was paid"), "\(alone)")
        #expect(alone.error.contains("not the exchange: see 'suanpan exchange list"), "\(alone)")
        #expect(try cluster.position(of: 17) == (0, 0) && cluster.exchanges() == ["failed"])

        // A simulated bank approves the source leg, and does not pay. So does a provider that has ended in between.
        let taker = try cluster.startBanks("--participants", "32", "--latency", "0", "--decline", "0")
        var taken = try cluster.exchange("--response-timeout", "1s")
        try eventually("the provider gets requests again") {
            if taken.code != 2 { taken = try cluster.exchange("--response-timeout", "1s") }
            return taken.code == 2
        }
        taker.signal(SIGKILL)
        // Somebody may have refunded the source leg meanwhile, so the command does not say who has it.
        #expect(taken.error.contains("participant 33 is not paid yet. 'suanpan exchange list"), "\(taken)")
        let debt = "participant 32 owes CNY 77.50 to participant 17"
        let list = try cluster.run("exchange", "list")
        #expect(list.code == 1 && list.out.contains(debt), "\(list)")
        #expect(list.out.split(separator: "\n").allSatisfy { $0.count <= 80 }, "\(list)")
        #expect(try cluster.exchanges(code: 1) == ["failed", "owed"])
        try cluster.awaitAudit(naming: debt)

        // Two programs of the provider come back at the same time, and the payee is paid once.
        let providers = [try cluster.startProvider(), try cluster.startProvider()]
        try eventually("the payee has its money") { try cluster.position(of: 33) == (0, 1_000) }
        #expect(try cluster.exchanges() == ["done", "failed"])
        // The payee refunds it, and the payer gets its money back once.
        try cluster.mustRun(["participants", "set", "33", "--certificate"])
        try cluster.mustRun(["payment", "refund", try #require(taken.ids.last)])
        try eventually("the payer has its money") { try cluster.position(of: 17) == (7_750, 7_750) }
        #expect(try cluster.exchanges() == ["failed", "failed"])

        // Somebody refunds the source leg, although the payee has its money.
        let paid = try cluster.exchange()
        #expect(paid.code == 0, "\(paid)")
        try cluster.mustRun(["participants", "set", "32", "--certificate"])
        try cluster.mustRun(["payment", "refund", try #require(paid.ids.first)])
        #expect(try cluster.exchanges(code: 1) == ["failed", "failed", "unpaid"])
        for provider in providers { #expect(provider.isRunning) }
        try cluster.awaitAudit(naming: "participant 17 owes CNY 77.50 to participant 32")
    }

    /// The provider's program is killed after one record, after two, and so on. The next program goes on.
    @Test func anExchangeProviderThatDiesBetweenTwoSteps() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        try cluster.importPeople()
        var payers: [Child] = []
        for records in 1...5 {
            // Each exchange needs three records of the provider.
            for _ in 0..<2 { payers.append(try cluster.startExchange(["--response-timeout", "30s"])) }
            let provider = try cluster.start("simulate", "fx-provider")
            try eventually("the provider has sent \(records) records") {
                provider.out.split(separator: "\n").count >= records
            }
            provider.signal(SIGKILL)
            _ = try provider.wait()
        }
        let last = try cluster.startProvider()
        for payer in payers {
            let paid = try payer.wait()
            #expect(paid.code == 0, "\(paid)")
        }
        #expect(try cluster.exchanges() == Array(repeating: "done", count: payers.count))
        try eventually("everybody has got the right money") {
            try cluster.position(of: 17) == (77_500, 0) && cluster.position(of: 33) == (0, 10_000)
        }
        #expect(last.isRunning)
        try cluster.expectValidAudit()
    }
}

extension Outcome {
    /// The ids in the output: that of the source leg, and then that of the destination leg.
    fileprivate var ids: [String] { out.matches(of: /"id":"([-0-9]+)"/).map { String($0.1) } }
}

extension LocalCluster {
    fileprivate func importPeople() throws {
        let people =
            "id,kind,currency,netDebitCapMinorUnits\n31,fxProvider,EUR,1000000\n32,fxProvider,CNY,0\n33,bank,EUR,0\n"
        try mustRun(["participants", "import", try file("people.csv", people)])
    }

    /// Bank 17 usually pays CNY 77.50, and the payee gets EUR 10.00.
    fileprivate func startExchange(
        paying amount: Int = 7_750, instructing: Int = 1, to creditor: Int = 33, _ options: [String] = []
    ) throws -> Child {
        let parties = ["--debtor", "17", "--instructing", "\(instructing)", "--creditor", "\(creditor)"]
        return try start(
            ["exchange", "pay", "--source-amount", yuan(amount), "--amount", "10.00", "--json"] + parties + options)
    }

    fileprivate func exchange(
        paying amount: Int = 7_750, instructing: Int = 1, to creditor: Int = 33, _ options: String...
    ) throws -> Outcome {
        try startExchange(paying: amount, instructing: instructing, to: creditor, options).wait()
    }

    /// Starts the simulated FX provider, and waits until it works.
    fileprivate func startProvider() throws -> Child {
        let provider = try start("simulate", "fx-provider")
        try eventually("the provider works") {
            guard provider.isRunning else { throw Failure("\(try provider.wait())") }
            return provider.error.contains("exchange money now")
        }
        return provider
    }

    /// The states of all exchanges, sorted.
    fileprivate func exchanges(code: Int32 = 0) throws -> [String] {
        let list = try run("exchange", "list", "--json")
        guard list.code == code else { throw Failure("\(list)") }
        return list.out.matches(of: /"state":"([a-z]+)"/).map { String($0.1) }.sorted()
    }

    /// - Parameter debt: what the audit says of an exchange, as soon as it has read everything.
    fileprivate func awaitAudit(naming debt: String) throws {
        try eventually("an audit with '\(debt)'") { try expectValidAudit().contains(debt) }
    }
}
