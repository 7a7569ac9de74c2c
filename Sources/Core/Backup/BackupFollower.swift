import SuanpanClearingModel
import SuanpanWire

/// The steps of `suanpan backup` (docs/internals/recovery.md#backups). Each shard has one request for entries
/// under way, and one for a base.
///
/// ```
///   tick ──▶ calls ──▶ heard ──▶ calls … until every shard is current ──▶ one log file
/// ```
/// Call `tick` once a second. After it, and after each `heard`, send what `calls` returns.
package final class BackupFollower {
    package struct Call: Sendable {
        package let request: BackupRequest
        package let node: TopologyNode
        fileprivate let sentAt: MonotonicTime
    }

    /// Requests go out one after the other, until the work is done or has failed. Then they wait for the next tick.
    enum Lane { case due, asked, resting }

    /// What the follower knows about a shard.
    final class Track {
        /// The shard's entries in the backup, including the pieces that are not written yet.
        var history: History
        /// While lost entries are fetched again: the later pieces that are left, and an empty one at the old end.
        var tail: ArraySlice<Piece> = []
        var entries = Lane.due
        var files = Lane.due
        /// Counts the replicas that were given up, for entries and for bases.
        var turns = (entries: 0, files: 0)
        /// The nodes that have not helped since the last progress, and those of them that no longer have the entries.
        var misses = (all: 0, expired: 0)
        /// How many pieces are dropped if the cluster turns out to have lost the last one.
        var stepBack = 1
        /// Whether the history cannot be continued, and must begin anew with a base.
        var isCutOff = false
        var download: Download?
        /// The `ledgerTime` at which a node has last offered a base.
        var offeredAt = WallTime.zero
        /// When `history` last had all entries of the cluster, and when the written files last had them. `savedAt` is
        /// `nil` while the shard cannot be restored.
        var currentAt: MonotonicTime?
        var savedAt: MonotonicTime?
        var suspicion: BackupError?
        var problem: BackupError?

        init(_ history: History) { self.history = history }
    }

    /// With so many bytes or pieces a log file is written at once.
    private static let fileBytes = 64 << 20
    private static let filePieces = 4_096

    let files: any BackupFiles
    package private(set) var map: ClusterMap?
    var bases: [StoredBase]
    private(set) var tracks: [Track] = []
    var random: SeededRandom
    let baseInterval: MonotonicTime.Span
    /// For each shard, the first entry that the last pruning has kept, and the log files that it has still to look at.
    var pruning: (first: [LogIndex], names: ArraySlice<String>) = ([], [])
    var scrub = Scrub()
    /// `HOST:DIRECTORY`, as the nodes shall name the backup; `nil` = they get no report.
    package var place: String?
    /// The nodes that get no further report now.
    private var reported: [(node: NodeID, lane: Lane)] = []
    private let started: MonotonicTime
    package private(set) var writtenBytes: UInt64 = 0
    private let seeds: [TopologyNode]
    private let writer: UInt64
    /// The number and the name of the next log file.
    private var next: (number: UInt64, name: String)
    private var unwritten: [(piece: Piece, bytes: Slab)] = []
    /// The last write that has failed in this second.
    var diskProblem: BackupError?

    /// - Parameters:
    ///   - nodes: some nodes of the cluster. Their map names the others.
    ///   - seed: random.
    ///   - baseInterval: how often it looks for a newer checkpoint, in ledger time.
    package init(
        _ files: any BackupFiles, cluster: ClusterID, nodes: [TopologyNode], seed: UInt64,
        baseInterval: MonotonicTime.Span = .seconds(86_400), now: MonotonicTime
    ) throws(BackupError) {
        let store = try Store(files, cluster: cluster)
        if store.map == nil, let problem = store.problems.first { throw problem.isDamage ? .noOwner : problem }
        self.files = files
        seeds = nodes
        self.baseInterval = baseInterval
        random = SeededRandom(seed: seed)
        map = store.map
        bases = store.bases
        started = now
        next = (store.lastNumber + 1, Name.log(store.lastNumber + 1, writer: seed))
        writer = seed
        tracks = (map == nil ? [.directory] : store.shards).map {
            Track(store.history(of: $0) ?? History(of: $0))
        }
        for track in tracks {
            track.offeredAt = track.history.bases(among: bases).first?.base.through.ledgerTime ?? .zero
        }
        for problem in store.problems { scrub.note(problem) }
    }

    // MARK: What it shows

    /// The shards that can be backed up. One of which a recovery has found nothing stays down.
    var living: [Track] { tracks.filter { map?.isDown($0.history.shard) != true } }

    /// A restore would lose at most what was decided in this time; `nil` while the backup is incomplete.
    package func age(now: MonotonicTime) -> MonotonicTime.Span? {
        let times = living.compactMap(\.savedAt)
        return times.count == living.count ? times.min().map { now - $0 } : nil
    }

    /// The age. While the backup is incomplete, it counts from the start of the process.
    package func lag(now: MonotonicTime) -> MonotonicTime.Span { age(now: now) ?? (now - started) }

    /// Where the history of each shard ends; `nil` while something is not written.
    package var ends: [LogEnd]? {
        let isSaved = unwritten.isEmpty && living.allSatisfy { $0.savedAt != nil && $0.savedAt == $0.currentAt }
        return isSaved ? tracks.map(\.history.end) : nil
    }

    /// The last entry of each shard that has arrived, written or not.
    package var fetched: [LogIndex] { tracks.map(\.history.end.index) }

    /// Why the backup falls behind. It continues by itself when the cause is gone.
    package var problem: BackupError? {
        diskProblem ?? scrub.foreign.first?.problem ?? living.compactMap(\.problem).first
    }

    // MARK: Inputs

    package func tick() {
        diskProblem = nil
        flush()
        attempt { () throws(BackupError) in
            try scrubFiles(unwritten: next.name)
            let isWhole = unwritten.isEmpty && living.allSatisfy { $0.tail.isEmpty && $0.download == nil }
            if isWhole { try setDamagedFilesAside() }
            try prune(isWhole: isWhole && scrub.isClean)
        }
        reported.removeAll { $0.lane == .resting }
        for track in tracks {
            if track.entries == .resting { track.entries = .due }
            if track.files == .resting { track.files = .due }
        }
    }

    package func calls(now: MonotonicTime) -> [Call] {
        var calls = reports(now: now)
        for track in living where diskProblem == nil {
            func ask(_ part: BackupPart, turn: Int) -> Lane {
                let shard = track.history.shard
                let nodes = nodes(for: track)
                let node = nodes[turn % nodes.count]
                let request = BackupRequest(to: node.id, shard: shard, mapNumber: map?.number ?? 0, part: part)
                calls.append(Call(request: request, node: node, sentAt: now))
                return .asked
            }
            if track.entries == .due, !track.isCutOff {
                track.entries = ask(.entries(after: track.history.end.index), turn: track.turns.entries)
            }
            if track.files == .due, map != nil {
                track.files = nextFile(of: track).map { ask($0, turn: track.turns.files) } ?? .resting
            }
        }
        return calls
    }

    private func reports(now: MonotonicTime) -> [Call] {
        guard let map, let place else { return [] }
        let due = map.topology.nodes.filter { node in !reported.contains { $0.node == node.id } }
        reported += due.map { (node: $0.id, lane: Lane.asked) }
        let contradicted = living.first { if case .copiedBack = $0.problem { true } else { false } }?.history.end
        return due.map { node in
            var request = BackupRequest(
                to: node.id, shard: contradicted?.shard ?? .directory, mapNumber: map.number, part: .base)
            request.contradictedEnd = contradicted?.ledgerTime
            request.report = BackupReport(place: place, epoch: map.lineage.newest, age: age(now: now))
            return Call(request: request, node: node, sentAt: now)
        }
    }

    /// - Parameter reply: `nil` = none has come.
    package func heard(_ call: Call, _ reply: BackupReply?) {
        guard call.request.report == nil else {
            for at in reported.indices where reported[at].node == call.node.id { reported[at].lane = .resting }
            return
        }
        let track = tracks[Int(call.request.shard.rawValue)]
        let doubt = reply.flatMap { self.doubt(about: $0, of: call.node.id) }
        let reply = doubt == nil ? reply : nil
        let isMap = reply?.mapNumber ?? 0 > call.request.mapNumber
        if isMap, let new = reply.flatMap({ ClusterMap(slab: $0.bytes) }) { take(new) }
        guard case .entries(let index) = call.request.part else {
            return track.files = isMap || takeFile(reply, for: track) ? .due : .resting
        }
        track.entries = .due
        // A base may have begun the history anew.
        if isMap || index != track.history.end.index { return }
        if let reply { take(reply, for: track, call) } else { miss(track, doubt) }
        let isLarge =
            unwritten.count >= Self.filePieces || unwritten.reduce(0) { $0 + $1.bytes.count } >= Self.fileBytes
        if isLarge || living.allSatisfy({ $0.entries == .resting }) { flush() }
    }

    // MARK: Entries

    /// The preferred leader has the most work, so it comes last of the replicas. The map may be old.
    private func nodes(for track: Track) -> [TopologyNode] {
        let known = map?.topology.nodes ?? []
        let all = known + seeds.filter { seed in !known.contains { $0.id == seed.id } }
        let wanted = map?.wanted(track.history.shard) ?? []
        return wanted.reversed().compactMap { map?.topology.node($0) } + all.filter { !wanted.contains($0.id) }
    }

    /// Whether a restore has recorded this epoch here. One from a copy of the backup has not, and may be a rehearsal.
    private func hasMap(of epoch: Epoch, in lineage: Lineage) -> Bool {
        let first = try? Envelope<ClusterMap>(Name.map(Term.start(of: epoch).next.rawValue), in: files, of: map)
        return first.map { lineage.continues($0.head.lineage) } ?? false
    }

    private func doubt(about reply: BackupReply, of node: NodeID) -> BackupError? {
        guard let map else { return nil }
        if reply.bootstrapID != map.bootstrapID { return .otherBootstrap(node) }
        let isRestoredElsewhere = reply.restoredIn > map.epoch && !hasMap(of: reply.restoredIn, in: reply.lineage)
        if isRestoredElsewhere || reply.lineage.isSibling(of: map.lineage) {
            return .otherHistory(node, reply.lineage.newest)
        }
        return ClusterMap.epoch(of: reply.mapNumber) < map.epoch ? .copiedBack(node) : nil
    }

    private func take(_ new: ClusterMap) {
        guard new.number > map?.number ?? 0, attempt({ () throws(BackupError) in try files.save(new) }) else { return }
        map = new
        scrub.damaged.remove(Name.map(new.number))
        tracks += new.topology.placements.dropFirst(tracks.count).map { Track(History(of: $0.shard)) }
    }

    private func take(_ reply: BackupReply, for track: Track, _ call: Call) {
        let end = track.history.end
        let applied = reply.applied
        if applied.index < end.index || !reply.previous.agrees(with: end) {
            if applied.term.epoch > end.term.epoch { return stepBack(track, to: applied.index) }
            let isWrong = applied.index >= end.index || applied.term > end.term || reply.isCurrent
            return miss(track, isWrong ? .copiedBack(call.node.id) : nil)
        }
        let isLinked = reply.previous.term > .zero || end.term == .zero
        guard isLinked, reply.bytes.count > 0 || applied.index == end.index else {
            if reply.isCurrent { track.misses.expired += 1 }
            return miss(track, nil)
        }
        if end.term == .zero, end.index > .zero { track.history.start = reply.previous }
        let before = track.history.end
        let gapEnd = track.tail.first?.before
        let bytes = gapEnd.map { Piece.prefix(of: reply.bytes, after: before, through: $0.index) } ?? reply.bytes
        guard let last = try? Piece.scan(bytes, after: before, term: reply.term) else { return miss(track, nil) }
        let isLevel = last.index == applied.index && reply.isCurrent
        if let gapEnd, !last.mayLead(to: gapEnd) || isLevel && last.index < gapEnd.index {
            guard applied.term.epoch > gapEnd.term.epoch else { return miss(track, .copiedBack(call.node.id)) }
            track.tail = []
        }
        if last != before {
            let piece = Piece(
                before: before, end: last, length: UInt32(bytes.count), checksum: bytes.checksum, file: next.name)
            track.history.pieces.append(piece)
            unwritten.append((piece, bytes))
        } else if !reply.isCurrent {
            return miss(track, nil)
        }
        track.misses = (0, 0)
        track.stepBack = 1
        track.suspicion = nil
        track.problem = nil
        track.rejoin()
        guard isLevel, track.tail.isEmpty, track.history.end == last else { return }
        track.entries = .resting
        track.currentAt = call.sentAt
    }

    /// The cluster has lost the end of the history, and has begun another epoch.
    private func stepBack(_ track: Track, to index: LogIndex) {
        let count = track.history.pieces.count
        guard count > 0 else { return cutOff(track) }
        let kept = min(max(count - track.stepBack, 0), track.history.position(of: index.next))
        track.history.pieces.removeSubrange(kept...)
        track.stepBack = min(2 * track.stepBack, count)
    }

    private func cutOff(_ track: Track) {
        track.isCutOff = true
        if track.files == .resting { track.files = .due }
    }

    /// Switches to the next node. When all were tried, it waits for the next tick.
    private func miss(_ track: Track, _ suspicion: BackupError?) {
        track.turns.entries += 1
        track.misses.all += 1
        track.suspicion = suspicion ?? track.suspicion
        guard track.misses.all >= nodes(for: track).count else { return }
        let shard = track.history.shard
        if track.misses.expired > (map?.wanted(shard).count ?? 0) / 2 {
            cutOff(track)
        } else {
            track.problem = track.suspicion ?? .unreachable(shard)
        }
        track.entries = .resting
        track.misses = (0, 0)
        track.suspicion = nil
    }

    // MARK: Writing

    /// Returns whether the work has succeeded. Otherwise nothing is fetched until the next tick.
    @discardableResult
    func attempt(_ work: () throws(BackupError) -> Void) -> Bool {
        do { try work() } catch {
            diskProblem = error
            return false
        }
        return true
    }

    /// Lets the next flush write a log file even without entries. It says where the logs of idle shards end.
    func writeEnds() {
        let end = tracks[0].history.end
        if unwritten.isEmpty { unwritten.append((Piece(before: end, end: end), .empty)) }
    }

    /// Writes the entries that have arrived.
    package func flush() {
        guard let map else { return }
        if !unwritten.isEmpty {
            let shards = Set(unwritten.filter { !$0.piece.isEmpty }.map(\.piece.end.shard))
            let idle = tracks.map(\.history.end).filter { !shards.contains($0.shard) }.map {
                Piece(before: $0, end: $0)
            }
            let bytes = [Envelope.bytes(Pieces(all: unwritten.map(\.piece) + idle), of: map)] + unwritten.map(\.bytes)
            guard attempt({ () throws(BackupError) in try files.write(bytes, as: next.name) }) else { return }
            scrub.newestLog = next.name
            next = (next.number + 1, Name.log(next.number + 1, writer: writer))
            writtenBytes += UInt64(bytes.reduce(0) { $0 + $1.count })
            unwritten = []
        }
        for track in tracks {
            track.savedAt = scrub.isClean && !track.history.bases(among: bases).isEmpty ? track.currentAt : nil
        }
    }
}
