import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanLogStore
import SuanpanWire

/// Reads the backup's files again and again, and forgets what is missing or damaged. The follower then fetches it like
/// anything else that it lacks.
///
/// ```
///   history ──▶ lost piece ──▶ tail        The history ends before the lost piece, grows, and takes its tail back.
/// ```
/// A damaged file keeps its name until the backup is whole again, because its other pieces may be the only copy.
extension BackupFollower {
    struct Scrub {
        /// The files that this pass has still to read, the next one last, and the sorted run that it is reading.
        var unread: [String] = []
        var run: SortedRunFileCheck?
        /// The last file that could not be read. It gets a second try in the next tick.
        var unreadable: String?
        var ticksUntilListing = 0
        var newestLog: String?
        var damaged: Set<String> = []
        /// The files that keep the backup from being restored, and that only an operator may remove.
        var foreign: [(name: String, problem: BackupError)] = []
        /// The missing and damaged files that `takeLostFiles` has not returned yet.
        var lost: Set<String> = []

        var isClean: Bool { damaged.isEmpty && foreign.isEmpty }

        mutating func note(_ problem: BackupError) {
            switch problem {
            case .foreign(let name): foreign.append((name, problem))
            case .otherVersion(let error): foreign.append((error.subject, problem))
            case .damaged(let name), .missing(_, neededBy: let name): damaged.insert(name)
            default: break
            }
        }
    }

    /// The scrub of one tick ends after so many files or bytes.
    package static let scrubbedFiles = 256
    private static let scrubbedBytes = 16 << 20

    /// The files that were found missing or damaged since the last call, and are fetched again.
    package func takeLostFiles() -> [String] {
        defer { scrub.lost = [] }
        return scrub.lost.sorted()
    }

    /// - Parameter unwritten: the name of the next log file.
    func scrubFiles(unwritten: String) throws(BackupError) {
        guard let map else { return }
        scrub.ticksUntilListing -= 1
        if scrub.unread.isEmpty || scrub.ticksUntilListing <= 0 { try checkNames(unwritten: unwritten, map) }
        var bytes = 0
        var hasFailed = false
        for _ in 0..<Self.scrubbedFiles {
            guard bytes < Self.scrubbedBytes, let name = scrub.unread.last else { break }
            do throws(BackupError) {
                bytes += try read(name, map)
                scrub.unreadable = nil
            } catch .disk where scrub.unreadable != name {
                scrub.unreadable = name
                hasFailed = true
                break
            } catch {
                if case .disk = error { scrub.note(.damaged(name)) } else { scrub.note(error) }
                scrub.run = nil
                hasFailed = true
            }
            if scrub.run == nil { scrub.unread.removeLast() }
        }
        guard hasFailed else { return }
        // A pass that began now would leave out the files that are written until the next tick.
        let isPassOver = scrub.unread.isEmpty
        defer { if isPassOver { scrub.unread = [] } }
        try checkNames(unwritten: unwritten, map)
    }

    /// Checks a file, or the next part of a sorted run. Returns the number of bytes that it has read.
    private func read(_ name: String, _ map: ClusterMap) throws(BackupError) -> Int {
        let cluster = map.topology.cluster
        if Name.numbers(in: name, of: "log") != nil {
            let file = try Envelope<Pieces>(name, in: files, of: map)
            var offset = file.end
            for piece in file.head.all where !piece.isEmpty {
                let bytes = try files.read(name, offset: offset, count: Int(piece.length))
                guard bytes.count == piece.length, bytes.checksum == piece.checksum else { throw .damaged(name) }
                offset += bytes.count
            }
            return offset
        }
        if Name.numbers(in: name, of: "base") != nil {
            let base = try Envelope<BackupBase>(name, in: files, of: map).head
            let file = try files.read(Name.checkpoint(of: name), offset: 0, count: .max)
            guard LoadedCheckpoint(file, cluster: cluster, shard: base.through.shard, index: base.checkpoint) != nil
            else { throw .damaged(name) }
            return file.count
        }
        if Name.numbers(in: name, of: "map") != nil { return try Envelope<ClusterMap>(name, in: files, of: map).end }
        if scrub.run.map({ Name.run($0.name) }) != name {
            let runs = name.hasSuffix(".run") ? bases.flatMap(\.base.runs) : []
            scrub.run = runs.first { name.hasSuffix("\($0.digest).run") && Name.run($0) == name }
                .map { SortedRunFileCheck($0, cluster: cluster) }
        }
        guard var run = scrub.run else { return 0 }
        let chunk = try files.read(name, offset: run.offset, count: BackupPart.chunkBytes)
        guard run.take(chunk) else { throw .damaged(name) }
        scrub.run = run.isComplete ? nil : run
        return chunk.count
    }

