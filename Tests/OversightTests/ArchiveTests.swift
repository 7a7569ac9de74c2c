import ClearingModel
import Foundation
import Oversight
import Testing
import Wire

struct ArchiveTests {
    static let day = BusinessDay(year: 2026, month: 11, day: 23)!

    static func id(_ sequence: UInt64, debtor: UInt32 = 17) -> TransactionID {
        TransactionID(debtor: ParticipantID(debtor), instructing: ParticipantID(debtor), day: day, sequence: sequence)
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
            FeedLine(Self.payment(1), second: 1.5), FeedLine(Self.payment(2), .insufficientFunds),
            FeedLine(deposit, window: 3),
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
                await #expect(throws: OversightError.self) { try await archive.csv(sql) }
            }
        }
    }
}
