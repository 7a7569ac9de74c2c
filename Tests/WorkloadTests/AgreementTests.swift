import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanSimulatedBanks
import SuanpanTestKit
import SuanpanWorkload
import Testing

/// A payer at bank 17 signs an agreement with institution 1.
@Suite("Agreements at simulated banks")
struct AgreementTests {
    private let directory = TemporaryDirectory()
    private var path: String { directory.path + "/agreements.csv" }

    private func agreement(
        _ slot: UInt16 = 3, by institution: UInt32 = 1, maximum: UInt64 = 500, until: BusinessDay = testDay
    ) -> Agreement {
        var signing = Instruction.sign(
            payment(17, 1, 0, sequence: 42, instructing: institution).id, paying: 0, currency: 156,
            to: ParticipantID(1), maximumAmount: maximum, validUntil: until, timeout: .tenths(10))
        signing.debtorAccount = 9
        let place = Decision(
            outcome: .reserved, status: .decided, slot: slot, window: WindowID(1), index: LogIndex(500),
            shard: ShardID(2), ledgerTime: noon)
        return Agreement(signing: signing, at: place)
    }

    private func debit(
        _ amount: UInt64 = 500, by institution: UInt32 = 1, from account: UInt64 = 9, day: BusinessDay = testDay
    ) -> Instruction {
        var debit = payment(17, 1, amount, sequence: 43, instructing: institution, day: day).withAuthorisation()
        debit.debtorAccount = account
        return debit
    }

    @Test("a bank refuses what the payer has not agreed to")
    func refusals() {
        var agreement = agreement()
        #expect(agreement.refusal(of: debit()) == nil)
        #expect(agreement.refusal(of: debit(501)) == .accountLimitExceeded)
        #expect(agreement.refusal(of: debit(by: 2)) == .agreementMissing)
        #expect(agreement.refusal(of: debit(from: 8)) == .agreementMissing)
        #expect(agreement.refusal(of: debit(day: testDay.next)) == .agreementExpired)
        #expect(self.agreement(maximum: 0, until: .none).refusal(of: debit(501, day: testDay.next)) == nil)
        for status in [Agreement.Status.ended, .void] {
            agreement.status = status
            #expect(agreement.refusal(of: debit()) == .agreementMissing)
        }
    }

    @Test("two programs use the same file at the same time, and the last change counts")
    func book() throws {
        let (bank, other) = (try AgreementBook(path: path), try AgreementBook(path: path))
        let (first, second) = (agreement(3), agreement(4, until: .none))
        #expect(first.number != second.number)
        try bank.add(first)
        try bank.add(second)
        #expect(try other.all() == [first, second])
        try bank.conclude(first.number, isSigned: true)
        try other.end(AgreementID(first.number, of: debit(by: 2).id))
        #expect(try other.find(first.number)?.status == .active)
        try other.end(AgreementID(first.number, of: first.signing))
        #expect(try bank.find(first.number)?.status == .ended)
        // The bank receives the request again, for example after a change of nodes.
        try bank.add(first)
        try bank.conclude(first.number, isSigned: true)
        #expect(try other.find(first.number)?.status == .ended)
        try bank.conclude(second.number, isSigned: false)
        #expect(try other.find(second.number) == nil)
        #expect(try AgreementBook(path: path).all().map(\.number) == [first.number])
    }

    /// 'suanpan admin recover --accept-loss' lets the log continue at an earlier index.
    @Test("a new agreement never replaces another one that was signed at the same position in the log")
    func repeatedPlaces() throws {
        let book = try AgreementBook(path: path)
        let (first, second) = (try book.add(agreement()), try book.add(agreement(by: 2)))
        #expect(first == agreement() && second.signing == agreement(by: 2).signing)
        #expect(try book.find(first.number) == first && book.find(second.number) == second)
        // Another program responds for the same bank, and gives the same number.
        #expect(try AgreementBook(path: path).add(agreement(by: 2)) == second)
    }

    @Test("a damaged line is named")
    func damage() throws {
        let book = try AgreementBook(path: path)
        try book.add(agreement())
        let file = try #require(fopen(path, "a"))
        fputs("1,2,3\n", file)
        fclose(file)
        let error = #expect(throws: Failure.self) { try book.all() }
        #expect(error?.description == "\(path) has a damaged line, which you can remove: 1,2,3")
    }

    @Test("a line that was cut off by a full disk spoils no other one")
    func fullDisk() throws {
        let book = try AgreementBook(path: path)
        try book.add(agreement(3))
        let file = try #require(fopen(path, "a"))
        fputs("1,2,3", file)
        fclose(file)
        try book.add(agreement(4))
        for book in [book, try AgreementBook(path: path)] {
            #expect(try book.all() == [agreement(3), agreement(4)])
        }
    }

    @Test("only a debit by agreement can lack its agreement")
    func kinds() {
        func reason(_ kind: InstructionKind) -> Outcome? {
            var behaviour = BankBehaviour()
            behaviour.declines = [.init(.agreementMissing, share: 1)]
            var authorisation = payment(17, 1, 5, sequence: 43, instructing: 1, kind: kind).withAuthorisation()
            (authorisation.debtorAccount, authorisation.agreement) = (9, EarlierAgreement.number(account: 9))
            return behaviour.responses(to: authorisation, at: 0).first?.reason
        }
        #expect(reason(.agreementDebit) == .agreementMissing && reason(.qrMerchantPresented) == nil)
    }

    @Test("whoever signs needs no agreement, and no money if nothing is paid")
    func signings() {
        func reason(_ outcome: Outcome, _ amount: UInt64) -> Outcome? {
            var behaviour = BankBehaviour()
            behaviour.declines = [.init(outcome, share: 1)]
            let signing = Instruction.sign(
                debit().id, paying: amount, currency: 156, to: ParticipantID(1), maximumAmount: 0, validUntil: .none,
                timeout: .tenths(10))
            return behaviour.responses(to: signing, at: 0).first?.reason
        }
        #expect(reason(.agreementMissing, 5) == nil && reason(.accountInsufficientFunds, 0) == nil)
        #expect(
            reason(.accountInsufficientFunds, 5) == .accountInsufficientFunds
                && reason(.accountBlocked, 0) == .accountBlocked)
    }
}
