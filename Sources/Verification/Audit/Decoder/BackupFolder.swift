import Glibc
import SuanpanClearingModel
import SuanpanText

/// What the heads of a backup's files say (docs/reference/backup.md).
final class BackupFolder: NumberedFiles {
    /// Names an entry.
    struct Mark: Hashable {
        var shard: UInt16
        var index: UInt64
        var term: UInt64
        var ledgerTime: UInt64

        init(_ reader: inout ByteReader) throws(DecodeError) {
            shard = try reader.take()
            index = try reader.take()
            term = try reader.take()
            ledgerTime = try reader.take()
        }
    }

    /// Consecutive entries of one shard and one term.
    struct Piece {
        var before: Mark
        var end: Mark
        var length: Int
        var checksum: UInt32
        /// The position of its file in `logFiles`.
        var file: UInt32
        var offset: Int
    }

    /// From where a shard can be replayed.
    struct Base {
        var name: String
        var through: Mark
        /// The first entry that the kept days need.
        var first: UInt64
        var runs: [String] = []
    }

    /// Checkpoints and sorted runs have the names and the bytes that they have on a node.
    let files: NodeReader
    let topology: ClusterTopology
    private(set) var bases: [Base] = []
    /// For each shard, the highest end of all pieces.
    private(set) var ends: [UInt16: Mark] = [:]
    /// The pieces that are not empty, by their ends.
    private(set) var pieces: [Mark: Piece] = [:]
    private var logFiles: [String] = []
    private var known: Set<String> = []
    private let bootstrapID: UInt64
    private let findings: Findings

    /// Reads the newest map. Returns `nil` and adds a finding if there is none.
    init?(_ path: String, findings: Findings) {
        guard let names = DataFile.names(in: path) else {
            findings.unchecked("\(path) cannot be read (\(String(cString: strerror(errno))))")
            return nil
        }
        var newest: MapBytes?
        for name in names where Self.has("map", name) {
            Self.read("\(path)/\(name)", of: newest.map { ($0.cluster, $0.bootstrapID) }, findings) {
                (head, _) throws(DecodeError) in newest = try MapBytes(head)
            }
        }
        guard let newest else {
            findings.unchecked("\(path) is no backup, or its files 'map-…' are missing")
            return nil
        }
        if let error = newest.requiredVersion.error(in: path) {
            findings.unchecked("\(error)")
            return nil
        }
        topology = newest.topology
        bootstrapID = newest.bootstrapID
        self.findings = findings
        files = NodeReader(node: NodeID(0), directory: path, cluster: newest.cluster, shardCount: 0, findings: findings)
    }

    var node: NodeID { files.node }
    func segment(_ number: UInt64) -> DataFile? { files.file(logFiles[Int(number)]) }
    func path(of piece: Piece) -> String { "\(files.directory)/\(logFiles[Int(piece.file)])" }

    /// The last marks of all histories, also of abandoned ones, the latest first.
    var tips: [Mark] {
        Set(pieces.keys).subtracting(pieces.values.map(\.before)).sorted {
            ($0.ledgerTime, $0.shard, $0.term, $0.index) > ($1.ledgerTime, $1.shard, $1.term, $1.index)
        }
    }

    /// Reads the new files. Waits so many tenths of a second for the entries that these replicas have applied.
    func advance(to states: [ReportedState], patience: Int) {
        advance()
        for _ in 0..<patience {
            if states.allSatisfy({ $0.applied.rawValue <= ends[UInt16($0.shard)]?.index ?? 0 }) { return }
            usleep(100_000)
            advance()
        }
    }

    /// Reads the log files that the scrub has replaced. Only they have their pieces of abandoned histories.
    func readSetAside() {
        for name in files.names() ?? [] where name.hasPrefix("log-") && name.hasSuffix(".damaged") {
            Self.read("\(files.directory)/\(name)", of: (topology.cluster, bootstrapID), findings) {
                (head, end) throws(DecodeError) in
                var reader = ByteReader(head)
                try addLog(name, &reader, from: end)
            }
        }
    }

