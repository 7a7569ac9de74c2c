import SuanpanFileFormats
import SuanpanWire

/// Goes through a sorted run that is not sound, and replaces each wrong or missing block by that of a peer.
///
/// ```
/// read own blocks ──▶ all right ──────────────────────────────▶ next blocks ──▶ … ──▶ sync, header, sync ──▶ sound
///                 └─▶ `wanted` ──▶ a peer's bytes ──▶ write ──┘
/// ```
/// The header is written last. So the next start knows a file whose fetch was interrupted.
package final class SortedRunRepair {
    /// One MiB.
    package static let blocksAtOnce = 256
    package static let blockBytes = SortedRunBlocks.size

    /// The blocks that the owner should request from a peer now. It then calls `take` or `giveUp`.
    package var wanted: Range<Int>? { wrong.first.map { $0..<wrong[wrong.count - 1] + 1 } }
    package private(set) var isOver = false
    package var name: SortedRunName { run.name }

    let run: SortedRun
    /// Number of intact blocks that the replica had itself.
    private(set) var ownBlocks = 0
    private let disk: SortedRunDisk
    private var wrong: [Int] = []
    private var next = 0
    /// Block 0, if it came from a peer.
    private var header: Slab?
    private var fetched = 0
    /// Whether a peer had the run for the present blocks, and whether all blocks so far are right now.
    private var isKnownToPeer = false
    private var isComplete = true
    private var hasDiskFailed = false

    init(_ run: SortedRun, disk: SortedRunDisk) {
        self.run = run
        self.disk = disk
        // Somebody may have removed or replaced the file while it was open.
        for lane in [DiskOperation.Lane.read, .runs] { disk.perform(.close(.run(run.name)), lane) }
        readNextBlocks()
    }

    private func readNextBlocks() {
        guard !run.isRetired, !hasDiskFailed else { return isOver = true }
        let blocks = next == 0 ? 0..<1 : (next..<max(next, run.header?.blocks ?? 0)).prefix(Self.blocksAtOnce)
        guard !blocks.isEmpty else { return finish() }
        next = blocks.upperBound
        isKnownToPeer = false
        disk.readUnchecked(blocks, of: name, .runs) { [self] slab in
            wrong = blocks.filter { !run.format.isIntact($0, in: slab.bytes, first: blocks.lowerBound) }
            ownBlocks += blocks.count - wrong.count
            guard wrong.isEmpty else { return }
            if blocks.lowerBound == 0 { run.header = SortedRunHeader(slab.bytes, of: name, run.format) }
            readNextBlocks()
        }
    }

    /// Takes a peer's bytes for `wanted`. Afterwards `wanted` has the blocks that are wrong there too.
    package func take(_ bytes: UnsafeRawBufferPointer) {
        guard let first = wrong.first else { return }
        guard !run.isRetired else { return giveUp() }
        isKnownToPeer = isKnownToPeer || !bytes.isEmpty
        var right = wrong.filter { run.format.isIntact($0, in: bytes, first: first) }[...]
        let taken = Set(right)
        wrong.removeAll(where: taken.contains)
        if !right.isEmpty, fetched == 0 { perform(.open(.run(name), create: true)) }
        fetched += right.count * SortedRunBlocks.size
        while let start = right.first {
            let count = right.enumerated().prefix { $1 == start + $0 }.count
            let slab = Slab(
                copying: FileFormat.slice(bytes, (start - first) * SortedRunBlocks.size, count * SortedRunBlocks.size))
            if start == 0 {
                header = slab
                run.header = SortedRunHeader(slab.bytes, of: name, run.format)
            } else {
                perform(.write(.run(name), offset: UInt64(start * SortedRunBlocks.size), [slab]))
            }
            right = right.dropFirst(count)
        }
        if wrong.isEmpty { readNextBlocks() }
    }

    /// No peer has the wanted blocks. The later ones are still worth a try if a peer has the run.
    package func giveUp() {
        wrong = []
        isComplete = false
        if isKnownToPeer { readNextBlocks() } else { isOver = true }
    }

    private func finish() {
        guard isComplete, run.header != nil else { return isOver = true }
        perform(.sync(.run(name))) { [self] in
            guard !run.isRetired, !hasDiskFailed else { return isOver = true }
            if let header {
                perform(.write(.run(name), offset: 0, [header]))
                perform(.sync(.run(name)))
            }
            perform(.syncDirectory) { [self] in
                isOver = true
                guard !run.isRetired, !hasDiskFailed else { return }
                run.isSound = true
                disk.events.append(.repaired(name, bytes: fetched))
            }
        }
    }

    private func perform(_ kind: DiskOperation.Kind, then: @escaping () -> Void = {}) {
        disk.perform(kind) { [self] result in
            if case .failed(let error) = result, !hasDiskFailed {
                hasDiskFailed = true
                if !run.isRetired { disk.events.append(.notWritten(name, error)) }
            }
            then()
        }
    }
}
