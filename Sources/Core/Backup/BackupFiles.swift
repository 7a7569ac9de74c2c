import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// The directory of a backup (docs/reference/backup.md). The simulator has one in memory.
package protocol BackupFiles: AnyObject {
    /// The names of the finished files, in any order.
    func names() throws(BackupError) -> [String]
    /// Returns fewer bytes at the end of the file.
    func read(_ name: String, offset: Int, count: Int) throws(BackupError) -> Slab
    /// Adds bytes to an unfinished file. After an error, also of `finish`, that file is gone.
    func append(_ bytes: [Slab], to name: String) throws(BackupError)
    /// Makes the file durable, and gives it its name.
    func finish(_ name: String) throws(BackupError)
    /// Removes an unfinished file.
    func abandon(_ name: String)
    /// A missing file is no error.
    func remove(_ name: String) throws(BackupError)
    /// Adds `.damaged` to a file's name, so that it is ignored. A missing file is no error.
    func setAside(_ name: String) throws(BackupError)
}

package final class MemoryBackupFiles: BackupFiles {
    package var files: [String: [UInt8]] = [:]
    package var isFull = false
    private var unfinished: [String: [UInt8]] = [:]

    package init() {}

    package func names() -> [String] { files.keys.sorted() }

    package func read(_ name: String, offset: Int, count: Int) throws(BackupError) -> Slab {
        guard let bytes = files[name] else { throw .disk("there is no file \(name)") }
        return Slab(Array(bytes.dropFirst(offset).prefix(count)))
    }

    package func append(_ bytes: [Slab], to name: String) throws(BackupError) {
        guard !isFull else {
            abandon(name)
            throw .disk("there is no room for \(name)")
        }
        for slab in bytes { unfinished[name, default: []] += slab.bytes }
    }

    package func finish(_ name: String) { files[name] = unfinished.removeValue(forKey: name) }
    package func abandon(_ name: String) { unfinished[name] = nil }
    package func remove(_ name: String) { files[name] = nil }

    package func setAside(_ name: String) {
        if let bytes = files.removeValue(forKey: name) { files[name + ".damaged"] = bytes }
    }
}

package enum BackupError: Error, Hashable, Sendable, CustomStringConvertible {
    /// A file operation has failed. The text is the operating system's error message.
    case disk(String)
    case noMap
    /// The directory has damaged files, and no map that says whose they are.
    case noOwner
    case damaged(String)
    case otherVersion(VersionError)
    case foreign(String)
    case missing(String, neededBy: String)
    /// The backup lacks the shard's entries just before those in this file.
    case gap(ShardID, before: String)
    case unfinished(ShardID)
    /// No replica has replied with the shard's newest entries.
    case unreachable(ShardID)
    case otherBootstrap(NodeID)
    /// The node is in a sibling epoch, or was restored from another backup.
    case otherHistory(NodeID, EpochID)
    /// The node lacks entries of the backup, or has others in their place, as after a start from an old disk image.
    case copiedBack(NodeID)
    /// The node has applied other entries than a restore brings.
    case conflict(ShardID, NodeID)
    case stalled(ShardID, NodeID)

    package var description: String {
        func name(_ shard: ShardID) -> String { shard.isDirectory ? "the directory" : "shard \(shard)" }
        let refetch = "While the cluster lives, 'suanpan backup' fetches it again"
        return switch self {
        case .disk(let text): text
        case .noMap: "there is no backup here, or its newest file 'map-…' is missing: check the path"
        case .noOwner: "no file 'map-…' can be read: take one from a copy, or back up into an empty directory"
        case .damaged(let file): "\(file) is damaged: take it from a copy. \(refetch)"
        case .otherVersion(let error): "\(error)"
        case .foreign(let file):
            "\(file) is from another cluster, bootstrap or history: check the path and --dir. If the other files "
                + "are yours, move this one away"
        case .missing(let file, let base):
            "\(file) is missing, which \(base) needs: take it from a copy. \(refetch)"
        case .gap(let shard, let file):
            "\(name(shard)) lacks the entries before those of \(file), or a base for them. While the cluster lives, "
                + "let 'suanpan backup' fetch them again. Otherwise take the missing file from a copy"
        case .unfinished(let shard): "\(name(shard)) is not backed up yet: let 'suanpan backup' catch up"
        case .unreachable(let shard):
            "no replica of \(name(shard)) has its newest entries: see 'suanpan cluster status'"
        case .otherBootstrap(let node):
            "node \(node) is from another bootstrap than this backup: use an empty directory"
        case .otherHistory(let node, let epoch):
            "node \(node) is in epoch \(epoch), which is another history than that of this backup. If it is left from "
                + "a rehearsal, stop it. If it is the real cluster, keep this directory, and back up into an empty one"
        case .copiedBack(let node):
            "node \(node) lacks or contradicts what the backup has. Was the cluster started from old copies of its "
                + "disks? To keep what the backup has, move the data of all nodes away, and run 'suanpan admin "
                + "restore DIR'. To keep what the nodes have: 'suanpan admin recover --copied-back --without-backup'"
        case .conflict(let shard, let node):
            "node \(node) has other entries of \(name(shard)) than the backup. To keep the backup's, start the node on "
                + "an empty disk, and repeat the command. To keep the node's, leave out the backup"
        case .stalled(let shard, let node):
            "node \(node) does not get on with \(name(shard)): see its log, and repeat the command"
        }
    }
}

