import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

@Suite("Blocks")
struct BlockTests {
    private let directory = DirectoryDriver()
    private let shard = ShardDriver()
    private let indirect = sponsored(1, by: 1)

    init() {
        shard.sequence.version = .second
        directory.apply([[bank(1), bank(2), bank(3), indirect].map { .participant($0) }])
        fetch()
        shard.open(testDay)
    }

    private func fetch() {
        while let page = directory.ledger.update(after: shard.ledger.directoryCursor, maxBytes: 60_000) {
            shard.entry { _ = $0.add(page) }
        }
    }

    private func errors(_ blocks: [AccountBlock]) -> [DirectoryError] {
        directory.apply(blocks.map { DirectoryChange.block($0) }).failures.map(\.error)
    }

    private func set(_ blocks: AccountBlock...) {
        #expect(errors(blocks).isEmpty)
        fetch()
    }

    /// A payment with a new id.
    private func next(from debtor: UInt32 = 1, to creditor: UInt32 = 2) -> Instruction {
        payment(debtor, creditor, 1, sequence: shard.index.rawValue)
    }

    private func isStopped(_ record: Instruction) -> Bool {
        let outcome = shard.decide(record).outcome
        #expect([.accepted, .reserved, .blockedByAuthority].contains(outcome))
        return outcome == .blockedByAuthority
    }

    private func listed(pageSize: Int = 4_096) -> [DirectoryChange] {
        var (items, cursor) = ([DirectoryChange](), UInt64(0))
        repeat {
            let page = directory.ledger.list(DirectoryListRequest(.blocks, cursor: cursor, maximumItems: pageSize))
            (items, cursor) = (items + page.items, page.next)
        } while cursor != 0
        return items
    }

    @Test(arguments: AccountBlock.Scope.allCases)
    func aBlockStopsItsDirectionsOfOneAccount(scope: AccountBlock.Scope) {
        set(block(1, 7), block(1, 7, scope))
        #expect(isStopped(next().between(7, 0)) == [.paying, .both].contains(scope))
        #expect(isStopped(next(from: 2, to: 1).between(0, 7)) == [.receiving, .both].contains(scope))
        #expect(!isStopped(next().between(8, 7)) && !isStopped(next(from: 2, to: 1).between(7, 0)))
        #expect(!isStopped(next(from: indirect.id.rawValue).between(7, 0)))
    }

    @Test(arguments: AccountBlock.Scope.allCases)
    func aRefundPassesOnlyItsPayersBlock(scope: AccountBlock.Scope) {
        set(block(1, 7), block(1, 7, scope))
        func refund(from debtor: UInt32, _ payer: UInt64, _ payee: UInt64) -> Outcome? {
            let record = Instruction.refund(1, of: next(from: 3 - debtor, to: debtor), id: next(from: debtor).id)
            return shard.decide(record.between(payer, payee)).outcome
        }
        #expect([0, 7, 8].allSatisfy { refund(from: 1, $0, 0) == .accepted })
        let stopped: [Outcome] = [.accountMissing, .blockedByAuthority, .accepted]
        let outcomes = [0, 7, 8].compactMap { refund(from: 2, 0, $0) }
        #expect(outcomes == (scope.stopsReceiving ? stopped : [.accepted, .accepted, .accepted]))
        set(block(2, 5))
        #expect(refund(from: 2, 5, 7) == (scope.stopsReceiving ? .blockedByAuthority : .accepted))
    }

