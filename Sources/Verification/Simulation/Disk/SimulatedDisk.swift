import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// The data directory of one simulated node, with all faults that a disk may have.
///
/// The process sees every operation at once; `sync` and `syncDirectory` make it durable. A killed process loses nothing
/// that it wrote. A power loss can lose everything that was not synced, page by page and in any order. It can also undo
/// the latest creations, renames and removals of files.
final class SimulatedDisk: DiskView {
    private var files: [FileName: SimulatedFile] = [:] {
        didSet {
            sortedNames = nil
            latest = nil
        }
    }
    /// The file that was used last, because most operations write to the same one.
    private var latest: (name: FileName, file: SimulatedFile)?
    private var sortedNames: [FileName]?
    /// Names that were created, renamed or removed since the last sync of the directory. Each change has the files that
    /// its names had before.
    private var unsyncedNames: [[(name: FileName, before: SimulatedFile?)]] = []
    /// Pages that the device can no longer read.
    private var unreadable: [(file: FileName, page: Int)] = []
    private var harmedCheckpoints: [FileName] = []
    var isFull = false
    /// If true, the next write or the next sync fails, once.
    var failsNextWrite = false
    var failsNextSync = false

    /// Sorted by their text form.
    var names: [FileName] {
        if let sortedNames { return sortedNames }
        let sorted = files.keys.map { ($0, $0.description) }.sorted { $0.1 < $1.1 }.map(\.0)
        sortedNames = sorted
        return sorted
    }

    func contents(_ name: FileName) -> UnsafeRawBufferPointer? { files[name]?.contents }
    var isHarmed: Bool {
        harmedCheckpoints.contains { files[$0] != nil } || unreadable.contains { files[$0.file] != nil }
    }

    /// Erases all but the map.
    func erase() {
        for name in names where name != .map { files[name] = nil }
        unsyncedNames = []
        unreadable = []
        harmedCheckpoints = []
    }

    /// Erases all but the checkpoints and sorted runs, and makes that durable.
    func eraseLog() {
        for name in names where name.isSegment || name == .identity { files[name] = nil }
        unsyncedNames = []
    }

    /// Makes a durable file.
    func put(_ bytes: [UInt8], as name: FileName) {
        let file = SimulatedFile()
        bytes.withUnsafeBytes { file.write($0, at: 0) }
        file.sync()
        files[name] = file
    }

    /// A copy of all files, as a process would read them now.
    func image() -> SimulatedDisk {
        let image = SimulatedDisk()
        for name in names { image.put(Array(files[name]!.contents), as: name) }
        return image
    }

    func eraseRuns() { for case .run(let name) in names { files[.run(name)] = nil } }

    // MARK: Operations

    func perform(_ kind: DiskOperation.Kind) -> DiskCompletion.Result {
        switch kind {
        case .list: return .names(names.map { FileEntry(name: $0, size: UInt64(files[$0]!.count)) })
        case .open(let name, let create): return open(name, create: create)
        case .preallocate(let name, let bytes): return isFull ? Self.full : with(name) { $0.extend(to: Int(bytes)) }
        case .fill(let name, let offset, let count):
            let range = Int(offset)..<Int(offset) + count
            replaceUnreadable(range, of: name)
            return with(name) { $0.fill(range) }
        case .write(let name, let offset, let slabs): return write(name, Int(offset), slabs)
        case .sync(let name):
            if failsNextSync {
                failsNextSync = false
                files[name]?.failSync()
                return Self.broken
            }
            return with(name) { $0.sync() }
        case .read(let name, let offset, let count): return read(name, Int(offset), count)
        case .remove(let name):
            if files[name] != nil { change([(name, nil)]) }
            return .done
        case .rename(let from, let to):
            guard let file = files[from] else { return Self.missing }
            change([(from, nil), (to, file)])
            return .done
        case .syncDirectory:
            unsyncedNames.removeAll()
            return .done
        case .freeSpace: return .number(isFull ? 1 << 20 : 1 << 40)
        case .close: return .done
        }
    }

