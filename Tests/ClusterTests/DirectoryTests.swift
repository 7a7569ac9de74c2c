import Foundation
import Testing

extension RealProcesses {
    @Test func participantsFromAFile() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let before = try cluster.mustRun(["participants", "list", "--csv"]).out
        let broken = try cluster.file(
            "broken.csv",
            "id,kind,currency,netDebitCapMinorUnits\n"
                + "31,bank,CNY,500\n32,bank,CNY,5.00\n33,wallet,CNY,1\n31,bank,CNY,1\n"
        )
        let refused = try cluster.run("participants", "import", broken)
        #expect(refused.code == 1)
        for error in [
            "\(broken): line 3, column 13 (netDebitCapMinorUnits): '5.00' is not a whole number",
            "\(broken): line 4, column 4 (kind): 'wallet' is not one of",
            "\(broken): line 5, column 1 (id): participant 31 is already in line 2", "nothing was imported",
        ] {
            #expect(refused.error.contains(error), "'\(error)' is missing: \(refused)")
        }
        #expect(try cluster.mustRun(["participants", "list", "--csv"]).out == before)

        // The sponsor would be participant 999.
        let unknownSponsor = try cluster.file(
            "sponsor.csv", "id,kind,currency,netDebitCapMinorUnits\n1049575,indirect,CNY,1\n")
        let orphan = try cluster.run("participants", "import", unknownSponsor)
        #expect(orphan.code == 1 && orphan.error.contains("line 2, column 1 (id): the sponsor"), "\(orphan)")

        // A new bank pays, up to its net debit cap, without a restart of anything.
        let good = try cluster.file("good.csv", "id,kind,currency,netDebitCapMinorUnits\n31,bank,CNY,500\n")
        try cluster.mustRun(["participants", "import", good])
        #expect(try cluster.submit(Payment(debtor: 31, sequence: 1, amount: 500)).code == 0)
        let over = try cluster.submit(Payment(debtor: 31, sequence: 2, amount: 1))
        #expect(over.json["outcome"] as? String == "insufficientFunds" && over.json["isoReason"] as? String == "AM23")

        try cluster.mustRun(["participants", "set", "17", "--status", "suspended"])
        let debtor = try cluster.submit(Payment(debtor: 17, sequence: 1))
        #expect(debtor.code == 1 && debtor.json["isoReason"] as? String == "AG10", "\(debtor)")
        let creditor = try cluster.submit(Payment(debtor: 18, sequence: 1, creditor: 17))
        #expect(creditor.code == 1 && creditor.json["isoReason"] as? String == "AG11", "\(creditor)")
        try cluster.mustRun(["participants", "set", "17", "--status", "active"])
        #expect(try cluster.submit(Payment(debtor: 17, sequence: 2)).code == 0)
        // A decision stands: the id that was refused stays refused.
        #expect(try cluster.submit(Payment(debtor: 17, sequence: 1)).json["isoReason"] as? String == "AG10")
        #expect(try cluster.run("participants", "set", "99", "--net-debit-cap", "0.01").code == 1)

