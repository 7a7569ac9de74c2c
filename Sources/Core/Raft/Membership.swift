import SuanpanClearingModel
import SuanpanWire

/// The replicas of a group. A replica uses the newest membership in its log, committed or not (Raft §6).
package struct Membership: WireValue, Hashable, CustomStringConvertible {
    /// Replicas that vote and count for commits, in ascending order.
    package let voters: [ReplicaID]
    /// Replicas that only receive the log, in ascending order.
    package let learners: [ReplicaID]

    package init(voters: [ReplicaID] = [], learners: [ReplicaID] = []) {
        self.voters = voters.sorted()
        self.learners = learners.sorted()
    }

    package static let empty = Membership()

    /// The voters, then the learners.
    package var members: [ReplicaID] { voters + learners }

    package func isVoter(_ replica: ReplicaID) -> Bool { voters.contains(replica) }
    package func isLearner(_ replica: ReplicaID) -> Bool { learners.contains(replica) }
    package func contains(_ replica: ReplicaID) -> Bool { isVoter(replica) || isLearner(replica) }

    /// The member on `node`, with any incarnation.
    package func replica(on node: NodeID) -> ReplicaID? {
        voters.first { $0.node == node } ?? learners.first { $0.node == node }
    }

    /// The number of votes or acknowledgements that form a quorum.
    package var quorum: Int { voters.count / 2 + 1 }

    package var description: String {
        "voters [\(voters.map(\.description).joined(separator: " "))]"
            + (learners.isEmpty ? "" : " learners [\(learners.map(\.description).joined(separator: " "))]")
    }
}

/// One step of a membership change. Each step changes one replica (Raft thesis §4.1).
package enum MembershipChange: Hashable, Sendable {
    case addLearner(ReplicaID)
    /// Makes a learner a voter after it has caught up.
    case promote(ReplicaID)
    case remove(ReplicaID)
}

extension Membership {
    /// The membership after `change`. Does not check whether a leader may propose the change now.
    package func applying(_ change: MembershipChange) throws(MembershipRefusal) -> Membership {
        switch change {
        case .addLearner(let replica):
            if let present = self.replica(on: replica.node) { throw .nodeIsMember(present) }
            if voters.count + learners.count >= Limits.maximumMembers { throw .tooManyReplicas }
            return Membership(voters: voters, learners: learners + [replica])
        case .promote(let replica):
            guard isLearner(replica) else { throw .notLearner }
            return Membership(voters: voters + [replica], learners: learners.filter { $0 != replica })
        case .remove(let replica):
            guard contains(replica) else { throw .notMember }
            if voters == [replica] { throw .lastVoter }
            return Membership(voters: voters.filter { $0 != replica }, learners: learners.filter { $0 != replica })
        }
    }
}

/// Why a membership change was not proposed.
package enum MembershipRefusal: Error, Hashable, Sendable {
    case notLeader(ReplicaID?)
    /// The leader has not committed an entry of its own term yet. Try again in a moment.
    case termNotCommitted
    /// The change at this index is not committed yet.
    case changeInProgress(LogIndex)
    case transferring
    /// The node already has a replica in the group. Remove that replica first.
    case nodeIsMember(ReplicaID)
    case notMember
    case notLearner
    /// The leader has no contact with a quorum of the voters that the group would have after the change.
    case lacksQuorum
    /// The learner has not acknowledged this many entries. It acknowledges none until its recovery has durably ended.
    case behind(Int)
    /// A group without voters could never decide anything again.
    case lastVoter
    case tooManyReplicas
    /// The leader knows a newer incarnation of that node.
    case oldIncarnation(ReplicaID)
}

/// The result of a proposed membership change.
package enum MembershipProposal: Hashable, Sendable {
    /// The change is in the log. It takes effect at once, and is final after `RaftEffect.membershipCommitted`.
    case accepted(LogIndex, Term)
    case refused(MembershipRefusal)
}

// MARK: - Wire

extension Membership {
    /// Writes the number of voters and of learners (16 bits each), and then all voters and learners.
    package func encode(into writer: inout WireWriter) {
        writer.u16(UInt16(voters.count))
        writer.u16(UInt16(learners.count))
        for replica in voters + learners { writer.replica(replica) }
    }

    /// The payload of a configuration entry.
    package func encoded() -> Slab {
        var writer = WireWriter(reserving: 4 + 8 * (voters.count + learners.count))
        encode(into: &writer)
        return Slab(writer)
    }

    package init(decoding reader: inout WireReader) throws(WireError) {
        let voterCount = try reader.u16()
        let learnerCount = try reader.u16()
        guard Int(voterCount) + Int(learnerCount) <= Limits.maximumMembers else {
            throw .invalid(field: "membership replicas", value: UInt64(voterCount) + UInt64(learnerCount))
        }
        var all: [ReplicaID] = []
        for _ in 0..<voterCount + learnerCount {
            let replica = try reader.replica()
            // A node has one replica of a group: messages are addressed to nodes, but votes are counted by replica.
            guard !all.contains(where: { $0.node == replica.node }) else {
                throw .invalid(field: "membership node (twice)", value: UInt64(replica.node.rawValue))
            }
            all.append(replica)
        }
        self.init(voters: Array(all.prefix(Int(voterCount))), learners: Array(all.dropFirst(Int(voterCount))))
    }

    /// Reads the payload of a configuration entry. The payload must not contain anything else.
    package init(decoding payload: Slab) throws(WireError) { self = try Self.decode(payload.bytes) }
}

extension WireWriter {
    /// A replica id: node and incarnation, 32 bits each.
    package mutating func replica(_ replica: ReplicaID) {
        id(replica.node)
        id(replica.incarnation)
    }
}

extension WireReader {
    package mutating func replica() throws(WireError) -> ReplicaID {
        ReplicaID(node: try id(NodeID.self), incarnation: try id(Incarnation.self))
    }
}