    private static let missing = DiskCompletion.Result.failed(DiskError(code: 2, message: "no such file"))
    private static let broken = DiskCompletion.Result.failed(
        DiskError(code: DiskError.unreadableCode, message: "simulated device error"))
    private static let full = DiskCompletion.Result.failed(
        DiskError(code: DiskError.noSpaceCode, message: "simulated full disk"))

    private func with(_ name: FileName, _ body: (SimulatedFile) -> Void) -> DiskCompletion.Result {
        guard let file = file(name) else { return Self.missing }
        body(file)
        return .done
    }

    /// Gives each name another file, or none. A power loss undoes all of this or nothing.
    private func change(_ names: [(name: FileName, file: SimulatedFile?)]) {
        unsyncedNames.append(names.map { (name: $0.name, before: files[$0.name]) })
        for (name, file) in names { files[name] = file }
    }

    private func file(_ name: FileName) -> SimulatedFile? {
        if let latest, latest.name == name { return latest.file }
        latest = files[name].map { (name, $0) }
        return latest?.file
    }

    private func open(_ name: FileName, create: Bool) -> DiskCompletion.Result {
        if files[name] == nil {
            guard create else { return Self.missing }
            if isFull { return Self.full }
            change([(name, SimulatedFile())])
        }
        return .done
    }

    private func write(_ name: FileName, _ offset: Int, _ slabs: [Slab]) -> DiskCompletion.Result {
        if failsNextWrite {
            failsNextWrite = false
            return Self.broken
        }
        guard let file = file(name) else { return Self.missing }
        var position = offset
        if isFull, offset + slabs.reduce(0, { $0 + $1.count }) > file.count { return Self.full }
        for slab in slabs {
            file.write(slab.bytes, at: position)
            position += slab.count
        }
        file.wrote(offset..<position)
        replaceUnreadable(offset..<position, of: name)
        return .done
    }

    /// A device replaces an unreadable sector when it is written.
    private func replaceUnreadable(_ range: Range<Int>, of name: FileName) {
        unreadable.removeAll { $0.file == name && range.contains($0.page * SimulatedFile.pageSize) }
    }

    /// Whether a write of several pages to this segment is not synced yet.
    func hasLargeWrite(_ name: FileName) -> Bool {
        name.isSegment && file(name)?.unsettled.contains { $0.count > SimulatedFile.pageSize } == true
    }

    private func read(_ name: FileName, _ offset: Int, _ count: Int) -> DiskCompletion.Result {
        guard let file = files[name] else { return Self.missing }
        let start = min(offset, file.count)
        let range = start..<min(start + count, file.count)
        let hits = unreadable.contains {
            $0.file == name && $0.page * SimulatedFile.pageSize < range.upperBound
                && ($0.page + 1) * SimulatedFile.pageSize > range.lowerBound
        }
        if hits { return Self.broken }
        return .bytes(Slab(copying: UnsafeRawBufferPointer(rebasing: file.contents[range])))
    }

    // MARK: Faults

    /// The power fails. Any part of the unsynced data is lost.
    func losePower(_ random: inout SeededRandom) {
        let kept = Int(random.below(UInt64(unsyncedNames.count + 1)))
        for change in unsyncedNames[kept...].reversed() {
            for (name, file) in change { files[name] = file }
        }
        unsyncedNames.removeAll()
        for name in names { files[name]!.losePower(&random) }
    }

    /// A new process reads from the disk and not from the page cache. Data whose sync failed may be missing there.
    /// Returns whether any is missing.
    func dropCache(_ random: inout SeededRandom) -> Bool {
        var isAnyLost = false
        for name in names where files[name]!.dropCache(&random) { isAnyLost = true }
        return isAnyLost
    }