        // A dead node does not make a change fail.
        try cluster.kill(.node(3))
        try cluster.mustRun(["participants", "set", "17", "--response-timeout", "2s"])
        try cluster.mustRun(["participants", "import", good])
        try cluster.mustRun(["window", "calendar", "hold"])
        let rows = try cluster.mustRun(["participants", "list", "--csv"]).out.split(separator: "\n")
        #expect(rows.contains { $0.hasPrefix("17,") && $0.contains(",2000,") }, "\(rows)")
    }

    /// Each command of a group reads the same row, and changes another field of it.
    @Test func simultaneousChangesAllHold() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        var files = 0
        func importing(_ text: String, _ options: String...) throws -> [String] {
            files += 1
            return ["participants", "import", try cluster.file("\(files).csv", text)] + options
        }
        @discardableResult
        func atOnce(_ commands: [String]...) throws -> [String] {
            try commands.map { try cluster.start($0) }.map { child in
                let outcome = try child.wait()
                try #require(outcome.code == 0, "\(outcome)")
                return outcome.out
            }
        }
        func row(_ start: String, in subject: String) throws -> String {
            let rows = try cluster.mustRun(["participants", "list", subject, "--csv"]).out.split(separator: "\n")
            return String(try #require(rows.first { $0.hasPrefix(start) }))
        }
        let permission = "instructing,debtors,kinds,maximumAmountMinorUnits,dailyCapMinorUnits,status\n"
        let merchant = "merchant,acquirer,account,category,name,city,status,country,latinName\n"
        for bank in 17...21 {
            let set = ["participants", "set", "\(bank)"]
            let reports = try atOnce(
                importing("id,kind,status,currency,netDebitCapMinorUnits\n\(bank),bank,,CNY,77\n"),
                set + ["--status", "suspended"], set + ["--response-timeout", "7s", "--name", "Renamed"],
                set + ["--repair-url", "https://bank.example"])
            #expect(reports[0].contains("→ CNY 0.77\n1 row: 0 new, 1 changed, 0 unchanged"), "\(reports[0])")
            let participant = try row("\(bank),", in: "--participants")
            #expect(participant.hasPrefix("\(bank),bank,suspended,CNY,77,7000,Renamed,"), "\(participant)")
            #expect(participant.hasSuffix(",https://bank.example"), "\(participant)")

            // The permission and the merchant are new, so each import would add them with its own defaults.
            try atOnce(
                importing(permission + "2,\(bank),payments,100,,blocked\n"),
                importing(permission + "2,\(bank),payments,100,55,\n"))
            #expect(try row("2,\(bank),", in: "--permissions") == "2,\(bank),payments,100,0,55,1000,blocked")
            let shop = merchant + "20000\(bank),2,123,5814,茶馆,杭州,"
            try atOnce(
                importing(shop + "closed,,\n", "--as", "2"), importing(shop + ",JP,\n", "--as", "2"),
                importing(shop + ",,Tea\n"))
            #expect(try row("20000\(bank),", in: "--merchants").hasSuffix(",closed,JP,Tea,"))

            try atOnce(["window", "calendar", "hold"], ["window", "calendar", "open-next"])
            for command in ["hold", "open-next"] {
                #expect(try cluster.mustRun(["window", "calendar", command]).out.contains("the same as before"))
            }
            try cluster.mustRun(["window", "calendar", "hold", "--cancel"])
        }
        #expect(try cluster.submit(Payment(debtor: 17, sequence: 1, amount: 1)).json["isoReason"] as? String == "AG10")

        // Three names get three ids, and the same name gets one.
        func adding(_ name: String) -> [String] {
            ["gateway", "add", name, "--sponsor", "22", "--net-debit-cap", "1.00"]
        }
        try atOnce(adding("Rural A"), adding("Rural B"), adding("Rural C"), adding("Rural A"))
        let listed = try cluster.mustRun(["participants", "list", "--csv"]).out.split(separator: "\n")
        let names = listed.compactMap { $0.firstMatch(of: /Rural ./).map { String($0.output) } }
        #expect(names.sorted() == ["Rural A", "Rural B", "Rural C"])
        try cluster.expectValidAudit()
    }

    @Test func anInterruptedImportSaysHowFarItCame() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        // An acquirer changes 20 merchants a second, so this import would take 50 s.
        let rows = (2_000_001...2_001_000).map { "\($0),2,123,5814,Own shop,Hangzhou\n" }
        let file = try cluster.file("own.csv", "merchant,acquirer,account,category,name,city\n" + rows.joined())
        func imported() throws -> Int {
            try cluster.mustRun(["participants", "list", "--merchants", "--csv"]).out.ranges(of: "Own shop").count
        }
        let child = try cluster.start("participants", "import", file, "--as", "2")
        try eventually("the first merchants") { try imported() > 1 }
        child.signal(SIGINT)
        let outcome = try child.wait()
        let reported = try #require(outcome.out.firstMatch(of: /(\d+) new, 0 changed/).flatMap { Int($0.1) })
        #expect(outcome.code == 130 && outcome.error.contains("stopped at line \(reported + 2) of"), "\(outcome)")
        #expect(try [reported, reported + 1].contains(imported()))
    }

    @Test func participantsHaveNames() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 2, "--replicas", "1")
        defer { cluster.end() }
        let chinese = String(repeating: "中国工商银行北京分行", count: 4)
        let rows = [
            #"31,bank,active,CNY,10000,1000,\#(chinese),ICBKCNBJ,CNAPS,102100099996,33,https://bank.example"#,
            #"32,bank,active,CNY,0,1000,"Smith, ""Jones"" & Co",,USABA,021000021,,"#,
        ]
        func exported() throws -> [String] {
            try cluster.mustRun(["participants", "list", "--csv"]).out.split(separator: "\n").map(String.init)
        }
        let file = try cluster.file("named.csv", ([try exported()[0]] + rows).joined(separator: "\n"))
        let preview = try cluster.mustRun(["participants", "import", file, "--dry-run"])
        #expect(preview.out.contains("clearingSystem USABA, memberId 021000021"), "\(preview)")
        try cluster.mustRun(["participants", "import", file])
        let capsOnly = try cluster.file("caps.csv", "id,kind,currency,netDebitCapDecimal\n31,bank,CNY,100.00\n")
        #expect(try cluster.mustRun(["participants", "import", capsOnly]).out.contains("1 unchanged"))
        #expect(try Array(exported().suffix(2)) == rows)
        #expect(try cluster.mustRun(["participants", "list", "--json"]).out.contains(#""021000021""#))

        // The cap stops a payment until the bank has funded its account.
        func pay(to creditor: String) throws -> Outcome {
            try cluster.run(
                "pay", "--debtor", "icbkcnbj", "--instructing", "1", "--creditor", creditor, "--amount", "150.00",
                "--currency", "CNY")
        }
        let over = try pay(to: "USABA:021000021")
        #expect(over.code == 1 && over.out.contains("insufficientFunds"), "\(over)")
        try cluster.mustRun(["participants", "fund", chinese, "50.00"])
        let paid = try pay(to: #"smith, "jones" & co"#)
        #expect(paid.code == 0 && paid.error.contains(#"32 (Smith, "Jones" & Co)"#), "\(paid)")

        // Names need not be unique, but then they pay nobody. A BIC stays with its participant.
        try cluster.mustRun(["participants", "set", "CNAPS:102100099996", "--name", "Twin", "--bic", ""])
        try cluster.mustRun(["participants", "set", "32", "--name", "Twin"])
        let ambiguous = try cluster.run("participants", "position", "Twin")
        #expect(ambiguous.code == 64 && ambiguous.error.contains("31 (Twin) or 32 (Twin)"), "\(ambiguous)")
        let taken = try cluster.run("participants", "set", "32", "--bic", "ICBKCNBJ")
        #expect(taken.code == 1 && taken.error.contains("profile of 32"), "\(taken)")

        // Only the directory knows the dropped BIC. No row after it is imported.
        let many = (100..<700).map { "\($0),bank,CNY,0,Bank \($0),\($0 == 103 ? "ICBKCNBJ" : "")\n" }
        let long = try cluster.file("many.csv", "id,kind,currency,netDebitCapMinorUnits,name,bic\n" + many.joined())
        let before = try exported()
        let stopped = try cluster.run("participants", "import", long)
        #expect(stopped.code == 1 && stopped.error.contains("Nothing has changed"), "\(stopped)")
        #expect(try exported() == before)
        try cluster.expectValidAudit()

        // Exit code 1 would say that the payment is rejected, although an earlier try may be accepted.
        try cluster.mustRun(["fault", "pause", "1"])
        let retry = try cluster.run(
            "pay", "--id", "\(Payment(debtor: 17, sequence: 1).id)", "--creditor", "Twin", "--amount", "1.00")
        #expect(retry.code == 2 && retry.error.contains("--creditor 'Twin' cannot be looked up"), "\(retry)")
        try cluster.mustRun(["fault", "heal"])
    }
}
