import CSuanpanPrefetch
import SuanpanClearingModel

/// The newest part of the transaction index: extendible hashing (Fagin, Nievergelt, Pippenger, Strong, TODS 1979).
///
///     fingerprint ── top 12 bits ──► one of 64 regions ── low bits ──► page ── bits 32…37 ──► line of 4 slots
///
/// An insertion splits at most a few pages, and doubles at most one small directory. So it is never slow.
///
/// The regions get unequal shares of the fingerprints: the share of region i is proportional to 2^(i/64). With equal
/// shares, all pages would become full and split at the same time. The index would then be half full at some times and
/// nearly full at others. With unequal shares, the regions split at different times. So a record needs 26 to 27 bytes
/// at any time (`IndexPartitionTests` measures this).
///
/// A full page first drops the final slots below `floor`. So the memory does not grow with what the runs have.
package final class IndexPartition {
    static let pageBytes = 4_096
    static let slotsPerPage = 256
    static let regionCount = 64
    /// A line is one CPU cache line. A look-up waits for memory once, or twice if the line is full.
    static let slotsPerLine = 4
    /// Number of lines in which a fingerprint may be: its own line and the next ones. If all are full, the page splits.
    static let probeLimit = 16

    /// One region has a directory of pages. An entry of the directory is the address of a page (a multiple of 4,096)
    /// plus the depth of this page. The depth is the number of low bits that all fingerprints in the page have in
    /// common. The entry is 0 if there is no page yet.
    struct Region {
        var directory: UnsafeMutablePointer<UInt>
        /// Number of directory entries − 1. The number of entries is a power of two.
        var mask: UInt64
    }

    /// A view for look-ups in hot loops. It stays valid as long as the partition exists.
    struct Reader {
        let regions: UnsafeMutablePointer<Region>
        let regionOfPrefix: UnsafePointer<UInt8>

        @inline(__always)
        func region(_ fingerprint: UInt64) -> UnsafeMutablePointer<Region> {
            regions + Int(regionOfPrefix[Int(truncatingIfNeeded: fingerprint >> 52)])
        }

        /// The directory entry for a fingerprint. This entry leads to the page of the fingerprint.
        @inline(__always)
        func entry(_ fingerprint: UInt64) -> UnsafeMutablePointer<UInt> {
            let region = region(fingerprint)
            return region.pointee.directory + Int(truncatingIfNeeded: fingerprint & region.pointee.mask)
        }

        /// The page of a fingerprint; `nil` if its region has no page yet.
        @inline(__always)
        func page(_ fingerprint: UInt64) -> UnsafeMutablePointer<IndexSlot>? {
            IndexPartition.page(entry(fingerprint).pointee)
        }

        /// Brings the line of a fingerprint into the CPU cache, and the next one, which is needed if the first is full.
        @inline(__always)
        func prefetch(_ fingerprint: UInt64) {
            guard let page = page(fingerprint) else { return }
            suanpan_prefetch(page + line(fingerprint))
            suanpan_prefetch(page + (line(fingerprint) &+ slotsPerLine) & 255)
        }

        /// Call it a while after `prefetch`. If the second of those lines is full, the search is likely to be long.
        @inline(__always)
        func prefetchOverflow(_ fingerprint: UInt64) {
            let first = line(fingerprint)
            guard let page = page(fingerprint), page[(first &+ 2 * slotsPerLine &- 1) & 255].word != 0 else { return }
            for later in 2..<6 { suanpan_prefetch(page + (first &+ later &* slotsPerLine) & 255) }
        }

        /// The slot that has this key, or the free slot where it belongs. `nil` if `makeRoom` must create one.
        @inline(__always)
        func probe(_ key: IndexKey) -> UnsafeMutablePointer<IndexSlot>? {
            guard let page = page(key.fingerprint) else { return nil }
            return IndexPartition.probe(page, key)
        }
    }

    private let regions: UnsafeMutablePointer<Region>
    private var chunks: [(base: UnsafeMutableRawPointer, pages: Int)] = []
    private var pagesUsedInLastChunk = 0
    private var directoryEntries = regionCount
    /// Nobody needs the final slots below this ordinal any more.
    @exclusivity(unchecked) package var floor = Ordinal.zero

    package init() {
        regions = .allocate(capacity: Self.regionCount)
        for i in 0..<Self.regionCount {
            let directory = UnsafeMutablePointer<UInt>.allocate(capacity: 1)
            directory.initialize(to: 0)
            (regions + i).initialize(to: Region(directory: directory, mask: 0))
        }
    }

    deinit {
        for i in 0..<Self.regionCount { regions[i].directory.deallocate() }
        regions.deallocate()
        for chunk in chunks { chunk.base.deallocate() }
    }

    var reader: Reader { Reader(regions: regions, regionOfPrefix: Self.regionOfPrefix.base) }

    /// Memory of pages and directories, in bytes.
    package var byteCount: Int {
        chunks.reduce(0) { $0 + $1.pages } * Self.pageBytes + directoryEntries * 8 + Self.regionCount * 16
    }

    /// The slot with this key, unless it is final and below the floor.
    package func find(_ key: IndexKey) -> IndexSlot? {
        guard let slot = reader.probe(key)?.pointee, slot.word != 0, !slot.isFinal(below: floor.rawValue) else {
            return nil
        }
        return slot
    }

    /// Inserts a slot, or replaces the one with the same key.
    package func store(_ slot: IndexSlot) { (reader.probe(slot.key) ?? makeRoom(slot.key)).pointee = slot }

    /// Brings the lines where these slots belong into the CPU cache.
    ///
    /// - Parameter slots: encoded slots, which begin with their fingerprints.
    func lookAhead(_ slots: UnsafeRawBufferPointer) {
        let reader = reader
        for offset in stride(from: 0, to: slots.count, by: MemoryLayout<IndexSlot>.size) {
            let fingerprint = UInt64(littleEndian: slots.loadUnaligned(fromByteOffset: offset, as: UInt64.self))
            reader.prefetch(fingerprint)
        }
    }

    /// The page to which a directory entry leads; `nil` if there is no page yet.
    @inline(__always)
    static func page(_ entry: UInt) -> UnsafeMutablePointer<IndexSlot>? {
        UnsafeMutablePointer(bitPattern: entry & ~0xFFF)
    }

    /// Position of a fingerprint's line in the page: the number of its first slot.
    @inline(__always)
    static func line(_ fingerprint: UInt64) -> Int { Int(truncatingIfNeeded: (fingerprint >> 32) & 63) &* slotsPerLine }

    /// Searches slot by slot, from the start of the fingerprint's own line (linear probing). Every line is filled from
    /// its front, so the search can end at the first free slot.
    @inline(__always)
    static func probe(
        _ page: UnsafeMutablePointer<IndexSlot>, _ key: IndexKey
    ) -> UnsafeMutablePointer<IndexSlot>? {
        var at = line(key.fingerprint)
        var left = probeLimit &* slotsPerLine
        while left > 0 {
            let slot = page + at
            if slot.pointee.word == 0 { return slot }
            if slot.pointee.fingerprint == key.fingerprint, slot.pointee.word & IndexSlot.tagMask == key.tag {
                return slot
            }
            at = (at &+ 1) & 255
            left &-= 1
        }
        return nil
    }

    /// Splits pages until there is a free slot for `key`, and returns it. Needed if `probe` returned `nil`.
    @inline(never)
    func makeRoom(_ key: IndexKey) -> UnsafeMutablePointer<IndexSlot> {
        let reader = reader
        let region = reader.region(key.fingerprint)
        while true {
            if let slot = reader.probe(key) { return slot }
            split(region, key.fingerprint)
        }
    }

    private func split(_ region: UnsafeMutablePointer<Region>, _ fingerprint: UInt64) {
        let position = Int(truncatingIfNeeded: fingerprint & region.pointee.mask)
        let entry = region.pointee.directory[position]
        if entry == 0 {
            region.pointee.directory[position] = UInt(bitPattern: newPage())
            return
        }
        let page = UnsafeMutablePointer<IndexSlot>(bitPattern: entry & ~0xFFF)!
        let floor = floor.rawValue
        var used = 0
        var dropped = 0
        for at in 0..<Self.slotsPerPage where page[at].word != 0 {
            used &+= 1
            if page[at].isFinal(below: floor) { dropped &+= 1 }
        }
        // A page that would stay more than half full splits anyway. Searches are slow in pages that are often full.
        if dropped > 0, used - dropped <= Self.slotsPerPage / 2 { return redistribute(page, page, bit: 0, mask: 0) }
        let depth = UInt64(entry & 0xFFF)
        precondition(depth < 31, "more fingerprints alike than a hash can produce")
        if 1 << depth > region.pointee.mask { double(region) }
        let sibling = newPage()
        redistribute(page, sibling, bit: depth, mask: 1)
        // Every directory entry that led to the old page now leads to it or to its sibling, both 1 deeper.
        let step = 1 << Int(depth)
        var at = Int(truncatingIfNeeded: fingerprint) & (step - 1)
        while at <= Int(region.pointee.mask) {
            let address = UInt(bitPattern: at & step == 0 ? page : sibling)
            region.pointee.directory[at] = address | UInt(depth + 1)
            at += step
        }
    }

    private func double(_ region: UnsafeMutablePointer<Region>) {
        let size = Int(region.pointee.mask) + 1
        let doubled = UnsafeMutablePointer<UInt>.allocate(capacity: size * 2)
        doubled.initialize(from: region.pointee.directory, count: size)
        (doubled + size).initialize(from: region.pointee.directory, count: size)
        region.pointee.directory.deallocate()
        region.pointee.directory = doubled
        region.pointee.mask = UInt64(size) * 2 - 1
        directoryEntries += size
    }

    /// Divides the slots of a full page between this page and its sibling, and drops those below the floor. With a
    /// `mask` of 0, none goes to the sibling.
    private func redistribute(
        _ page: UnsafeMutablePointer<IndexSlot>, _ sibling: UnsafeMutablePointer<IndexSlot>, bit: UInt64, mask: UInt64
    ) {
        let floor = floor.rawValue
        let lineCount = Self.slotsPerPage / Self.slotsPerLine
        withUnsafeTemporaryAllocation(of: IndexSlot.self, capacity: Self.slotsPerPage) { copy in
            let old = copy.baseAddress!
            old.initialize(from: page, count: Self.slotsPerPage)
            UnsafeMutableRawPointer(page).initializeMemory(as: UInt8.self, repeating: 0, count: Self.pageBytes)
            withUnsafeTemporaryAllocation(of: Int.self, capacity: lineCount * 2) { filled in
                filled.initialize(repeating: 0)
                // The slots are moved in their old order, starting with a line that received no slots from the line
                // before. So no slot moves further away from its own line, and all slots stay within `probeLimit`.
                let start = Self.uncrossed(UnsafeBufferPointer(start: old, count: Self.slotsPerPage))
                for step in 0..<Self.slotsPerPage {
                    let slot = old[(start &+ step) & 255]
                    if slot.word == 0 || slot.isFinal(below: floor) { continue }
                    let goes = Int(truncatingIfNeeded: slot.fingerprint &>> bit & mask)
                    let fills = filled.baseAddress! + goes &* lineCount
                    var line = Self.line(slot.fingerprint) / Self.slotsPerLine
                    while fills[line] == Self.slotsPerLine { line = (line &+ 1) & (lineCount &- 1) }
                    (goes == 0 ? page : sibling)[line &* Self.slotsPerLine &+ fills[line]] = slot
                    fills[line] &+= 1
                }
            }
        }
    }

    /// Finds a line that received no slots from the line before, and returns its first slot. Such a line exists: the
    /// line after a free slot received nothing, and in a full page the line after the slot that was filled last.
    private static func uncrossed(_ slots: UnsafeBufferPointer<IndexSlot>) -> Int {
        for candidate in stride(from: 0, to: slotsPerPage, by: slotsPerLine) {
            let crossed = (0..<(probeLimit - 1) * slotsPerLine).contains { distance in
                let at = (candidate + distance) & 255
                let behind = (at - line(slots[at].fingerprint)) & 255
                return slots[at].word != 0 && behind / slotsPerLine > distance / slotsPerLine
            }
            if !crossed { return candidate }
        }
        preconditionFailure("some slot of a page was filled last")
    }

    /// Returns a page of free slots. Pages are parts of larger chunks. The first chunk is small and later chunks have
    /// up to 1 MiB, so a shard with few payments needs little memory.
    private func newPage() -> UnsafeMutablePointer<IndexSlot> {
        if chunks.isEmpty || pagesUsedInLastChunk == chunks[chunks.count - 1].pages {
            let pages = min(256, 4 << min(chunks.count, 6))
            chunks.append((.allocate(byteCount: pages * Self.pageBytes, alignment: Self.pageBytes), pages))
            pagesUsedInLastChunk = 0
        }
        let page = chunks[chunks.count - 1].base + pagesUsedInLastChunk * Self.pageBytes
        pagesUsedInLastChunk += 1
        page.initializeMemory(as: UInt8.self, repeating: 0, count: Self.pageBytes)
        return page.assumingMemoryBound(to: IndexSlot.self)
    }

    /// The region for each value of a fingerprint's top 12 bits.
    private static let regionOfPrefix = PrefixTable()

    private struct PrefixTable: @unchecked Sendable {
        let base: UnsafePointer<UInt8>

        init() {
            let table = UnsafeMutablePointer<UInt8>.allocate(capacity: 4_096)
            // 2^(1/64). This is exact enough: the last region ends at the end of the table.
            let ratio = 1.010889286051700460
            var bound = 1.0
            var region = 0
            for prefix in 0..<4_096 {
                // Region i ends at this fraction of the table: 2^((i + 1)/64) − 1.
                while region < 63, Double(prefix) >= (bound * ratio - 1) * 4_096 {
                    bound *= ratio
                    region += 1
                }
                table[prefix] = UInt8(region)
            }
            base = UnsafePointer(table)
        }
    }
}
