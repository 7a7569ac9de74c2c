import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanGrowth
import SuanpanLedger
import SuanpanLogStore
import SuanpanRaft
import SuanpanWire

/// What the heads of a backup's files say (docs/reference/backup.md). It needs about 300 bytes for each piece.
struct Store {
    let files: any BackupFiles
    private let mendsHeads: Bool
    /// The newest cluster map in the backup.
    private(set) var map: ClusterMap?
    /// The epoch of each map.
    private(set) var epochs: [EpochID] = []
    /// The bases whose checkpoint and sorted runs are all present.
    private(set) var bases: [StoredBase] = []
    /// The bases that lack a file, and the pieces of all log files. Only a damaged backup needs them.
    private(set) var partialBases: [StoredBase] = []
    private(set) var allPieces: [Piece] = []
    /// The files that were left out, and why.
    private(set) var problems: [BackupError] = []
    private(set) var lastNumber: UInt64 = 0
    private var histories: [ShardID: History] = [:]
    /// For each shard, the first log file that continues from the start of its history. An error about a gap names it.
    private var firstFiles: [ShardID: String] = [:]

    /// - Parameters:
    ///   - cluster: the one that the files must belong to; `nil` = that of the newest map.
    ///   - mendsHeads: whether a file is used although a bit of its head is wrong. It is still among the `problems`.
    init(_ files: any BackupFiles, cluster: ClusterID?, mendsHeads: Bool = false) throws(BackupError) {
        self.mendsHeads = mendsHeads
        self.files = files
        let names = try files.names().sorted()
        for name in names.reversed() where Name.numbers(in: name, of: "map") != nil {
            guard let file: Envelope<ClusterMap> = read(name) else { continue }
            if cluster ?? file.cluster == file.cluster, map?.lineage.continues(file.head.lineage) ?? true {
                map = map ?? file.head
                epochs.append(file.head.lineage.newest)
            } else {
                problems.append(.foreign(name))
            }
        }
        let present = Set(names)
        for name in names where Name.numbers(in: name, of: "base") != nil {
            guard let base = (read(name) as Envelope<BackupBase>?)?.head else { continue }
            let missing = ([Name.checkpoint(of: name)] + base.runs.map(Name.run)).filter { !present.contains($0) }
            problems += missing.map { .missing($0, neededBy: name) }
            if missing.isEmpty { bases.append((name, base)) } else { partialBases.append((name, base)) }
        }
        readLogs(names)
        // Without such a file, the others would look damaged.
        for case .otherVersion(let error) in problems { throw .otherVersion(error) }
    }

    private mutating func read<Head>(_ name: String) -> Envelope<Head>? {
        do { return try Envelope(name, in: files, of: map) } catch { problems.append(error) }
        guard mendsHeads, problems.last == .damaged(name) else { return nil }
        return Envelope.mending(name, in: files, of: map)
    }

    private mutating func readLogs(_ names: [String]) {
        var tips: [ShardID: Piece] = [:]
        var pieces: [LogEnd: Piece] = [:]
        /// For each log position at which no earlier piece ends, the first file with a piece that begins there.
        var startFiles: [LogEnd: String] = [:]
        for name in names {
            if name.hasPrefix("log-"), name.hasSuffix(".damaged") { readSetAside(name) }
            guard let number = Name.numbers(in: name, of: "log")?[0] else { continue }
            guard let file: Envelope<Pieces> = read(name) else { continue }
            lastNumber = max(lastNumber, number)
            var offset = file.end
            for var piece in file.head.all {
                piece.file = name
                piece.offset = offset
                offset += Int(piece.length)
                allPieces.append(piece)
                if tips[piece.end.shard]?.end.isBehind(piece.end) ?? true { tips[piece.end.shard] = piece }
                if pieces[piece.before] == nil, startFiles[piece.before] == nil { startFiles[piece.before] = name }
                if !piece.isEmpty { pieces[piece.end] = piece }
            }
        }
        for shard in shards {
            guard var history = tips[shard].map({ History(start: $0.end) }) else { continue }
            while let piece = pieces[history.start] {
                history.pieces.append(piece)
                history.start = piece.before
            }
            history.pieces.reverse()
            histories[shard] = history
            firstFiles[shard] = startFiles[history.start]
        }
    }

