import Glibc
import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// A data directory in memory with the manners of a real disk: what was not synced may be lost, sector by sector.
///
/// It performs operations at once. A test can make them fail, cut the power, and change bytes behind the log's back.
package final class MemoryDisk {
    private static let sector = 512

    fileprivate final class File {
        /// What a reader sees now.
        var bytes: [UInt8] = []
        /// What survives a power cut for certain; always as long as `bytes`.
        var durable: [UInt8] = []
        /// Written since the last sync.
        var unsynced: [Range<Int>] = []
    }

    private var files: [FileName: File] = [:]
    private var durableFiles: [FileName: File] = [:]
    /// Changes of names since the directory was synced, in order; `nil` for a name that went.
    private var unsyncedNames: [(name: FileName, file: File?)] = []
    /// Syncs of files, and bytes written, so far.
    package private(set) var syncs = 0
    package private(set) var written = 0
    package var freeBytes: UInt64 = 1 << 40
    /// The operations for which this gives an error fail with it.
    package var fault: ((DiskOperation.Kind) -> DiskError?)?

    package init() {}

    package func perform(_ operation: DiskOperation) -> DiskCompletion {
        DiskCompletion(
            id: operation.id, result: fault?(operation.kind).map { .failed($0) } ?? result(of: operation.kind))
    }

    private func result(of kind: DiskOperation.Kind) -> DiskCompletion.Result {
        switch kind {
        case .list: return .names(names.map { FileEntry(name: $0, size: UInt64(files[$0]!.bytes.count)) })
        case .open(let name, let create):
            if files[name] == nil {
                guard create else { return Self.missing(name) }
                rename(name, to: File())
            }
        case .preallocate(let name, let bytes):
            guard let file = files[name] else { return Self.missing(name) }
            if bytes > freeBytes { return .failed(.noSpace) }
            file.grow(to: Int(bytes))
        case .fill(let name, let offset, let count):
            guard let file = files[name] else { return Self.missing(name) }
            [UInt8](repeating: 0, count: count).withUnsafeBytes { file.write($0, at: Int(offset)) }
        case .write(let name, let offset, let slabs):
            guard let file = files[name] else { return Self.missing(name) }
            var position = Int(offset)
            for slab in slabs {
                file.write(slab.bytes, at: position)
                withExtendedLifetime(slab) {}
                position += slab.count
            }
            written += position - Int(offset)
        case .sync(let name):
            guard let file = files[name] else { return Self.missing(name) }
            for range in file.unsynced { file.keep(range) }
            file.unsynced = []
            syncs += 1
        case .read(let name, let offset, let count):
            guard let file = files[name] else { return Self.missing(name) }
            let start = min(Int(offset), file.bytes.count)
            return .bytes(Slab(Array(file.bytes[start..<min(start + count, file.bytes.count)])))
        case .remove(let name): rename(name, to: nil)
        case .rename(let from, let to):
            guard let file = files[from] else { return Self.missing(from) }
            rename(to, to: file)
            rename(from, to: nil)
        case .syncDirectory:
            durableFiles = files
            unsyncedNames = []
        case .freeSpace: return .number(freeBytes)
        case .close: break
        }
        return .done
    }

    private static func missing(_ name: FileName) -> DiskCompletion.Result {
        .failed(DiskError(code: 2, message: "no such file: \(name)"))
    }

    private func rename(_ name: FileName, to file: File?) {
        files[name] = file
        unsyncedNames.append((name, file))
    }

    // MARK: - Power cuts

    /// The power fails: no byte that was not synced is left. Names are.
    package func losePower() {
        for file in files.values { file.losePower(keeping: []) }
        durableFiles = files
        unsyncedNames = []
    }

    /// The power fails: of what was not synced, any sectors and any first part of the name changes survive.
    package func losePower(_ random: inout SeededRandom) {
        files = durableFiles
        for (name, file) in unsyncedNames.prefix(Int(random.below(UInt64(unsyncedNames.count + 1)))) {
            files[name] = file
        }
        durableFiles = files
        unsyncedNames = []
        // How the unsynced sectors fare: none, all, or each by itself.
        let mood = random.below(3)
        for name in names {
            let file = files[name]!
            let sectors = Set(file.unsynced.flatMap { $0.lowerBound / Self.sector...($0.upperBound - 1) / Self.sector })
            file.losePower(
                keeping: sectors.sorted().filter { _ in mood == 1 || mood == 2 && random.below(2) == 0 }
                    .map { $0 * Self.sector..<min(($0 + 1) * Self.sector, file.bytes.count) })
        }
    }

    // MARK: - Injected damage

    /// In a fixed order.
    package var names: [FileName] { files.keys.sorted { $0.description < $1.description } }

    /// Empty for a file that does not exist.
    package func bytes(_ name: FileName) -> [UInt8] { files[name]?.bytes ?? [] }

    /// The bytes of a file without a copy. The file owns them, so they are valid until it changes.
    package func contents(_ name: FileName) -> UnsafeRawBufferPointer? { files[name]?.bytes.withUnsafeBytes { $0 } }

    /// What the file `map` has; `nil` if it is missing or damaged.
    package var map: ClusterMap? { contents(.map).flatMap { MapFile($0)?.map } }

    /// The contents of this moment, to be put back later: a disk that forgets.
    package func copy() -> MemoryDisk {
        let copy = MemoryDisk()
        for (name, file) in files {
            let image = File()
            (image.bytes, image.durable, image.unsynced) = (file.bytes, file.durable, file.unsynced)
            copy.files[name] = image
        }
        copy.durableFiles = copy.files
        return copy
    }

    /// Changes a file, durably, as no program of ours would.
    package func edit(_ name: FileName, _ body: (inout [UInt8]) -> Void) {
        let file = files[name]!
        body(&file.bytes)
        file.durable = file.bytes
        file.unsynced = []
    }

    /// Puts other bytes in place of a file's, durably.
    package func overwrite(_ name: FileName, at offset: Int, with new: some Collection<UInt8>) {
        edit(name) { $0.replaceSubrange(offset..<offset + new.count, with: new) }
    }

    /// Flips one bit; a negative offset counts from the file's end.
    package func flip(_ name: FileName, at position: Int, bit: Int = 3) {
        edit(name) { $0[position < 0 ? $0.count + position : position] ^= 1 << UInt8(bit) }
    }

    /// Flips one bit of a payment's record where it first stands in a segment; false if it stands in none.
    package func flip(_ id: TransactionID) -> Bool {
        guard let found = position(of: id) else { return false }
        flip(found.segment, at: found.offset + 40)
        return true
    }

    /// Whether a segment has a payment's record.
    package func holds(_ id: TransactionID) -> Bool { position(of: id) != nil }

    /// Where a payment's record first stands in a segment.
    private func position(of id: TransactionID) -> (segment: FileName, offset: Int)? {
        let wanted = withUnsafeBytes(of: id) { Array($0) }
        for number in segmentNumbers {
            let bytes = bytes(.segment(number))
            let position = bytes.indices.dropLast(Instruction.size - 1).first { position in
                bytes[position] == wanted[0] && bytes[position..<position + wanted.count].elementsEqual(wanted)
            }
            if let position { return (.segment(number), position) }
        }
        return nil
    }

    /// Makes `identity` as release 0.1.0 writes it: without flags.
    package func markAsFirstRelease() {
        guard var header = contents(.identity).flatMap({ FileHeader(identityFile: $0) }) else { return }
        header.isTailZeroed = false
        put(.identity, header.encoded() + header.encoded())
    }

    /// Takes a file from another disk, durably.
    package func put(_ name: FileName, from other: MemoryDisk) { put(name, other.bytes(name)) }

    /// Creates or replaces a file, durably.
    package func put(_ name: FileName, _ bytes: [UInt8]) {
        files[name] = File()
        durableFiles[name] = files[name]
        edit(name) { $0 = bytes }
    }

    /// Removes a file durably.
    package func delete(_ name: FileName) {
        files[name] = nil
        durableFiles[name] = nil
    }
}

