import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

/// The directory, driven command by command.
final class DirectoryDriver {
    var ledger: DirectoryLedger
    var index = LogIndex.zero
    var term = Term(1)
    lazy var sequence = ledger.sequence

    init(maximumParticipants: Int = Limits.maximumParticipants) {
        ledger = DirectoryLedger(cluster: testCluster, maximumParticipants: maximumParticipants)
    }

    @discardableResult
    func apply(_ commands: [[DirectoryChange]]) -> [DirectoryChangeReply] {
        var builder = EntryBuilder()
        for command in commands {
            let added = builder.add(DirectoryChangeRequest(changes: command))
            precondition(added)
        }
        return apply(&builder).compactMap { reply -> DirectoryChangeReply? in
            guard case .change(let result) = reply else { return nil }
            return result
        }
    }

    func apply(_ operation: WindowOperation, at wall: WallTime = .zero) -> WindowReply? {
        var builder = EntryBuilder()
        let added = builder.add(operation)
        precondition(added)
        guard case .window(let reply) = apply(&builder, at: wall).first else { return nil }
        return reply
    }

    func apply(_ map: ClusterMap) -> MapEditReply? {
        var builder = EntryBuilder()
        guard builder.add(map), case .map(let reply) = apply(&builder).first else { return nil }
        return reply
    }

    func log(_ begins: EpochBegins) {
        var builder = EntryBuilder()
        _ = builder.add(begins)
        #expect(apply(&builder).count == 1)
    }

    /// The directory goes on from a checkpoint.
    func restart(from state: Slab? = nil) throws {
        ledger = try DirectoryLedger(
            restoring: state ?? ledger.encodeState(), cluster: testCluster,
            maximumParticipants: Limits.maximumParticipants)
    }

    /// As the first leader does.
    func log(_ secret: ClusterSecret) {
        var builder = EntryBuilder()
        let added = builder.add(secret)
        precondition(added)
        let replies = apply(&builder)
        #expect(replies.isEmpty)
    }

    private func apply(_ builder: inout EntryBuilder, at wall: WallTime = .zero) -> [DirectoryReply] {
        let slab = sequence.seal(&builder, wall: wall, flush: false)
        index = index.next
        var replies: [DirectoryReply] = []
        withExtendedLifetime(slab) { ledger.apply(slab.bytes, index: index, term: term, replies: &replies) }
        return replies
    }

    func apply(_ changes: [DirectoryChange]) -> DirectoryChangeReply { apply([changes])[0] }
}

@Suite("Directory")
struct DirectoryLedgerTests {
    @Test("keeps the map with the highest number, also in its state, and gives it no version")
    func map() throws {
        let driver = DirectoryDriver()
        var map = ClusterMap(.sample(), bootstrapID: 9)
        let steps: [(UInt64, MapEditReply.Result)] = [(1, .conflict), (2, .done), (5, .done), (5, .conflict)]
        for (number, result) in steps {
            (map.number, map.edits) = (number, map.edits + 1)
            #expect(driver.apply(map) == MapEditReply(result, number: number))
            let restored = try DirectoryLedger(
                restoring: driver.ledger.encodeState(), cluster: testCluster,
                maximumParticipants: Limits.maximumParticipants)
            #expect(restored.map == driver.ledger.map && (restored.map == map) == (result == .done))
        }
        #expect(driver.ledger.version == .zero)
    }

    func permission(
        _ instructing: UInt32, _ debtors: Permission.Debtors, kinds: InstructionKinds = .payments, amount: UInt64 = 5,
        direct: UInt64 = 5, cap: UInt64 = 0
    ) -> DirectoryChange {
        .permission(
            Permission(
                instructing: ParticipantID(instructing), debtors: debtors, kinds: kinds, maximumAmount: amount,
                floorLimit: direct, dailyCap: cap))
    }

