import SuanpanClearingModel
import SuanpanLedger
import SuanpanTestKit
import SuanpanWire
import Testing

let testCluster = ClusterID(high: 0x0123_4567_89AB_CDEF, low: 0xFEDC_BA98_7654_3210)

/// A shard that a test drives entry by entry, as a leader and its log would.
final class ShardDriver {
    var ledger: ShardLedger
    var sequence: EntrySequence
    var index = LogIndex.zero
    var term = Term(1)
    var decisions: [Decision] = []
    /// Every payload applied, for replicas that replay.
    var log: [Slab] = []
    let runs = ModelSortedRuns()

    init(_ ledger: ShardLedger) {
        self.ledger = ledger
        sequence = ledger.sequence
    }

    /// A new shard that has had the directory's first page. The page brings the secret, and no participants.
    convenience init(
        shard: UInt16 = 1, shardCount: Int = 1, slots: SlotMap? = nil, options: LedgerOptions = LedgerOptions()
    ) {
        self.init(
            ShardLedger(
                shard: ShardID(shard), cluster: testCluster, slots: slots ?? SlotMap(shardCount: shardCount),
                shardCount: shardCount, calendar: ClearingCalendar(), options: options))
        load([])
    }

    /// Seals what `fill` put into an entry and applies it.
    @discardableResult
    func entry(at wall: WallTime = .zero, flush: Bool = false, _ fill: (inout EntryBuilder) -> Void = { _ in })
        -> [Decision]
    {
        var builder = EntryBuilder()
        fill(&builder)
        let slab = sequence.seal(&builder, wall: wall, flush: flush)
        index = index.next
        log.append(slab)
        ledger.apply(slab, index: index, term: term, decisions: &decisions)
        return decisions
    }

    /// One record in an entry of its own.
    @discardableResult
    func decide(_ instruction: Instruction, at wall: WallTime = .zero) -> Decision {
        decide([instruction], at: wall)[0]
    }

    /// One entry with these records and their facts.
    @discardableResult
    func decide(_ records: [Instruction], at wall: WallTime = .zero) -> [Decision] {
        let request = lookUp(records, horizon: sequence.horizon)
        return entry(at: wall) { request.append(to: &$0) }
    }

    /// The first entry of an epoch.
    func begin(_ epoch: UInt16, flush: Bool = false) {
        term = Term.start(of: Epoch(epoch)).next
        entry(flush: flush)
    }

    /// The shard goes on from a checkpoint.
    func restart() throws { ledger = try ledger.restored(from: ledger.encodeCheckpoint()) }

    /// - Parameter missing: how many changes the directory has that are not on this page.
    func load(_ participants: [Participant], _ permissions: [Permission] = [], missing: UInt64 = 0) {
        entry { builder in
            let first = ledger.directoryCursor.rawValue
            var version = first
            let next = { () -> DirectoryVersion in
                version += 1
                return DirectoryVersion(version)
            }
            let people = participants.map { Versioned(version: next(), record: $0) }
            let papers = permissions.map { Versioned(version: next(), record: $0) }
            let update = DirectoryUpdate(
                after: DirectoryVersion(first), through: DirectoryVersion(version),
                newest: DirectoryVersion(version + missing), calendar: ClearingCalendar(), secret: testSecret,
                participants: people, permissions: papers)
            let added = builder.add(update)
            precondition(added)
        }
    }

    /// One page that replaces these rows of the table of blocks.
    func load(blocks: [BlockRow]) {
        let first = ledger.directoryCursor
        let rows = zip(1..., blocks).map { Versioned(version: DirectoryVersion(first.rawValue + $0), record: $1) }
        let last = rows.last?.version ?? first
        let update = DirectoryUpdate(
            after: first, through: last, newest: last, calendar: ClearingCalendar(), secret: testSecret,
            participants: [], permissions: [], blocks: rows)
        entry { builder in
            let added = builder.add(update)
            precondition(added)
        }
    }

    /// The next entries name these windows, as if the leader had learned of them.
    func setWindows(open: UInt32, settled: UInt32 = 0) {
        sequence.windows.raise(to: WindowState(open: WindowID(open), settled: WindowID(settled)))
    }

    func open(_ day: BusinessDay) {
        entry { builder in
            let added = builder.add(Marker.openDay(day))
            precondition(added)
        }
    }
}

