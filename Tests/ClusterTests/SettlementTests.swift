import Foundation
import Testing

/// Windows that are cut off, closed by all shards, and settled at the simulated central bank.
extension RealProcesses {
    @Test func fromTheCutOffToTheMoney() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        try cluster.mustRun(["participants", "fund", "17", "10.00"])
        #expect(try cluster.money(of: 17) == 1_000)
        try cluster.pay([Payment(debtor: 17, sequence: 1, creditor: 2), Payment(debtor: 18, sequence: 1, creditor: 2)])
        // Nothing is settled before the cut-off.
        let early = try cluster.run("settle")
        #expect(early.code == 0 && early.error.contains("nothing to settle"), "\(early)")
        let open = try cluster.run("window", "positions", "1")
        #expect(open.code == 1 && open.failure == .windowOpen, "\(open)")

        let cutOff = try cluster.mustRun(["window", "cut-off"])
        #expect(cutOff.out == "window 1 is cut off, and window 2 is open\n", "\(cutOff)")
        try cluster.pay([Payment(debtor: 17, sequence: 2, creditor: 2, amount: 70)])
        let settled = try cluster.mustRun(["settle", "--out", "\(cluster.root)/s.csv", "--json"])
        #expect(settled.json["window"] as? Int == 1 && settled.json["payments"] as? Int == 2, "\(settled)")

        // 17 had prefunded CNY 10.00, and the central bank has collected the rest.
        try eventually("every shard has the settlement") { try [2, 17, 18].map(cluster.money) == [10_400, 0, 0] }
        #expect(try cluster.centralBank() == [2: 10_400, 17: 0, 18: 0])
        let csv = try cluster.mustRun(["window", "positions", "1", "--csv"]).out
        #expect(csv.hasPrefix("window,participant,") && csv.contains("\n1,17,156,5200,0,-5200,4200,1,0,\n"), "\(csv)")
        #expect(try String(contentsOfFile: "\(cluster.root)/s-1.csv", encoding: .utf8) == csv)
        #expect(settled.error.contains("written: \(cluster.root)/s-1.csv\n"), "\(settled)")
        let positions = try cluster.mustRun(["window", "positions", "1"])
        let cells = positions.out.split(separator: "\n").map { $0.split(separator: " ") }
        #expect(cells.last == ["sum", "104.00", "104.00", "0.00", "94.00"], "\(positions)")
        #expect(cells.contains { $0.first == "17" && $0.contains("Bank") }, "\(positions)")
        let list = try cluster.mustRun(["window"])
        #expect(list.out.hasPrefix("window  state\n     2  open\n     1  settled\n"), "\(list)")