    @Test("every error, and nothing of an invalid command is applied")
    func errors() {
        let bad: [(DirectoryChange, DirectoryError)] = [
            (.participant(bank(0)), .invalidID), (.participant(bank(1 << 20)), .invalidID),
            (.participant(bank(1 << 20 | 1)), .invalidID),
            (
                .participant(Participant(id: ParticipantID(9), kind: .indirect, currency: 156, netDebitCap: 1)),
                .invalidID
            ),
            (
                .participant(Participant(id: ParticipantID(9), kind: .bank, currency: 0, netDebitCap: 1)),
                .invalidCurrency
            ),
            (
                .participant(Participant(id: ParticipantID(9), kind: .bank, currency: 157, netDebitCap: 1)),
                .invalidCurrency
            ),
            (
                .participant(Participant(id: ParticipantID(9), kind: .bank, currency: 1_000, netDebitCap: 1)),
                .invalidCurrency
            ),
            (.participant(bank(9, netDebitCap: Limits.maximumNetDebitCap + 1)), .amountTooLarge),
            (
                .participant(Participant(id: ParticipantID(1), kind: .acquirer, currency: 156, netDebitCap: 1)),
                .immutableField
            ),
            (
                .participant(Participant(id: ParticipantID(1), kind: .bank, currency: 840, netDebitCap: 1)),
                .immutableField
            ),
            (.participant(sponsored(1, by: 0)), .unknownSponsor), (.participant(sponsored(1, by: 8)), .unknownSponsor),
            (.participant(sponsored(2, by: 1, currency: 840)), .unknownSponsor),
            (permission(9, .every(.bank)), .unknownInstructing),
            (permission(1, .one(ParticipantID(9))), .unknownDebtor),
            (permission(1, .one(ParticipantID(1))), .unknownDebtor),
            (permission(1, .every(.regulator)), .unknownDebtor),
            (permission(1, .every(.bank), kinds: []), .unknownKinds),
            (permission(1, .every(.bank), kinds: InstructionKinds(rawValue: 1 << 40)), .unknownKinds),
            (permission(1, .every(.bank), kinds: InstructionKinds(.queryOrVoid)), .unknownKinds),
            (permission(1, .every(.bank), amount: Limits.maximumAmount + 1), .amountTooLarge),
            (permission(1, .every(.bank), direct: Limits.maximumAmount + 1), .amountTooLarge),
            (permission(1, .every(.bank), cap: Limits.maximumNetDebitCap + 1), .amountTooLarge),
            (.calendar(CalendarOverrides(openedThrough: BusinessDay(60_000))), .dayOutOfReach),
            (.calendar(CalendarOverrides(heldFrom: BusinessDay(60_000))), .dayOutOfReach),
            (.merchant(merchant(0)), .invalidMerchant), (.merchant(merchant(5, name: "")), .invalidMerchant),
            (.merchant(merchant(5, name: "\u{1b}[2J")), .invalidMerchant),
            (.merchant(merchant(5, name: String(repeating: "算", count: 21))), .invalidMerchant),
            (.merchant(merchant(5, of: 9)), .unknownAcquirer),
            (.block(block(1, 0)), .invalidBlock), (.block(block(9, 1)), .unknownParticipant),
        ]
        for (change, error) in bad {
            let driver = DirectoryDriver()
            let start = driver.apply([
                .participant(bank(1)), .participant(bank(2)), .participant(sponsored(1, by: 1)),
            ])
            #expect(start == DirectoryChangeReply(version: DirectoryVersion(3)))
            let state = driver.ledger.participantList
            let reply = driver.apply([.participant(bank(4)), change, .participant(bank(5))])
            #expect(reply.failures == [.init(change: 1, error: error)], "\(change)")
            #expect(reply.version == DirectoryVersion(3) && driver.ledger.version == DirectoryVersion(3))
            #expect(driver.ledger.participantList == state)
            #expect(driver.ledger.errors(in: [change]).map(\.error) == [error])
        }
        let reached = Set(bad.map(\.1))
        // `ProfileTests` reaches these.
        let ofProfiles: [DirectoryError] = [
            .invalidProfile, .unknownParticipant, .identifierTaken, .tooManyIdentifiers,
        ]
        // The `MerchantTests` of ledger and engine reach these.
        let ofAcquirers: [DirectoryError] = [.notOwnMerchant, .merchantSuspended, .acquirerSuspended, .tooManyChanges]
        // Applying never finds a conflict: see `ConditionTests`.
        let rest = Set(DirectoryError.allCases).subtracting(reached).subtracting(ofProfiles + ofAcquirers + [.conflict])
        #expect(rest == [.tooManyParticipants, .tooManyPermissions, .tooManyMerchants, .tooManyBlocks])
    }