    /// The scrub has replaced such a file, but could not fetch the pieces of a shard that is down.
    private mutating func readSetAside(_ name: String) {
        guard mendsHeads, let map, !map.downShards.isEmpty,
            let file = (try? Envelope<Pieces>(name, in: files, of: map)) ?? Envelope.mending(name, in: files, of: map)
        else { return }
        var offset = file.end
        for var piece in file.head.all {
            piece.file = name
            piece.offset = offset
            offset += Int(piece.length)
            if map.isDown(piece.end.shard) { allPieces.append(piece) }
        }
    }

    var shards: [ShardID] { map?.topology.placements.map(\.shard) ?? [] }
    func history(of shard: ShardID) -> History? { histories[shard] }

    func bytes(of piece: Piece) throws(BackupError) -> Slab {
        let slab = try files.read(piece.file, offset: piece.offset, count: Int(piece.length))
        guard slab.count == piece.length, slab.checksum == piece.checksum else { throw .damaged(piece.file) }
        return slab
    }

    func checkpoint(of stored: StoredBase, cluster: ClusterID) throws(BackupError) -> LoadedCheckpoint {
        let name = Name.checkpoint(of: stored.name)
        let base = stored.base
        let file = try files.read(name, offset: 0, count: .max)
        guard let loaded = LoadedCheckpoint(file, cluster: cluster, shard: base.through.shard, index: base.checkpoint)
        else { throw .damaged(name) }
        return loaded
    }
}

