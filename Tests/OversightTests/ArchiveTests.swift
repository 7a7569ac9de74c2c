import Foundation
import SuanpanArchiveRows
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanOversight
import SuanpanTestKit
import SuanpanToolTestKit
import SuanpanWire
import Testing

@Suite(.needsDuckDB)
struct ArchiveTests {
    static let day = BusinessDay(year: 2026, month: 11, day: 23)!

    static func id(_ sequence: UInt64, debtor: UInt32 = 17) -> TransactionID {
        TransactionID(debtor: ParticipantID(debtor), instructing: ParticipantID(debtor), day: day, sequence: sequence)
    }

    @Test(arguments: [("1.5.6", true), ("2.0.1", false), ("10.0.0", false)])
    func anErrorNamesAProgramThatIsTooOld(version: String, isTooOld: Bool) async throws {
        let folder = TemporaryDirectory()
        let script = "#!/bin/sh\n[ $1 = -version ] && echo 'v\(version) (Name)' && exit\ncat; exit 1\n"
        try script.write(toFile: "\(folder.path)/text", atomically: false, encoding: .utf8)
        // A child of another test may inherit an open descriptor of a file that this process writes, and make it busy.
        let arguments = ["-m", "755", "\(folder.path)/text", "\(folder.path)/duckdb"]
        try Process.run(URL(filePath: "/usr/bin/install"), arguments: arguments).waitUntilExit()
        defer { withExtendedLifetime(folder) {} }
        let error = await #expect(throws: Failure.self) { try await DuckDB(searchPath: folder.path).run("SELECT 1") }
        #expect(error?.message.contains("is v\(version), and Suanpan needs version 2") == isTooOld)
    }

    static func payment(_ sequence: UInt64, amount: UInt64 = 5_200) -> Instruction {
        var payment = Instruction(
            id: id(sequence), kind: .payout, amount: amount, currency: 156, creditor: ParticipantID(2))
        (payment.debtorAccount, payment.creditorAccount, payment.digest) = (.max, 7, (1, 2, 3, .max))
        return payment
    }

    @Test func theViewsShowOutcomesAndTheirWindowsTables() async throws {
        let deposit = Instruction(id: Self.id(3), kind: .deposit, amount: 9, currency: 156, creditor: .none)
        let lines = [
            PaymentNotification(Self.payment(1), second: 1.5), PaymentNotification(Self.payment(2), .insufficientFunds),
            PaymentNotification(deposit, window: 3),
        ]
        let state = NetworkState(
            participants: [Participant(id: ParticipantID(17), kind: .bank, currency: 156, netDebitCap: 5)],
            profiles: [ParticipantProfile(participant: ParticipantID(17), name: "=\"工商\", Ltd")])
        try await withArchive(lines, state: state) { archive in
            #expect(archive.completeWindows.map(\.rawValue) == [1, 2, 3] && archive.gaps.isEmpty)
            #expect(archive.outcomeCount == 3)
            let payments = try await archive.csv("SELECT id, time, kind, currency, debtor_account FROM payments")
            #expect(payments.hasSuffix("account\n17-17-20261123-1,2026-11-23 00:00:01.5,payout,CNY,-1\n"))
            let names = try await archive.query("SELECT name, kind FROM participants", as: [String: String].self)
            #expect(names == [["name": "=\"工商\", Ltd", "kind": "bank"]])
            let reports = try await archive.csv("SELECT participant, debits, credits FROM reports")
            #expect(reports.hasSuffix("\n2,0,5200\n17,5200,0\n"))
            for sql in ["FROM read_csv('/etc/passwd')", ".shell true", "SET enable_external_access = true"] {
                await #expect(throws: Failure.self) { try await archive.csv(sql) }
            }
        }
    }