extension MemoryDisk.File {
    fileprivate func grow(to count: Int) {
        guard bytes.count < count else { return }
        bytes += Self.zeros(count - bytes.count)
        durable += Self.zeros(count - durable.count)
    }

    /// `repeatElement` takes seconds for a segment in a debug build.
    private static func zeros(_ count: Int) -> [UInt8] {
        Array(unsafeUninitializedCapacity: count) { buffer, initialized in
            if let start = buffer.baseAddress { memset(start, 0, count) }
            initialized = count
        }
    }

    fileprivate func write(_ new: UnsafeRawBufferPointer, at offset: Int) {
        guard !new.isEmpty else { return }
        let range = offset..<offset + new.count
        grow(to: range.upperBound)
        bytes.withUnsafeMutableBytes { UnsafeMutableRawBufferPointer(rebasing: $0[range]).copyMemory(from: new) }
        unsynced.append(range)
    }

    /// Makes a part durable.
    fileprivate func keep(_ range: Range<Int>) {
        bytes.withUnsafeBytes { new in
            durable.withUnsafeMutableBytes {
                UnsafeMutableRawBufferPointer(rebasing: $0[range]).copyMemory(
                    from: UnsafeRawBufferPointer(rebasing: new[range]))
            }
        }
    }

    fileprivate func losePower(keeping kept: [Range<Int>]) {
        for range in kept { keep(range) }
        bytes = durable
        unsynced = []
    }
}

extension DiskError {
    package static let noSpace = DiskError(code: noSpaceCode, message: "no space")
    package static let unreadable = DiskError(code: unreadableCode, message: "I/O error")
}
