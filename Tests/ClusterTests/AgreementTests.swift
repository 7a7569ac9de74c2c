import Foundation
import Testing

/// Agreements that payers sign at simulated banks.
extension RealProcesses {
    @Test func anAgreementFromSigningToItsEnd() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let bank = try cluster.startBanks("--latency", "0", "--decline", "0")

        let signing = [
            "agreement", "sign", "--debtor", "17", "--instructing", "1", "--amount", "25.00", "--maximum", "50.00",
            "--json",
        ]
        let signed = try cluster.mustRun(signing)
        let number = try #require(signed.json["agreement"] as? Int, "\(signed)")
        #expect(signed.json["outcome"] as? String == "accepted", "\(signed)")
        // The payer has not seen the outcome, and runs the command again.
        let id = try #require(signed.json["id"] as? String)
        let repeated = try cluster.mustRun(signing + ["--id", id])
        #expect(repeated.json["status"] as? String == "duplicate", "\(repeated)")
        #expect(repeated.json["agreement"] as? Int == number, "\(repeated)")
        #expect(try cluster.position(of: 17) == (2_500, 0))

        func submit(_ amount: Int, by number: Int) throws -> Outcome {
            try cluster.run(
                "pay", "--debtor", "17", "--instructing", "1", "--creditor", "1", "--amount", yuan(amount),
                "--agreement", "\(number)", "--authorise", "--wait", "20s", "--json")
        }
        func debit(_ amount: Int, by number: Int) throws -> String? {
            try submit(amount, by: number).json["outcome"] as? String
        }
        #expect(try debit(5_000, by: number) == "accepted")
        #expect(try debit(5_001, by: number) == "accountLimitExceeded")
        for unknown in [number + 1, 0, 1 << 62, 1 << 62 + 5] {
            #expect(try debit(1, by: unknown) == "agreementMissing", "\(unknown)")
        }
        try cluster.mustRun(["agreement", "suspend", "\(number)"])
        #expect(try debit(1, by: number) == "debitDeclined")
        try cluster.mustRun(["agreement", "reinstate", "\(number)"])
        #expect(try debit(1, by: number) == "accepted")

        // The agreement outlives the program that responds for the bank.
        bank.signal(SIGINT)
        _ = try bank.wait()
        try cluster.mustRun(["agreement", "rescind", "\(number)"])
        _ = try cluster.startBanks("--latency", "0", "--decline", "0")
        #expect(try debit(1, by: number) == "agreementMissing")
        let shown = try cluster.mustRun(["agreement", "show"])
        #expect(shown.out.hasSuffix("  rescinded\n") && shown.out.contains("\n\(number)  "), "\(shown)")
        let again = try cluster.run("agreement", "suspend", "\(number)")
        #expect(again.code == 1 && again.failure == .notAllowed, "\(again)")

        // The payer signs again, with another account, and the purchase goes on.
        let failed = try #require(try submit(700, by: number).json["id"] as? String)
        let advice = try cluster.run("payment", failed).out
        #expect(advice.contains("'suanpan payment resume \(failed) --agreement NUMBER"), "\(advice)")
        let sign = ["agreement", "sign", "--debtor", "17", "--instructing", "1", "--account", "42", "--json"]
        let late = try cluster.run(sign + ["--until", "20201231"])
        #expect(late.code == 64 && late.error.contains("--until 20201231: this day is over"), "\(late)")
        let second = try #require(try cluster.mustRun(sign).json["agreement"] as? Int)
        let resume = ["payment", "resume", failed, "--wait", "20s", "--json", "--agreement", "\(second)"]
        #expect(try cluster.run(resume).json["outcome"] as? String == "agreementMissing")
        #expect(try cluster.run(resume + ["--from", "17:42"]).json["outcome"] as? String == "accepted")
        try cluster.expectValidAudit()
    }

    /// The program that responds for the bank dies after it has stored the agreement.
    @Test func aFailedSigningLeavesNoAgreement() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let bank = try cluster.startBanks("--latency", "1m", "--decline", "0")
        let signing = try cluster.start(
            "agreement", "sign", "--debtor", "17", "--instructing", "1", "--wait", "20s", "--json")
        func isKept() throws -> Bool { try cluster.mustRun(["agreement", "show"]).out.contains("  signing\n") }
        try eventually("the bank has stored the agreement", isKept)
        bank.signal(SIGKILL)
        _ = try bank.wait()
        _ = try cluster.startBanks("--latency", "0", "--decline", "0")
        let signed = try signing.wait()
        #expect(signed.code == 1 && signed.json["outcome"] as? String == "debtorTimeout", "\(signed)")
        try eventually("no bank keeps the agreement") { try !isKept() }
        let left = try cluster.mustRun(["agreement", "show", "--json"])
        #expect(left.out == "[]\n", "\(left)")
    }
}