    /// A pass begins at a random file, so that restarts leave none out for ever.
    private func pass(through names: [String]) -> [String] {
        let sorted = names.sorted()
        let start = Int(random.below(UInt64(sorted.count + 1)))
        return Array(sorted[start...] + sorted[..<start])
    }

    /// Lists the directory, and forgets whatever needs a file that is missing or damaged.
    private func checkNames(unwritten: String, _ map: ClusterMap) throws(BackupError) {
        let names: [String]
        do { names = try files.names() } catch {
            for track in tracks { track.forgetAge() }
            throw error
        }
        let present = Set(names)
        // A file that could not be read may just have been pruned.
        scrub.damaged.formIntersection(present)
        scrub.foreign.removeAll { !present.contains($0.name) }
        let sound = present.subtracting(scrub.damaged).subtracting(scrub.foreign.map(\.name))
        scrub.unread = (scrub.unread.isEmpty ? pass(through: names) : scrub.unread).filter(sound.contains)
        if scrub.run.map({ Name.run($0.name) }) != scrub.unread.last { scrub.run = nil }
        scrub.ticksUntilListing = names.count / 1_000
        scrub.newestLog = scrub.newestLog ?? scrub.unread.filter { Name.numbers(in: $0, of: "log") != nil }.max()

        var lost: Set<String> = []
        func isLost(_ name: String) -> Bool {
            if name == unwritten || sound.contains(name) { return false }
            lost.insert(name)
            return true
        }
        for track in living {
            if let first = track.history.pieces.firstIndex(where: { isLost($0.file) }) { track.detach(from: first) }
            track.tail.removeAll { !$0.isEmpty && isLost($0.file) }
        }
        for (name, base) in bases where !map.isDown(base.through.shard) {
            guard ([name, Name.checkpoint(of: name)] + base.runs.map(Name.run)).contains(where: isLost) else {
                continue
            }
            bases.removeAll { $0.name == name }
            if sound.contains(name) { scrub.damaged.insert(name) }
            tracks.first { $0.history.shard == base.through.shard }?.offeredAt = .zero
        }
        if scrub.newestLog.map(isLost) == true { scrub.newestLog = nil }
        let isMapLost = isLost(Name.map(map.number))
        if !scrub.isClean { for track in tracks { track.savedAt = nil } }
        guard !lost.isEmpty else { return }
        scrub.lost.formUnion(lost)
        for track in tracks {
            track.forgetAge()
            // Its unfinished file may be gone too.
            abandonDownload(of: track)
        }
        writeEnds()
        guard isMapLost, scrub.foreign.isEmpty else { return }
        scrub.ticksUntilListing = 0
        try files.save(map)
        scrub.damaged.remove(Name.map(map.number))
    }

    /// Call it when all that was fetched again is written.
    func setDamagedFilesAside() throws(BackupError) {
        guard living.allSatisfy({ $0.currentAt != nil && !$0.history.bases(among: bases).isEmpty }) else { return }
        for name in scrub.damaged.sorted() {
            try files.setAside(name)
            scrub.damaged.remove(name)
        }
    }
}

extension BackupFollower.Track {
    /// Moves the pieces from this position on into the tail.
    func detach(from position: Int) {
        if tail.isEmpty { tail = [Piece(before: history.end, end: history.end)] }
        tail = history.pieces[position...] + tail
        history.pieces.removeSubrange(position...)
        forgetAge()
    }

    func forgetAge() {
        currentAt = nil
        savedAt = nil
    }

    /// Takes back the pieces of the tail that the history has reached.
    func rejoin() {
        while let piece = tail.first, piece.before.index <= history.end.index {
            tail.removeFirst()
            if piece.before == history.end, !piece.isEmpty { history.pieces.append(piece) }
        }
    }
}

extension Piece {
    /// The bytes of the entries up to an index.
    static func prefix(of bytes: Slab, after before: LogEnd, through index: LogIndex) -> Slab {
        var count = 0
        let last = try? scan(bytes, after: before, term: before.term) { entry, _, payload in
            if entry.index <= index { count += 8 + payload.count }
        }
        guard last != nil, count < bytes.count else { return bytes }
        return withExtendedLifetime(bytes) { Slab(copying: UnsafeRawBufferPointer(rebasing: bytes.bytes[..<count])) }
    }
}

extension LogEnd {
    /// Whether a log that has this entry can also have another one, whose index is at least as high.
    func mayLead(to later: LogEnd) -> Bool {
        index == later.index ? agrees(with: later) : term <= later.term || later.term == .zero
    }
}
