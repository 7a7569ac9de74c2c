import SuanpanClearingModel

// A group's bootstrap. A replica on a new disk cannot know why the disk is new. The group may be new. Or the disk may
// replace a lost one that contained votes and acknowledged entries: an operator can give both the same replica id. So
// the replica starts as recovering (`Fence.noVote`), and neither votes nor acknowledges. One of two things ends that:
//
// - The group exists already. Then a leader sends a recovery grant as usual (see RaftReplica+Recovering.swift).
// - The group is new: all voters had new disks at the same moment. To prove this, every boot has a random nonce. A
//   replica on a new disk sends its nonce to the others. When it knows all nonces, it also sends their sum:
//
//     1 ──newDisk(a)──▶ 2, 3     2 ──newDisk(b)──▶ 1, 3     3 ──newDisk(c)──▶ 1, 2
//     1 ──newDisk(a, a+b+c)──▶ 2, 3     3 ──newDisk(c, a+b+c)──▶ 1, 2
//     2 ──allDisksNew──▶ 1, 3
//
// Why the sum is needed: a replica can send it only after all these boots had begun, and while its own disk is still
// new. So when 2 has received the same sum from everybody, there was a moment at which all these disks were new.
// Nothing that the group decided before that moment is on any of them. Without the sum, this could happen: 1 says that
// its disk is new and then decides something with 3. Then 3 loses its disk, and only after that 2 hears from 3.
//
// A quorum of new disks proves nothing: two of three disks may be lost, and the third one, which has all the data, may
// start last. So a group starts only when all its replicas have met. If the disks of a quorum are lost, the group waits
// until an operator decides (`RaftReplica.recoverUnsafely`).

/// What a replica on a new disk has heard from the other voters.
struct GroupBootstrap: Sendable {
    typealias Announcement = (replica: ReplicaID, start: RaftMessage.RecoveryNonce, all: UInt64)

    private var heard: [Announcement] = []
    /// The nonces of all voters, after it was proved that all their disks were new at the same moment.
    private var vouched: [RaftMessage.RecoveryNonce] = []
    /// When to send to the others again.
    var due: MonotonicTime

    init(now: MonotonicTime) { due = now }

    /// Remembers the latest message of a replica. Returns false if this boot of the replica was already known.
    mutating func note(_ replica: ReplicaID, _ start: RaftMessage.RecoveryNonce, all: UInt64) -> Bool {
        if let position = heard.firstIndex(where: { $0.replica == replica }) {
            let isNew = heard[position].start != start
            heard[position] = (replica, start, all)
            return isNew
        }
        if heard.count < Limits.maximumReplicas { heard.append((replica, start, all)) }
        return true
    }

    func hasHeard(_ replica: ReplicaID) -> Bool { heard.contains { $0.replica == replica } }
    func vouches(for start: RaftMessage.RecoveryNonce) -> Bool { vouched.contains(start) }

    /// The sum of all nonces, including its own; 0 while a nonce is missing.
    func sum(of others: [ReplicaID], and own: RaftMessage.RecoveryNonce) -> UInt64 {
        var sum = own.rawValue
        for replica in others {
            guard let announcement = heard.first(where: { $0.replica == replica }) else { return 0 }
            sum &+= announcement.start.rawValue
        }
        return sum
    }

    /// Checks whether all voters report the same sum. If so, all disks were new at the same moment.
    ///
    /// - Returns: the announcements of the others; `nil` if the check fails, or has succeeded before with the same
    ///   nonces.
    mutating func close(_ others: [ReplicaID], and own: RaftMessage.RecoveryNonce) -> [Announcement]? {
        let sum = sum(of: others, and: own)
        let announcements = heard.filter { others.contains($0.replica) }
        guard sum != 0, announcements.allSatisfy({ $0.all == sum }) else { return nil }
        let starts = [own] + announcements.map { $0.start }
        guard starts != vouched else { return nil }
        vouched = starts
        return announcements
    }
}

extension RaftReplica {
    /// Whether this disk has never had a term or an entry.
    private var isBlank: Bool { term == .zero && log.lastIndex == .zero }
    var otherVoters: [ReplicaID] { memberships.current.voters.filter { $0 != me } }

    /// The voters from which this replica must still hear before the group can start.
    package var awaitedForBootstrap: [ReplicaID] {
        guard fence.contains(.noVote), isBlank, memberships.current.isVoter(me) else { return [] }
        return otherVoters.filter { !bootstrap.hasHeard($0) }
    }

    /// Announces to the other voters that this replica's disk is new, as long as that is true.
    mutating func sendBootstrap(_ effects: inout [RaftEffect]) {
        guard isOnNewDisk, isBlank, now >= bootstrap.due, memberships.current.isVoter(me) else { return }
        bootstrap.due = now + Limits.heartbeatInterval
        let others = otherVoters
        let all = bootstrap.sum(of: others, and: nonce)
        for voter in others { send(.newDisk(nonce, all: all), to: voter, &effects) }
        completeBootstrap(&effects)
    }

    mutating func handleNewDisk(
        _ from: ReplicaID, _ start: RaftMessage.RecoveryNonce, all: UInt64, _ effects: inout [RaftEffect]
    ) {
        if bootstrap.vouches(for: start) { return send(.allDisksNew(start), to: from, &effects) }
        let isNew = bootstrap.note(from, start, all: all)
        if isOnNewDisk, isBlank {
            if isNew { bootstrap.due = now }
            completeBootstrap(&effects)
        } else if isNew {
            effects.append(.cameBackEmpty(from))
        }
    }

    private mutating func completeBootstrap(_ effects: inout [RaftEffect]) {
        guard memberships.current.isVoter(me), let others = bootstrap.close(otherVoters, and: nonce) else { return }
        fence.remove(.noVote)
        RareEvent.groupBootstrapped.happened()
        for other in others { send(.allDisksNew(other.start), to: other.replica, &effects) }
    }

    /// Valid only for the boot whose nonce is in the message, and only while this boot has neither a term nor an entry.
    mutating func handleAllDisksNew(_ start: RaftMessage.RecoveryNonce) {
        guard isOnNewDisk, isBlank, start == nonce else { return }
        fence.remove(.noVote)
    }
}