/// A backup of which every byte that a restore may need was read and checked. Only this can be restored.
package struct VerifiedBackup {
    package struct Problems: Error, Hashable, Sendable, CustomStringConvertible {
        package let all: [BackupError]
        package var needsNewerProgram: Bool { if case .otherVersion = all.first { true } else { false } }

        package var description: String {
            let more = all.count > 10 ? ["and \(all.count - 10) more"] : []
            return (["the backup cannot be used:"] + all.prefix(10).map(\.description) + more).joined(separator: "\n  ")
        }
    }

    package struct Shard: Hashable, Sendable {
        package let end: LogEnd
        /// The checkpoint with which a restore begins; 0 = it begins with the first entry.
        package let checkpoint: LogIndex
        package var entries = 0
        package var records = 0
        package var bytes = 0
    }

    let store: Store
    /// The newest cluster map, with the highest incarnations that any log names.
    private(set) var map: ClusterMap
    /// The shards that are undamaged.
    package private(set) var shards: [Shard] = []
    /// What can be restored, in ascending order for each shard.
    private(set) var stretches: [Stretch] = []
    /// What is damaged or missing. Only `init(salvaging:)` allows any.
    package private(set) var problems: [BackupError]
    /// The sorted runs that were checked, with the digest at their start.
    private var runs: [SortedRunName: UInt64] = [:]

    package var content: DisasterRecovery.Backup {
        var content = DisasterRecovery.Backup(map: map, ends: store.shards.compactMap(end))
        content.stretches = stretches.map(\.saved)
        for stretch in stretches where stretch.base != nil { content.missing[stretch.history.shard] = stretch.missing }
        content.epochs = store.epochs
        return content
    }

    package init(_ files: any BackupFiles, cluster: ClusterID? = nil) throws(Problems) {
        try self.init(salvaging: files, cluster: cluster)
        guard problems.isEmpty else { throw Problems(all: problems) }
    }

    /// Keeps what is intact of each shard, if files are damaged or missing.
    package init(salvaging files: any BackupFiles, cluster: ClusterID? = nil) throws(Problems) {
        do { store = try Store(files, cluster: cluster, mendsHeads: true) } catch { throw Problems(all: [error]) }
        problems = store.problems
        guard let newest = store.map else { throw Problems(all: problems.isEmpty ? [.noMap] : problems) }
        map = newest
        for shard in store.shards {
            // The backup of a cluster that goes on without a shard need not have it.
            let known = problems
            attempt { (backup) throws(BackupError) in try backup.check(shard) }
            if shards.last?.end.shard != shard { stretches += salvage(shard) }
            if map.isDown(shard) { problems = known }
        }
        guard problems.allSatisfy(\.isDamage) else { throw Problems(all: problems) }
    }

    /// Returns whether the check has passed.
    @discardableResult
    mutating func attempt(_ check: (inout Self) throws(BackupError) -> Void) -> Bool {
        do { try check(&self) } catch {
            if !problems.contains(error) { problems.append(error) }
            return false
        }
        return true
    }

    mutating func note(_ membership: Membership) {
        for replica in membership.members where replica.incarnation > map.incarnation(of: replica.node) {
            map.give(replica)
        }
    }

    private mutating func check(_ id: ShardID) throws(BackupError) {
        guard let history = store.history(of: id) else { throw .unfinished(id) }
        guard history.end.term.epoch <= map.epoch else { throw .noMap }
        let bases = history.bases(among: store.bases)
        guard let newest = bases.first else {
            throw history.bases(among: store.bases, isHopeful: true).isEmpty ? store.gap(in: id) : .unfinished(id)
        }
        var shard = Shard(end: history.end, checkpoint: newest.base.checkpoint)
        var next: Ordinal?
        for piece in history.pieces {
            try check(piece, of: &shard, next: &next)
        }
        for base in bases.dropLast(history.start.index == .zero ? 1 : 0) {
            try check(base, in: history)
        }
        shards.append(shard)
        stretches.append(Stretch(history: history, base: newest, next: next ?? .zero))
    }

    /// Rejects entries that are malformed or out of sequence: applying one would crash the restored node.
    mutating func check(_ piece: Piece, of shard: inout Shard, next: inout Ordinal?) throws(BackupError) {
        var ordinal = next.take()
        let bytes = try store.bytes(of: piece)
        var isSound = piece.before.term <= piece.end.term
        var time = piece.before.ledgerTime
        let end = try? Piece.scan(bytes, after: piece.before, term: piece.end.term) { mark, kind, payload in
            if kind == .configuration {
                if let membership = try? Membership.decode(payload) { note(membership) } else { isSound = false }
            }
            guard kind == .data else { return }
            let view = try? EntryView.read(payload, group: mark.shard.isDirectory ? .directory : .clearing)
            guard let header = view?.header, header.ledgerTime > time,
                header.firstOrdinal == ordinal ?? header.firstOrdinal
            else { return isSound = false }
            time = header.ledgerTime
            // The maps since the upgrade may be lost.
            map.requiredVersion = max(map.requiredVersion, header.version)
            ordinal = header.firstOrdinal + header.recordCount
            shard.records += header.recordCount
        }
        guard isSound, end == piece.end else { throw .damaged(piece.file) }
        next = ordinal
        shard.entries += piece.end.index - piece.before.index
        shard.bytes += bytes.count
    }

    /// Checks a base: an unbroken chain of digests must lead from the checkpoint's memtables through all sorted runs.
    private mutating func check(_ stored: StoredBase, in history: History) throws(BackupError) {
        let checkpoint = try store.checkpoint(of: stored, cluster: map.topology.cluster)
        note(checkpoint.info.membership)
        guard [checkpoint.info.term, .zero].contains(history.term(at: stored.base.checkpoint)) else {
            throw .damaged(stored.name)
        }
        for kind in SortedRunKind.allCases {
            var (ordinal, digest) = checkpoint.border
            for (position, name) in stored.base.runs.filter({ $0.kind == kind }).reversed().enumerated() {
                let end = name.ordinals.upperBound
                let start = try startDigest(of: name)
                guard end == ordinal ? name.digest == digest : end > ordinal && position == 0 else {
                    throw .damaged(stored.name)
                }
                ordinal = name.ordinals.lowerBound
                digest = start
            }
        }
    }

    mutating func startDigest(of name: SortedRunName) throws(BackupError) -> UInt64 {
        if let digest = runs[name] { return digest }
        var file = SortedRunFileCheck(name, cluster: map.topology.cluster)
        while !file.isComplete {
            let chunk = try store.files.read(Name.run(name), offset: file.offset, count: BackupPart.chunkBytes)
            guard file.take(chunk) else { throw .damaged(Name.run(name)) }
        }
        runs[name] = file.startDigest
        return file.startDigest
    }
}

extension Store {
    fileprivate func gap(in shard: ShardID) -> BackupError { .gap(shard, before: firstFiles[shard] ?? "") }
}