    @Test("a command sees its own earlier changes; each change has a version")
    func commands() {
        let driver = DirectoryDriver()
        let replies = driver.apply([
            [.participant(bank(1)), permission(1, .one(ParticipantID(2)))],
            [.participant(bank(1)), .participant(bank(2)), permission(1, .one(ParticipantID(2)))],
            [.participant(bank(2, netDebitCap: 7))],
        ])
        #expect(replies.map(\.version.rawValue) == [0, 3, 4])
        #expect(replies[0].failures == [.init(change: 1, error: .unknownDebtor)])
        #expect(driver.ledger.participant(ParticipantID(2))?.version == DirectoryVersion(4))
        #expect(driver.ledger.participant(ParticipantID(2))?.record.netDebitCap == 7)
        let changes = driver.ledger.update(after: .zero, maxBytes: 1_000)
        #expect(changes?.permissions.map(\.version) == [DirectoryVersion(3)])
        #expect(driver.ledger.commandCount == 3)
        let page = driver.ledger.list(DirectoryListRequest(.participants, maximumItems: 1))
        #expect(page.items == [.participant(bank(1))] && page.next == 1)
        let last = driver.ledger.list(DirectoryListRequest(.participants, cursor: 1))
        #expect(last.items == [.participant(bank(2, netDebitCap: 7))] && last.next == 0)
    }

    @Test("bounds on participants and permissions")
    func bounds() {
        let driver = DirectoryDriver()
        var next: UInt32 = 1
        while next <= UInt32(Limits.maximumParticipants) {
            let end = min(next + 2_000, UInt32(Limits.maximumParticipants) + 1)
            let reply = driver.apply((next..<end).map { .participant(bank($0)) })
            #expect(reply.failures.isEmpty)
            next = end
        }
        #expect(driver.ledger.participantList.count == Limits.maximumParticipants)
        #expect(driver.apply([.participant(bank(next))]).failures.map(\.error) == [.tooManyParticipants])
        // A change of one that is there is no addition.
        #expect(driver.apply([.participant(bank(5, netDebitCap: 3)), .participant(bank(6))]).failures.isEmpty)
        var made = 0
        for instructing in UInt32(1)...200 {
            let changes = (0..<1_000).map { permission(instructing, .one(ParticipantID(1_000 + $0))) }
            made += driver.apply(changes).failures.isEmpty ? 1_000 : 0
        }
        #expect(made == Limits.maximumPermissions && driver.ledger.permissionList.count == made)
        #expect(driver.apply([permission(300, .every(.bank))]).failures.map(\.error) == [.tooManyPermissions])
    }

    @Test("a cluster with many shards on a node has room for fewer participants, also after a restart")
    func roomOfTheNodes() throws {
        let driver = DirectoryDriver(maximumParticipants: 2)
        #expect(driver.apply((1...3).map { .participant(bank($0)) }).failures.map(\.error) == [.tooManyParticipants])
        #expect(driver.apply((1...2).map { .participant(bank($0)) }).failures.isEmpty)
        driver.ledger = try DirectoryLedger(
            restoring: driver.ledger.encodeState(), cluster: testCluster, maximumParticipants: 2)
        #expect(driver.apply([.participant(bank(3))]).failures.map(\.error) == [.tooManyParticipants])
        #expect(driver.apply([.participant(bank(2, netDebitCap: 7))]).failures.isEmpty)
    }

