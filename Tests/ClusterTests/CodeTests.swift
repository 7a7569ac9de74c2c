import Foundation
import Testing

/// Merchants, and the QR codes with which people pay them.
extension RealProcesses {
    @Test func merchantsArePaidWithCodes() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4, gateways: 1)
        defer { cluster.end() }
        let file = try cluster.file(
            "merchants.csv",
            """
            merchant,acquirer,account,category,name,city,status
            5001,2,0012345678,5462,"Li ""Nan"", Tea",杭州,active
            5002,2,9002,5462,Closed Shop,Hangzhou,suspended

            """)
        #expect(
            try cluster.mustRun(["participants", "import", file]).out.hasSuffix(
                "0 new, 2 changed, 0 unchanged\nimported 2 merchants\n"))
        let listed = try cluster.mustRun(["participants", "list", "--merchants", "--csv"]).out
        #expect(listed.contains(#",5462,"Li ""Nan"", Tea","#) && !listed.contains("12345678"), "\(listed)")
        let back = try cluster.mustRun(["participants", "import", cluster.file("listed.csv", listed)])
        #expect(back.out.contains("0 new, 0 changed, 6 unchanged"), "\(back)")

        try cluster.run("qr", "make", "--merchant", "5001").expect(78, "'suanpan gateway add 2")
        for party in [1, 2, 3, 17, 18] { try cluster.addToGateway(party) }

        // A payer scans the code of a merchant.
        let drawing = "\(cluster.root)/code.svg"
        let made = try cluster.mustRun([
            "qr", "make", "--merchant", "5001", "--amount", "19.99", "--bill", "INV-1", "--out", drawing, "--json",
        ])
        let code = try #require(made.json["code"] as? String)
        #expect(FileManager.default.fileExists(atPath: drawing))
        let read = try cluster.run("qr", "read", code, "--json")
        #expect(read.json["name"] as? String == #"Li "Nan", Tea"# && read.json["amount"] as? Int == 1_999, "\(read)")
        #expect(try cluster.mustRun(["qr", "read", code]).out.contains("  CNY 19.99\n"))
        let paid = try cluster.run("qr", "pay", code, "--from", "17:9001", "--json")
        #expect(paid.code == 0 && paid.json["outcome"] as? String == "accepted", "\(paid)")
        #expect(paid.error.contains(#"CNY 19.99 to Li "Nan", Tea, 杭州"#), "\(paid)")
        #expect(try cluster.position(of: 17) == (1_999, 0))
        try eventually("the acquirer has the money") { try cluster.position(of: 2) == (0, 1_999) }
        let first = try #require(paid.json["id"] as? String)
        let again = try cluster.run("qr", "pay", code, "--from", "17:9001", "--id", first, "--json")
        #expect(again.code == 0 && again.out == paid.out, "\(again)")
        for account in ["17:9001", "18:DE89370400440532013000"] {
            let second = try cluster.run("qr", "pay", code, "--from", account)
            #expect(second.code == 1 && second.failure == .billRefused, "\(second)")
        }
        let other = try cluster.run("qr", "pay", code, "--from", "17:9001", "--amount", "0.05")
        #expect(other.code == 64 && other.error.contains("the QR code says CNY 19.99"), "\(other)")

        // The payer has not seen the outcome, and runs the command again, but with another account.
        let mistaken = try cluster.run("qr", "pay", code, "--from", "17:09001", "--id", first)
        #expect(mistaken.code == 1 && mistaken.failure == .idConflict, "\(mistaken)")
        // Without a bill, a code is for many purchases. Only --id says that this is the same one.
        let poster = try cluster.mustRun(["qr", "make", "--merchant", "5001", "--json"])
        let open = try #require(poster.json["code"] as? String)
        let buy = ["qr", "pay", open, "--from", "17:9001", "--json"]
        let tea = try cluster.run(buy + ["--amount", "3.00"])
        let id = try #require(tea.json["id"] as? String)
        #expect(tea.code == 0 && tea.error.contains("\(id)  submitting CNY 3.00"), "\(tea)")
        let sameTea = try cluster.run(buy + ["--amount", "3.00", "--id", id])
        #expect(sameTea.code == 0 && sameTea.out == tea.out, "\(sameTea)")
        let otherTea = try cluster.run(buy + ["--amount", "3.01", "--id", id])
        #expect(otherTea.code == 1 && otherTea.failure == .idConflict, "\(otherTea)")
        #expect(try cluster.position(of: 17) == (1_999 + 300, 0))

        for (merchant, says) in [("5002", "is suspended"), ("5009", "there is no merchant 5009")] {
            let refused = try cluster.run("qr", "make", "--merchant", merchant, "--amount", "5.00", "--bill", "X")
            #expect(refused.code == 1 && refused.error.contains(says), "\(refused)")
        }
        try walletsRaceForABill(cluster)
        try aTillScansAPayersCode(cluster)
        try cluster.expectValidAudit()
    }

    /// Till and wallet have workspaces of their own, each with one key.
    private func aTillScansAPayersCode(_ cluster: LocalCluster) throws {
        func party(_ id: Int) throws -> ([String]) throws -> Outcome {
            let caller = try cluster.gateway(as: id)
            return { try caller.runAlone(["qr"] + $0 + ["--json"]) }
        }
        let (till, wallet) = try (party(3002), party(3001))
        let before = try cluster.position(of: 3001).0
        let shown = try #require(wallet(["make", "--wallet", "3001"]).json["code"] as? String)
        #expect(try till(["read", shown]).json["wallet"] as? Int == 3001)
        for (name, status, exitCode) in [("A/1", "paid", 0), ("A/2", "closed", 1)] {
            let made = try till(
                ["make", "--merchant", "5005", "--amount", "5.00", "--bill", name, "--payer-code", shown])
            try #require(made.code == 0, "\(made)")
            let code = try #require(made.json["code"] as? String)
            // The second time, the wallet only repeats its payment of the first bill.
            let paid = try wallet(["pay", shown, "--from", "3001:7"])
            #expect(paid.code == 0 && paid.json["bill"] as? String == "A/1", "\(paid)")
            #expect(try wallet(["close", code]).error.contains("no certificate of participant 3002"))
            let closed = try till(["close", code])
            #expect(closed.code == exitCode && closed.json["status"] as? String == status, "\(closed)")
        }
        #expect(try cluster.position(of: 3001).0 == before + 500)
    }

    private func walletsRaceForABill(_ cluster: LocalCluster) throws {
        func code(_ bill: String, _ amount: [String] = ["--amount", "1.00"]) throws -> String {
            let made = try cluster.mustRun(["qr", "make", "--merchant", "5001", "--bill", bill, "--json"] + amount)
            return try #require(made.json["code"] as? String)
        }
        let raced = try code("INV-2")
        let wallets = try (1...3).map {
            try cluster.start(["qr", "pay", raced, "--from", "2\($0):7", "--wallet", "\($0)"])
        }
        let ends = try wallets.map { try $0.wait() }
        #expect(ends.map(\.code).sorted() == [0, 1, 1], "\(ends)")
        #expect(try (21...23).map { try cluster.position(of: $0).0 }.sorted() == [0, 0, 100])

        // A payment from a bank without funds fails. Then a bank at the gateway pays the bill, and nobody after it.
        let open = try code("INV-3", ["--amount", "2.50"])
        try cluster.mustRun(["participants", "set", "24", "--net-debit-cap", "0.00"])
        let failed = try cluster.run("qr", "pay", open, "--from", "24:7", "--wallet", "1")
        #expect(failed.code == 1 && failed.out.contains("then run 'suanpan qr pay"), "\(failed)")
        let id = String(try #require(failed.error.split(separator: " ").first))
        let resumed = try cluster.run("payment", "resume", id)
        #expect(resumed.code == 1 && resumed.failure == .notResumable, "\(resumed)")
        let (bank, other) = try (cluster.gateway(as: 3001), cluster.gateway(as: 3002))
        let read = try bank.post("/v1/codes/read", #"{"code": "\#(open.replacing("\"", with: "\\\""))"}"#)
        #expect(read.json["bill"] as? String == "INV-3" && read.json["expires"] != nil, "\(read)")
        let order = try String(
            decoding: JSONEncoder().encode(["amount": "250", "currency": "CNY", "code": open]), as: UTF8.self)
        let early = try other.put("/v1/payments/3002-3002-20991231-a", order)
        #expect(early.status == 422 && early.body.contains("not open yet"), "\(early)")
        for _ in 1...2 {
            let paid = try bank.put("/v1/payments/\(bank.id("bill"))", order)
            #expect(paid.json["status"] as? String == "accepted" && paid.json["bill"] as? String == "INV-3", "\(paid)")
        }
        for caller in [bank, other] {
            let late = try caller.put("/v1/payments/\(caller.id("late"))", order)
            #expect(late.status == 409 && late.json["code"] as? String == "billPaid", "\(late)")
        }
        #expect(
            try cluster.run("qr", "pay", open, "--from", "24:7", "--wallet", "1", "--amount", "2.50").failure
                == .billRefused)
        #expect(try cluster.position(of: 3001).0 == 250 && cluster.position(of: 3002).0 == 0)
    }

    /// The example of EMVCo's specification. Nobody needs a cluster to read it.
    @Test func aCodeOfOtherWallets() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let code = """
            00020101021229300012D156000000000510A93FO3230Q31280012D1560000000103081234567852044111\
            5802CN5914BEST TRANSPORT6007BEIJING64200002ZH0104最佳运输0202北京540523.7253031565502016233030412340603***0708A6\
            0086670902ME91320016A0112233449988770708123456786304A13A
            """
        let read = try cluster.mustRun(["qr", "read", code])
        for text in ["最佳运输\n", "北京\n", "  CNY 23.72\n", "D15600000000, D15600000001\n"] {
            #expect(read.out.contains(text), "\(read)")
        }
        #expect(read.error.contains("for other wallets"), "\(read)")
        let paid = try cluster.run("qr", "pay", code, "--from", "17:9001")
        #expect(paid.code == 1 && paid.failure == .invalidQRCode && paid.out.isEmpty, "\(paid)")
    }
}
