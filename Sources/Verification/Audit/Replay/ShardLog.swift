import SuanpanClearingModel

typealias CommittedEntry = (term: Term, isData: Bool, payload: UnsafeRawBufferPointer)

/// The committed entries of one shard: those of the nodes, or those of a backup.
protocol CommittedLog: EntrySource {
    var shard: Int { get }
    /// The replay starts after this entry at the earliest, and ends with `through`.
    var base: UInt64 { get }
    var through: UInt64 { get }
    /// That of the newest entry.
    var epoch: Epoch { get }
    var hasQuorum: Bool { get }
    var replicas: Int { get }
    /// The files that may be runs of this history.
    var runs: [(name: String, node: NodeReader)] { get }
    /// Whether a checkpoint belongs to this history.
    func counts(_ checkpoint: CheckpointFile) -> Bool
    /// The payload is valid until the next call.
    func entry(_ index: UInt64, in buffer: ScratchBuffer) -> CommittedEntry?
    /// Where an entry is, and why it cannot be read, for messages.
    func place(of index: UInt64) -> String?
    func copies(of index: UInt64) -> String
    /// A node that has this id at this position of its log. The log may also belong to another history.
    func node(with id: IDWords, index: UInt64, slot: Int) -> NodeID?
}

extension CommittedLog {
    var name: String { shard == 0 ? "directory" : "shard \(shard)" }
}

/// The logs of one shard from all nodes. Finds out which entries are committed, whether the replicas agree, and from
/// where to read each entry.
final class ShardLog: CommittedLog {
    let shard: Int
    private let readers: [NodeReader]
    private let findings: Findings
    private let files: FileCache
    /// The nodes with a replica of this shard whose log belongs to the authoritative history (see `Histories`).
    private(set) var holders: [NodeReader] = []
    /// For each holder, the last entry that belongs to that history. Later entries come from a partitioned leader;
    /// nobody else has them.
    private var reach: [UInt64] = []
    /// The nodes whose log of this shard contradicts that history.
    private var outsiders: [NodeReader] = []
    /// Those of them whose entries an epoch has given up.
    private var givenUp: [NodeReader] = []
    /// The nodes that never had a replica of this shard, or whose replica was removed.
    private var sleepers: [NodeID] = []
    private var contradiction: String?
    private var branches: [(nodes: [NodeReader], since: UInt64)] = []
    /// Everything up to here is certainly committed.
    private var firm: UInt64 = 0
    /// Everything up to here is on a quorum or certainly committed. The replay ends here.
    private(set) var through: UInt64 = 0
    /// The replay starts after this entry. Either this entry is past its retention, or no node fetched it after a
    /// snapshot.
    private(set) var base: UInt64 = 0
    private(set) var epoch = Epoch.zero
    private var voters: Voters?
    /// The index from which `voters` are in force.
    private var lastChange: UInt64 = 0
    private var readableVoters = 0
    private var lastHolder = 0

    init(shard: Int, readers: [NodeReader], files: FileCache, findings: Findings) {
        self.shard = shard
        self.readers = readers
        self.files = files
        self.findings = findings
    }

    var replicas: Int { holders.count }
    var runs: [(name: String, node: NodeReader)] { holders.flatMap { node in (node.names() ?? []).map { ($0, node) } } }
    func log(_ reader: NodeReader) -> ReplicaLog { reader.logs[shard] }

    /// Whether the logs of a quorum could be read.
    var hasQuorum: Bool { voters.map { readableVoters >= $0.quorum } ?? false }

    // MARK: - What is committed

    /// Evaluates what the readers have read so far.
    ///
    /// An entry is certainly committed if a commit index or a checkpoint covers it. It is also certain if a quorum has
    /// it and its term is the last one of all readable voters: then no log without it can win an election. Entries of
    /// an older term on a quorum are replayed too. But a later leader may still have replaced them, so they prove
    /// nothing.
    func update(checkpoints: [CheckpointFile]) {
        sleepers = readers.filter { $0.sleeps(in: shard) }.map(\.node)
        let checkpoints = checkpoints.filter { Int($0.shard) == shard }
        let committed = { [self] (reader: NodeReader) -> UInt64 in
            let own = checkpoints.filter { $0.node == reader.node && log(reader).isVouchedFor(by: $0) }
            return max(log(reader).vouched, own.map(\.index).max() ?? 0)
        }
        let replicas = readers.filter { log($0).hasRecords && !sleepers.contains($0.node) }
        givenUp = Histories.givenUp(of: replicas, shard: shard, committed: committed)
        let counted = replicas.filter { replica in !givenUp.contains { $0 === replica } }
        let histories = Histories(of: counted, shard: shard, committed: committed)
        holders = histories.authoritative
        contradiction = histories.contradiction
        outsiders = histories.outsiders + givenUp
        branches = histories.branches
        base = lastMissing()
        guard let newest = ReplicaLog.newest(of: histories.living.map(log)) else { return }
        voters = newest.voters(at: newest.last)
        epoch = Term(newest.lastTerm).epoch
        lastChange = newest.memberships.last?.index ?? 0
        // The log of a former member may end with stray entries that are older than all that the newest log has.
        reach = holders.map {
            max(committed($0), voters?.contains($0.replica) == false ? 0 : agreement(log($0), newest))
        }
        firm = max(firm, holders.map { log($0).hint }.max() ?? 0, checkpoints.filter(counts).map(\.index).max() ?? 0)
        through = max(through, firm)
        guard let voters else { return }
        let reading = holders.filter { holder in voters.voters.contains { $0 == holder.replica } }
        readableVoters = reading.count
        guard hasQuorum else { return }
        let agreed = reading.map { agreement(log($0), newest) }.sorted(by: >)[voters.quorum - 1]
        if newest.term(agreed) == newest.lastTerm { firm = max(firm, agreed) }
        through = max(through, agreed)
    }

