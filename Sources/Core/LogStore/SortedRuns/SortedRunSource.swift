import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLedger
import SuanpanWire

/// Feeds an encoder in steps of about a millisecond.
protocol SortedRunSource: AnyObject {
    func step(_ encoder: SortedRunEncoder) -> SortedRunStep
}

enum SortedRunStep {
    /// The step has handled about this many items.
    case worked(Int)
    case waitsForDisk
    case done
    /// An input cannot be read, or is not needed any more.
    case failed
}

/// The items of a memtable. They are first divided into slices by their top bits, so that each sort is short.
final class MemtableSource: SortedRunSource {
    private static let sliceItems = 8_192

    let count: Int
    private let kind: SortedRunKind
    private var outcomes: [UInt8]?
    private var parts: [Slab]
    /// The highest fingerprints come first.
    private var slices: [[UInt64]]

    init(_ memtable: Memtable, _ name: SortedRunName) {
        kind = name.kind
        outcomes = kind == .ids ? memtable.outcomes(name.ordinals) : nil
        parts = memtable.items(kind)
        count = parts.reduce(0) { $0 + $1.count } / (kind.words * 8)
        slices = Array(repeating: [], count: count / Self.sliceItems + 1)
        // Fingerprints are spread evenly, so a slice seldom has a sixteenth more than its share.
        let share = count / slices.count * kind.words
        for slice in slices.indices { slices[slice].reserveCapacity(share + share / 16) }
    }

    func step(_ encoder: SortedRunEncoder) -> SortedRunStep {
        if let codes = outcomes.take() { encoder.add(outcomes: codes, isLast: true) }
        if let part = parts.popLast() { return .worked(withExtendedLifetime(part) { divide(part.bytes) }) }
        guard let slice = slices.popLast() else { return .done }
        encoder.add(items: slice)
        return .worked(slice.count / kind.words)
    }

    private func divide(_ bytes: UnsafeRawBufferPointer) -> Int {
        let items = bytes.assumingMemoryBound(to: UInt64.self)
        let words = kind.words
        slices.withUnsafeMutableBufferPointer { slices in
            for at in stride(from: 0, to: items.count, by: words) {
                let slice = Int((~items[at]).multipliedFullWidth(by: UInt64(slices.count)).high)
                for word in 0..<words { slices[slice].append(items[at + word]) }
            }
        }
        return items.count / words
    }
}

/// The items of some neighbouring sorted runs. Each step takes from all of them the items below one fingerprint.
final class MergeSource: SortedRunSource {
    /// A step takes at most about this many items of each input. An input is read further when it has fewer than twice
    /// as many in memory.
    private static let stepItems = 2_048
    private static let blocksPerRead = 64

    private final class Input {
        let run: SortedRun
        var outcomeBlocks: Range<Int>
        var pages: Range<Int>
        var isReading = false
        var items: [UInt64] = []
        /// The words before this position are taken.
        var taken = 0

        init(_ run: SortedRun, _ header: SortedRunHeader) {
            self.run = run
            outcomeBlocks = 1..<header.firstFilterBlock
            pages = header.firstPage..<header.blocks
        }
    }

    private let inputs: [Input]
    private let words: Int
    private let disk: SortedRunDisk
    private var hasFailed = false

    /// - Precondition: the runs are sound, and ascend.
    init(_ runs: [SortedRun], disk: SortedRunDisk) {
        inputs = runs.map { Input($0, $0.header!) }
        words = runs[0].name.kind.words
        self.disk = disk
    }

    func step(_ encoder: SortedRunEncoder) -> SortedRunStep {
        if hasFailed || inputs.contains(where: \.run.isRetired) { return .failed }
        if let input = inputs.first(where: { !$0.outcomeBlocks.isEmpty }) {
            read(\.outcomeBlocks, of: input, itemBytes: 1) { [self] codes in
                encoder.add(outcomes: Array(codes.joined()), isLast: inputs.allSatisfy(\.outcomeBlocks.isEmpty))
            }
            return .waitsForDisk
        }
        // Every input has in memory all its items below `limit`. `nil` = all that are left.
        var limit: UInt64?
        for input in inputs {
            let left = (input.items.count - input.taken) / words
            if left < 2 * Self.stepItems, !input.pages.isEmpty { readPages(of: input) }
            guard left > Self.stepItems || !input.pages.isEmpty else { continue }
            let last = left == 0 ? 0 : input.items[input.taken + min(left - 1, Self.stepItems) * words]
            limit = min(limit ?? last, last)
        }
        var batch: [UInt64] = []
        for input in inputs {
            let items = input.items
            let left = input.taken / words..<input.items.count / words
            let end = limit.map { limit in left.partitionPoint { items[$0 * words] < limit } } ?? left.upperBound
            batch += items[input.taken..<end * words]
            input.taken = end * words
        }
        guard !batch.isEmpty else { return limit == nil ? .done : .waitsForDisk }
        encoder.add(items: batch)
        return .worked(batch.count / words)
    }

    private func readPages(of input: Input) {
        read(\.pages, of: input, itemBytes: words * 8) { pages in
            input.items.removeFirst(input.taken)
            input.taken = 0
            for page in pages { input.items += page.assumingMemoryBound(to: UInt64.self) }
        }
    }

    /// Reads the next blocks of a range, and removes them from it. `then` gets the content of each.
    private func read(
        _ range: ReferenceWritableKeyPath<Input, Range<Int>>, of input: Input, itemBytes: Int,
        then: @escaping ([UnsafeRawBufferPointer]) -> Void
    ) {
        guard !input.isReading else { return }
        input.isReading = true
        let blocks = input[keyPath: range].prefix(Self.blocksPerRead)
        disk.read(blocks, of: input.run, .runs) { [self] bytes in
            guard let bytes else { return hasFailed = true }
            input.isReading = false
            input[keyPath: range] = input[keyPath: range].dropFirst(blocks.count)
            then((0..<blocks.count).map { SortedRunBlocks.content($0, of: bytes, itemBytes: itemBytes) })
        }
    }
}