        // Every replica gives the same file.
        for node in 1...3 {
            try cluster.kill(.node(node))
            try eventually("others lead") { try cluster.run("window", "positions", "1", "--csv").out == csv }
            try cluster.restart(.node(node))
        }
        try cluster.expectValidAudit()
    }

    /// Each window has more payments in each shard than the search for its beginning reads.
    @Test func aStatementIsWholeAfterTheSearchForItsWindow() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        for _ in 1...3 {
            _ = try cluster.run("load", "--rate", "50000", "--batch", "2000", "--for", "2s", "--mix", "transfers")
            try cluster.mustRun(["window", "cut-off"])
            try cluster.mustRun(["settle"])
        }
        for window in 1...3 {
            for participant in ["1", "17"] {
                // The command fails unless its lines add up to the closed report.
                let statement = try cluster.mustRun(["window", "statement", participant, "--window", "\(window)"])
                #expect(statement.out.utf8.count { $0 == UInt8(ascii: "\n") } > 100, "\(statement.error)")
            }
        }
    }

    /// Who forgets `--out`, or loses the file, can have the message again.
    @Test func aMessageForBanksIsWrittenAgain() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let payment = Payment(debtor: 17, sequence: 1, creditor: 2)
        try cluster.pay([payment])
        #expect(try cluster.mustRun(["payment", "\(payment.id)"]).out.contains("window 1 is not settled yet"))
        try cluster.mustRun(["window", "cut-off"])
        try eventually("only the time of the booking is missing") {
            try cluster.run("window", "positions", "1", "--xml").failure == .notSettled
        }
        try cluster.mustRun(["settle", "--out", "\(cluster.root)/s.XML"])
        let message = try cluster.mustRun(["window", "positions", "1", "--xml"]).out
        #expect(message.contains("<MsgId>1-"), "\(message)")
        #expect(try String(contentsOfFile: "\(cluster.root)/s-1-CNY.XML", encoding: .utf8) == message)
        #expect(try cluster.mustRun(["payment", "\(payment.id)"]).out.contains("window 1 is settled"))
    }

    /// Ctrl-C ends the wait for the central bank's reply. Without the reply, the window is not settled.
    @Test func aSettlementThatIsInterrupted() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.mustRun(["simulate", "central-bank", "--delay", "1m"])
        try cluster.mustRun(["window", "cut-off"])
        // Ctrl-C comes before the wait begins: the command still waits for the books of the central bank.
        let early = try cluster.holding("central-bank.revision") {
            let settle = try cluster.start("settle")
            try settle.awaitOpening("central-bank.revision")
            settle.signal(SIGINT)
            return settle
        }
        try expectInterruption(of: early)
        #expect(try cluster.bookedWindow() == 1)
        // Ctrl-C comes after the command has been at the central bank.
        let late = try cluster.holding("central-bank.revision") {
            let settle = try cluster.start("settle")
            try settle.awaitOpening("central-bank.revision")
            return settle
        }
        try late.awaitWhileRunning("the visit at the central bank") { !late.hasOpened("central-bank.revision") }
        late.signal(SIGINT)
        try expectInterruption(of: late)
        #expect(try cluster.mustRun(["window", "--json"]).json["settled"] as? Int == 0)
        // The central bank replies again and again, but each reply is lost.
        try cluster.mustRun(["simulate", "central-bank", "--delay", "0", "--lose-replies", "100"])
        let lost = try cluster.run("settle", "--timeout", "3s")
        #expect(lost.code == 1, "\(lost)")
        #expect(lost.error.matches(of: /retrying until it does/).count == 1, "\(lost)")
    }

    private func expectInterruption(of settle: Child) throws {
        let interrupted = try settle.wait(seconds: 20)
        #expect(interrupted.code == 130 && interrupted.out.isEmpty, "\(interrupted)")
        #expect(interrupted.error.contains("interrupted: 'suanpan settle"), "\(interrupted)")
    }

    @Test func aSettlementThatIsKilledGoesOn() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        // The central bank replies late, and loses every other reply.
        try cluster.mustRun(["simulate", "central-bank", "--delay", "300ms", "--lose-replies", "50"])
        for window in 1...4 {
            try cluster.pay([Payment(debtor: 17, sequence: UInt64(window), creditor: 2, amount: 100)])
            try cluster.mustRun(["window", "cut-off"])
        }
        // Killed right after the start, after the central bank has booked, and some time later.
        for (window, milliseconds) in [(1, 0), (1, 20), (2, 350), (3, 500)] {
            let settle = try cluster.start("settle")
            if milliseconds > 0 {
                try eventually("window \(window) is booked") { try cluster.bookedWindow() >= window }
                usleep(UInt32(milliseconds) * 1_000)
            }
            settle.signal(SIGKILL)
            _ = try settle.wait()
        }
        try cluster.mustRun(["settle"])
        let windows = try cluster.mustRun(["window", "--json"])
        #expect(windows.json["settled"] as? Int == 4, "\(windows)")
        try eventually("the ledger has every settlement") { try cluster.money(of: 2) == 400 }
        #expect(try cluster.money(of: 17) == 0 && cluster.centralBank() == [2: 400, 17: 0])
    }

    @Test func withdrawalsLeaveWhatAWindowMayNeed() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        func withdraw(_ participant: Int, _ amount: Int) throws -> Outcome {
            try cluster.run("participants", "withdraw", "\(participant)", yuan(amount))
        }
        let deposit = try cluster.mustRun(["participants", "fund", "17", "10.00"])
        let number = try #require(deposit.out.firstMatch(of: /transfer ([0-9]+)/), "\(deposit)").1
        // The same transfer again changes nothing.
        try cluster.mustRun(["participants", "fund", "17", "10.00", "--transfer", "\(number)"])
        #expect(try cluster.money(of: 17) == 1_000)
        let other = try cluster.run("participants", "fund", "18", "10.00", "--transfer", "\(number)")
        #expect(other.code == 64 && other.error.contains("participants fund 17 10.00 --transfer \(number)"), "\(other)")

        let tooMuch = try withdraw(17, 1_001)
        #expect(tooMuch.code == 1 && tooMuch.failure == .transferRefused, "\(tooMuch)")
        try cluster.pay([Payment(debtor: 17, sequence: 1, creditor: 2, amount: 700)])
        // CNY 3.00 are left. What 2 was paid is not there before the settlement.
        #expect(try cluster.mustRun(["participants", "position", "17", "--json"]).json["withdrawable"] as? Int == 300)
        #expect(try withdraw(17, 301).error.contains("CNY 3.00: it has CNY 10.00 at the settlement agent, and"))
        #expect(try withdraw(2, 1).error.contains("CNY 0.00: it has CNY 0.00 at the settlement agent\n"))
        #expect(try withdraw(17, 300).code == 0)
        let agent = try cluster.run("participants", "fund", "30", "0.05")
        #expect(agent.code == 1 && agent.failure == .notAllowed, "\(agent)")
        try cluster.mustRun(["window", "cut-off"])
        #expect(try withdraw(2, 1).code == 1)
        try cluster.mustRun(["settle"])
        try eventually("2 has its money") { try cluster.money(of: 2) == 700 }
        #expect(try withdraw(2, 701).code == 1 && withdraw(2, 700).code == 0)
        #expect(try cluster.centralBank() == [2: 0, 17: 0])
    }

    @Test func whoCannotPayIsSuspended() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let nobody = try cluster.run("simulate", "central-bank", "--short", "17,99")
        #expect(nobody.code == 64 && nobody.error.contains("there is no participant 99"), "\(nobody)")
        let exported = "\(cluster.path)/exported.csv"
        try cluster.mustRun(["participants", "list", "--csv"]).out.replacing(
            "\n18,bank,active", with: "\n18,bank,closing"
        )
        .write(toFile: exported, atomically: true, encoding: .utf8)
        try cluster.mustRun(["simulate", "central-bank", "--short", "17"])
        let refused = try cluster.run("participants", "fund", "17", "0.05")
        #expect(refused.code == 1 && refused.failure == .centralBankRefused, "\(refused)")
        try cluster.pay([Payment(debtor: 17, sequence: 1, creditor: 2)])
        try cluster.mustRun(["window", "cut-off"])
        let settled = try cluster.mustRun(["settle"])
        let inDefault = "participant 17 is in default: it could not pay the CNY 52.00 that were due"
        #expect(settled.error.contains(inDefault), "\(settled)")
        // The payment stands, and 2 gets its money.
        try eventually("2 has its money") { try cluster.money(of: 2) == 5_200 }
        func outcome(_ sequence: UInt64) throws -> String? {
            try cluster.submit(Payment(debtor: 17, sequence: sequence)).json["outcome"] as? String
        }
        #expect(try outcome(2) == "debtorSuspended")
        // A file from before the default does not end it.
        let imported = try cluster.mustRun(["participants", "import", exported]).out
        for line in ["participant 17: stays in default", "participant 18: status active → closing", "0 new, 1 changed"]
        {
            #expect(imported.contains(line), "\(imported)")
        }
        try cluster.mustRun(["participants", "set", "17", "--status", "active"])
        #expect(try outcome(3) == "debtorSuspended")
        let withdrawal = try cluster.run("participants", "withdraw", "17", "0.01")
        #expect(withdrawal.code == 1 && withdrawal.failure == .transferRefused, "\(withdrawal)")
        try cluster.mustRun(["participants", "end-default", "17"])
        #expect(try outcome(4) == "accepted")
    }

    /// Whoever is closing may withdraw its money, but not while it is in default.
    @Test func whoIsClosingCannotWithdrawInDefault() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.mustRun(["participants", "fund", "17", "3.00"])
        let begun = try cluster.mustRun(["participants", "withdraw", "17", "1.00"])
        let number = try #require(begun.out.firstMatch(of: /transfer ([0-9]+)/), "\(begun)").1
        // As if the command had been killed before it could notify the central bank.
        let books = cluster.text("central-bank.json").replacing("\"done\"", with: "\"open\"")
            .replacing("\"money\":200", with: "\"money\":300")
        try books.write(toFile: "\(cluster.path)/central-bank.json", atomically: true, encoding: .utf8)

        try cluster.pay([Payment(debtor: 17, sequence: 1, creditor: 2)])
        try cluster.mustRun(["participants", "set", "17", "--status", "closing"])
        try cluster.mustRun(["simulate", "central-bank", "--short", "17"])
        try cluster.mustRun(["window", "cut-off"])
        let settled = try cluster.mustRun(["settle"])
        #expect(settled.error.contains("until 'suanpan participants end-default 17"), "\(settled)")
        try cluster.mustRun(["simulate", "central-bank", "--short", "none"])
        try cluster.mustRun(["participants", "fund", "17", "0.70"])
        try eventually("17 has money again") { try cluster.money(of: 17) == 70 }
        let refused = try cluster.run(["participants", "withdraw", "17", "0.70"])
        #expect(refused.code == 1 && refused.error.contains("because it is in default"), "\(refused)")
        // The ledger had allowed this one before the default.
        try cluster.mustRun(["participants", "withdraw", "17", "1.00", "--transfer", "\(number)"])
        try cluster.mustRun(["participants", "end-default", "17"])
        try cluster.mustRun(["participants", "withdraw", "17", "0.70"])
    }

    @Test func aFullDiskAtTheCentralBank() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let settle = try cluster.start("settle", "--follow")
        // Where the command would write the new books first, there is something else: it cannot, as on a full disk.
        let obstacle = "\(cluster.path)/central-bank.json.\(settle.pid).tmp"
        try FileManager.default.createDirectory(atPath: obstacle, withIntermediateDirectories: false)
        try cluster.pay([Payment(debtor: 17, sequence: 1, creditor: 2, amount: 100)])
        try cluster.mustRun(["window", "cut-off"])
        try eventually("the settlement waits") { settle.error.contains("trying again") }
        #expect(try cluster.bookedWindow() == 0)
        try FileManager.default.removeItem(atPath: obstacle)
        try eventually("it goes on") { settle.out.contains("window 1 is settled") }
        settle.signal(SIGINT)
        #expect(try settle.wait().code == 130)
        #expect(try cluster.centralBank() == [2: 100, 17: 0])
    }

    @Test func aListIsComparedWithTheStatement() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 3)
        defer { cluster.end() }
        try cluster.pay((17...22).map { Payment(debtor: $0, sequence: 1, creditor: 2, amount: Int($0)) })
        let open = try cluster.run("window", "statement", "2", "--window", "1")
        #expect(open.code == 1 && open.failure == .windowOpen, "\(open)")
        try cluster.mustRun(["window", "cut-off"])
        var statement = ""
        try eventually("the window is closed") {
            let outcome = try cluster.run("window", "statement", "2", "--window", "1")
            statement = outcome.out
            return outcome.code == 0
        }
        #expect(statement.split(separator: "\n").count == 7 && statement.hasPrefix("id,type,amount"), "\(statement)")
        func reconcile(_ text: String) throws -> Outcome {
            let file = try cluster.file("own.csv", text)
            return try cluster.run("window", "reconcile", file, "--participant", "2", "--window", "1")
        }
        #expect(try reconcile(statement).code == 0)
        let wrong = try reconcile(statement.replacing("credit,19,", with: "credit,91,"))
        #expect(wrong.code == 1 && wrong.out.contains("\n1 wrongAmount;"), "\(wrong)")
        let opposite = try reconcile(statement.replacing("credit", with: "debit"))
        #expect(opposite.code == 1 && opposite.out.contains("\n6 wrongDirection;"), "\(opposite)")
        let broken = try reconcile(statement.replacing("credit,19,", with: "credit,0.19,"))
        #expect(broken.code == 64 && broken.error.contains("own.csv: line 4 (amountMinorUnits): '0.19'"), "\(broken)")
        #expect(broken.out.isEmpty && broken.error.contains("nothing was compared"), "\(broken)")
        let bare = try reconcile(statement.replacing("amountMinorUnits", with: "amount"))
        #expect(bare.code == 64 && bare.error.contains("or 'amountDecimal' (as in 52.00)"), "\(bare)")
        let decimal = statement.replacing("MinorUnits", with: "Decimal").replacing("credit,", with: "credit,0.")
        #expect(try reconcile(decimal).code == 0)
        let dollars = try reconcile(statement.replacing("CNY", with: "USD"))
        #expect(dollars.code == 64 && dollars.error.contains("(currency): 'USD' is not CNY"), "\(dollars)")
        #expect(try reconcile(statement.replacing("\n", with: "\r")).out.contains("no difference: 6 payments"))
        let text = try reconcile(statement.replacing("-1,credit,19,", with: "-order-1234,credit,19,"))
        #expect(text.out.contains("-order-1234 ") && text.out.contains("\n1 missing, 1 extra;"), "\(text)")
        let part = try cluster.file("part.csv", statement.split(separator: "\n").prefix(3).joined(separator: "\n"))
        try cluster.mustRun(["window", "reconcile", part, "--participant", "2", "--window", "1", "--partial"])
        let file = try cluster.file("own.csv", statement)
        let early = try cluster.run("window", "reconcile", file, "--participant", "2", "--window", "2")
        #expect(early.code == 2 && early.failure == .windowOpen, "\(early)")
    }

    @Test func amountsHaveTheDecimalsOfTheirCurrency() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let banks = "id,kind,currency,netDebitCapMinorUnits\n41,bank,JPY,9000\n42,bank,JPY,0\n"
        try cluster.mustRun(["participants", "import", try cluster.file("banks.csv", banks)])
        // Without --currency, it is that of the debtor.
        let yen = try cluster.mustRun(["pay", "--debtor", "41", "--creditor", "42", "--amount", "5200"])
        #expect(yen.error.contains("submitting JPY 5,200, "), "\(yen)")
        #expect(try cluster.position(of: 41) == (5_200, 0))
        #expect(try cluster.mustRun(["participants", "position", "41"]).out.contains(" JPY 3,800\n"))
        for (arguments, says) in [
            (["pay", "--debtor", "17", "--creditor", "2", "--amount", "5200"], "or 52.00 for 5200 minor units"),
            (["pay", "--debtor", "99", "--creditor", "2", "--amount", "52.00"], "the debtor is unknown"),
            (["participants", "fund", "41", "52.00"], "JPY has no decimals"),
            (["participants", "fund", "17", "52.00", "--currency", "EUR"], "participant 17 has the currency CNY"),
        ] {
            let refused = try cluster.run(arguments)
            #expect(refused.code == 64 && refused.error.contains(says), "\(refused)")
        }
        #expect(try cluster.position(of: 17) == (0, 0) && cluster.money(of: 17) == 0)
    }

    @Test func windowsByTheClock() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let schedule = try cluster.mustRun(["window", "schedule", "1s"])
        #expect(schedule.out == "cut-offs: every 1s, counted from midnight (UTC+08:00)\n", "\(schedule)")
        #expect(try cluster.mustRun(["window"]).out.contains("\nnext cut-off: 20"))
        let settle = try cluster.start("settle", "--follow")
        try eventually("three windows are settled") { settle.out.contains("window 3 is settled") }
        // Another node cuts off.
        try cluster.kill(.leader(of: 0))
        let settled = try cluster.bookedWindow()
        try eventually("the windows go on", seconds: 30) { try cluster.bookedWindow() > settled + 2 }
        settle.signal(SIGINT)
        #expect(try settle.wait().code == 130)
        try cluster.mustRun(["window", "schedule", "off"])
    }
}

extension LocalCluster {
    /// Submits payments, which must be accepted.
    func pay(_ payments: [Payment]) throws {
        for payment in payments {
            let outcome = try submit(payment)
            guard outcome.code == 0 else { throw Failure("\(outcome)") }
        }
    }

    /// What a participant has at the settlement agent, as the ledger says.
    func money(of participant: Int) throws -> Int {
        let position = try mustRun(["participants", "position", "\(participant)", "--json"]).json
        return (position["prefunded"] as? Int ?? 0) + (position["settled"] as? Int ?? 0)
    }

    /// What the central bank says, by participant.
    func centralBank() throws -> [Int: Int] {
        let accounts = try mustRun(["simulate", "central-bank", "--json"]).json["accounts"] as? [[String: Int]] ?? []
        return Dictionary(uniqueKeysWithValues: accounts.map { ($0["participant"] ?? 0, $0["money"] ?? 0) })
    }

    fileprivate func bookedWindow() throws -> Int {
        try mustRun(["simulate", "central-bank", "--json"]).json["settled"] as? Int ?? 0
    }
}
