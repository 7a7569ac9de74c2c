import Glibc
import SuanpanAudit
import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanTestKit
import SuanpanWire
import Testing

/// Some nodes' data directories as a cluster would leave them: real ledgers decide, real logs write.
///
/// No Raft runs: every entry goes to the nodes that the test names, and is applied at once.
final class AuditedCluster {
    private let directory = TemporaryDirectory()
    private var savedFiles: Set<String> = []
    var topology: ClusterTopology
    var membership: Membership
    var nodes: [LogHarness]
    /// The nodes that have replicas.
    var awake: [Int]
    private(set) var directoryLedger: DirectoryLedger
    private(set) var ledgers: [ShardLedger] = []
    private var sequences: [EntrySequence] = []
    private var directorySequence: EntrySequence
    private(set) var indexes: [LogIndex]
    var term = Term(1)
    /// For the headers of the next entries.
    var version = ClusterVersion.first
    var journal: [String] = []
    var random: SeededRandom
    var nextSequence: UInt64 = 1
    let population: Population
    /// Who pays and is paid; a test may add to it.
    var people: [Participant]
    /// Shards whose leaders hear nothing new of the settlement windows.
    var deaf: Set<Int> = []
    /// Entries of a shard that do not reach a node yet: a follower that lags.
    var isHeldBack: (_ node: Int, _ shard: Int) -> Bool = { _, _ in false }
    private var backlog: [[[RaftEntry]]]
    var day: BusinessDay
    private(set) var wall: WallTime
    private var decisions: [Decision] = []
    var accepted = 0
    /// For the headers of the clearing shards' next entries, in microseconds.
    var timeShift: Int64 = 0
    /// Memtables are small, so that the horizon rises in every test. Tests/Fixtures depends on both numbers.
    static let runRecords = 32
    static let ceilings = 64
    /// Lets a test play a leader that writes wrong facts.
    var editFacts: (inout [Fact]) -> Void = { _ in }
    /// The memtables that have left the ledgers, by shard.
    var released: [Int: [Memtable]] = [:]
    /// The run files of each node, by name.
    var runs: [Int: [String: [UInt8]]] = [:]

    /// - Parameters:
    ///   - rounds: that the cluster has worked already; `nil`: it has no participants yet.
    ///   - voters: only so many nodes have replicas at first.
    init(
        nodes nodeCount: Int = 3, shards: Int = 3, seed: UInt64 = 1, segmentBytes: Int = 256 << 10,
        participants: Int = 60, rounds: Int? = nil, voters: Int? = nil
    ) {
        let voters = voters ?? nodeCount
        var topology = ClusterTopology.sample(nodes: voters, shards: shards, replicas: voters, seed: seed)
        topology.nodes += (voters..<nodeCount).map { .sample($0 + 1) }
        let cluster = topology.cluster
        self.topology = topology
        let membership = Membership(voters: (1...voters).map { ReplicaID(UInt32($0)) })
        self.membership = membership
        awake = Array(0..<voters)
        nodes = (1...nodeCount).map { ReplicaID(UInt32($0)) }.map {
            LogHarness(segmentBytes: segmentBytes, cluster: cluster, me: $0, shards: topology.placements.map(\.shard))
        }
        population = Population.generate(count: participants)
        people = population.participants
        backlog = Array(repeating: Array(repeating: [], count: shards + 1), count: nodeCount)
        random = SeededRandom(seed: seed)
        day = testDay
        wall = noon
        directoryLedger = DirectoryLedger(cluster: cluster, maximumParticipants: topology.maximumParticipants)
        directorySequence = directoryLedger.sequence
        indexes = Array(repeating: .zero, count: shards + 1)
        for shard in 1...shards {
            let ledger = Self.newLedger(ShardID(UInt16(shard)), topology)
            ledgers.append(ledger)
            sequences.append(ledger.sequence)
        }
        for (at, node) in nodes.enumerated() { node.begin(at < voters ? membership : .empty) }
        for shard in 0...shards { noop(ShardID(UInt16(shard))) }
        guard let rounds else { return }
        prepare()
        for _ in 0..<rounds { round() }
    }

    static func newLedger(_ shard: ShardID, _ topology: ClusterTopology) -> ShardLedger {
        var options = LedgerOptions()
        (options.runRecords, options.ceilings) = (runRecords, ceilings)
        return ShardLedger(
            shard: shard, cluster: topology.cluster, slots: topology.slots, shardCount: topology.shardCount,
            calendar: topology.calendar, options: options)
    }

