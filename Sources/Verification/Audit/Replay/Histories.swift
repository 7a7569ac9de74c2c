import SuanpanClearingModel

/// Finds out whether the logs of one shard belong to one history. They do not if some disks were lost or restored from
/// an old image, and their nodes then continued without entries that others still have. In that case the history on a
/// quorum is authoritative, because it answers the clients.
///
/// Logs may also differ without such a fault. A partitioned leader keeps entries that nobody else has, until it
/// learns of a later term. But committed entries are in the log of every later leader.
struct Histories {
    /// Logs that do not contradict each other.
    private struct Side {
        var living: [NodeReader]
        var hasQuorum: Bool
        /// The highest rank decides: a quorum wins, otherwise the newest log, by last term and then by last entry.
        var rank: (Int, UInt64, UInt64)
    }

    /// The logs of the authoritative history: the one on a quorum, or else the newest one.
    let authoritative: [NodeReader]
    let outsiders: [NodeReader]
    /// The logs of `authoritative`, without those of replicas that a later incarnation of their node has replaced.
    let living: [NodeReader]
    /// A description of the contradiction; `nil` if all logs belong to one history.
    let contradiction: String?
    /// The logs of each history, and the first entry in which it differs. The authoritative one comes first.
    private(set) var branches: [(nodes: [NodeReader], since: UInt64)] = []

    /// - Parameter committed: the last entry that is committed according to a node's own files.
    init(of holders: [NodeReader], shard: Int, committed: (NodeReader) -> UInt64) {
        let replaced = holders.filter { Self.isReplaced($0, holders, shard) }
        func isReplaced(_ reader: NodeReader) -> Bool { replaced.contains { $0 === reader } }
        func parting(_ a: NodeReader, _ b: NodeReader) -> UInt64? {
            guard let index = Self.firstDifference(a.logs[shard], b.logs[shard]) else { return nil }
            // A replaced replica never leads again. So only the entries that it knew to be committed must agree with
            // the other log.
            for one in [a, b] where isReplaced(one) { return index <= committed(one) ? index : nil }
            let terms = [a, b].map { $0.logs[shard].ref(index)!.term }
            if terms[0] == terms[1] { return index }
            return index <= committed(terms[0] < terms[1] ? a : b) ? index : nil
        }
        var sides: [[NodeReader]] = []
        var neutral: [NodeReader] = []
        for holder in holders {
            guard holders.contains(where: { $0 !== holder && parting($0, holder) != nil }) else {
                neutral.append(holder)
                continue
            }
            if let at = sides.firstIndex(where: { $0.allSatisfy { parting($0, holder) == nil } }) {
                sides[at].append(holder)
            } else {
                sides.append([holder])
            }
        }
        guard sides.count > 1 else {
            authoritative = holders
            outsiders = []
            contradiction = nil
            living = replaced.count < holders.count ? holders.filter { !isReplaced($0) } : holders
            return
        }
        let judged = sides.map { side in Self.judge(side, (side + neutral).filter { !isReplaced($0) }, shard) }
        let best = judged.indices.max { judged[$0].rank < judged[$1].rank }!
        let members = sides[best] + neutral
        let authoritative = holders.filter { holder in members.contains { $0 === holder } }
        self.authoritative = authoritative
        outsiders = holders.filter { holder in !members.contains { $0 === holder } }
        living = judged[best].living.isEmpty ? authoritative : judged[best].living
        let parted = sides.indices.filter { $0 != best }.map { at -> (nodes: [NodeReader], since: UInt64) in
            (sides[at], sides[at].flatMap { other in sides[best].compactMap { parting($0, other) } }.min() ?? 0)
        }
        branches = [(sides[best], parted.map(\.since).min() ?? 0)] + parted
        let others = parted.map { nodes, since -> String in
            Self.names(nodes) + (nodes.count == 1 ? " diverges" : " diverge") + " since entry \(since)"
        }
        let ours = Self.names(authoritative) + (authoritative.count == 1 ? " continues" : " agree")
        contradiction =
            (judged[best].hasQuorum ? "\(ours), " : "no history is on a quorum: \(ours), ")
            + others.joined(separator: ", ")
            + ". Disks were lost or restored from an old image, and are in use without the others' entries: keep "
            + "all disks"
    }

    /// The logs of earlier epochs that regard an entry as committed which no log of the newest epoch has.
    static func givenUp(of holders: [NodeReader], shard: Int, committed: (NodeReader) -> UInt64) -> [NodeReader] {
        func epoch(_ reader: NodeReader) -> Epoch { Term(reader.logs[shard].lastTerm).epoch }
        let newest = holders.map(epoch).max() ?? .zero
        return holders.filter { old in
            let last = max(committed(old), old.logs[shard].hint)
            guard epoch(old) < newest, last > 0 else { return false }
            guard let term = old.logs[shard].term(last) else { return true }
            return !holders.contains { epoch($0) == newest && $0.logs[shard].term(last) == term }
        }
    }

    private static func judge(_ side: [NodeReader], _ living: [NodeReader], _ shard: Int) -> Side {
        let newest = ReplicaLog.newest(of: (living.isEmpty ? side : living).map { $0.logs[shard] })!
        let voters = newest.voters(at: newest.last)
        let present = (voters?.voters ?? []).filter { voter in living.contains { $0.replica == voter } }.count
        let hasQuorum = present >= voters?.quorum ?? .max
        return Side(living: living, hasQuorum: hasQuorum, rank: (hasQuorum ? 1 : 0, newest.lastTerm, newest.last))
    }

    /// Whether a membership in any log contains a later incarnation of this replica's node.
    private static func isReplaced(_ reader: NodeReader, _ holders: [NodeReader], _ shard: Int) -> Bool {
        guard let own = reader.replica else { return false }
        return holders.flatMap { $0.logs[shard].memberships }.contains { _, members in
            (members.voters + members.learners).contains {
                $0.node == own.node && $0.incarnation > own.incarnation
            }
        }
    }

    /// The first different entry of two logs that also end differently. If the logs end with the same entry, a
    /// different entry before it is damage.
    private static func firstDifference(_ a: ReplicaLog, _ b: ReplicaLog) -> UInt64? {
        func differ(_ index: UInt64) -> Bool? {
            guard let one = a.ref(index), let other = b.ref(index) else { return nil }
            return !one.matches(other)
        }
        let floor = max(a.floor, b.floor)
        var last = min(a.last, b.last)
        while last > floor, differ(last) == nil { last -= 1 }
        guard last > floor, differ(last) == true else { return nil }
        return (floor + 1...last).first { differ($0) == true }
    }

    private static func names(_ nodes: [NodeReader]) -> String {
        let numbers = nodes.map(\.node.description)
        guard numbers.count > 1 else { return "node \(numbers[0])" }
        return "nodes \(numbers.dropLast().joined(separator: ", ")) and \(numbers.last!)"
    }
}
