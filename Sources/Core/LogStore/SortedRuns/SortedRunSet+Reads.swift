import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger

extension SortedRunSet {
    /// What the sorted runs can say about a key without the disk.
    package enum Probe {
        case absent
        case needsRead
        /// This replica lacks a run that may have the key.
        case unknown
    }

    package enum Finding {
        /// The newest version of a row, or the oldest slot of an id. `nil` = no run has the key.
        case item(IndexItem?)
        case unreadable
    }

    /// Calls `body` with the position in `searched` of each run that may have the key. Returns `false` if runs are
    /// missing. With `isBlind`, no filter is used.
    @inline(__always)
    private func forEachCandidate(
        _ key: IndexKey, in ordinals: Range<Ordinal>, isBlind: Bool, _ body: (Int) -> Void
    ) -> Bool {
        var isKnown = ordinals.upperBound <= end
        let from = ordinals.lowerBound.rawValue
        let to = ordinals.upperBound.rawValue
        for span in spans where span.from < to {
            if span.to <= from { break }
            if span.run < 0 { isKnown = false }
            if span.run < 0 || span.isEmpty { continue }
            if isBlind || span.filter?.mayContain(key.fingerprint) ?? true { body(span.run) }
        }
        return isKnown
    }

    /// Number of filters that a search from this ordinal on may have to probe.
    package func filters(from ordinal: Ordinal) -> Int { spans.partitionPoint { $0.to > ordinal.rawValue } }

    package func probe(_ key: IndexKey, in ordinals: Range<Ordinal>, isBlind: Bool) -> Probe {
        var needsRead = false
        let isKnown = forEachCandidate(key, in: ordinals, isBlind: isBlind) { _ in needsRead = true }
        return !isKnown ? .unknown : needsRead ? .needsRead : .absent
    }

    /// Reads the pages that may have the key, and then calls `then`, perhaps at once. Returns the number of reads that
    /// it has begun.
    @discardableResult
    package func find(
        _ key: IndexKey, in ordinals: Range<Ordinal>, isBlind: Bool, then: @escaping (Finding) -> Void
    ) -> Int {
        var runs: [SortedRun] = []
        let isKnown = forEachCandidate(key, in: ordinals, isBlind: isBlind) { runs.append(searched[$0]) }
        guard isKnown, !runs.isEmpty else {
            then(isKnown ? .item(nil) : .unreadable)
            return 0
        }
        var left = runs.count
        var items = [IndexItem]()
        var failed = [SortedRun]()
        for run in runs {
            read(key, in: run, page: run.header!.homePage(of: key.fingerprint)) { [self] finding in
                if case .item(let item) = finding { items += item.map { [$0] } ?? [] } else { failed.append(run) }
                left -= 1
                guard left == 0 else { return }
                guard failed.isEmpty else {
                    guard failed.allSatisfy(\.isRetired) else { return then(.unreadable) }
                    RareEvent.runRetiredDuringRead.happened()
                    find(key, in: ordinals, isBlind: isBlind, then: then)
                    return
                }
                then(.item(best(of: items)))
            }
        }
        return runs.count
    }

    private func best(of items: [IndexItem]) -> IndexItem? {
        kind == .ids ? items.min { $0.ordinal < $1.ordinal } : items.max { $0.ordinal < $1.ordinal }
    }

    private func read(_ key: IndexKey, in run: SortedRun, page: Int, then: @escaping (Finding) -> Void) {
        disk.read(page..<page + 1, of: run, .read) { [self] bytes in
            guard let bytes else { return then(.unreadable) }
            let (item, mayBeLater) = search(bytes, for: key)
            guard mayBeLater, page + 1 < run.header!.blocks else { return then(.item(item)) }
            RareEvent.pageSpilled.happened()
            read(key, in: run, page: page + 1, then: then)
        }
    }

    /// - Returns: `mayBeLater` if the page is full, and all its keys are lower.
    private func search(_ page: UnsafeRawBufferPointer, for key: IndexKey) -> (item: IndexItem?, mayBeLater: Bool) {
        let size = kind.words * 8
        let tagMask = kind.tagMask
        let items = SortedRunBlocks.content(0, of: page, itemBytes: size)
        func word(_ number: Int, of item: Int) -> UInt64 {
            number < size / 8 ? FileFormat.load(items, item * size + number * 8) : 0
        }
        let count = items.count / size
        let at = (0..<count).partitionPoint {
            (word(0, of: $0), word(1, of: $0) & tagMask) < (key.fingerprint, key.tag)
        }
        guard at < count, word(0, of: at) == key.fingerprint, word(1, of: at) & tagMask == key.tag else {
            return (nil, at == kind.itemsPerPage)
        }
        return (IndexItem(word: word(1, of: at), amount: word(2, of: at), refunded: word(3, of: at)), false)
    }

    /// Searches files that are in memory, for checks from outside the engine. Damaged pages have nothing.
    package func inspect(
        _ key: IndexKey, in ordinals: Range<Ordinal>, files: (FileName) -> UnsafeRawBufferPointer?
    ) -> IndexItem? {
        var items: [IndexItem] = []
        _ = forEachCandidate(key, in: ordinals, isBlind: false) { position in
            let run = searched[position]
            guard let file = files(.run(run.name)), let header = run.header else { return }
            for page in header.homePage(of: key.fingerprint)..<header.blocks
            where run.format.isIntact(page, in: file, first: 0) {
                let (item, mayBeLater) = search(
                    FileFormat.slice(file, page * SortedRunBlocks.size, SortedRunBlocks.size), for: key)
                if let item { items.append(item) }
                if !mayBeLater { break }
            }
        }
        return best(of: items)
    }

    /// Reads the outcome codes of the final slots from an ordinal on; 0 = the record wrote none. `then` gets at least
    /// one code, or `nil` if this replica cannot read it. It may be called at once.
    package func readOutcomes(_ ordinals: Range<Ordinal>, then: @escaping ([UInt8]?) -> Void) {
        let from = ordinals.lowerBound.rawValue
        let wanted = Int(ordinals.upperBound.rawValue - ordinals.lowerBound.rawValue)
        guard let span = spans.first(where: { $0.from <= from }), from < span.to, span.run >= 0 else {
            return then(nil)
        }
        let run = searched[span.run]
        let offset = Int(from - run.name.from.rawValue)
        let count = min(wanted, Int(span.to - from))
        let size = SortedRunBlocks.contentBytes
        let blocks = 1 + offset / size..<2 + (offset + count - 1) / size
        disk.read(blocks, of: run, .read) { [self] bytes in
            guard let bytes else { return run.isRetired ? readOutcomes(ordinals, then: then) : then(nil) }
            let codes = (0..<blocks.count).flatMap { SortedRunBlocks.content($0, of: bytes, itemBytes: 1) }
            then(Array(codes.dropFirst(offset % size).prefix(count)))
        }
    }
}