    var shardCount: Int { ledgers.count }
    func ledger(_ shard: Int) -> ShardLedger { ledgers[shard - 1] }

    // MARK: - Entries

    /// Appends an entry to the logs of some nodes, all of them by default.
    func append(_ kind: EntryKind, _ payload: Slab, shard: Int, to chosen: [Int]? = nil) {
        indexes[shard] = indexes[shard].next
        let entry = RaftEntry(index: indexes[shard], term: term, kind: kind, payload: payload)
        for at in chosen ?? awake {
            backlog[at][shard].append(entry)
            catchUp(at, shard)
        }
    }

    /// Gives a node what it lacks of a shard, if it may have it.
    private func catchUp(_ node: Int, _ shard: Int) {
        guard !isHeldBack(node, shard) else { return }
        nodes[node].log.append(backlog[node][shard], shard: ShardID(UInt16(shard)))
        backlog[node][shard] = []
    }

    /// An entry that one node wrote while it led alone: nobody else has it, and nobody received.
    @discardableResult
    func stray(on node: Int, _ shard: ShardID) -> RaftEntry {
        let entry = RaftEntry(
            index: indexes[Int(shard.rawValue)].next, term: term, kind: .data,
            payload: Slab([UInt8](repeating: 1, count: 300)))
        nodes[node].log.append([entry], shard: shard)
        settle()
        return entry
    }

    /// The first node writes a stray entry, voids it and takes others in its place. Returns the entry's index, and
    /// where the groups after it stand in the segment.
    func replaceStray(_ shard: ShardID) -> (stray: LogIndex, groups: Range<Int>) {
        let stray = stray(on: 0, shard).index
        let begin = nodes[0].log.lastAddress.offset
        term = Term(2)
        nodes[0].log.appendTruncate(shard: shard, from: stray, term: term)
        noop(shard)
        let records = records(Int(shard.rawValue), 5)
        commit(Int(shard.rawValue)) { for record in records { $0.append(record) } }
        settle()
        return (stray, begin..<nodes[0].log.lastAddress.offset)
    }

    /// A shard or the directory loses all entries after `index`. The others keep what these entries did to them.
    func goBack(_ shard: Int, to index: LogIndex) throws {
        settle()
        let id = ShardID(UInt16(shard))
        let kept = try #require(nodes[0].readAll(id, from: LogIndex(1), through: index))
        term = term.next
        for node in nodes { node.log.appendTruncate(shard: id, from: index.next, term: term) }
        indexes[shard] = index
        defer { noop(id) }
        guard shard > 0 else {
            var replies: [DirectoryReply] = []
            directoryLedger = DirectoryLedger(
                cluster: topology.cluster, maximumParticipants: topology.maximumParticipants)
            for entry in kept where entry.kind == .data {
                directoryLedger.apply(entry.payload.bytes, index: entry.index, term: entry.term, replies: &replies)
            }
            withExtendedLifetime(kept) {}
            return directorySequence = directoryLedger.sequence
        }
        (ledgers[shard - 1], released[shard]) = (Self.newLedger(id, topology), nil)
        for entry in kept where entry.kind == .data {
            ledgers[shard - 1].apply(entry.payload, index: entry.index, term: entry.term, decisions: &decisions)
        }
        sequences[shard - 1] = ledgers[shard - 1].sequence
    }

    /// Lets this many microseconds pass.
    func wait(_ time: UInt64) { wall = WallTime(wall.rawValue + time) }

    func noop(_ shard: ShardID) { append(.noop, .empty, shard: Int(shard.rawValue)) }

    /// Seals an entry, logs it and applies it.
    @discardableResult
    func commit(
        _ shard: Int, flush: Bool = false, to chosen: [Int]? = nil, _ fill: (inout EntryBuilder) -> Void
    ) -> [Decision] {
        wall = WallTime(wall.rawValue + 1_000)
        var builder = EntryBuilder()
        fill(&builder)
        if !deaf.contains(shard) { sequences[shard - 1].windows.raise(to: directoryLedger.windows) }
        sequences[shard - 1].horizon = ledger(shard).memtables.last!.from
        sequences[shard - 1].version = version
        let sealed = sequences[shard - 1].seal(&builder, wall: wall, flush: flush, timeShift: timeShift)
        let slab = addingFacts(to: sealed, of: shard)
        append(.data, slab, shard: shard, to: chosen)
        ledgers[shard - 1].apply(slab, index: indexes[shard], term: term, decisions: &decisions)
        return decisions
    }

    /// Logs a record in the shard that decides it, in an entry of its own.
    func decide(_ record: Instruction) -> Decision {
        commit(Int(topology.slots.route(record.id).rawValue)) { $0.append(record) }[0]
    }

