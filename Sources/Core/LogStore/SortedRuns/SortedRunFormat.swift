import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

extension SortedRunKind {
    /// Words of 64 bits in an item. The first is the fingerprint, and the second has the tag and the ordinal.
    var words: Int { self == .ids ? 2 : 4 }
    var tagMask: UInt64 { self == .ids ? 0xFF << 56 : 0xFFFF << 48 }
    var itemsPerPage: Int { self == .ids ? 255 : 127 }
}

/// Checks and completes the blocks of one sorted run. Every block has its own checksum, which also covers the run's
/// name and the block's position. So a block that is misplaced or foreign is damaged, and any peer can replace any
/// block.
struct SortedRunBlocks {
    static let size = 4_096
    /// Checksum (32), number of items (32), block number (64).
    static let headBytes = 16
    static let contentBytes = size - headBytes

    private let seed: UInt32

    init(_ name: SortedRunName, cluster: ClusterID) {
        var writer = WireWriter()
        writer.cluster(cluster)
        writer.bytes += FileName.run(name).description.utf8
        seed = writer.checksum(from: 0)
    }

    private func checksum(_ block: UnsafeRawPointer) -> UInt32 {
        crc32c(UnsafeRawBufferPointer(start: block + 4, count: Self.size - 4), from: seed)
    }

    /// Writes the head of a block whose content is complete.
    func seal(_ block: UnsafeMutableRawPointer, number: Int, count: Int = 0) {
        block.storeBytes(of: UInt32(count), toByteOffset: 4, as: UInt32.self)
        block.storeBytes(of: UInt64(number), toByteOffset: 8, as: UInt64.self)
        block.storeBytes(of: checksum(block), as: UInt32.self)
    }

    /// Whether `bytes`, which begin with the block `first`, have the right block `number`.
    func isIntact(_ number: Int, in bytes: UnsafeRawBufferPointer, first: Int) -> Bool {
        let offset = (number - first) * Self.size
        guard offset + Self.size <= bytes.count, let base = bytes.baseAddress else { return false }
        return FileFormat.load(bytes, offset + 8, UInt64.self) == number
            && FileFormat.load(bytes, offset) == checksum(base + offset)
    }

    func areIntact(_ numbers: Range<Int>, in bytes: UnsafeRawBufferPointer) -> Bool {
        numbers.allSatisfy { isIntact($0, in: bytes, first: numbers.lowerBound) }
    }

    /// The items of a page, or the codes of an outcome block. `position` counts the blocks in `bytes`.
    static func content(_ position: Int, of bytes: UnsafeRawBufferPointer, itemBytes: Int) -> UnsafeRawBufferPointer {
        let count = Int(FileFormat.load(bytes, position * size + 4, UInt32.self))
        return FileFormat.slice(bytes, position * size + headBytes, min(count, contentBytes / itemBytes) * itemBytes)
    }
}

/// Block 0 of a sorted run, and where the other blocks are. docs/reference/log.md describes the bytes.
///
///     header │ outcomes, of ids only │ filter │ home pages │ pages that the last home page has spilled into
struct SortedRunHeader {
    private static let magic: UInt64 = 0x4E55_524E_4150_5553  // "SUPANRUN"

    let name: SortedRunName
    let startDigest: UInt64
    /// The items for which filter and pages are laid out. A merge of rows may end with fewer.
    let capacity: Int
    let filterBlocks: Int
    var count = 0
    var blocks = 0

    var firstFilterBlock: Int { 1 + (name.kind == .ids ? (name.span - 1) / SortedRunBlocks.contentBytes + 1 : 0) }
    var firstPage: Int { firstFilterBlock + filterBlocks }
    /// Pages are 7/8 full on average, so one in 60 spills.
    var homePages: Int { (capacity * 8 + name.kind.itemsPerPage * 7 - 1) / (name.kind.itemsPerPage * 7) }
    var bytes: UInt64 { UInt64(blocks * SortedRunBlocks.size) }

    /// The first block that may have a fingerprint. The page follows from the fingerprint, so a run needs no index.
    func homePage(of fingerprint: UInt64) -> Int {
        firstPage + Int(fingerprint.multipliedFullWidth(by: UInt64(homePages)).high)
    }

    func encoded(_ format: SortedRunBlocks) -> Slab {
        var writer = WireWriter()
        writer.zeros(SortedRunBlocks.headBytes)
        for word in [Self.magic, startDigest] + [count, capacity, filterBlocks, blocks].map(UInt64.init) {
            writer.u64(word)
        }
        writer.zeros(SortedRunBlocks.size - writer.count)
        writer.bytes.withUnsafeMutableBytes { format.seal($0.baseAddress!, number: 0) }
        return Slab(writer)
    }
}

extension SortedRunHeader {
    /// `nil` if the block is damaged, or belongs to another run.
    init?(_ bytes: UnsafeRawBufferPointer, of name: SortedRunName, _ format: SortedRunBlocks) {
        guard format.areIntact(0..<1, in: bytes), FileFormat.load(bytes, 16) == Self.magic else { return nil }
        let numbers = [32, 40, 48, 56].map { Int(FileFormat.load(bytes, $0, UInt64.self) & 0xFFFF_FFFF) }
        self.init(
            name: name, startDigest: FileFormat.load(bytes, 24), capacity: numbers[1], filterBlocks: numbers[2],
            count: numbers[0], blocks: numbers[3])
        guard blocks >= firstPage + homePages, (filterBlocks > 0) == (capacity > 0) else { return nil }
    }
}
