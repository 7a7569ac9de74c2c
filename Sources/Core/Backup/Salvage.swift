import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// Verified pieces of a shard that follow each other without a gap.
struct Stretch {
    let history: History
    /// `nil` = only a replica that has the earlier entries can use it.
    var base: StoredBase?
    /// The ordinal after its last record.
    let next: Ordinal
    /// What a restore that begins with its base lacks.
    var missing = MissingPast.blank

    var saved: SavedStretch { SavedStretch(start: history.start, end: history.end, hasBase: base != nil, next: next) }
}

/// Finds what is left of a shard whose files are damaged or missing. Each piece has its own checksum, so damage in a
/// log file's entries costs the other shards nothing.
extension VerifiedBackup {
    /// How far a shard can be restored on an empty disk.
    func end(of shard: ShardID) -> LogEnd? {
        stretches.map(\.saved).filter { $0.end.shard == shard }.reduce(nil) { (end: LogEnd?, stretch) in
            stretch.hasBase || stretch.start.index <= end?.index ?? .zero ? stretch.end : end
        }
    }

    /// The stretches of a shard, in ascending order.
    mutating func salvage(_ shard: ShardID) -> [Stretch] {
        var tips = store.allPieces.filter { $0.end.shard == shard }
        var intact: [LogEnd: (piece: Piece, next: Ordinal?)] = [:]
        for piece in tips where !piece.isEmpty {
            var sums = Shard(end: piece.end, checkpoint: .zero)
            var next: Ordinal?
            if attempt({ (backup) throws(BackupError) in try backup.check(piece, of: &sums, next: &next) }) {
                intact[piece.end] = (piece, next)
            }
        }
        tips.sort { $1.end.isBehind($0.end) }
        var found: [Stretch] = []
        var later: History?
        for tip in tips where later?.mayFollow(tip) ?? true {
            var history = History(start: tip.end)
            var next: Ordinal?
            while let earlier = intact[history.start] {
                history.pieces.append(earlier.piece)
                history.start = earlier.piece.before
                next = next ?? earlier.next
            }
            history.pieces.reverse()
            later = history
            var stretch = Stretch(history: history, next: next ?? .zero)
            findBase(for: &stretch)
            if stretch.base != nil || !history.pieces.isEmpty { found.append(stretch) }
        }
        return found.reversed()
    }

    /// Takes the newest base that has all its sorted runs. Otherwise it takes the oldest one, because a restore builds
    /// the later runs from the entries.
    private mutating func findBase(for stretch: inout Stretch) {
        let history = stretch.history
        let own = (store.bases + store.partialBases).filter { $0.base.through.shard == history.shard }
        for var stored in own.sorted(by: { $0.base.checkpoint > $1.base.checkpoint }) {
            let base = stored.base
            guard let term = history.term(at: base.checkpoint),
                let info = try? store.checkpoint(of: stored, cluster: map.topology.cluster).info, info.term == term
            else { continue }
            note(info.membership)
            stored.base.runs = base.runs.filter { (try? startDigest(of: $0)) != nil }
            stretch.base = stored
            stretch.missing.entries = UInt64(max(0, history.start.index - base.first.previous))
            let today = map.topology.calendar.day(at: base.through.ledgerTime).rawValue
            func days(_ count: Int, of kind: SortedRunKind) -> [BusinessDay] {
                // A sorted run counts only when the ledger has reached its end.
                let lacksRun = base.runs.contains { run in
                    let isBeyond = history.end.index < base.through.index && run.ordinals.upperBound > stretch.next
                    return run.kind == kind && (isBeyond || !stored.base.runs.contains(run))
                }
                return lacksRun ? (0...today).suffix(count).map { BusinessDay($0) } : []
            }
            stretch.missing.idDays = days(map.topology.retainedDays + 2, of: .ids)
            stretch.missing.refundDays = days(Limits.refundDays, of: .refunds)
            if !stretch.missing.includesRuns { return }
        }
        guard history.start.index == .zero else { return }
        stretch.base = ("", BackupBase(through: history.start))
        stretch.missing = .blank
    }
}

extension Envelope {
    /// Reads a head of up to 16 KiB in which one bit is wrong. All shards depend on the head of a map or a log file. At
    /// this size, the checksum fits for only one flipped bit.
    static func mending(_ name: String, in files: any BackupFiles, of map: ClusterMap?) -> Envelope? {
        guard let slab = try? files.read(name, offset: 0, count: 16 << 10) else { return nil }
        let copy = MemoryBackupFiles()
        var bytes = withExtendedLifetime(slab) { Array(slab.bytes) }
        for bit in 0..<8 * bytes.count {
            bytes[bit / 8] ^= 1 << (bit % 8)
            copy.files[name] = bytes
            if let envelope = try? Envelope(name, in: copy, of: map) { return envelope }
            bytes[bit / 8] ^= 1 << (bit % 8)
        }
        return nil
    }
}

extension History {
    /// Whether a piece begins before this history, and can belong to the same log.
    fileprivate func mayFollow(_ piece: Piece) -> Bool {
        guard piece.before.index < start.index else { return false }
        return piece.end.index < start.index
            ? piece.end.term <= start.term : term(at: piece.end.index) == piece.end.term
    }
}

extension BackupError {
    /// Whether a part of the backup is gone. Other errors may pass, or show that this is the wrong backup.
    var isDamage: Bool {
        switch self {
        case .damaged, .missing, .gap, .unfinished: true
        default: false
        }
    }
}
