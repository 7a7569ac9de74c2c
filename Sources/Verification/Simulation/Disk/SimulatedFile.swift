import SuanpanClearingModel

/// One file of a simulated disk. It has the contents that a process reads now, and those that remain after a power
/// loss.
final class SimulatedFile {
    static let pageSize = 4_096
    static let sectorSize = 512

    /// The bytes after the end of the file are zero, so that the file can grow without a copy.
    private var storage = UnsafeMutableRawBufferPointer(start: nil, count: 0)
    private(set) var count = 0
    /// The pages from here on were never written, so they contain zeros.
    private var blankFrom = 0
    /// The pages written since the last sync. Their contents at that sync are in `images`, in this range.
    private var dirty: [(page: Int, image: Range<Int>)] = []
    private var images: [UInt8] = []
    /// For each page, the value of `syncs` when it was first written after a sync. Avoids a search in `dirty`.
    private var dirtySince: [Int] = []
    private var syncs = 1
    private var syncedCount = 0
    /// Pages whose sync failed, with their old contents on the disk. Processes read the new contents while the page
    /// cache has them, and the system never writes these again (Rebello et al., "Can Applications Recover from fsync
    /// Failures?", ATC 2020).
    private var phantoms: [(page: Int, platter: [UInt8])] = []
    /// Ranges that were written and synced, oldest first. Damage chooses among them.
    private(set) var settled: [Range<Int>] = []
    private(set) var unsettled: [Range<Int>] = []

    deinit { storage.deallocate() }

    /// What a process reads. Valid until the file changes.
    var contents: UnsafeRawBufferPointer { UnsafeRawBufferPointer(rebasing: storage[..<count]) }

    func write(_ data: UnsafeRawBufferPointer, at offset: Int) {
        let end = offset + data.count
        guard data.count > 0 else { return }
        remember(offset..<end)
        if count < end { grow(to: end) }
        UnsafeMutableRawBufferPointer(rebasing: storage[offset..<end]).copyMemory(from: data)
    }

    /// Writes zeros. A page that was never written already contains zeros, so nothing happens there.
    func fill(_ range: Range<Int>) {
        guard range.lowerBound < blankFrom * Self.pageSize else { return }
        [UInt8](repeating: 0, count: range.count).withUnsafeBytes { write($0, at: range.lowerBound) }
    }

    /// Remembers the range of one write, so that damage can choose it later.
    func wrote(_ range: Range<Int>) { unsettled.append(range) }

    /// Extends the file with zeros. They are as durable as the length of the file.
    func extend(to count: Int) {
        if self.count < count { grow(to: count) }
    }

    private func grow(to count: Int) {
        if count > storage.count {
            let larger = UnsafeMutableRawBufferPointer.allocate(byteCount: max(count, 2 * storage.count), alignment: 16)
            larger.copyMemory(from: contents)
            larger[self.count...].initializeMemory(as: UInt8.self, repeating: 0)
            storage.deallocate()
            storage = larger
        }
        self.count = count
    }

    private func cut(to count: Int) {
        storage[count..<self.count].initializeMemory(as: UInt8.self, repeating: 0)
        self.count = count
    }

    func sync() {
        syncedCount = count
        settled += unsettled
        endSync()
    }

    /// A sync fails. The system regards the data as written, although some of it is not on the disk.
    func failSync() {
        phantoms += dirty.map { (page: $0.page, platter: Array(images[$0.image])) }
        endSync()
    }

    /// From now on the system regards all pages as written.
    private func endSync() {
        dirty.removeAll(keepingCapacity: true)
        images.removeAll(keepingCapacity: true)
        unsettled.removeAll(keepingCapacity: true)
        syncs += 1
    }

    /// The page cache is dropped, so processes now read what is on the disk. Returns whether any contents have changed.
    func dropCache(_ random: inout SeededRandom) -> Bool {
        guard !phantoms.isEmpty else { return false }
        let lost = phantoms.filter { _ in random.oneIn(2) }
        phantoms = []
        for (page, platter) in lost { restore(page, platter[...], sectors: .max) }
        return !lost.isEmpty
    }

    /// The power fails. Each unsynced page keeps its old contents, has the new contents, or has a mixture of sectors.
    func losePower(_ random: inout SeededRandom) {
        _ = dropCache(&random)
        for (page, image) in dirty.sorted(by: { $0.page < $1.page }) {
            switch random.below(3) {
            case 0: break
            case 1: restore(page, images[image], sectors: .max)
            default: restore(page, images[image], sectors: random.next())
            }
        }
        if count > syncedCount, random.below(2) == 0 {
            cut(to: count - Int(random.below(UInt64(count - syncedCount + 1))))
        }
        sync()
        // Data that survived without a sync was never promised to anybody, so damage does not choose it.
        settled = settled.filter { $0.upperBound <= count }
    }

    /// Changes durable bytes without anybody noticing.
    func damage(_ body: (UnsafeMutableRawBufferPointer) -> Void) {
        body(UnsafeMutableRawBufferPointer(rebasing: storage[..<count]))
    }

    /// Removes the end of the file without anybody noticing.
    func shorten(to count: Int) {
        cut(to: count)
        syncedCount = min(syncedCount, count)
        settled = settled.filter { $0.upperBound <= count }
    }

    /// Replaces bytes without anybody noticing. The file may have become shorter since the offset was chosen.
    func overwrite(with bytes: [UInt8], at offset: Int) {
        for (at, byte) in zip(min(offset, count)..<count, bytes) { storage[at] = byte }
    }

    /// Whether these bytes would turn a sector with data into zeros.
    func wouldZeroSector(with bytes: [UInt8], at offset: Int) -> Bool {
        stride(from: 0, to: bytes.count, by: Self.sectorSize).contains { start in
            bytes.dropFirst(start).prefix(Self.sectorSize).allSatisfy { $0 == 0 }
                && contents.dropFirst(offset + start).prefix(Self.sectorSize).contains { $0 != 0 }
        }
    }

    private func remember(_ range: Range<Int>) {
        let last = (range.upperBound - 1) / Self.pageSize
        while dirtySince.count <= last { dirtySince.append(0) }
        for page in range.lowerBound / Self.pageSize...last where dirtySince[page] != syncs {
            dirtySince[page] = syncs
            let start = min(page * Self.pageSize, count)
            let before = images.count
            // A page without an image contained zeros.
            if let phantom = phantoms.firstIndex(where: { $0.page == page }) {
                images += phantoms.remove(at: phantom).platter
            } else if page < blankFrom {
                let end = min(start + Self.pageSize, count)
                images.append(contentsOf: UnsafeRawBufferPointer(rebasing: storage[start..<end]))
            }
            dirty.append((page, before..<images.count))
        }
        blankFrom = max(blankFrom, last + 1)
    }

    private func restore(_ page: Int, _ image: ArraySlice<UInt8>, sectors: UInt64) {
        let start = page * Self.pageSize
        for sector in 0..<Self.pageSize / Self.sectorSize where sectors >> UInt64(sector) & 1 == 1 {
            for offset in sector * Self.sectorSize..<(sector + 1) * Self.sectorSize where start + offset < count {
                storage[start + offset] = offset < image.count ? image[image.startIndex + offset] : 0
            }
        }
    }
}
