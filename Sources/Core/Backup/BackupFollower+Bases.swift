import SuanpanClearingModel
import SuanpanLogStore
import SuanpanWire

/// Fetches checkpoints and sorted runs, and removes the files that no base needs any more.
///
/// ```
///   a node offers a base ──▶ its checkpoint ──▶ the sorted runs that the backup lacks ──▶ the base's file
/// ```
/// If the node has removed a file meanwhile, it begins anew with another node. The finished runs stay.
extension BackupFollower {
    struct Download {
        let name: String
        var base: BackupBase
        var checkpoint: [UInt8] = []
        /// The sorted runs that remain to be downloaded; `nil` until the checkpoint is complete.
        var runs: [SortedRunFileCheck]?
    }

    /// The most log files that pruning examines in one tick.
    private static let prunedAtOnce = 256

    /// The newest ledger time of all shards. That of a quiet shard stands still.
    private var ledgerTime: WallTime { tracks.lazy.map(\.history.end.ledgerTime).max() ?? .zero }

    func nextFile(of track: Track) -> BackupPart? {
        if let download = track.download {
            return download.runs?.first.map { .run($0.name, offset: $0.offset) }
                ?? .checkpoint(download.base.checkpoint, offset: download.checkpoint.count)
        }
        let isOld = ledgerTime.rawValue > track.offeredAt.rawValue + baseInterval.nanoseconds / 1_000
        return isOld || track.isCutOff || track.history.bases(among: bases, isHopeful: true).isEmpty ? .base : nil
    }

    /// Returns whether the next request may follow at once.
    func takeFile(_ reply: BackupReply?, for track: Track) -> Bool {
        var isUseful = false
        attempt { () throws(BackupError) in
            guard let reply, let map else { return }
            isUseful = track.download == nil ? takeOffer(reply, for: track) : try take(reply.bytes, for: track, map)
        }
        if isUseful { return track.download != nil }
        abandonDownload(of: track)
        track.turns.files += 1
        return false
    }

    func abandonDownload(of track: Track) {
        if let run = track.download?.runs?.first { files.abandon(Name.run(run.name)) }
        track.download = nil
    }

    private func takeOffer(_ reply: BackupReply, for track: Track) -> Bool {
        guard reply.isCurrent, let base = BackupBase(slab: reply.bytes) else { return false }
        if track.isCutOff || track.history.bases(among: bases, isHopeful: true).isEmpty,
            track.isCutOff || track.history.start.index >= base.first
        {
            track.detach(from: 0)
            track.tail = track.tail.drop { $0.before.index < base.first.previous }
            track.history = History(of: base.through.shard, after: base.first.previous)
            if base.first.previous == base.through.index {
                track.history.start = base.through
                writeEnds()
            }
            track.isCutOff = false
        }
        let newest = track.history.bases(among: bases, isHopeful: true).first?.base.checkpoint
        // An older base may be the only way to the sorted runs that the cluster lacks, so no newer one replaces it.
        if newest.map({ $0 >= base.checkpoint || reply.lacksRuns }) == true {
            track.offeredAt = max(ledgerTime, base.through.ledgerTime)
        } else {
            track.download = Download(name: Name.base(base, random: random.next()), base: base)
        }
        return true
    }

    /// Returns false if the bytes are wrong.
    private func take(_ bytes: Slab, for track: Track, _ map: ClusterMap) throws(BackupError) -> Bool {
        let name = track.download!.name
        let cluster = map.topology.cluster
        if let run = track.download!.runs?.first?.name {
            guard track.download!.runs![0].take(bytes) else { return false }
            try files.append([bytes], to: Name.run(run))
            guard track.download!.runs![0].isComplete else { return true }
            try files.finish(Name.run(run))
            scrub.damaged.remove(Name.run(run))
            track.download!.runs!.removeFirst()
        } else {
            withExtendedLifetime(bytes) { track.download!.checkpoint += bytes.bytes }
            guard bytes.count < BackupPart.chunkBytes else { return true }
            let file = Slab(track.download!.checkpoint)
            let base = track.download!.base
            guard
                let loaded = LoadedCheckpoint(file, cluster: cluster, shard: base.through.shard, index: base.checkpoint)
            else { return false }
            let runs = base.runs.filter { $0.ordinals.lowerBound < loaded.border.ordinal }
            let present = try names()
            track.download!.base.runs = runs
            track.download!.runs = runs.filter { !present.contains(Name.run($0)) }.map {
                SortedRunFileCheck($0, cluster: cluster)
            }
        }
        guard let download = track.download, download.runs?.isEmpty == true else { return true }
        // Another process may have pruned a sorted run that no base named.
        guard try names().isSuperset(of: download.base.runs.map(Name.run)) else { return false }
        try files.write([Slab(download.checkpoint)], as: Name.checkpoint(of: name))
        try files.write([Envelope.bytes(download.base, of: map)], as: name)
        bases.append((name, download.base))
        track.download = nil
        track.offeredAt = max(ledgerTime, download.base.through.ledgerTime)
        return true
    }

    private func names() throws(BackupError) -> Set<String> { Set(try files.names()).subtracting(scrub.damaged) }

    // MARK: Pruning

    /// - Parameter isWhole: whether the files have all that the histories have, and nothing is being fetched.
    func prune(isWhole: Bool) throws(BackupError) {
        guard let map else { return }
        let kept = tracks.map { $0.history.bases(among: bases).prefix(2).map(\.base) }
        let first = kept.map { $0.map(\.first).min() ?? .zero }
        if isWhole, first != pruning.first {
            let names = try files.names().sorted()
            try removeBases(below: kept.map { $0.last?.checkpoint ?? .zero }, among: names, map)
            for (track, first) in zip(tracks, first) {
                let count = track.history.position(of: first)
                if count > 0 { track.history.start = track.history.pieces[count - 1].end }
                track.history.pieces.removeFirst(count)
            }
            // Never prune the newest log file: it says where the logs of idle shards end.
            pruning = (first, names.filter { Name.numbers(in: $0, of: "log") != nil }.dropLast())
        }
        for _ in 0..<Self.prunedAtOnce {
            guard let name = pruning.names.popFirst() else { return }
            let isOld = try? Envelope<Pieces>(name, in: files, of: map).head.all.allSatisfy {
                let shard = Int($0.end.shard.rawValue)
                return $0.isEmpty || shard < pruning.first.count && $0.end.index < pruning.first[shard]
            }
            if isOld == true, name != scrub.newestLog { try files.remove(name) }
        }
    }

    /// A base is removed before its files, so an interruption leaves no base that lacks one.
    private func removeBases(below kept: [LogIndex], among names: [String], _ map: ClusterMap) throws(BackupError) {
        func isOld(_ name: String, _ kind: String) -> Bool {
            guard let numbers = Name.numbers(in: name, of: kind), numbers.count == 3, numbers[0] < kept.count
            else { return false }
            return numbers[1] < kept[Int(numbers[0])].rawValue
        }
        var needed = Set<String>()
        for name in names where Name.numbers(in: name, of: "base") != nil {
            guard !isOld(name, "base") else {
                try files.remove(name)
                continue
            }
            // Another process may have written this base.
            let base =
                bases.first { $0.name == name }?.base ?? (try? Envelope<BackupBase>(name, in: files, of: map).head)
            needed.formUnion(base?.runs.map(Name.run) ?? [])
        }
        bases.removeAll { isOld($0.name, "base") }
        for name in names where isOld(name, "checkpoint") || name.hasSuffix(".run") && !needed.contains(name) {
            try files.remove(name)
        }
    }
}