    /// Damages durable data that log replay can tell from a torn tail. Returns `nil` if there is none.
    func damage(_ kind: DiskDamage, _ random: inout SeededRandom) -> String? {
        let candidates = names.filter { name in
            switch name {
            case .segment, .checkpoint, .identity, .map: !files[name]!.settled.isEmpty
            default: false
            }
        }
        guard !candidates.isEmpty else { return nil }
        let name = target(among: candidates, &random)
        guard case .checkpoint(let shard, _) = name, random.oneIn(3) else { return damage(name, kind, &random) }
        // Damages all checkpoints of a shard, so that only a peer has the state.
        let all = candidates.filter { if case .checkpoint(shard, _) = $0 { true } else { false } }
        let harm = all.compactMap { damage($0, kind, &random) }
        return harm.isEmpty ? nil : harm.joined(separator: ", ")
    }

    /// Removes a file, empties it, or cuts it short. A node without its identity or without any segment refuses to
    /// start, so these stay. Returns `nil` if there is no file.
    func loseFile(_ random: inout SeededRandom) -> String? {
        let segments = names.filter { $0.isSegment && $0 != .spareSegment }
        let others = names.filter { if case .checkpoint = $0 { true } else { $0 == .map || $0 == .spareSegment } }
        guard let newest = segments.last else { return nil }
        let name = random.oneIn(2) ? newest : random.pick(segments + others)
        if case .checkpoint = name { harmedCheckpoints.append(name) }
        if random.oneIn(3), segments != [name] {
            files[name] = nil
            return "\(name) removed"
        }
        // A cut between two writes leaves nothing that looks damaged.
        let file = files[name]!
        let anywhere = Int(random.below(UInt64(max(file.count, 1))))
        let between = file.settled.randomElement(using: &random)?.lowerBound ?? 0
        let count = random.pick([0, anywhere, anywhere, between, between])
        file.shorten(to: count)
        return "\(name) cut at \(count)"
    }

    /// Damages, shortens or removes one of the sorted runs. Most keys are in the large ones, so they are hit more
    /// often.
    func damageRun(_ kind: DiskDamage, _ random: inout SeededRandom) -> String? {
        let runs = names.filter { if case .run = $0 { !files[$0]!.settled.isEmpty } else { false } }
        guard !runs.isEmpty else { return nil }
        let name = (0..<4).map { _ in random.pick(runs) }.max { files[$0]!.count < files[$1]!.count }!
        switch random.below(8) {
        case 0:
            files[name] = nil
            return "\(name) removed"
        case 1:
            let count = Int(random.below(UInt64(files[name]!.count)))
            files[name]!.shorten(to: count)
            return "\(name) cut at \(count)"
        default: return damage(name, kind, &random)
        }
    }

    private func damage(_ name: FileName, _ kind: DiskDamage, _ random: inout SeededRandom) -> String? {
        let file = files[name]!
        let eligible = file.settled
        // The first write of a segment is its header. The last write of an older segment is its table.
        let edge: Range<Int>? =
            switch random.below(16) {
            case 0: eligible.first
            case 1...4: eligible.last
            default: nil
            }
        guard let range = edge ?? eligible.randomElement(using: &random), !range.isEmpty else { return nil }
        // Headers are at the start of a write; the table is at the end of a segment.
        let offset =
            switch random.below(4) {
            case 0: range.lowerBound + Int(random.below(UInt64(min(range.count, 64))))
            case 1: range.upperBound - 1 - Int(random.below(UInt64(min(range.count, 64))))
            default: range.lowerBound + Int(random.below(UInt64(range.count)))
            }
        return damage(name, at: offset, kind, &random)
    }

    /// Damages the last write to the log, outside its padding.
    func damageLastWrite(_ kind: DiskDamage, _ random: inout SeededRandom) -> String? {
        guard let name = newestSegment, let file = files[name], let range = file.settled.last,
            let end = range.last(where: { file.contents[$0] != 0 })
        else { return nil }
        let span = min(end + 1 - range.lowerBound, random.oneIn(3) ? 64 : .max)
        return damage(name, at: range.lowerBound + Int(random.below(UInt64(span))), kind, &random)
    }

