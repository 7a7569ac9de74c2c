import SuanpanClearingModel
import SuanpanRaft

/// Lets real Raft replicas hold an election, with three things from what their disks have synced: the order of their
/// logs, their uncommitted memberships, and who is recovering. So it finds a shard that one death would stop, although
/// that death does not happen in this world. Damaged disks take no part: they count as dead.
struct SuccessorCanWin: Invariant {
    static let rule =
        "whichever voters the fault budget still lets die, the others can elect a leader from their durable state "
        + "(docs/internals/consensus.md#raft)"
    private(set) var tally = Tally()

    /// What matters for an election on the undamaged disk of a replica.
    struct Disk: Hashable, CustomStringConvertible {
        let replica: ReplicaID
        let isRecovering: Bool
        /// How many of the other disks have an older log.
        let rank: Int
        /// The membership in the log that is not committed yet, if there is one.
        let proposed: Membership?

        var description: String {
            let membership = proposed.map { ", with \($0)" } ?? ""
            return "\(replica) has a log newer than \(rank) others\(membership)\(isRecovering ? ", recovering" : "")"
        }
    }

    private struct Election: Hashable {
        let committed: Membership
        let disks: [Disk]
    }

    /// The same elections come up after most syncs.
    private var won: Set<Election> = []

    /// - Parameter deaths: how many of these replicas may still die.
    mutating func synced(_ shard: ShardID, committed: Membership, disks: [Disk], deaths: Int) -> String? {
        guard deaths == 0 else {
            for dead in disks {
                let others = disks.filter { $0 != dead }
                if let details = synced(shard, committed: committed, disks: others, deaths: deaths - 1) {
                    return "\(details); \(dead.replica) may die"
                }
            }
            return nil
        }
        tally.checks += 1
        let election = Election(committed: committed, disks: disks)
        guard won.contains(election) || Self.hasWinner(election) else {
            return "shard \(shard) has \(committed), and nobody would win: "
                + disks.map(\.description).joined(separator: "; ")
        }
        won.insert(election)
        return nil
    }

    /// Messages and writes take no time here, so ten seconds are enough for many rounds.
    private static func hasWinner(_ election: Election) -> Bool {
        let start = MonotonicTime(0)
        var replicas = election.disks.map { replica(on: $0, committed: election.committed, now: start) }
        var now = start
        while now - start < .seconds(10) {
            now = now + Limits.heartbeatInterval
            for position in replicas.indices {
                var effects: [RaftEffect] = []
                replicas[position].tick(now: now, wall: .zero, &effects)
                if carryOut(effects, of: position, among: &replicas, now: now) { return true }
            }
        }
        return false
    }

    /// Returns whether a replica has become the leader.
    private static func carryOut(
        _ effects: [RaftEffect], of position: Int, among replicas: inout [RaftReplica], now: MonotonicTime
    ) -> Bool {
        for effect in effects {
            var following: [RaftEffect] = []
            var source = position
            switch effect {
            case .becameLeader: return true
            case .persistHardState(_, let sequence): replicas[source].persisted(through: sequence, now: now, &following)
            case .send(let message):
                guard let receiver = replicas.firstIndex(where: { $0.me == message.to }) else { continue }
                source = receiver
                replicas[source].step(message, now: now, wall: .zero, &following)
            default: continue
            }
            if carryOut(following, of: source, among: &replicas, now: now) { return true }
        }
        return false
    }

    /// Only the order of the logs matters, so all have one term, and their ranks for lengths.
    private static func replica(on disk: Disk, committed: Membership, now: MonotonicTime) -> RaftReplica {
        let first = LogIndex(1)
        let state = RecoveredState(
            hardState: HardState(term: Term(1), vote: nil, commit: .zero, isRecovering: disk.isRecovering),
            membership: committed, termSpans: [TermSpan(firstIndex: first, term: Term(1))],
            lastIndex: first + disk.rank, configurationEntries: disk.proposed.map { [(first, $0)] } ?? [])
        return RaftReplica(
            group: .directory, me: disk.replica, recovered: state, preferred: nil,
            seed: UInt64(disk.replica.node.rawValue), now: now)
    }
}

extension Checker {
    /// A membership that was written to a disk, and may still be committed.
    struct ProposedMembership {
        let index: LogIndex
        let term: Term
        let membership: Membership
    }

    /// Checks `SuccessorCanWin` for one shard. The budget is the minority of its smallest membership, committed or
    /// proposed. So there is none with fewer than three voters.
    func checkSuccession(in shard: ShardID) {
        let committed = members[shard.position]
        let proposed = proposedMemberships[shard.position]
        // With one membership and no recovering voter, the newest log of any quorum wins (Raft §5.4.1).
        let isPlain = proposed.isEmpty && !committed.voters.contains { track($0.node)?.isRecovering(in: shard) ?? true }
        guard !isPlain, references[shard.position].committed > .zero else { return }
        let memberships = [committed] + proposed.map(\.membership)
        let voters = Set(memberships.flatMap(\.voters))
        let tracks = voters.sorted().compactMap { trackWithinBudget(of: $0, in: shard) }
        let budget = memberships.map { $0.voters.count - $0.quorum }.min() ?? 0
        let deaths = budget - (voters.count - tracks.count)
        guard deaths > 0 else { return }
        let ends = tracks.map { ($0.log.lastTerm(of: shard), $0.log.last(of: shard)) }
        let disks = zip(tracks, ends).map { track, end in
            SuccessorCanWin.Disk(
                replica: track.replica, isRecovering: track.isRecovering(in: shard), rank: ends.count { $0 < end },
                proposed: proposed.last { track.log.entry(of: shard, at: $0.index)?.term == $0.term }?.membership)
        }
        report(SuccessorCanWin.self, successorCanWin.synced(shard, committed: committed, disks: disks, deaths: deaths))
    }

    /// `nil` if the voter uses up a part of the budget: its disk is lost, replaced, or damaged and not yet repaired.
    /// So does a first member whose bootstrap is not durable, because its disk looks like one that was emptied.
    private func trackWithinBudget(of voter: ReplicaID, in shard: ShardID) -> NodeTrack? {
        guard let track = track(voter.node), track.replica == voter, !track.isDamaged,
            voter.incarnation >= map.incarnation(of: voter.node)
        else { return nil }
        let isFirstMember =
            voter.incarnation == .first && topology.placements[shard.position].nodes.contains(voter.node)
            && !track.wasRemoved[shard.position]
        return isFirstMember && track.isRecovering(in: shard) ? nil : track
    }
}
