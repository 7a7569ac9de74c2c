import SuanpanAudit
import SuanpanClearingModel
import SuanpanRaft
import SuanpanWire

/// Nodes that all start from old images agree with each other, and elect leaders. Their empty entries do no harm.
struct OldImagesWait: Invariant {
    static let rule = "on old images of all disks, nothing is decided until a recovery has begun a new epoch"
    private(set) var tally = Tally()
    /// The epoch that follows that of the latest images; 0 = no disks were copied back.
    var nextEpoch = Epoch.zero

    /// An entry was written to a disk for the first time.
    mutating func wrote(_ record: WrittenRecord, by replica: ReplicaID) -> String? {
        guard record.term.epoch < nextEpoch else { return nil }
        tally.checks += 1
        guard record.detail == EntryKind.data.rawValue else { return nil }
        return "shard \(record.shard): \(replica) writes entry \(record.index) of term \(record.term), which has data"
    }
}

// Lets the checker go back to the moment of the images. The nodes use its terms and indexes a second time.
extension Checker {
    /// What the checker knew of the logs at one moment.
    struct Moment {
        fileprivate let committed: [LogIndex]
        fileprivate let tables: [WrittenEntries]
        fileprivate let members: [Membership]
        fileprivate let proposedMemberships: [[ProposedMembership]]
        fileprivate let leaders: [[Term: ReplicaID]]
        fileprivate let newestStamps: [WallTime]

        /// Whether a witness knows an entry that was written later, so that it can tell the images from the disks.
        func isKnownAsPast(by witness: Witness) -> Bool {
            witness.positions.contains { !$0.shard.isDirectory && $0.ledgerTime > newestStamps[$0.shard.position] }
        }
    }

    var moment: Moment {
        Moment(
            committed: references.map(\.committed), tables: tables, members: members,
            proposedMemberships: proposedMemberships, leaders: electionSafety.leaders, newestStamps: newestStamps)
    }

    /// All nodes have stopped, and get the images of this moment.
    func goBack(to moment: Moment) {
        oldImagesWait.nextEpoch = map.epoch.next
        tables = moment.tables
        members = moment.members
        proposedMemberships = moment.proposedMemberships
        electionSafety.leaders = moment.leaders
        timeoutsRun.forgetTerms()
        goBack(to: shards.map { ($0, moment.committed[$0.position]) })
    }
}