    @Test("checkpoint and restore", arguments: [UInt64(1), 2])
    func checkpoint(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let driver = DirectoryDriver()
        driver.apply([(1...50).map { .participant(bank($0)) }])
        for _ in 0..<100 {
            let change: DirectoryChange =
                random.chance(50)
                ? .participant(bank(UInt32(1 + random.below(60)), netDebitCap: random.below(1_000)))
                : permission(UInt32(1 + random.below(70)), .one(ParticipantID(UInt32(1 + random.below(70)))))
            driver.apply([[change]])
        }
        let content = driver.ledger.encodeCheckpoint()
        func restore(_ state: Slab, cluster: ClusterID = testCluster) throws(CheckpointError) -> DirectoryLedger {
            try DirectoryLedger(restoring: state, cluster: cluster, maximumParticipants: Limits.maximumParticipants)
        }
        let restored = try restore(content.state)
        #expect(restored.stateHash == driver.ledger.stateHash)
        #expect(restored.participantList == driver.ledger.participantList)
        #expect(restored.permissionList == driver.ledger.permissionList)
        #expect(restored.sequence == driver.ledger.sequence)
        driver.apply([[.participant(bank(99))]])
        driver.ledger = restored
        driver.index = restored.appliedIndex
        driver.sequence = restored.sequence
        #expect(driver.apply([.participant(bank(99))]).failures.isEmpty)
        #expect(throws: CheckpointError.foreign) {
            try restore(content.state, cluster: ClusterID(high: 1, low: 1))
        }
        let bytes = Array(content.state.bytes)
        for _ in 0..<2_000 {
            var damaged = bytes
            damaged[Int(random.below(UInt64(bytes.count)))] = UInt8(truncatingIfNeeded: random.next())
            _ = try? restore(Slab(damaged))
        }
        #expect(throws: CheckpointError.self) { try restore(Slab(Array(bytes.dropLast()))) }
    }

    /// A shard that says how far it knows the directory knows exactly what the directory had at that version.
    private func expectComplete(_ shard: ShardDriver, like directory: DirectoryDriver) {
        #expect(shard.ledger.directoryVersion == directory.ledger.version)
        #expect(shard.ledger.participants == directory.ledger.participantList)
        #expect(shard.ledger.permissionList == directory.ledger.permissionList)
        #expect(shard.ledger.calendar == directory.ledger.calendar)
    }

    @Test(
        "pages reach a shard while the directory goes on changing, from nodes that are behind, lost, late and repeated",
        arguments: [UInt64(1), 2, 3])
    func paging(seed: UInt64) throws {
        var random = SeededRandom(seed: seed)
        let (driver, late) = (DirectoryDriver(), DirectoryDriver())
        let shard = ShardDriver()
        // An empty directory still has a calendar to send.
        let first = try #require(driver.ledger.update(after: .zero, maxBytes: 1_000))
        #expect(first.through == first.newest && first.participants.isEmpty)
        var commands: [[DirectoryChange]] = [(1...200).map { .participant(bank($0)) }]
        driver.apply(commands)
        late.apply(commands)
        commands = []
        var pages: [DirectoryUpdate] = []
        var (complete, incomplete) = (0, 0)
        for _ in 0..<600 {
            if random.chance(60) {
                let id = UInt32(1 + random.below(220))
                var command: [DirectoryChange] = [.participant(bank(id, netDebitCap: random.below(1_000_000)))]
                if random.chance(30) {
                    command.append(permission(UInt32(1 + random.below(200)), .every(random.pick([.bank, .acquirer]))))
                }
                if random.chance(10) { command.append(.calendar(CalendarOverrides(openedThrough: BusinessDay(1)))) }
                if random.chance(10) { command.append(.calendar(CalendarOverrides())) }
                driver.apply([command])
                commands.append(command)
            }
            if random.chance(10), !commands.isEmpty {
                late.apply(commands)
                commands = []
            }
            let source = random.chance(50) ? driver : late
            guard let page = source.ledger.update(after: shard.ledger.directoryCursor, maxBytes: 380) else { continue }
            var writer = WireWriter()
            page.encode(into: &writer)
            #expect(writer.count <= 380)
            let decoded = try writer.bytes.withUnsafeBytes { bytes throws in try DirectoryUpdate.decode(bytes) }
            #expect(decoded == page)
            pages.append(page)
            // Sometimes another page comes in its place: one that was lost before, or one that was applied long ago.
            shard.entry { _ = $0.add(random.chance(70) ? page : random.pick(pages)) }
            let (version, cursor) = (shard.ledger.directoryVersion, shard.ledger.directoryCursor)
            if version < cursor { incomplete += 1 }
            for directory in [driver, late] where version == cursor && version == directory.ledger.version {
                expectComplete(shard, like: directory)
                complete += 1
            }
        }
        #expect(complete > 50 && incomplete > 10)
        #expect(shard.ledger.ignored.updates > 0)
        while let page = driver.ledger.update(after: shard.ledger.directoryCursor, maxBytes: 700) {
            shard.entry { _ = $0.add(page) }
        }
        expectComplete(shard, like: driver)
    }

    @Test("a node that is behind has no end of the directory, and no newer calendar")
    func nodeBehind() throws {
        let (driver, late) = (DirectoryDriver(), DirectoryDriver())
        for directory in [driver, late] { directory.apply([(1...60).map { .participant(bank($0)) }]) }
        let shard = ShardDriver()
        // Participant 50 has changed since. So the page that passes its old version does not have it.
        driver.apply([
            [.participant(bank(50, netDebitCap: 7)), .calendar(CalendarOverrides(openedThrough: BusinessDay(1)))]
        ])
        let first = try #require(driver.ledger.update(after: .zero, maxBytes: 1_450))
        #expect(first.through == DirectoryVersion(52))
        shard.entry { _ = $0.add(first) }
        let second = try #require(late.ledger.update(after: first.through, maxBytes: 1_400))
        #expect(second.through == second.newest)
        shard.entry { _ = $0.add(second) }
        #expect(shard.ledger.position(of: ParticipantID(50)).status == nil)
        #expect(shard.ledger.directoryCursor == DirectoryVersion(60) && shard.ledger.directoryVersion == .zero)
        #expect(shard.ledger.calendar == driver.ledger.calendar)
        let third = try #require(driver.ledger.update(after: second.through, maxBytes: 1_400))
        shard.entry { _ = $0.add(third) }
        expectComplete(shard, like: driver)
    }
}