    /// A payload as some other history would have made it: logged, and applied nowhere.
    func forge(
        _ shard: Int, windows: WindowState = .first, _ add: (inout EntryBuilder) -> Bool
    ) {
        wall = WallTime(wall.rawValue + 1_000)
        sequences[shard - 1].windows.raise(to: windows)
        var builder = EntryBuilder()
        let added = add(&builder)
        precondition(added)
        append(.data, sequences[shard - 1].seal(&builder, wall: wall, flush: false), shard: shard)
    }

    func commitDirectory(_ changes: [DirectoryChange]) {
        commitDirectory { $0.add(DirectoryChangeRequest(changes: changes)) }
    }

    func commitDirectory(_ add: (inout EntryBuilder) -> Bool) {
        wall = WallTime(wall.rawValue + 1_000)
        var builder = EntryBuilder()
        let added = add(&builder)
        precondition(added)
        directorySequence.version = version
        let slab = directorySequence.seal(&builder, wall: wall, flush: false)
        append(.data, slab, shard: 0)
        var replies: [DirectoryReply] = []
        withExtendedLifetime(slab) {
            directoryLedger.apply(slab.bytes, index: indexes[0], term: term, replies: &replies)
        }
    }

    /// The generated population, in every shard; the day is open.
    func prepare() {
        commitDirectory { $0.add(testSecret) }
        commitDirectory(
            population.participants.map { .participant($0) } + population.permissions.map { .permission($0) })
        for shard in 1...shardCount {
            sendDirectory(shard)
            commit(shard) { builder in
                let added = builder.add(Marker.openDay(day))
                precondition(added)
            }
        }
    }

    func sendDirectory(_ shard: Int, maxBytes: Int = 2_000) {
        while let page = directoryLedger.update(after: ledger(shard).directoryCursor, maxBytes: maxBytes) {
            commit(shard) { builder in
                let added = builder.add(page)
                precondition(added)
            }
        }
    }

    // MARK: - Work

    func payment(from debtor: ParticipantID, to creditor: ParticipantID, _ amount: UInt64) -> Instruction {
        nextSequence += 1
        let institution = population.instructing[Int(random.below(4))].participant
        let isBank = (UInt32(Population.instructingCount) + 1..<1_000).contains(debtor.rawValue)
        return Instruction(
            id: TransactionID(
                debtor: debtor, instructing: isBank ? institution : debtor, day: day, sequence: nextSequence),
            kind: isBank ? .agreementDebit : .payout, amount: amount, currency: Population.currency, creditor: creditor)
    }

    /// Records that some participants of this shard pay: mostly good ones, some of every sort that is refused.
    func records(_ shard: Int, _ count: Int) -> [Instruction] {
        let debtors = people.map(\.id).filter {
            Int(topology.slots.route($0, sequence: 0).rawValue) == shard
        }
        var records: [Instruction] = []
        for _ in 0..<count {
            let creditor = people[Int(random.below(UInt64(people.count)))].id
            var one = payment(
                from: debtors[Int(random.below(UInt64(debtors.count)))], to: creditor, 1 + random.below(50_000))
            switch random.below(40) {
            case 0: one.amount = 0
            case 1: one.amount = Limits.maximumAmount + 1
            case 2: one.currency = 840
            case 3: one.acceptBy = 1
            case 4: one.id.dayAndSequence = one.id.dayAndSequence & ~0xFFFF | UInt64(day.rawValue + 7)
            case 5: one.creditor = ParticipantID(900_000)
            case 6: one = Instruction.queryOrVoid(one.id)
            case 7: one.authorisedBy = .debtor
            case 8 where !records.isEmpty: one = records[records.count - 1]
            case 9: one.id.instructing = ParticipantID(UInt32(Population.instructingCount) + 1)
            default: break
            }
            records.append(one)
        }
        return records
    }

    /// Every shard takes some records, what the others sent it, and their confirmations; journals what it decided.
    func round(records count: Int = 20, withCash: Bool = false, to chosen: [Int]? = nil) {
        for shard in 1...shardCount {
            let records = records(shard, count) + (withCash ? cash(shard) : [])
            let decisions = commit(shard, flush: true, to: chosen) { builder in
                self.addCredits(shard, &builder)
                for record in records { builder.append(record) }
            }
            for (record, decision) in zip(records, decisions) { journal(record, decision) }
        }
        settle()
    }

