import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// Turns outcomes and items into the blocks of a sorted run. It keeps only the filter and the blocks that nobody has
/// taken.
package final class SortedRunEncoder {
    private(set) var header: SortedRunHeader
    let filter: SortedRunFilter
    /// Blocks that are complete, with the number of the first one. The caller writes and removes them.
    package var output: [(block: Int, bytes: Slab)] = []
    /// Number of slots with the same key as the slot before.
    private(set) var repeatedKeys = 0

    private let format: SortedRunBlocks
    private var outcomes: [UInt8] = []
    private var nextOutcomeBlock = 1
    private var nextFilterPiece = 0
    /// The page that is being filled, its number, and its number of items.
    private let page = UnsafeMutablePointer<UInt64>.allocate(capacity: SortedRunBlocks.size / 8)
    private var pageNumber: Int
    private var pageCount = 0
    /// Complete blocks that are not in `output` yet.
    private var completed: [UInt8] = []

    init(_ name: SortedRunName, startDigest: UInt64, capacity: Int, filterBits: Int, disk: SortedRunDisk) {
        let bitsPerBlock = SortedRunFilter.linesPerBlock * 512
        header = SortedRunHeader(
            name: name, startDigest: startDigest, capacity: capacity,
            filterBlocks: (capacity * filterBits + bitsPerBlock - 1) / bitsPerBlock)
        filter = SortedRunFilter(header, disk.filterMemory)
        format = SortedRunBlocks(name, cluster: disk.cluster)
        pageNumber = header.firstPage
        page.initialize(repeating: 0, count: SortedRunBlocks.size / 8)
    }

    /// For tests that write runs of their own.
    package convenience init(_ name: SortedRunName, startDigest: UInt64, capacity: Int, cluster: ClusterID) {
        let disk = SortedRunDisk(cluster: cluster)
        self.init(name, startDigest: startDigest, capacity: capacity, filterBits: Limits.filterBits, disk: disk)
    }

    deinit { page.deallocate() }

    /// Adds the codes of the next ordinals. All of them come before the first item.
    package func add(outcomes codes: [UInt8], isLast: Bool) {
        outcomes += codes
        var rest = outcomes[...]
        while rest.count >= SortedRunBlocks.contentBytes || isLast && !rest.isEmpty {
            let part = rest.prefix(SortedRunBlocks.contentBytes)
            part.withUnsafeBytes {
                UnsafeMutableRawPointer(page + 2).copyMemory(from: $0.baseAddress!, byteCount: $0.count)
            }
            completeBlock(nextOutcomeBlock, count: part.count)
            nextOutcomeBlock += 1
            rest = rest.dropFirst(part.count)
        }
        outcomes = Array(rest)
        flush(before: nextOutcomeBlock)
    }

    /// Adds items in any order. Their fingerprints are above those of all earlier calls.
    package func add(items unsorted: [UInt64]) {
        let kind = header.name.kind
        let words = kind.words
        let tagMask = kind.tagMask
        let perPage = kind.itemsPerPage
        let header = header
        let reader = filter.reader
        let page = page
        var number = pageNumber
        var count = pageCount
        var added = 0
        let firstPage = header.firstPage
        let homePages = UInt64(header.homePages)
        var sorted = Self.sorted(unsorted, kind)
        sorted.withUnsafeMutableBufferPointer { items in
            for at in stride(from: 0, to: items.count, by: words) {
                let item = items.baseAddress! + at
                let fingerprint = item[0]
                if at + words < items.count, item[words] == fingerprint, (item[words + 1] ^ item[1]) & tagMask == 0 {
                    // Of a row, the newest version stays. Of an id, look-ups find the older slot.
                    if kind == .refunds { continue }
                    repeatedKeys += 1
                }
                let home = firstPage &+ Int(truncatingIfNeeded: fingerprint.multipliedFullWidth(by: homePages).high)
                while number < home || count == perPage {
                    completeBlock(number, count: count)
                    number += 1
                    count = 0
                }
                Self.copy(item, to: page + 2 + count &* words, words)
                count = count &+ 1
                added = added &+ 1
                let (piece, offset) = reader.place(of: fingerprint)
                let memory = reader.pieces[piece] ?? filter.memory(of: piece).baseAddress!
                let line = (memory + offset).assumingMemoryBound(to: UInt64.self)
                for word in 0..<8 { line[word] |= SortedRunFilter.Reader.bit(of: fingerprint, word: word) }
            }
            if !items.isEmpty { completeFilter(before: reader.place(of: items[items.count - words]).piece) }
        }
        pageNumber = number
        pageCount = count
        self.header.count += added
        flush(before: pageNumber)
    }

    package func finish() {
        while pageCount > 0 || pageNumber < header.firstPage + header.homePages {
            completeBlock(pageNumber, count: pageCount)
            pageNumber += 1
            pageCount = 0
        }
        flush(before: pageNumber)
        completeFilter(before: filter.pieceCount)
        header.blocks = pageNumber
        output.append((0, header.encoded(format)))
    }

    private func completeBlock(_ number: Int, count: Int) {
        format.seal(page, number: number, count: count)
        completed.append(contentsOf: UnsafeRawBufferPointer(start: page, count: SortedRunBlocks.size))
        page.update(repeating: 0, count: SortedRunBlocks.size / 8)
    }

    private func flush(before next: Int) {
        guard !completed.isEmpty else { return }
        output.append((next - completed.count / SortedRunBlocks.size, Slab(completed)))
        completed.removeAll(keepingCapacity: true)
    }

    private func completeFilter(before end: Int) {
        while nextFilterPiece < end {
            let memory = filter.memory(of: nextFilterPiece)
            let blocks = filter.blocks(of: nextFilterPiece)
            for (position, number) in blocks.enumerated() {
                format.seal(memory.baseAddress! + position * SortedRunBlocks.size, number: number)
            }
            output.append((blocks.lowerBound, Slab(copying: UnsafeRawBufferPointer(memory))))
            nextFilterPiece += 1
        }
    }

    // MARK: Sorting

    @inline(__always)
    static func copy(_ item: UnsafePointer<UInt64>, to target: UnsafeMutablePointer<UInt64>, _ words: Int) {
        target[0] = item[0]
        target[1] = item[1]
        if words == 4 {
            target[2] = item[2]
            target[3] = item[3]
        }
    }

    /// Sorts by fingerprint, tag and ordinal. Fingerprints are spread evenly, so a counting sort leaves few items in
    /// each bucket, and an insertion sort does the rest. O(items).
    private static func sorted(_ items: [UInt64], _ kind: SortedRunKind) -> [UInt64] {
        let words = kind.words
        let count = items.count / kind.words
        let order = kind.tagMask | (Ordinal.count - 1)
        guard count > 1 else { return items }
        return items.withUnsafeBufferPointer { buffer in
            let source = buffer.baseAddress!
            var lowest = UInt64.max
            var highest = UInt64(0)
            for at in 0..<count {
                lowest = min(lowest, source[at &* words])
                highest = max(highest, source[at &* words])
            }
            let shift = UInt64(max(0, count.leadingZeroBitCount - (highest - lowest).leadingZeroBitCount))
            let ends = UnsafeMutableBufferPointer<UInt32>.allocate(capacity: Int((highest - lowest) >> shift) + 2)
            defer { ends.deallocate() }
            ends.initialize(repeating: 0)
            @inline(__always)
            func bucket(_ at: Int) -> Int { Int(truncatingIfNeeded: (source[at &* words] &- lowest) &>> shift) }
            for at in 0..<count { ends[bucket(at) &+ 1] &+= 1 }
            for at in 1..<ends.count { ends[at] &+= ends[at &- 1] }
            return Array(unsafeUninitializedCapacity: items.count) { buffer, filled in
                let target = buffer.baseAddress!
                filled = items.count
                for at in 0..<count {
                    copy(source + at &* words, to: target + Int(ends[bucket(at)]) &* words, words)
                    ends[bucket(at)] &+= 1
                }
                for at in 1..<count {
                    var item = target + at &* words
                    var before = target + (at &- 1) &* words
                    while before[0] >= item[0], before[0] > item[0] || before[1] & order > item[1] & order {
                        for word in 0..<words { (item[word], before[word]) = (before[word], item[word]) }
                        if before == target { break }
                        item = before
                        before -= words
                    }
                }
            }
        }
    }
}