    @Test(arguments: ["manifest.json", "reports.parquet"]) func anUnreadableFileIsNoGap(name: String) async throws {
        try await withArchive([PaymentNotification(Self.payment(1))]) { archive in
            let path = "\(archive.folder)/windows/window=1/\(name)"
            try FileManager.default.removeItem(atPath: path)
            try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: false)
            #expect(#expect(throws: Failure.self) { try Archive(folder: archive.folder) }?.code == .file)
        }
    }

    @Test func aQueryCannotChangeTheArchive() async throws {
        try await withArchive([PaymentNotification(Self.payment(1)), PaymentNotification(Self.payment(2))]) { archive in
            let copy = "COPY (SELECT 1) TO '\(archive.folder)/cursor'"
            let hidden = "FROM json_execute_serialized_sql(json_serialize_sql('SELECT 1'))"
            for sql in [copy, "SELECT 1; \(copy)", hidden] {
                await #expect(throws: Failure.self) { try await archive.csv(Archive.readOnly(sql)) }
            }
            let reopened = try Archive(folder: archive.folder)
            #expect(reopened.outcomeCount == 2)
            let sorted = Archive.readOnly("SELECT sequence FROM payments ORDER BY 1 DESC;")
            #expect(try await archive.csv(sorted) == "sequence\n2\n1\n")
            #expect(try await archive.csv(Archive.readOnly("DESCRIBE payments")).contains("\namount,BIGINT"))
        }
    }

    @Test func everyProductComesBackWithTheSameBytes() async throws {
        var plain = Self.payment(1)
        (plain.merchant, plain.reference, plain.agreement, plain.purpose, plain.acceptBy) = (3, 1 << 63, 5, 5_411, .max)
        var wrong = Self.payment(2, amount: .max)
        (wrong.creditor, wrong.currency) = (ParticipantID(.max), .max)
        var asked = Self.payment(3)
        asked.requestAuthorisation(timeout: .seconds(3))
        let order = ExchangeOrder(amount: 700, payee: ParticipantID(4), provider: ParticipantID(5))
        var source = Instruction.sourceLeg(Self.id(4), paying: 90, currency: 978, to: ParticipantID(6), for: order)
        let signing = Instruction.sign(
            Self.id(5), paying: 0, currency: 156, to: ParticipantID(2), maximumAmount: 800, validUntil: Self.day)
        let token = BillToken(bill: .bill(of: ParticipantID(2), day: Self.day, sequence: 9), secret: .max)
        let terms = BillTerms(merchant: MerchantID(8), account: 7, amount: 700, currency: 156, lifetime: 60)
        source.bill = token.bill
        let lines = [
            PaymentNotification(plain), PaymentNotification(wrong, .creditorUnknown),
            PaymentNotification(asked.rejecting(.accountBlocked), .accountBlocked),
            PaymentNotification(source.accepting),
            PaymentNotification(source.destinationLeg(in: 156)!.expiring, .debtorTimeout),
            PaymentNotification(signing.accepting(agreement: 11)),
            PaymentNotification(.refund(10, of: plain, id: Self.id(6, debtor: 2))),
            PaymentNotification(.note(asked.id, resumedBy: plain.id), .noted),
            PaymentNotification(.queryOrVoid(Self.id(7)), .voided),
            PaymentNotification(.notice(Notice(.recall, to: plain.creditor, about: plain.id), id: Self.id(41)), .noted),
            PaymentNotification(.notice(Notice(.payerCode, to: plain.creditor), id: Self.id(42), amount: 3), .noted),
            PaymentNotification(.registration(terms, token), .noted),
            PaymentNotification(.claim(Claim(for: source, hold: 30), id: token.claimID(0), secret: .max), .noted),
            PaymentNotification(.claim(.closing, id: token.claimID(1), secret: .max), .noted),
        ]
        try await withArchive(lines) { archive in
            var read: [PaymentNotification] = []
            try await archive.outcomes(where: "true") { read += $0 }
            #expect(read.count == lines.count && Set(read) == Set(lines))
            #expect(try await archive.outcome(of: asked.id.note) == lines[7])
            #expect(try await archive.outcome(of: Self.id(99)) == nil)
            let ids = try await archive.query("SELECT id FROM outcomes", as: [String: String].self)
            #expect(Set(ids.map { $0["id"] }) == Set(lines.map { "\($0.payment.id)" }))
            // No column has the bytes of another field.
            let sql = """
                SELECT count(*) AS count FROM outcomes WHERE (merchant <> 0 OR reference <> 0 OR purpose <> 0
                    OR agreement <> 0) AND kind NOT IN ('notice', 'bill', 'claim', 'sign')
                """
            #expect(try await archive.query(sql, as: [String: Int].self) == [["count": 1]])
        }
    }

    @Test func damagedAndMissingFilesAreGaps() async throws {
        let lines = (1...4).map { PaymentNotification(Self.payment(UInt64($0)), window: $0) }
        try await withArchive(lines) { whole in
            let part = URL(fileURLWithPath: "\(whole.folder)/payments/window=1/shard-1-0.parquet")
            var bytes = try Data(contentsOf: part)
            bytes[20] ^= 1
            try bytes.write(to: part)
            try FileManager.default.removeItem(atPath: "\(whole.folder)/payments/window=2")
            try FileManager.default.removeItem(atPath: "\(whole.folder)/windows/window=4/manifest.json")
            let archive = try Archive(folder: whole.folder)
            let expected = [
                "window 1: payments/window=1/shard-1-0.parquet has another SHA-256",
                "window 2: payments/window=2/shard-1-0.parquet is missing",
                "window 4: the manifest is missing or damaged",
            ]
            #expect(archive.gaps.map(\.description) == expected)
            #expect(try await archive.csv("SELECT sequence FROM payments") == "sequence\n3\n")
        }
    }

    @Test func aWindowThatDiffersFromItsReportOrHasNoneIsAGap() async throws {
        try await withArchiveFolder { folder in
            let lines = (1...4).map { PaymentNotification(Self.payment(UInt64($0)), window: $0) }
            let writer = try await Self.writer(folder, writing: lines, to: 4)
            // The same sums, but in two payments.
            let halves = [5, 6].map { PaymentNotification(Self.payment($0, amount: 2_600)) }
            let reports = [closedReport(of: halves, window: 1), nil, nil, closedReport(of: lines, window: 4)]
            try await writer.check(reports, state: NetworkState())
            let archive = try Archive(folder: folder)
            let expected = [
                "window 1: the sums differ from the closed report for 2 participants, such as 2",
                "windows 2–3: the cluster no longer kept the closed report",
            ]
            #expect(archive.gaps.map(\.description).sorted() == expected && archive.completeWindows == [WindowID(4)])
        }
    }

    @Test func aWriterReleasesTheLockAsSoonAsItIsDropped() async throws {
        try await withArchiveFolder { folder in
            for next in 1...200 {
                let cursor = try await Self.writer(folder, writing: [], to: next).cursor
                #expect(cursor == .sample(next))
            }
        }
    }

    @Test func partsWithoutTheirCursorAreWrittenOnce() async throws {
        try await withArchiveFolder { folder in
            let lines = (1...3).map { PaymentNotification(Self.payment(UInt64($0)), .amountOverLimit) }
            let cursor = URL(fileURLWithPath: "\(folder)/cursor")
            try await Self.writer(folder, writing: [lines[0]], to: 1)
            let stored = try Data(contentsOf: cursor)
            try await Self.writer(folder, writing: [lines[1]], to: 2)
            try await Self.writer(folder, writing: [lines[2]], to: 3)
            try stored.write(to: cursor)
            #expect(try await Archive(folder: folder, scope: .all).extent().provisional == 1)
            try await Self.writer(folder, writing: Array(lines[1...]), to: 3).check([[]], state: NetworkState())
            let sequences = try await Archive(folder: folder).csv("SELECT sequence FROM outcomes ORDER BY 1")
            #expect(sequences == "sequence\n1\n2\n3\n")
        }
    }

    /// Shard 1 loses payments 2 to 4. The creditor's shard had closed window 2, and corrects it in window 3.
    @Test(arguments: [false, true])
    func lostOutcomesArePutAsideAndTheirWindowsAddUpTogether(crashes: Bool) async throws {
        try await withArchiveFolder { folder in
            let old = (0...4).map {
                PaymentNotification(Self.payment(UInt64($0)), second: Double($0), window: $0 == 0 ? 1 : 2)
            }
            let reports = [1, 2].map { closedReport(of: old, window: $0) }
            try await Self.writer(folder, writing: Array(old[..<3]), to: 3)
            try await Self.writer(folder, writing: Array(old[3...]), to: 5).check(reports, state: NetworkState())
            var next = FeedCursor.sample(5)
            next.set(ShardID(1), to: Ordinal(2), in: Epoch(1))
            let (file, lostAfter) = (URL(fileURLWithPath: "\(folder)/cursor"), [ShardID(1): old[1].decision.ledgerTime])
            let stored = try Data(contentsOf: file)
            func open() async throws -> ArchiveWriter { try await Self.writer(folder, writing: [], to: 5) }
            if crashes {
                #expect(try await open().enter(next, lostAfter: lostAfter, changed: 3) == 3)
                try stored.write(to: file)
            }
            let writer = try await open()
            #expect(try reports.prefix(2).map { try writer.hasChanged(1, report: $0) } == [false, true])
            #expect(try await writer.enter(next, lostAfter: lostAfter, changed: crashes ? 2 : 3) == (crashes ? 0 : 3))
            #expect(try Archive(folder: folder).completeWindows == [WindowID(1)])

            next[ShardID(1)] = Ordinal(3)
            var batch = OutcomeBatch(cursor: next)
            batch.append([PaymentNotification(Self.payment(2), second: 9, window: 3)])
            try await writer.write(batch)
            func row(_ id: UInt32, debits: UInt128 = 0, credits: UInt128 = 0) -> SettlementRow {
                SettlementRow(
                    participant: ParticipantID(id), currency: 156, debits: debits * 5_200, credits: credits * 5_200)
            }
            let corrected = [[row(2, credits: 4), row(17, debits: 1)], [row(2, debits: 2), row(17, debits: 1)]]
            try await writer.check(corrected, state: NetworkState(), togetherThrough: 3)
            let archive = try Archive(folder: folder)
            #expect(archive.completeWindows.count == 3 && archive.gaps.isEmpty)
            let query = "SELECT string_agg(sequence || '@' || settlement_window, ' ' ORDER BY time) AS s FROM"
            #expect(try await archive.csv("\(query) payments") == "s\n0@1 1@2 2@3\n")
            #expect(try await archive.csv("\(query) lost") == "s\n2@2 3@2 4@2\n")
            #expect(FileManager.default.fileExists(atPath: "\(folder)/lost/epoch=1/window=2/reports.parquet"))

            // One more loss opens window 3 again, so window 2 is checked with it. Now the correction is missing.
            next.set(ShardID(1), to: Ordinal(3), in: Epoch(2))
            #expect(try await writer.enter(next, lostAfter: [:], changed: 3) == 0 && writer.checked == 1)
            try await writer.check([corrected[0], [row(17, debits: 1)]], state: NetworkState(), togetherThrough: 3)
            #expect(try Archive(folder: folder).completeWindows == [WindowID(1)] && !writer.gaps.isEmpty)
        }
    }

    @Test func aBatchWithManyPartsIsWrittenInSteps() async throws {
        try await withArchiveFolder { folder in
            let next = Array(repeating: "0", count: 100).joined(separator: ".")
            let cursor = try #require(FeedCursor("\(ClusterID(high: 0, low: 1)):\(next)"))
            let writer = try await ArchiveWriter(folder: folder, start: cursor, duckDB: DuckDB())
            var batch = OutcomeBatch(cursor: cursor)
            batch.append((1...5).map { PaymentNotification(Self.payment(UInt64($0)), window: $0) })
            try await writer.write(batch)
            let sum = try await DuckDB().run("SELECT sum(sequence) AS n FROM '\(folder)/payments/*/*.parquet'")
            #expect(String(decoding: sum, as: UTF8.self) == "n\n15\n")
        }
    }

    @Test func anArchiveHasOneWriterAndOneCluster() async throws {
        func refusal(_ folder: String, cluster: Int) async -> String {
            let error = await #expect(throws: Failure.self) {
                try await ArchiveWriter(folder: folder, start: .sample(0, cluster: cluster), duckDB: DuckDB())
            }
            return error?.description ?? ""
        }
        try await withArchiveFolder { folder in
            let missing = #expect(throws: Failure.self) { try Archive(folder: folder) }
            #expect(missing?.code == .notFound)
            do {
                let first = try await Self.writer(folder, writing: [], to: 0)
                #expect(await refusal(folder, cluster: 1).contains("another exporter"))
                withExtendedLifetime(first) {}
            }
            #expect(await refusal(folder, cluster: 2).contains("another cluster"))
        }
    }

    @discardableResult
    private static func writer(_ folder: String, writing lines: [PaymentNotification], to next: Int) async throws
        -> ArchiveWriter
    {
        let writer = try await ArchiveWriter(folder: folder, start: .sample(0), duckDB: DuckDB())
        var batch = OutcomeBatch(cursor: .sample(next))
        batch.append(lines)
        try await writer.write(batch)
        return writer
    }
}
