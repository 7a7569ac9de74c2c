import Foundation
import SuanpanClearingModel
import SuanpanOversight
import SuanpanSettlement
import SuanpanWire
import Testing

private func participant(_ id: UInt32, _ kind: ParticipantKind, currency: UInt16 = 156) -> Participant {
    Participant(id: ParticipantID(id), kind: kind, currency: currency, netDebitCap: 0)
}

extension Report {
    fileprivate func lines(_ name: String) -> [String] { self[name].rows.map { $0.joined(separator: ",") } }
}

@Suite(.needsDuckDB)
struct ReportTests {
    @Test func countsRecoveriesAsTheModelDoes() async throws {
        var (random, transfers) = (SeededRandom(seed: 3), Transfers())
        let outcomes: [Outcome] = [
            .accepted, .accountInsufficientFunds, .debtorTimeout, .debitDeclined, .accountBlocked,
        ]
        for _ in 0..<200 {
            var failed: TransactionID?
            repeat {
                let outcome = outcomes[Int(random.below(5))]
                let payment = transfers.pay(100, from: UInt32(1 + random.below(3)), to: 9, outcome)
                if let failed { transfers.add(.note(failed, resumedBy: payment.id), .noted) }
                failed = outcome == .accepted ? nil : payment.id
            } while failed != nil && random.below(3) > 0
        }
        // A failed refund is no purchase, and wrong notes may form a cycle.
        let ring = (0..<3).map { _ in transfers.pay(1, from: 1, to: 9, .debtorTimeout) }
        for (failed, next) in [(0, 1), (1, 2), (2, 1)] {
            transfers.add(.note(ring[failed].id, resumedBy: ring[next].id), .noted)
        }
        transfers.add(.refund(1, of: ring[0], id: transfers.id(109)), .insufficientFunds)

        var model = Recoveries()
        model.receive(transfers.lines)
        let accepted = transfers.lines.filter { $0.decision.outcome == .accepted }.map(\.payment.id)
        let expected = model.rows(accepted: Set(accepted)).map {
            "\($0.bank),\($0.reason.name),\($0.reason.row.guidance.rawValue),\($0.failed),\($0.resumed),\($0.recovered)"
        }
        let report = try await withArchive(transfers.lines) { try await Report(of: $0) }
        #expect(report.lines("recoveries").sorted() == expected.sorted() && expected.count == 9)
    }

