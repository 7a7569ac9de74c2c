import Foundation
import SuanpanClearingModel
import SuanpanClient
import Testing

/// Everyday slips with commands.
extension RealProcesses {
    @Test func payRefusesTheSameOrderUnderAnotherDate() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let today = Payment(sequence: 1).id.day
        func pay(_ day: BusinessDay, _ reference: String, _ amount: String = "52.00", _ more: String...) throws
            -> Outcome
        {
            let id = "17-1-\(day.compactText)-\(reference)"
            return try cluster.run(["pay", "--id", id, "--creditor", "2", "--amount", amount, "--json"] + more)
        }
        try pay(today.next.next, "rent").expect(64, "nothing was sent")
        for reference in ["rent", "tea", "7"] { try pay(today, reference).expect(0, "accepted") }
        try cluster.mustRun(["window", "calendar", "open-next"])

        let refusal = try pay(today.next, "rent")
        #expect(refusal.code == 1 && refusal.failure == .possibleDuplicate, "\(refusal)")
        #expect("\(refusal)".contains("17-1-\(today.compactText)-rent"))
        #expect(try cluster.position(of: 17).debits == 3 * 5_200)
        try pay(today.next, "7").expect(0, "accepted")
        try pay(today.next, "tea", "53.00").expect(0, "accepted")
        try pay(today.next, "rent", "52.00", "--confirm-new").expect(0, "accepted")
        for day in [today, today.next] { try pay(day, "rent").expect(0, "accepted") }
        #expect(try cluster.position(of: 17).debits == 5 * 5_200 + 5_300)
    }

    @Test func twoProcessesMakeTwoIDsInOneMicrosecond() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let now = time(nil)
        for _ in 1...2 {
            try cluster.run(["pay", "--debtor", "17", "--creditor", "2", "--amount", "1.00"], withClockAt: now)
                .expect(0, "accepted")
        }
        #expect(try cluster.position(of: 17).debits == 200)
    }

    @Test func payAsksTheBankAboutEveryAgreement() async throws {
        let cluster = try LocalCluster.up(shards: 1, gateways: 1)
        defer { cluster.end() }
        try cluster.addToGateway(1)
        _ = try cluster.startBanks("--latency", "0", "--decline", "0")
        let signed = try cluster.mustRun(["agreement", "sign", "--debtor", "17", "--account", "41", "--json"])
        let number = try #require(signed.json["agreement"] as? String)
        func debit(_ terms: String...) throws -> Outcome {
            try cluster.run(
                ["pay", "--debtor", "17", "--account", "41", "--creditor", "1", "--amount", "1.00", "--json"] + terms)
        }
        try debit("--agreement", number).expect(0, "accepted")
        try debit("--agreement", "78").expect(1, "agreementMissing")
        try debit("--kind", "agreementDebit").expect(1, "agreementMissing")
        try debit("--agreement", number, "--authorise-creditor").expect(64, "the debtor's bank")
        try cluster.mustRun(["agreement", "end", "17-1-\(number)"])
        try debit("--agreement", number).expect(1, "agreementMissing")
        #expect(try cluster.position(of: 17).debits == 100)

        // A debit that was made without its bank keeps its outcome.
        let client = try await cluster.connect(as: 1)
        defer { client.close() }
        var unasked = Instruction(
            id: Payment(sequence: 1).id, kind: .agreementDebit, amount: 5_200, currency: 156, creditor: ParticipantID(1)
        )
        unasked.agreement = 78
        #expect(try await client.pay(unasked).outcome == .accepted)
        try cluster.run(["pay", "--agreement", "78"] + Payment(sequence: 1).arguments).expect(0, "accepted")
    }

    @Test func noOtherUserCanReadWhatCommandsWriteAboutPayments() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, gateways: 1, "--replicas", "1")
        defer { cluster.end() }
        let (out, archive) = ("\(cluster.directory)/out", "\(cluster.directory)/oversight")
        try FileManager.default.createDirectory(atPath: out, withIntermediateDirectories: false)
        func run(_ words: String...) throws {
            let command = try ["/bin/sh", "-c", #"umask 022; exec "$@""#, "-", LocalCluster.binary()] + words
            let outcome = try cluster.launch(command + ["--dir", cluster.directory]).wait()
            try #require(outcome.code == 0, "\(outcome)")
        }
        func openFiles(in folder: String) throws -> [String] {
            try FileManager.default.contentsOfDirectory(atPath: folder).flatMap { name -> [String] in
                let attributes = try FileManager.default.attributesOfItem(atPath: "\(folder)/\(name)")
                guard let mode = attributes[.posixPermissions] as? Int, mode & 0o077 != 0 else { return [] }
                return attributes[.type] as? FileAttributeType == .typeDirectory
                    ? try openFiles(in: "\(folder)/\(name)") : [name]
            }
        }
        let payment = Payment(sequence: 1)
        try cluster.submit(payment).expect(0, "accepted")
        try run("window", "cut-off")
        try run("settle", "--out", "\(out)/settlement.csv")
        try run("oversight", "export", "--once")
        try run("oversight", "check")
        try run("oversight", "report", "--out", "\(out)/report")
        try run(
            "oversight", "trace", "\(payment.id)", "--accounts", "\(out)/accounts.csv", "--extracts", "\(out)/banks")
        try "old".write(toFile: "\(out)/code.svg", atomically: false, encoding: .utf8)
        try run("qr", "make", "--wallet", "3001", "--out", "\(out)/code.svg")
        #expect(try FileManager.default.contentsOfDirectory(atPath: out).count == 5)
        #expect(try openFiles(in: out) + openFiles(in: archive) == [])

        // The next export closes an archive that an earlier release has left open.
        _ = try cluster.launch(["/bin/chmod", "-R", "go+rX", archive]).wait()
        try run("oversight", "export", "--once")
        #expect(try Set(openFiles(in: archive)).isSubset(of: ["lock", "cases.lock", "cursor", "gaps", "full-check"]))
    }

    @Test func theArchiveOfAPurgedClusterIsNotTakenForTheNextOnes() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.mustRun(["oversight", "export", "--once"])
        try cluster.down()
        try cluster.mustRun(["cluster", "purge"])
        #expect(!cluster.text(".gitignore").isEmpty, "Git must not take the archive")
        try cluster.mustRun(["oversight", "sql", "SELECT 1"])
        try cluster.mustRun(["cluster", "create", "--nodes", "1"])
        try cluster.run("oversight", "sql", "SELECT 1").expect(1, "another cluster")
        try cluster.mustRun(["oversight", "sql", "SELECT 1", "--archive", "\(cluster.directory)/oversight"])
    }
}