    /// Lets the replay of a single disk go on to its last entry, because a replica learns late what was acknowledged.
    func includeLastEntries() {
        reach = holders.map { log($0).last }
        through = max(through, reach.max() ?? 0)
    }

    func counts(_ checkpoint: CheckpointFile) -> Bool {
        !outsiders.contains { $0.node == checkpoint.node } && !sleepers.contains(checkpoint.node)
    }

    /// The last entry that no node needs to have, and that none has: each log ends before it or starts after it. Any
    /// other missing entry is damaged or lost, and the replay stops there.
    private func lastMissing() -> UInt64 {
        let logs = holders.map { log($0) }
        let floor = logs.map(\.floor).min() ?? 0
        var index = logs.map(\.startIndex).max() ?? 0
        while index > floor {
            let isThere = logs.contains { $0.ref(index)?.isReadable ?? false }
            if !isThere, logs.allSatisfy({ $0.last < index || $0.startIndex >= index }) { break }
            index -= 1
        }
        return index
    }

    /// The last entry on which a log agrees with the newest one. Comparing terms is enough: two entries with the same
    /// index and term are equal (Raft §5.3).
    private func agreement(_ a: ReplicaLog, _ newest: ReplicaLog) -> UInt64 {
        var index = min(a.last, newest.last)
        while index > max(a.base, newest.base) {
            if let term = a.term(index), term == newest.term(index) { return index }
            index -= 1
        }
        return index
    }

    /// Checks that every committed entry is the same on all nodes, and that a quorum has it.
    ///
    /// - Parameter hinted: `through` after the first of the two readings. A quorum must still have this entry.
    func compare(hinted: UInt64) {
        if holders.isEmpty {
            findings.unchecked("\(name): no node's log could be read")
        } else if !hasQuorum {
            findings.unchecked(
                "\(name): only \(readableVoters) of \(voters?.voters.count ?? 0) voters' logs could be read, no "
                    + "quorum: which entries after \(firm) are committed is unknown")
        }
        for reader in givenUp {
            findings.note(
                "\(name): the log of node \(reader.node) ends before epoch \(epoch), which may have given its last "
                    + "entries up. It does not count")
        }
        if let contradiction { findings.problem("\(name): \(contradiction)") }
        for (position, branch) in branches.enumerated() where shard > 0 {
            findings.report.branches.append(payments(on: branch.nodes, since: branch.since, isKept: position == 0))
        }
        let floor = min(base, holders.map { log($0).floor }.min() ?? 0)
        for index in floor + 1..<max(floor, firm) + 1 {
            var first: Found?
            for at in holders.indices {
                guard let found = copy(index, at) else { continue }
                if first == nil { first = found }
                guard let first, !first.ref.matches(found.ref) else { continue }
                findings.problem(
                    "\(name), entry \(index): \(first); \(found). It is committed and must not differ: keep both "
                        + "disks")
            }
        }
        // Until a change of the members is committed, only a quorum of the earlier voters must have the entries.
        guard let voters, hasQuorum, readableVoters == voters.voters.count, lastChange <= hinted else { return }
        let ends = voters.voters.map { voter in holders.first { $0.replica == voter }.map { log($0).last } ?? 0 }
        let onQuorum = ends.sorted(by: >)[voters.quorum - 1]
        guard onQuorum < hinted else { return }
        let texts = zip(ends, voters.voters).map { "\($0) (node \($1.node))" }
        findings.problem(
            "\(name): entries \(onQuorum + 1) to \(hinted) are committed, but fewer than \(voters.quorum) of "
                + "\(ends.count) voters hold them: logs end at \(texts.joined(separator: ", ")). Acknowledged entries "
                + "were removed from disks")
    }