    @Test func addsUpTheChosenDay() async throws {
        var transfers = Transfers()
        transfers.pay(5_000_000, from: 1, to: 2)
        transfers.pay(4_999_999, from: 1, to: 2)
        transfers.pay(9_000_000, from: 1, to: 2, .accountInsufficientFunds)
        let tomorrow = transfers.id(101, day: Transfers.day.next)
        transfers.add(Instruction(id: tomorrow, kind: .payout, amount: 6_000_000, currency: 156, creditor: .init(102)))
        for (amount, outcome) in [(0, Outcome.accepted), (5, .accepted), (5, .payerNotVerified)] {
            let signing = Instruction.sign(
                transfers.id(102, by: 1), paying: UInt64(amount), currency: 156, to: .init(1), maximumAmount: 0,
                validUntil: .none)
            transfers.add(signing, outcome)
        }
        let state = NetworkState(
            participants: [participant(101, .bank)], profiles: [.init(participant: .init(101), name: "=<b>, Ltd")])
        let report = try await withArchive(transfers.lines, state: state) {
            try await Report(of: $0, day: Transfers.day)
        }
        #expect(report["large-values"]["payeeToken"] == ["0xfffffffffffffffe"])
        #expect(report["large-values"]["payment"] == ["101-101-20261123-1"])
        #expect(report.lines("success") == ["101,=<b>, Ltd,3,2,1,66.67", "102,,3,2,1,66.67"])
        #expect(
            report.lines("rejections") == [
                "101,=<b>, Ltd,accountInsufficientFunds,AM04,1", "102,,payerNotVerified,BE01,1",
            ])
        #expect(report.lines("agreements") == ["1,,3,2,1"])
        #expect(report["activity"]["accepted"] == ["1", "1", "0", "0", "1", "1", "0"])
        #expect(report.csvFiles["success.csv"]?.contains("\"'=<b>, Ltd\"") == true)
        #expect(report.html(trace: nil).contains("=&lt;b&gt;, Ltd") && report.warnings.isEmpty)
    }

    @Test func showsCrossBorderFlowsByCurrency() async throws {
        var transfers = Transfers()
        for (price, isDelivered) in [(UInt64(1_000), true), (2_000, true), (400, false)] {
            let order = ExchangeOrder(amount: 8 * price, payee: .init(102), provider: .init(305))
            let source = transfers.add(
                .sourceLeg(transfers.id(303), paying: price, currency: 978, to: .init(304), for: order))
            let destination = transfers.add(source.destinationLeg(in: 156)!, isDelivered ? .accepted : .voided)
            if price == 2_000 { for _ in 0..<2 { transfers.add(.refund(400, of: destination, id: transfers.id(102))) } }
            if price != 1_000 { transfers.add(.refund(isDelivered ? 100 : price, of: source, id: transfers.id(304))) }
        }
        let card = transfers.pay(700, from: 206, to: 2)
        transfers.add(.refund(200, of: card, id: transfers.id(102)))
        transfers.pay(900, from: 206, to: 2, .debitDeclined)
        transfers.pay(900, from: 1, to: 2)
        let state = NetworkState(participants: [
            participant(101, .bank), participant(304, .fxProvider, currency: 978), participant(305, .fxProvider),
            participant(306, .crossBorderGateway),
        ])
        let report = try await withArchive(transfers.lines, state: state) { try await Report(of: $0) }
        #expect(
            report.lines("cross-border") == ["exchange,3,EUR,3400,500,CNY,24000,800", "card,1,CNY,700,200,CNY,700,200"])
    }

    @Test func comparesDeclarationsWithPositions() async throws {
        var transfers = Transfers()
        for _ in 0..<2 { transfers.pay(1, from: 1, to: 2) }
        // A late id of the day before does not move the window to that day.
        let late = transfers.id(101, day: Transfers.day.before(1))
        transfers.add(Instruction(id: late, kind: .payout, amount: 1, currency: 156, creditor: .init(102)))
        let positions = (1...4).map { (id: UInt32) in
            PositionReply(
                participant: .init(id), shard: .init(1), status: .active, currency: 156, applied: .zero,
                directoryVersion: .zero, settled: 200, prefunded: 1_000, netDebitCap: 9_999, available: 0,
                rows: [PositionRow(window: .init(1), postedDebits: 250, postedCredits: 50)])
        }
        let state = NetworkState(
            participants: (1...4).map { participant($0, .paymentInstitution) } + [participant(101, .bank)],
            positions: positions)
        let files = [
            "a.csv":
                "participant,day,currency,owedMinorUnits\n1,20261123,CNY,1000\n4,20261123,CNY,1\n1,20261124,CNY,5\n",
            "b.csv": """
            Participant;Day;Currency;Owed decimal
            2;2026-11-23;CNY;10,01
            3;2026-11-23;EUR;1
            3;2026-11-31;CNY;1
            3;2026-11-23;CNY;-1
            101;2026-11-23;CNY;1
            4;2026-11-23;CNY;2
            1;2026-11-23;CNY;10
            """,
            "c.csv": "participant,owed\n3,1\n",
        ]
        let report = try await withArchive(transfers.lines, state: state) { archive in
            let folder = "\(archive.folder)/declarations"
            try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
            for (name, text) in files { try text.write(toFile: "\(folder)/\(name)", atomically: true, encoding: .utf8) }
            return try await Report(of: archive)
        }
        #expect(
            report.lines("reserves") == [
                "2026-11-23,2,,shortfall,CNY,1001,1000,1,", "2026-11-23,3,,undeclared,CNY,,1000,,",
                "2026-11-23,4,,undeclared,CNY,,1000,,", "2026-11-24,1,,unknown,CNY,5,,,",
                "2026-11-23,1,,covered,CNY,1000,1000,,",
            ])
        #expect(
            report.declarations.errors.map { "\($0.file) \($0.error.line) \($0.error.field ?? "")" } == [
                "b.csv 3 currency", "b.csv 4 day", "b.csv 5 owedDecimal", "b.csv 6 participant", "b.csv 7 owedDecimal",
                "c.csv 1 ",
            ])
    }

    @Test func aDayBeyondTheArchivesEndIsAGap() async throws {
        var transfers = Transfers()
        for _ in 0..<2 { transfers.pay(1, from: 1, to: 2) }
        let report = try await withArchive(transfers.lines) { try await Report(of: $0, day: Transfers.day.next) }
        #expect(report.gaps.map(\.description) == ["window 2: no complete window has a payment of day 20261124 yet"])
        #expect(report.html(trace: nil).contains("until 2026-11-23T00:00:01.000Z"))
        #expect(try await withArchive([]) { try await $0.extent().last } == nil)
    }

    @Test func namesAGapInEveryForm() async throws {
        var transfers = Transfers()
        let theft = transfers.pay(1_000, from: 1, to: 2)
        transfers.pay(100, from: 2, to: 3, window: 2)
        transfers.pay(200, from: 2, to: 4, window: 3)
        let (report, trace) = try await withArchive(transfers.lines) { whole in
            try FileManager.default.removeItem(atPath: "\(whole.folder)/payments/window=2")
            let archive = try Archive(folder: whole.folder)
            return (try await Report(of: archive), try await archive.trace(theft))
        }
        #expect(report.lines("success") == ["101,,1,1,0,100.00", "102,,1,1,0,100.00"])
        #expect(report.html(trace: trace).ranges(of: "Incomplete: gap in the archive: window 2: ").count == 2)
        var files = report.csvFiles
        #expect(files.removeValue(forKey: "gaps.csv")?.contains("\n2,2,payments/window=2") == true)
        let rows = (Array(files.values) + trace.extracts.values + [trace.suspectsCSV]).flatMap {
            $0.split(separator: "\n")
        }
        #expect(rows.count > 20 && rows.allSatisfy { $0.hasSuffix(",gaps") || $0.hasSuffix(",2") })
    }
}