extension ShardLedger {
    /// What memory knows of an id.
    func lookup(_ id: TransactionID) -> IndexHit? { lookup(id) { _, _, _ in nil } }

    /// Another replica of this shard, which starts from a checkpoint.
    /// - Parameter pieceBytes: how many bytes of the memtables arrive at a time.
    func restored(from content: CheckpointContent, pieceBytes: Int = 1 << 20) throws -> ShardLedger {
        var restore = try ShardRestore(
            state: content.state, shard: shard, cluster: cluster, slots: slots, shardCount: shardCount,
            options: options)
        let index = content.indexBytes
        for start in stride(from: 0, to: index.count, by: pieceBytes) {
            try index[start...].prefix(pieceBytes).withUnsafeBytes { try restore.add($0) }
        }
        return try restore.finish()
    }
}

extension CheckpointContent {
    var indexBytes: [UInt8] { index.reduce(into: []) { $0 += $1.bytes } }
}

extension LedgerOptions {
    /// Memtables that a few records fill.
    func with(runRecords: Int, ceilings: Int = 16) -> LedgerOptions {
        var options = self
        (options.runRecords, options.ceilings) = (runRecords, ceilings)
        return options
    }
}

/// So many milliseconds after noon of the test day.
func later(_ milliseconds: UInt64) -> WallTime { WallTime(noon.rawValue + milliseconds * 1_000) }

extension ShardDriver {
    /// What a participant may still pay, and what is reserved of its money.
    func money(_ id: UInt32) -> [Int128] {
        let position = ledger.position(of: ParticipantID(id))
        return [position.available, position.reserved]
    }

    /// Sends a record under an id that has this outcome. The record changes nothing, and the decision names the record
    /// that decided the id last.
    func expectKnown(
        _ record: Instruction, _ outcome: Outcome, at wall: WallTime = .zero,
        sourceLocation: SourceLocation = #_sourceLocation
    ) {
        let before = lookup(record.id)
        let decision = decide(record, at: wall)
        #expect(
            decision.status == .needsDuplicateCheck && decision.outcome == outcome, "\(record)",
            sourceLocation: sourceLocation)
        #expect(decision.index == before?.ordinal.rawValue, sourceLocation: sourceLocation)
        #expect(lookup(record.id) == before, sourceLocation: sourceLocation)
    }
}

extension [ShardDriver] {
    /// Each shard gets the next credit batches and confirmations of all others, and closes its own batches.
    func deliverCredits() {
        for driver in self {
            driver.entry(flush: true) { builder in
                for other in self where other !== driver {
                    let shard = driver.ledger.shard
                    if let confirmation = other.ledger.confirmation(for: shard) { _ = builder.add(confirmation) }
                    var cursor: CreditCursor?
                    for batch in other.ledger.unconfirmedBatches(to: shard)
                    where driver.ledger.admission(of: batch, after: cursor) == .apply {
                        cursor = batch.cursor
                        _ = builder.add(batch)
                    }
                }
            }
        }
    }
}

func block(_ participant: UInt32, _ account: UInt64, _ scope: AccountBlock.Scope = .both) -> AccountBlock {
    AccountBlock(participant: ParticipantID(participant), account: account, scope: scope)
}

extension Instruction {
    func between(_ payer: UInt64, _ payee: UInt64) -> Instruction {
        var record = self
        (record.debtorAccount, record.creditorAccount) = (payer, payee)
        return record
    }
}

/// A deposit or a withdrawal.
func cash(_ kind: InstructionKind, _ amount: UInt64, of participant: UInt32, by agent: UInt32, sequence: UInt64)
    -> Instruction
{
    var record = payment(participant, 1, amount, sequence: sequence, instructing: agent, kind: kind)
    record.creditor = .none
    return record
}

/// What is wrong with an entry's payload; `nil` if it is valid.
func entryError(in payload: UnsafeRawBufferPointer, _ group: EntryGroup) -> EntryError? {
    do throws(EntryError) { _ = try EntryView.read(payload, group: group) } catch { return error }
    return nil
}

extension SeededRandom {
    mutating func pick<T>(_ items: [T]) -> T { items[Int(below(UInt64(items.count)))] }
    mutating func chance(_ percent: UInt64) -> Bool { below(100) < percent }
}
