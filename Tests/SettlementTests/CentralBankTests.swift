import Foundation
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanSettlement
import SuanpanText
import SuanpanToolTestKit
import SuanpanWire
import Testing

/// The books of the simulated central bank.
struct CentralBankTests {
    private static let time = WallTime(5)
    private static let agent = ParticipantID(30)

    private func money(_ bank: CentralBank, _ participant: ParticipantID) -> Int128? {
        bank.accounts.first { $0.participant == participant }?.balance
    }

    @Test func aWindowIsBookedOnce() throws {
        var bank = CentralBank()
        let booking = try bank.settle(try sample(window: 1), at: Self.time)
        #expect(booking.window == 1 && booking.inDefault.isEmpty)
        // What 104 owed was collected. So it has as much as before, and 9 has what it is owed.
        #expect(money(bank, 104) == 0 && money(bank, 9) == 5_300)
        let after = bank
        let again = try bank.settle(try sample(window: 1), at: WallTime(9))
        #expect(again == booking && bank == after)
        let other = try Settlement(WindowID(1), reports: [report(1, [], window: 1)], cluster: testCluster)
        let refusal = #expect(throws: CentralBank.Refusal.self) { try bank.settle(other, at: Self.time) }
        #expect(refusal == .otherDigest(WindowID(1), booked: booking.digest))
        let early = #expect(throws: CentralBank.Refusal.self) {
            try bank.settle(try sample(window: 3), at: Self.time)
        }
        #expect(early == .notNext(WindowID(3), last: 1))
        #expect(bank == after)
    }

    @Test func whoCannotPayIsInDefault() throws {
        var bank = CentralBank()
        bank.behaviour.short = [9, 104]
        let booking = try bank.settle(try sample(window: 1), at: Self.time)
        // Only 104 has to pay something.
        #expect(booking.inDefault == [104] && money(bank, 9) == 5_300)
    }

    @Test func aDueThatIsTooSmall() throws {
        let rows = [row(104, debits: 50, due: 49), row(9, credits: 50)]
        let settlement = try Settlement(WindowID(1), reports: [report(1, rows, window: 1)], cluster: testCluster)
        var bank = CentralBank()
        let refusal = #expect(throws: CentralBank.Refusal.self) { try bank.settle(settlement, at: Self.time) }
        #expect(refusal == .overdrawn(ParticipantID(104), by: Money(1, currency: 156)))
        #expect(bank == CentralBank())
    }

    @Test func transfers() throws {
        var bank = CentralBank()
        let owner = Participant(id: ParticipantID(104), kind: .bank, currency: 156, netDebitCap: 0)
        let day = BusinessDay(20_780)
        func open(_ amount: UInt64, isWithdrawal: Bool) throws -> CentralBank.Transfer {
            try bank.open(amount, of: owner, by: Self.agent, isWithdrawal: isWithdrawal, on: day, at: Self.time)
        }
        let deposit = try open(500, isWithdrawal: false)
        #expect(money(bank, 104) == 500)
        try bank.end(deposit.number, isAccepted: true)
        let withdrawal = try open(200, isWithdrawal: true)
        #expect(money(bank, 104) == 500 && withdrawal.number == deposit.number + 1)
        for _ in 1...2 { try bank.end(withdrawal.number, isAccepted: true) }
        #expect(money(bank, 104) == 300)
        // The ledger has refused these two.
        let wrong = try open(70, isWithdrawal: false)
        try bank.end(wrong.number, isAccepted: false)
        let tooMuch = try open(7_000, isWithdrawal: true)
        let moved = try bank.move(tooMuch, to: day.next)
        // Another command still has the old id. It must go on with the new one.
        let again = try bank.move(tooMuch, to: day.next.next)
        #expect(again == moved)
        #expect(moved.record.id.day == day.next)
        try bank.end(tooMuch.number, isAccepted: false)
        #expect(money(bank, 104) == 300)
        let record = withdrawal.record
        #expect(record.error == nil && record.kind == .withdrawal && record.id.sequence == withdrawal.number)
        #expect(record.id.debtor == owner.id && record.id.instructing == Self.agent)
        bank.behaviour.short = [104]
        #expect(throws: CentralBank.Refusal.self) { try open(1, isWithdrawal: false) }
        #expect(throws: CentralBank.Refusal.self) { try bank.end(99, isAccepted: true) }
    }

    @Test func whatTheLedgerRepliesToATransfer() throws {
        var bank = CentralBank()
        let owner = Participant(id: ParticipantID(104), kind: .bank, currency: 156, netDebitCap: 0)
        let day = BusinessDay(20_780)
        let first = try bank.open(500, of: owner, by: Self.agent, isWithdrawal: false, on: day, at: Self.time)
        func decided(_ outcome: Outcome) -> RecordResult { .decided(feedLine(.none, 1, to: .none, outcome).decision) }
        func take(_ result: RecordResult, _ transfer: CentralBank.Transfer) throws -> CentralBank.TransferProgress {
            try bank.received(result, of: transfer, today: day.next)
        }
        let before = bank
        for result in [.unknown, .refused(.unavailable), decided(.dayNotOpen)] {
            #expect(try take(result, first) == .open)
        }
        #expect(try take(.expired, first) == .expired)
        #expect(bank == before)
        // A reply that comes twice moves the transfer once.
        var ids = [first.record.id]
        for result in [decided(.dayClosed), .refused(.chooseAnotherSequence)] {
            let old = try bank.transfer(first.number)
            let replies = [try take(result, old), try take(result, old)]
            let new = try bank.transfer(first.number)
            #expect(replies == [.moved(new), .moved(new)] && !ids.contains(new.record.id))
            ids.append(new.record.id)
        }
        let other = try bank.open(7, of: owner, by: Self.agent, isWithdrawal: true, on: day.next, at: Self.time)
        #expect(!ids.contains(other.record.id))
        for _ in 1...2 { #expect(try take(decided(.accepted), other) == .ended(.accepted)) }
        #expect(bank.balance(of: owner.id) == 493 && bank.openTransfers.map(\.number) == [first.number])
    }

    /// Somebody types a command again that was cut short.
    @Test func theSameTransferIsContinued() throws {
        var bank = CentralBank()
        let owner = Participant(id: ParticipantID(104), kind: .bank, currency: 156, netDebitCap: 0)
        func open(_ amount: UInt64, on day: UInt16) throws -> CentralBank.Transfer {
            try bank.open(amount, of: owner, by: Self.agent, isWithdrawal: false, on: BusinessDay(day), at: Self.time)
        }
        let first = try open(500, on: 20_780)
        let refusal = #expect(throws: CentralBank.Refusal.self) { try open(500, on: 20_780) }
        #expect(refusal == .notFinished(first.number) && money(bank, 104) == 500)
        let others = [try open(501, on: 20_780), try open(500, on: 20_781)]
        #expect(others.map(\.number) == [first.number + 1, first.number + 2])
        try bank.end(first.number, isAccepted: true)
        #expect(try open(500, on: 20_780).number == first.number + 3)
    }

    /// The ledger still knows the transfers of the books that were lost.
    @Test func newBooksHaveNewNumbers() throws {
        let owner = Participant(id: ParticipantID(104), kind: .bank, currency: 156, netDebitCap: 0)
        func first(at milliseconds: UInt64) throws -> UInt64 {
            var bank = CentralBank()
            let transfer = try bank.open(
                500, of: owner, by: Self.agent, isWithdrawal: true, on: BusinessDay(20_780),
                at: WallTime(milliseconds: milliseconds))
            return transfer.record.id.sequence
        }
        #expect(try first(at: 1_800_000_000_000) < first(at: 1_800_000_000_001))
    }

    @Test func damagedBooksAreNotRead() throws {
        var bank = CentralBank()
        _ = try bank.settle(try sample(window: 1), at: Self.time)
        let text = String(decoding: try JSONEncoder().encode(bank), as: UTF8.self)
        #expect(try JSONDecoder().decode(CentralBank.self, from: Data(text.utf8)) == bank)
        // No amount passes through a floating-point number.
        let large = Data(text.replacing(":5300", with: ":\(Int128.max)").utf8)
        #expect(try JSONDecoder().decode(CentralBank.self, from: large).balance(of: ParticipantID(9)) == .max)
        let damaged = text.replacing(":5300", with: ":53oo")
        #expect(throws: DecodingError.self) { try JSONDecoder().decode(CentralBank.self, from: Data(damaged.utf8)) }
    }

    @Test(arguments: [(0, 0), (1, 1), (30, 30), (50, 50), (100, 100)])
    func lostRepliesAreSpread(share: Int, lost: Int) {
        var bank = CentralBank()
        bank.behaviour.lostReplies = share
        let replies = (0...100).map { _ in bank.losesReply() }
        #expect(replies.dropLast().count { $0 } == lost)
        // The first of each hundred is lost.
        #expect(replies[0] == (share > 0) && replies[100] == replies[0])
    }
}
