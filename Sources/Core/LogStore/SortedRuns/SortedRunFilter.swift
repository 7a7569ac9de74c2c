import Glibc

/// The memory of filters. Whole pieces come straight from the system, and go back a few in each tick. A day's filters
/// have gigabytes: `malloc` would keep them, and returning them at once would stall the event loop.
final class FilterMemory {
    private static let pieceBytes = SortedRunFilter.blocksPerPiece * SortedRunBlocks.size

    private var unused: [UnsafeMutableRawPointer] = []

    deinit { giveBack(pieces: .max) }

    /// The bytes are zero.
    func allocate(_ count: Int) -> UnsafeMutableRawPointer {
        guard count == Self.pieceBytes else {
            let memory = UnsafeMutableRawPointer.allocate(byteCount: count, alignment: 64)
            memory.initializeMemory(as: UInt8.self, repeating: 0, count: count)
            return memory
        }
        let memory = mmap(nil, count, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0)
        guard let memory, memory != MAP_FAILED else { fatalError("no memory is left for the filter of a run") }
        return memory
    }

    func release(_ memory: UnsafeMutableRawBufferPointer) {
        if memory.count == Self.pieceBytes { unused.append(memory.baseAddress!) } else { memory.deallocate() }
    }

    func giveBack(pieces: Int) {
        for _ in 0..<min(pieces, unused.count) { munmap(unused.removeLast(), Self.pieceBytes) }
    }
}

/// The Bloom filter of a sorted run, in memory as on disk. A key has one bit in each word of one cache line (Putze,
/// Sanders and Singler, "Cache-, hash- and space-efficient Bloom filters", WEA 2007). The line follows from the top
/// bits of the fingerprint, so a run's items fill the filter from front to back.
///
/// The filter is only a cache. It is loaded in pieces, and a piece that is not loaded says "maybe".
final class SortedRunFilter {
    /// The first line of a block has its head.
    static let linesPerBlock = 63
    static let blocksPerPiece = 64

    /// A view for look-ups in hot loops. It stays valid as long as the filter exists.
    struct Reader {
        let pieces: UnsafeMutablePointer<UnsafeMutableRawPointer?>
        let lines: UInt64

        @inline(__always)
        func place(of fingerprint: UInt64) -> (piece: Int, offset: Int) {
            let line = fingerprint.multipliedFullWidth(by: lines).high
            let (block, inBlock) = line.quotientAndRemainder(dividingBy: 63)
            return (
                Int(truncatingIfNeeded: block / 64), Int(truncatingIfNeeded: block % 64 &* 4_096 &+ inBlock &* 64 &+ 64)
            )
        }

        /// The bit of a key in one word of its line.
        @inline(__always)
        static func bit(of fingerprint: UInt64, word: Int) -> UInt64 {
            1 &<< ((fingerprint &* 0x9E37_79B9_7F4A_7C15) &>> UInt64(truncatingIfNeeded: 16 &+ 6 &* word))
        }

        @inline(__always)
        func mayContain(_ fingerprint: UInt64) -> Bool {
            let (piece, offset) = place(of: fingerprint)
            guard let line = pieces[piece].map({ ($0 + offset).assumingMemoryBound(to: UInt64.self) }) else {
                return true
            }
            var missing: UInt64 = 0
            for word in 0..<8 { missing |= Self.bit(of: fingerprint, word: word) & ~line[word] }
            return missing == 0
        }
    }

    let reader: Reader
    let pieceCount: Int
    /// The numbers of its blocks in the run.
    private let blocks: Range<Int>
    /// The pieces that are neither in memory nor being read.
    var unloaded: [Int] = []
    private(set) var byteCount = 0
    private let allocator: FilterMemory

    init(_ header: SortedRunHeader, _ allocator: FilterMemory) {
        self.allocator = allocator
        blocks = header.firstFilterBlock..<header.firstPage
        pieceCount = (blocks.count + Self.blocksPerPiece - 1) / Self.blocksPerPiece
        reader = Reader(pieces: .allocate(capacity: pieceCount), lines: UInt64(blocks.count * Self.linesPerBlock))
        reader.pieces.initialize(repeating: nil, count: pieceCount)
    }

    deinit {
        for piece in 0..<pieceCount where reader.pieces[piece] != nil { allocator.release(memory(of: piece)) }
        reader.pieces.deallocate()
    }

    func blocks(of piece: Int) -> Range<Int> {
        blocks.dropFirst(piece * Self.blocksPerPiece).prefix(Self.blocksPerPiece)
    }

    /// The memory of a piece. A new one is all zeros.
    func memory(of piece: Int) -> UnsafeMutableRawBufferPointer {
        let count = blocks(of: piece).count * SortedRunBlocks.size
        if reader.pieces[piece] == nil {
            reader.pieces[piece] = allocator.allocate(count)
            byteCount += count
        }
        return UnsafeMutableRawBufferPointer(start: reader.pieces[piece], count: count)
    }

    /// Drops a piece whose bits have changed in memory, so that it is loaded again. A lost bit would hide a payment.
    func verify(_ piece: Int, _ format: SortedRunBlocks) {
        guard reader.pieces[piece] != nil else { return }
        let memory = memory(of: piece)
        if format.areIntact(blocks(of: piece), in: UnsafeRawBufferPointer(memory)) { return }
        byteCount -= memory.count
        allocator.release(memory)
        reader.pieces[piece] = nil
        unloaded.append(piece)
    }
}