    private func damage(_ name: FileName, at offset: Int, _ kind: DiskDamage, _ random: inout SeededRandom) -> String? {
        let file = files[name]!
        let page = offset / SimulatedFile.pageSize
        let start = page * SimulatedFile.pageSize
        switch kind {
        case .bitRot:
            let bit = UInt8(1) << UInt8(random.below(8))
            file.damage { $0[offset] ^= bit }
        case .stalePage:
            // This page was written only once, so its old version is empty.
            guard !isInTail(page, of: name) else { return nil }
            file.overwrite(with: Array(repeating: 0, count: SimulatedFile.pageSize), at: start)
        case .misdirectedWrite:
            // A write went to the wrong page: this page now has the contents of another page, of this file or of
            // another one.
            let others = names.filter { !files[$0]!.settled.isEmpty }
            guard let other = random.oneIn(2) ? name : others.randomElement(using: &random),
                let written = files[other]!.settled.randomElement(using: &random)
            else { return nil }
            let source = written.lowerBound / SimulatedFile.pageSize * SimulatedFile.pageSize
            guard other != name || source != start else { return nil }
            let wrong = Array(files[other]!.contents.dropFirst(source).prefix(SimulatedFile.pageSize))
            guard !isInTail(page, of: name) || !file.wouldZeroSector(with: wrong, at: start) else { return nil }
            file.overwrite(with: wrong, at: start)
        case .unreadable: unreadable.append((name, page))
        }
        if case .checkpoint = name { harmedCheckpoints.append(name) }
        return "\(kind) in \(name) at \(offset)"
    }

    /// Damages a file where it first has these bytes: flips a bit, or turns the sector into zeros.
    func damage(first bytes: [UInt8], of name: FileName, asZeros: Bool = false) {
        guard let file = files[name], case let contents = file.contents,
            let at = contents.indices.first(where: { contents[$0...].starts(with: bytes) })
        else { return }
        guard asZeros else { return file.damage { $0[at] ^= 1 } }
        let size = SimulatedFile.sectorSize
        file.overwrite(with: Array(repeating: 0, count: size), at: at / size * size)
    }

    private var newestSegment: FileName? { names.last { if case .segment = $0 { true } else { false } } }

    /// Chooses any file, or one that the next start must read: the newest segment or a checkpoint.
    private func target(among candidates: [FileName], _ random: inout SeededRandom) -> FileName {
        let few =
            switch random.below(4) {
            case 0: candidates.filter { if case .checkpoint = $0 { true } else { false } }
            case 1: Array(candidates.filter(\.isSegment).suffix(1))
            default: candidates
            }
        return random.pick(few.isEmpty ? candidates : few)
    }

    /// No damage turns a sector into zeros in this many writes at the end of the newest segment, because a torn write
    /// looks the same. At most two write batches are in flight. So if two writes follow a batch, that batch was durable.
    private static let tailWrites = 2

    private func isInTail(_ page: Int, of name: FileName) -> Bool {
        name == newestSegment
            && files[name]!.settled.suffix(Self.tailWrites).contains { $0.contains(page * SimulatedFile.pageSize) }
    }

    /// The device replaces the unreadable sectors. They now read as zeros, or as ones in the tail of the log. Returns
    /// whether there were any.
    func replaceUnreadable() -> Bool {
        for (name, page) in unreadable {
            let bytes = [UInt8](repeating: isInTail(page, of: name) ? 0xFF : 0, count: SimulatedFile.pageSize)
            files[name]?.overwrite(with: bytes, at: page * SimulatedFile.pageSize)
        }
        defer { unreadable.removeAll() }
        return !unreadable.isEmpty
    }
}

enum DiskDamage: String, CaseIterable, Sendable {
    case bitRot, stalePage, misdirectedWrite, unreadable
}