/// The names of the files.
enum Name {
    static func map(_ number: UInt64) -> String { "map-\(padded(number))" }
    static func log(_ number: UInt64, writer: UInt64) -> String { "log-\(padded(number))-\(padded(writer))" }
    static func run(_ name: SortedRunName) -> String { "\(FileName.run(name))" }
    static func checkpoint(of base: String) -> String { "checkpoint\(base.dropFirst(4)).state" }

    static func base(_ base: BackupBase, random: UInt64) -> String {
        "base-\(padded(UInt64(base.through.shard.rawValue), 5))-\(padded(base.checkpoint.rawValue))-\(padded(random))"
    }

    /// The numbers in a name of this kind; `nil` for other names.
    static func numbers(in name: String, of kind: String) -> [UInt64]? {
        guard name.hasPrefix(kind + "-") else { return nil }
        let parts = name.utf8.dropLast(name.hasSuffix(".state") ? 6 : 0).split(separator: UInt8(ascii: "-")).dropFirst()
        let numbers = parts.compactMap { UInt64(Substring($0)) }
        return numbers.count == parts.count && !numbers.isEmpty ? numbers : nil
    }

    private static func padded(_ value: UInt64, _ width: Int = 20) -> String {
        String(repeating: "0", count: width - String(value).count) + String(value)
    }
}

/// What maps, log files and bases begin with.
struct Envelope<Head: WireValue> {
    private static var magic: UInt64 { 0x314B_4142_4E41_5553 }  // "SUANBAK1"

    let cluster: ClusterID
    let bootstrapID: UInt64
    let head: Head
    /// Where the pieces of a log file begin.
    private(set) var end = 0

    static func bytes(_ head: Head, of map: ClusterMap) -> Slab {
        var writer = WireWriter()
        writer.version = map.activeVersion
        writer.u64(magic)
        writer.u32(UInt32(map.activeVersion.rawValue))
        writer.u32(0)
        map.topology.cluster.encode(into: &writer)
        writer.u64(map.bootstrapID)
        head.encode(into: &writer)
        writer.patch(u32: UInt32(writer.count - 40), at: 12)
        writer.u32(writer.checksum(from: 0))
        return Slab(writer)
    }

    /// - Parameter map: the file must belong to its cluster.
    init(_ name: String, in files: any BackupFiles, of map: ClusterMap?) throws(BackupError) {
        var slab = try files.read(name, offset: 0, count: 4_096)
        defer { withExtendedLifetime(slab) {} }
        func word(_ offset: Int) -> UInt32 { slab.bytes.loadUnaligned(fromByteOffset: offset, as: UInt32.self) }
        guard slab.count >= 44, word(12) <= 4 << 20 else { throw .damaged(name) }
        end = Int(word(12)) + 44
        if end > slab.count { slab = try files.read(name, offset: 0, count: end) }
        guard slab.count >= end, slab.bytes.loadUnaligned(as: UInt64.self) == Self.magic,
            word(end - 4) == crc32c(UnsafeRawBufferPointer(rebasing: slab.bytes[..<(end - 4)]))
        else { throw .damaged(name) }
        let version = FileFormat.version(in: slab.bytes)
        if let error = version.error(in: name) { throw .otherVersion(error) }
        var reader = WireReader(UnsafeRawBufferPointer(rebasing: slab.bytes[16..<end - 4]), version: version)
        do throws(WireError) {
            cluster = try ClusterID(decoding: &reader)
            bootstrapID = try reader.u64()
            head = try Head(decoding: &reader)
        } catch {
            throw .damaged(name)
        }
        if let map, (cluster, bootstrapID) != (map.topology.cluster, map.bootstrapID) { throw .foreign(name) }
        // Entries of the required version may arrive before the map that makes it active.
        if let error = (head as? ClusterMap)?.requiredVersion.error(in: name) { throw .otherVersion(error) }
    }
}

extension BackupFiles {
    func write(_ bytes: [Slab], as name: String) throws(BackupError) {
        try append(bytes, to: name)
        try finish(name)
    }

    /// A restore calls it before any node gets the map of its epoch, so that the epoch is never used twice.
    package func save(_ map: ClusterMap) throws(BackupError) {
        if let error = map.versionError { throw .otherVersion(error) }
        try write([Envelope.bytes(map, of: map)], as: Name.map(map.number))
    }
}

extension BackupFiles {
    /// How far the newest log file says that each shard is backed up. Reads only the head of that file.
    package func witness() throws(BackupError) -> Witness? {
        guard let newest = try names().filter({ Name.numbers(in: $0, of: "log") != nil }).max() else { return nil }
        let file = try Envelope<Pieces>(newest, in: self, of: nil)
        return Witness(cluster: file.cluster, file.head.all.map { Witness.Position($0.end) })
    }
}
