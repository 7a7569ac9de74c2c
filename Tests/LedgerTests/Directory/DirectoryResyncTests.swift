import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// docs/reference/entries.md, "Resync".
@Suite("A directory that has lost changes")
struct DirectoryResyncTests {
    private let directory = DirectoryDriver()
    private let shards = [ShardDriver.empty(1), ShardDriver.empty(2)]

    private func fetch(_ shard: ShardDriver, pages: Int = .max, maxBytes: Int = 100_000) {
        for _ in 0..<pages {
            guard let page = directory.ledger.update(after: shard.ledger.directoryCursor, maxBytes: maxBytes)
            else { return }
            shard.entry { _ = $0.add(page) }
        }
    }

    /// The records that a shard has.
    private func known(to shard: ShardDriver) -> [DirectoryChange] {
        shard.ledger.resyncPage(after: .zero, from: 0).records.map(\.record)
    }

    private var listed: Set<DirectoryChange> {
        let subjects: [DirectoryListRequest.Subject] = [.participants, .permissions, .blocks]
        return Set(subjects.flatMap { directory.ledger.list(DirectoryListRequest($0)).items })
    }

    /// Begins the next epoch as a leader does, and starts from a checkpoint after each entry.
    ///
    /// - Parameter entries: the leader is lost after so many entries with changes.
    private func resync(entries: Int = .max) throws {
        directory.term = .start(of: directory.term.epoch.next)
        var resync = DirectoryResync()
        for shard in shards {
            var page = ResyncPage.blank
            repeat {
                let position = page.position + page.records.count
                page = shard.ledger.resyncPage(after: directory.ledger.lastKeptVersion, from: position)
                resync.add(page)
            } while page.hasMore
        }
        let changes = resync.changes(for: directory.ledger, after: directory.ledger.lastKeptVersion)
        let size = changes.count > 100 ? 2_000 : 1
        for start in stride(from: 0, to: changes.count, by: size).prefix(entries) {
            #expect(directory.apply(Array(changes[start...].prefix(size))).failures.isEmpty)
            try directory.restart()
        }
        guard entries == .max else { return }
        directory.log(resync.begins)
        try directory.restart()
        for shard in shards { fetch(shard) }
    }

    @Test("gets the newest version of each record, also if its resync is interrupted", arguments: [0, 1, 3, 6])
    func newest(interruptedAfter entries: Int) throws {
        directory.log(testSecret)
        _ = directory.apply([.participant(bank(1)), .participant(bank(2)), .block(block(1, 7)), .block(block(1, 8))])
        let saved = directory.ledger.encodeState()
        _ = directory.apply([.participant(bank(1, netDebitCap: 5)), .participant(sponsored(1, by: 2))])
        fetch(shards[1])
        let permission = Permission(instructing: ParticipantID(1), debtors: .every(.bank), maximumAmount: 5)
        let overrides = CalendarOverrides(openedThrough: BusinessDay(1))
        _ = directory.apply([
            .participant(bank(1, netDebitCap: 6)), .defaulted(ParticipantID(2), true), .permission(permission),
            .block(block(2, 9)), .block(block(1, 7, .lifted)), .calendar(overrides),
        ])
        fetch(shards[0])
        shards[1].setWindows(open: 4, settled: 1)
        shards[1].entry()
        let wanted = listed
        // No shard has this change.
        _ = directory.apply([.participant(bank(3))])

        try directory.restart(from: saved)
        try resync(entries: entries)
        #expect(directory.ledger.epoch == .zero)
        try resync()
        #expect(listed == wanted && directory.ledger.calendar.overrides == overrides)
        #expect(directory.ledger.epoch == Epoch(2) && directory.ledger.windows == shards[1].sequence.windows)
        for shard in shards {
            #expect(Set(known(to: shard)) == wanted && shard.ledger.directoryVersion == directory.ledger.version)
        }
    }

    @Test("gets the secret and thousands of participants back")
    func everything() throws {
        let saved = directory.ledger.encodeState()
        directory.log(testSecret)
        for start in [1, 2_001, 4_001] as [UInt32] {
            _ = directory.apply((start..<start + 2_000).map { .participant(bank($0)) })
        }
        fetch(shards[1])
        try directory.restart(from: saved)
        try resync()
        #expect(directory.ledger.participantList.count == 6_000 && directory.ledger.secret == testSecret)
    }

    @Test("agrees with all shards afterwards, wherever they were between two pages", arguments: UInt64(1)...30)
    func agreement(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        directory.log(testSecret)
        _ = directory.apply((1...4).map { .participant(bank($0)) })
        var saved = [directory.ledger.encodeState()]
        for _ in 0..<4 {
            for _ in 0..<20 {
                let scope: AccountBlock.Scope = random.chance(40) ? .lifted : .both
                let changed = bank(1 + UInt32(random.below(6)), netDebitCap: random.below(100))
                _ = directory.apply([.participant(changed), .block(block(1, 1 + random.below(8), scope))])
                fetch(random.pick(shards), pages: Int(random.below(5)), maxBytes: 1)
                if random.chance(20) { saved.append(directory.ledger.encodeState()) }
            }
            let isFetched = random.chance(50)
            if isFetched { fetch(shards[0]) }
            let before = listed
            saved.removeLast(Int(random.below(UInt64(saved.count))))
            try directory.restart(from: saved.last)
            try resync()
            if isFetched { #expect(listed == before) }
            for shard in shards { #expect(Set(known(to: shard)) == listed) }
        }
    }
}

extension ShardDriver {
    /// One of two shards that has had no page.
    fileprivate static func empty(_ shard: UInt16) -> ShardDriver {
        ShardDriver(
            ShardLedger(
                shard: ShardID(shard), cluster: testCluster, slots: SlotMap(shardCount: 2), shardCount: 2,
                calendar: ClearingCalendar(), options: LedgerOptions()))
    }
}