    @Test func aPaymentThatCannotBePaidRevealsNoBlock() {
        directory.apply([
            [
                .permission(
                    Permission(
                        instructing: ParticipantID(3), debtors: .one(ParticipantID(1)), maximumAmount: 50,
                        floorLimit: 20, reservedCap: 30))
            ]
        ])
        set(block(2, 7))
        func probe(_ amount: UInt64, by instructing: UInt32 = 1) -> Instruction {
            payment(1, 2, amount, sequence: shard.index.rawValue, instructing: instructing)
        }
        func refund(_ amount: UInt64, on day: BusinessDay = testDay) -> Instruction {
            .refund(amount, of: payment(2, 1, 5, sequence: 1, day: day), id: next().id)
        }
        let probes: [(Outcome, () -> Instruction)] = [
            (.insufficientFunds, { probe(Limits.maximumAmount) }),
            (.permissionLimitExceeded, { probe(51, by: 3) }),
            (.authorisationRequired, { probe(21, by: 3) }),
            (.permissionLimitExceeded, { probe(31, by: 3).withAuthorisation() }),
            (.refundExceeded, { refund(6) }),
            (.notRefundable, { refund(1, on: testDay.before(400)) }),
        ]
        for (outcome, record) in probes {
            for payee: UInt64 in [7, 8] { #expect(shard.decide(record().between(1, payee)).outcome == outcome) }
        }
        #expect(isStopped(probe(30, by: 3).withAuthorisation().between(1, 7)) && isStopped(refund(5).between(1, 7)))
        #expect(!isStopped(refund(5).between(1, 8)), "the blocked refund has not counted")
    }

    @Test func version1KeepsItsRules() {
        let old = ShardDriver()
        old.load([bank(1), bank(2)])
        old.load(blocks: [BlockRow(number: 0, block: block(2, 7))])
        old.open(testDay)
        let refund = Instruction.refund(1, of: next(from: 2, to: 1), id: payment(1, 2, 1, sequence: 1).id)
        #expect(old.decide(refund.between(1, 7)).outcome == .accepted)
        let probe = payment(1, 2, Limits.maximumAmount, sequence: 2).between(1, 7)
        #expect(old.decide(probe).outcome == .blockedByAuthority)
    }

    @Test func refundsAndReservedPaymentsPass() {
        let (stolen, reserved) = (
            next().between(5, 7), payment(2, 3, 1, sequence: 999).between(7, 0).withAuthorisation()
        )
        #expect(!isStopped(stolen) && !isStopped(reserved))
        set(block(2, 7), block(1, 5, .paying))
        #expect(shard.decide(reserved.accepting).outcome == .accepted)
        #expect(shard.decide(.refund(1, of: stolen, id: next(from: 2).id)).outcome == .accepted)
        let money = shard.money(2)
        #expect(isStopped(next(from: 2, to: 3).between(7, 0).withAuthorisation()) && shard.money(2) == money)
    }

    @Test(arguments: AccountBlock.Scope.allCases)
    func noMissingAccountAndNoUnverifiedRefundPasses(scope: AccountBlock.Scope) {
        set(block(1, 7))
        set(block(1, 7, scope))
        func refund(from debtor: UInt32, _ payer: UInt64, _ payee: UInt64) -> Outcome? {
            var record = Instruction.refund(1, of: next(from: 3 - debtor, to: debtor), id: next(from: debtor).id)
            record.isUnverifiedRefund = true
            return shard.decide(record.between(payer, payee)).outcome
        }
        #expect(shard.decide(next()).outcome == (scope.stopsPaying ? .accountMissing : .accepted))
        let (stopped, free): ([Outcome], [Outcome]) = (
            [.accountMissing, .blockedByAuthority, .accepted], [.accepted, .accepted, .accepted]
        )
        #expect([0, 7, 8].compactMap { refund(from: 1, $0, 0) } == (scope.stopsPaying ? stopped : free))
        #expect([0, 7, 8].compactMap { refund(from: 2, 0, $0) } == (scope.stopsReceiving ? stopped : free))
    }

    @Test func signingsAndBothLegsOfAnExchangeAreStopped() throws {
        set(block(1, 5, .paying), block(3, 7, .receiving))
        let signing = Instruction.sign(
            next().id, paying: 0, currency: 156, to: ParticipantID(2), maximumAmount: 0, validUntil: .none)
        #expect(isStopped(signing.between(5, 0)))
        let order = ExchangeOrder(amount: 1, payee: ParticipantID(3), provider: ParticipantID(2))
        func leg() -> Instruction { .sourceLeg(next().id, paying: 1, currency: 156, to: ParticipantID(2), for: order) }
        #expect(isStopped(leg().between(0, 7)) && isStopped(leg().between(5, 8)) && !isStopped(leg().between(6, 8)))
        #expect(isStopped(try #require(leg().between(0, 7).destinationLeg(in: 156))))
    }

    @Test func aLiftedBlockFreesItsRoom() {
        let full = UInt64(Limits.maximumBlocks)
        for first in stride(from: 1, through: full, by: 2_000) {
            #expect(errors((first..<first + 2_000).map { block(1, $0) }).isEmpty)
        }
        #expect(directory.ledger.tableFills.first { $0.table == .blocks }?.ratio == 1)
        fetch()
        #expect(errors([block(1, 5, .paying), block(2, 1, .lifted), block(2, 1)]) == [.tooManyBlocks])
        #expect(errors([block(1, 9, .lifted), block(1, 9, .lifted), block(2, 1), block(2, 2)]) == [.tooManyBlocks])
        set(block(1, 9, .lifted), block(2, 1))
        #expect(!isStopped(next().between(9, 0)) && isStopped(next().between(9, 1)))
        #expect(isStopped(next().between(full, 0)) && listed().count == Limits.maximumBlocks)
    }

    /// The pages have one row each, so a shard often gets an account's new row before the change of its old one.
    @Test(arguments: [UInt64(1), 2])
    func aShardEndsWithTheDirectorysBlocksWhateverItMissed(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        var wanted: [UInt64: AccountBlock] = [:]
        let restarted = DirectoryDriver()
        restarted.apply([[bank(1), bank(2), bank(3), indirect].map { .participant($0) }])
        for round in 1...400 {
            let changes = (0...random.below(3)).map { _ in
                block(1, 1 + random.below(6), random.pick([.lifted, .lifted, .paying, .receiving]))
            }
            for change in changes { wanted[change.account] = change.scope == .lifted ? nil : change }
            for one in [directory, restarted] { one.apply([changes.map { .block($0) }]) }
            restarted.ledger = try DirectoryLedger(
                restoring: restarted.ledger.encodeState(), cluster: testCluster,
                maximumParticipants: Limits.maximumParticipants)
            #expect(restarted.ledger.stateHash == directory.ledger.stateHash)
            #expect(Set(listed(pageSize: 2)) == Set(wanted.values.map { .block($0) }))
            if let page = restarted.ledger.update(after: shard.ledger.directoryCursor, maxBytes: 1) {
                shard.entry { _ = $0.add(page) }
            }
            try shard.restart()
            guard round % 20 == 0 else { continue }
            fetch()
            for account in UInt64(1)...6 {
                #expect(isStopped(next().between(account, 0)) == (wanted[account]?.scope == .paying))
                #expect(isStopped(next(from: 2, to: 1).between(0, account)) == (wanted[account]?.scope == .receiving))
            }
        }
    }
}