    /// Reads the heads of the log files and bases that are new since the last call.
    private func advance() {
        // A listing may miss a new file, and have a later one. So the first one says only where the second ends.
        let newest = files.names()?.last { Self.has("log", $0) } ?? ""
        for name in files.names() ?? [] where Self.has("log", name) && name <= newest || Self.has("base", name) {
            guard known.insert(name).inserted else { continue }
            Self.read("\(files.directory)/\(name)", of: (topology.cluster, bootstrapID), findings) {
                (head, end) throws(DecodeError) in
                var reader = ByteReader(head)
                if Self.has("log", name) { try addLog(name, &reader, from: end) } else { try addBase(name, &reader) }
                try reader.end("its head")
            }
        }
    }

    private func addLog(_ name: String, _ reader: inout ByteReader, from start: Int) throws(DecodeError) {
        var offset = start
        logFiles.append(name)
        for _ in 0..<(try reader.take(UInt32.self)) {
            let piece = Piece(
                before: try Mark(&reader), end: try Mark(&reader),
                length: try reader.count("a piece's length", atMost: Limits.maximumFrameBytes),
                checksum: try reader.take(), file: UInt32(logFiles.count - 1), offset: offset)
            let before = piece.before
            let end = piece.end
            offset += piece.length
            guard before.shard == end.shard, before.index <= end.index, end.index <= 1 << 62, offset < 1 << 31 else {
                throw DecodeError("a piece from entry \(before.index) to entry \(end.index)")
            }
            if ends[end.shard].map({ ($0.term, $0.index) < (end.term, end.index) }) ?? true { ends[end.shard] = end }
            if before.index < end.index { pieces[end] = piece }
        }
    }

    private func addBase(_ name: String, _ reader: inout ByteReader) throws(DecodeError) {
        let through = try Mark(&reader)
        _ = try reader.take(8, "the index of a checkpoint")
        var base = Base(name: name, through: through, first: try reader.take())
        for _ in 0..<(try reader.take(UInt32.self)) {
            let kind = try reader.take(UInt8.self)
            let shard = try reader.take(UInt16.self)
            // The first ordinal, the end of the ordinals, and the digest.
            var numbers = try [15, 15, 20].map { digits throws(DecodeError) in
                try reader.take(UInt64.self).zeroPadded(digits)
            }
            numbers.insert("\(ClusterVersion(try reader.take()))", at: 2)
            let parts = [kind == 1 ? "ids" : "refunds", shard.zeroPadded(5)] + numbers
            base.runs.append(parts.joined(separator: "-") + ".run")
        }
        bases.append(base)
    }

    /// Whether a name is this word, followed by numbers.
    private static func has(_ kind: String, _ name: String) -> Bool {
        let parts = name.split(separator: "-")
        return parts.count > 1 && parts[0] == kind && parts.dropFirst().allSatisfy { UInt64($0) != nil }
    }

    /// Checks an envelope, and calls `body` with its head and its end. A file that was pruned meanwhile is left out.
    private static func read(
        _ path: String, of owner: (ClusterID, bootstrapID: UInt64)?, _ findings: Findings,
        _ body: (UnsafeRawBufferPointer, Int) throws(DecodeError) -> Void
    ) {
        guard let file = DataFile(path) else {
            if errno != ENOENT { findings.unchecked("\(path) cannot be read (\(String(cString: strerror(errno))))") }
            return
        }
        let length = min(file.bytes(12, 4)?.withUnsafeBytes { Int($0.little(0, UInt32.self)) } ?? 0, 4 << 20)
        (file.bytes(0, 44 + length) ?? []).withUnsafeBytes { bytes in
            guard !bytes.isEmpty, bytes.little(0, UInt64.self) == 0x314B_4142_4E41_5553,
                bytes.little(40 + length, UInt32.self) == bytes.slice(0, 40 + length).crc()
            else { return findings.problem("\(path) is damaged: take it from a copy") }
            if let error = bytes.fileVersion.error(in: path) { return findings.unchecked("\(error)") }
            if let owner, owner != (bytes.cluster(16), bytes.little(32, UInt64.self)) {
                return findings.problem("\(path) is from another cluster, or from another bootstrap: move it away")
            }
            do throws(DecodeError) { try body(bytes.slice(40, length), bytes.count) } catch {
                findings.problem("\(path): its checksum is right, but it cannot be decoded: \(error)")
            }
        }
    }
}