    /// The payments in the longest log of one side of a fork. Its last entries count too, because a replica learns late
    /// what was acknowledged.
    private func payments(on nodes: [NodeReader], since: UInt64, isKept: Bool) -> AuditReport.Branch {
        var branch = AuditReport.Branch(
            shard: ShardID(UInt16(shard)), nodes: nodes.map(\.node), since: LogIndex(since), isKept: isKept)
        guard let reader = nodes.max(by: { log($0).last < log($1).last }) else { return branch }
        for index in since..<max(since, log(reader).last + 1) {
            guard let ref = log(reader).ref(index), ref.kind == WrittenRecord.data else { continue }
            withUnsafeTemporaryAllocation(byteCount: ref.length, alignment: 8) { target in
                let payload = UnsafeRawBufferPointer(target)
                guard read(Found(ref: ref, reader: reader), 0, into: target), payload.crc() == ref.checksum,
                    let head = try? EntryHead(payload)
                else { return findings.unchecked("\(name): entry \(index) of node \(reader.node) cannot be read") }
                for slot in 0..<head.records {
                    let record = RecordBytes(payload.baseAddress! + EntryHead.size + slot * EntryHead.recordSize)
                    guard record.act == .payment || record.act == .approval else { continue }
                    branch.count += 1
                    if isKept, branch.count > AuditReport.Branch.mostKept { continue }
                    branch.payments.append(
                        .init(
                            id: "\(record.instruction.id)", entry: LogIndex(index), isApproval: record.act == .approval,
                            creditor: record.creditor, amount: record.amount, currency: record.currency))
                }
            }
        }
        return branch
    }

    // MARK: - Reading entries

    /// An entry in the log of one replica.
    struct Found: CustomStringConvertible {
        var ref: EntryRef
        var reader: NodeReader

        var place: String { "\(reader.path(ofSegment: UInt64(ref.segment))), offset \(ref.offset)" }
        var description: String { "node \(reader.node) has term \(ref.term), checksum \(ref.checksum) at \(place)" }
    }

    /// The entry in the log of one holder; `nil` if it has none that belongs to the authoritative history.
    @inline(__always)
    private func copy(_ index: UInt64, _ holder: Int) -> Found? {
        index <= reach[holder] ? log(holders[holder]).ref(index).map { Found(ref: $0, reader: holders[holder]) } : nil
    }

    /// The entry from any replica that can deliver it, and for which `isGood` is true; `nil` if there is none.
    func find(_ index: UInt64, where isGood: (Found) -> Bool = { _ in true }) -> Found? {
        // The replica of the last entry comes first, because its file is open and its pages are in memory.
        for step in 0..<holders.count {
            let at = (lastHolder + step) % holders.count
            guard let found = copy(index, at), found.ref.isReadable, isGood(found) else { continue }
            lastHolder = at
            return found
        }
        return nil
    }

    /// Reads the payload of an entry into `buffer` and checks it again. If that fails, it tries another replica.
    func entry(_ index: UInt64, in buffer: ScratchBuffer) -> CommittedEntry? {
        var payload = UnsafeRawBufferPointer(start: nil, count: 0)
        let found = find(index) { found in
            let target = buffer.prefix(found.ref.length)
            payload = UnsafeRawBufferPointer(target)
            if let file = files.file(found.reader, found.ref.segment),
                file.read(Int(found.ref.offset), into: target) == target.count, payload.crc() == found.ref.checksum
            {
                return true
            }
            findings.note("\(name), entry \(index) can no longer be read at \(found.place)")
            return false
        }
        return found.map { ($0.ref.term, $0.ref.kind == WrittenRecord.data, payload) }
    }

    func place(of index: UInt64) -> String? { find(index)?.place }

    func read(_ index: UInt64, _ offset: Int, into target: UnsafeMutableRawBufferPointer) -> Bool {
        find(index).map { read($0, offset, into: target) } ?? false
    }

    private func read(_ found: Found, _ offset: Int, into target: UnsafeMutableRawBufferPointer) -> Bool {
        offset + target.count <= found.ref.length
            && files.read(found.reader, found.ref.segment, Int(found.ref.offset) + offset, into: target)
    }

    func node(with id: IDWords, index: UInt64, slot: Int) -> NodeID? {
        (outsiders + holders).first { reader in
            guard let ref = log(reader).ref(index), ref.isReadable, ref.kind == WrittenRecord.data else { return false }
            let offset = EntryHead.size + slot * EntryHead.recordSize
            var found = IDWords()
            let isRead = withUnsafeMutableBytes(of: &found) { read(Found(ref: ref, reader: reader), offset, into: $0) }
            return isRead && found == id
        }?.node
    }

    func copies(of index: UInt64) -> String {
        holders.indices.map { at in
            "node \(holders[at].node): " + (copy(index, at).map { "damaged at \($0.place)" } ?? "not there")
        }.joined(separator: "; ")
    }
}