    /// Adds what this shard owes the streams: batches that others closed, confirmations of what they applied.
    func addCredits(_ shard: Int, _ builder: inout EntryBuilder) {
        for other in 1...shardCount where other != shard {
            let (me, them) = (ShardID(UInt16(shard)), ShardID(UInt16(other)))
            var cursor = ledger(shard).incomingCursor(from: them)
            for batch in ledger(other).unconfirmedBatches(to: me)
            where ledger(shard).admission(of: batch, after: cursor) == .apply {
                let added = builder.add(batch)
                precondition(added)
                cursor = batch.cursor
            }
            if let confirmation = ledger(other).confirmation(for: me),
                confirmation.cursor.number > ledger(shard).confirmed(by: them).number
            {
                let added = builder.add(confirmation)
                precondition(added)
            }
        }
    }

    func journal(_ record: Instruction, _ decision: Decision, outcome: String? = nil) {
        // Comparisons are the node's business; the journal gets what was decided here.
        guard decision.status == .decided, let found = decision.outcome else { return }
        if found == .accepted, record.kind?.isPayment ?? false { accepted += 1 }
        journal.append(
            """
            {"id":"\(record.id)","outcome":"\(outcome ?? found.name)","shard":\(decision.shard.rawValue),\
            "index":\(decision.index),"slot":\(decision.slot),"window":\(decision.window),\
            "ledgerTime":\(decision.ledgerTime.rawValue)}
            """)
    }

    func settle() {
        for node in nodes.indices {
            for shard in indexes.indices { catchUp(node, shard) }
            nodes[node].settle()
        }
    }

    /// Hard states with a commit hint, as replicas write them lazily.
    func hint(_ nodesToo: [Int]? = nil) {
        for at in nodesToo ?? awake {
            for shard in indexes.indices {
                nodes[at].log.appendHardState(
                    HardState(term: term, vote: nil, commit: indexes[shard]), shard: ShardID(UInt16(shard)))
            }
            nodes[at].settle()
        }
    }

    // MARK: - Audit

    func path(of node: Int) -> String { "\(directory.path)/node-\(node + 1)" }

    /// Writes the disks to files, where an audit reads them. Files keep their identity, as those of a node do.
    func save() {
        var files: Set<String> = []
        for (at, node) in nodes.enumerated() {
            mkdir(path(of: at), 0o700)
            let logs = node.disk.names.map { ("\($0)", node.disk.bytes($0)) }
            for (name, bytes) in logs + runs[at, default: [:]].map({ ($0.key, $0.value) }) {
                let path = "\(path(of: at))/\(name)"
                let file = open(path, O_WRONLY | O_CREAT, 0o600)
                precondition(pwrite(file, bytes, bytes.count, 0) == bytes.count && ftruncate(file, bytes.count) == 0)
                close(file)
                files.insert(path)
            }
        }
        for path in savedFiles.subtracting(files) { unlink(path) }
        savedFiles = files
    }

    /// - Parameter notifications: what subscribers have heard, as lines of a journal.
    func audit(
        journal withJournal: Bool = true, notifications: [String]? = nil, without missing: [Int] = [],
        scope: AuditScope = AuditScope(), progress: @escaping @Sendable (String, Double) -> Void = { _, _ in },
        isCancelled: @escaping () -> Bool = { false }
    ) -> AuditReport {
        settle()
        save()
        func write(_ lines: [String], _ name: String) -> String {
            let path = "\(directory.path)/\(name)"
            let file = fopen(path, "w")!
            for line in lines { fputs(line + "\n", file) }
            fclose(file)
            return path
        }
        var directories: [NodeID: String] = [:]
        for at in nodes.indices where !missing.contains(at) { directories[nodes[at].log.me.node] = path(of: at) }
        return Auditor.run(
            topology: topology, directories: directories, journal: withJournal ? write(journal, "journal") : nil,
            notifications: notifications.map { write($0, "heard") }, scope: scope, isCancelled: isCancelled,
            progress: progress)
    }

    /// Audits, and expects this verdict.
    @discardableResult
    func expect(
        _ verdict: AuditVerdict, without missing: [Int] = [], sourceLocation: SourceLocation = #_sourceLocation
    ) -> AuditReport {
        let report = audit(without: missing)
        #expect(report.verdict == verdict, "\(report.text)", sourceLocation: sourceLocation)
        return report
    }
}

extension LogHarness {
    func expire(_ retained: [(shard: ShardID, from: LogIndex?)]) {
        events = []
        log.expire(retained: retained, ops: &ops, events: &events)
        settle()
        precondition(events.contains { if case .expired = $0 { true } else { false } }, "nothing expired")
    }
}
