import SuanpanClearingModel

/// The history of one shard in a backup: the one with the highest term (docs/reference/backup.md, "Histories").
final class BackupLog: CommittedLog {
    let shard: Int
    private(set) var base: UInt64 = 0
    private(set) var through: UInt64 = 0
    private(set) var epoch = Epoch.zero
    /// The checkpoints of the backup's usable bases.
    private(set) var checkpoints: [CheckpointFile] = []
    private(set) var runs: [(name: String, node: NodeReader)] = []
    private let folder: BackupFolder
    private let files: FileCache
    private let findings: Findings
    private var pieces: [BackupFolder.Piece] = []
    /// For each piece that was read, where its entries begin in it.
    private var offsets: [[UInt32]] = []
    /// The last piece that was read.
    private var loaded: (position: Int, bytes: UnsafeRawBufferPointer)?

    /// - Parameter end: where another history than the highest one ends.
    init(shard: Int, end: BackupFolder.Mark? = nil, in folder: BackupFolder, files: FileCache, findings: Findings) {
        self.shard = shard
        self.folder = folder
        self.files = files
        self.findings = findings
        guard var start = end ?? folder.ends[UInt16(shard)] else {
            findings.unchecked("\(name) is not backed up yet: let 'suanpan backup' catch up")
            return
        }
        through = start.index
        epoch = Term(start.term).epoch
        while let piece = folder.pieces[start] {
            pieces.append(piece)
            start = piece.before
        }
        pieces.reverse()
        base = start.index
        offsets = Array(repeating: [], count: pieces.count)
        let own = folder.bases.filter { Int($0.through.shard) == shard && base < $0.first }
        let counting = own.filter {
            let index = $0.through.index
            return $0.through.term == (index == base ? start.term : position(of: index).map { pieces[$0].end.term })
        }
        counting.forEach(take)
        guard base > 0, counting.isEmpty, !own.contains(where: { $0.through.index > through }) else { return }
        findings.problem(
            "\(name): the backup has neither the entries up to \(base), nor a base for them. A file is missing before "
                + "\(pieces.first.map(folder.path) ?? "the newest one"), or 'suanpan backup' has not caught up")
    }

    private func take(_ base: BackupFolder.Base) {
        func lack(_ file: String) {
            findings.problem(
                "\(folder.files.directory)/\(file) is missing or damaged, and \(base.name) needs it: "
                    + "take it from a copy"
            )
        }
        let state = "checkpoint\(base.name.dropFirst(4)).state"
        let found = folder.files.checkpoint(state)
        if let found, Int(found.shard) == shard, found.sections.indices.allSatisfy({ found.section($0) != nil }) {
            checkpoints.append(found)
        } else {
            lack(state)
        }
        for run in base.runs where !runs.contains(where: { $0.name == run }) {
            if folder.files.file(run) == nil { lack(run) } else { runs.append((run, folder.files)) }
        }
    }

    /// A backup has only committed entries.
    var hasQuorum: Bool { folder.ends[UInt16(shard)] != nil }
    var replicas: Int { hasQuorum ? 1 : 0 }
    func counts(_ checkpoint: CheckpointFile) -> Bool { true }
    func node(with id: IDWords, index: UInt64, slot: Int) -> NodeID? { nil }
    func place(of index: UInt64) -> String? { position(of: index).map { folder.path(of: pieces[$0]) } }
    func copies(of index: UInt64) -> String { place(of: index) ?? "no file has it" }

    private func position(of index: UInt64) -> Int? {
        guard index > base, index <= through else { return nil }
        var low = 0
        var high = pieces.count - 1
        while low < high {
            let middle = (low + high) / 2
            if pieces[middle].end.index < index { low = middle + 1 } else { high = middle }
        }
        return low
    }

    /// The buffer keeps the whole piece, so each call must bring the same one.
    func entry(_ index: UInt64, in buffer: ScratchBuffer) -> CommittedEntry? {
        guard let at = position(of: index) else { return nil }
        let piece = pieces[at]
        if loaded?.position != at {
            loaded = nil
            do throws(DecodeError) { try load(at, into: buffer) } catch {
                findings.problem("\(folder.path(of: piece)) is damaged: \(error). Take it from a copy")
            }
        }
        guard let bytes = loaded?.bytes else { return nil }
        let offset = Int(offsets[at][Int(index - piece.before.index - 1)])
        let payload = bytes.slice(offset + 8, Int(bytes.little(offset + 4, UInt32.self)))
        return (Term(piece.end.term), bytes.little(offset, UInt32.self) == WrittenRecord.data, payload)
    }

    private func load(_ at: Int, into buffer: ScratchBuffer) throws(DecodeError) {
        let piece = pieces[at]
        let target = buffer.prefix(pieces[at].length)
        var reader = ByteReader(UnsafeRawBufferPointer(target))
        guard files.file(folder, piece.file)?.read(piece.offset, into: target) == piece.length,
            reader.bytes.crc() == piece.checksum
        else { throw DecodeError("the entries of \(name) have another checksum") }
        var starts: [UInt32] = []
        while reader.left > 0 {
            starts.append(UInt32(reader.offset))
            _ = try reader.count("the kind of an entry", atMost: Int(WrittenRecord.membership))
            _ = try reader.take(Int(reader.take(UInt32.self)), "an entry")
        }
        guard UInt64(starts.count) == piece.end.index - piece.before.index else {
            throw DecodeError("a piece of \(name) has \(starts.count) entries, unlike its marks")
        }
        offsets[at] = starts
        loaded = (at, reader.bytes)
    }

    func read(_ index: UInt64, _ offset: Int, into target: UnsafeMutableRawBufferPointer) -> Bool {
        guard let at = position(of: index), !offsets[at].isEmpty else { return false }
        let start = pieces[at].offset + Int(offsets[at][Int(index - pieces[at].before.index - 1)]) + 8
        return files.read(folder, pieces[at].file, start + offset, into: target)
    }
}
