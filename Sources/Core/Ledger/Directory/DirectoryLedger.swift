import SuanpanClearingModel
import SuanpanWire

/// The ledger of group 0, the directory: participants, permissions and blocks with their last versions, the calendar,
/// the settlement windows, the merchants and the profiles.
///
/// A command is one `directoryChange` section. If one of its changes is invalid, nothing of the command is applied.
/// Otherwise each change gets the next version. So a shard can fetch all changes after the version that it knows.
/// Merchants and profiles take no versions, because shards never fetch them.
package final class DirectoryLedger {
    package let cluster: ClusterID
    package let hashKey: SipHash
    package internal(set) var calendar: ClearingCalendar
    /// The cluster's secret. The first leader of a new cluster logs it. No reply to a client contains it.
    package internal(set) var secret = ClusterSecret.none
    /// The newest cluster map; `nil` = the first one, which no entry has.
    package internal(set) var map: ClusterMap?
    /// How often another secret was in an applied entry, since the process started. In a correct log there is only one.
    package internal(set) var refusedSecrets = 0

    package internal(set) var appliedIndex = LogIndex.zero
    package internal(set) var appliedTerm = Term.zero
    /// The version in the header of the last entry.
    package internal(set) var clusterVersion = ClusterVersion.first
    @PrivateStorage package internal(set) var lastLedgerTime = WallTime.zero
    /// Version of the last change.
    @PrivateStorage package internal(set) var version = DirectoryVersion.zero
    /// From the first entry of an epoch until its `epochBegins`: the last version that the directory had before.
    var resyncsAfter: DirectoryVersion?
    /// Number of all commands in the applied entries, including invalid commands.
    package internal(set) var commandCount: UInt64 = 0
    /// Which settlement window is open, and which one was settled last.
    var book = WindowBook()
    var appliedBytes: UInt64 = 0
    var checkpointedBytes: UInt64 = 0
    let options: LedgerOptions
    /// See `ClusterTopology.maximumParticipants`.
    let maximumParticipants: Int

    var participants: [Versioned<Participant>] = []
    var participantPositions: [ParticipantID: Int] = [:]
    var permissions: [Versioned<Permission>] = []
    var permissionPositions: [PermissionKey: Int] = [:]
    let blocks = BlockTable()
    /// For each row of `blocks`, the version of its last change.
    var blockVersions: [DirectoryVersion] = []
    /// The empty rows of `blocks`, in the order in which they were emptied.
    var emptyBlockRows: [Int] = []
    /// Changes in order of version. If a directory item has changed again since, the earlier change is skipped.
    var history: [Change] = []
    var merchants = MerchantTable()
    var profiles = ProfileTable()

    struct Change {
        enum Table { case participants, permissions, blocks }

        var version: DirectoryVersion
        var table: Table
        var position: Int
    }

    package init(
        cluster: ClusterID, calendar: ClearingCalendar = ClearingCalendar(), maximumParticipants: Int,
        options: LedgerOptions = LedgerOptions()
    ) {
        self.cluster = cluster
        self.maximumParticipants = maximumParticipants
        self.calendar = calendar
        self.options = options
        hashKey = SipHash(cluster: cluster)
    }

    /// The values from which a new leader continues to count its entries.
    package var sequence: EntrySequence {
        EntrySequence(ledgerTime: lastLedgerTime, nextOrdinal: .zero, windows: .first, version: clusterVersion)
    }

    package var checkpointDue: Bool { options.isCheckpointDue(after: appliedBytes, last: checkpointedBytes) }

    package func participant(_ id: ParticipantID) -> Versioned<Participant>? {
        participantPositions[id].map { participants[$0] }
    }

    /// All participants, ascending by id.
    package var participantList: [Participant] { participants.map(\.record).sorted { $0.id < $1.id } }

    /// All permissions, ascending by instructing participant and then by debtors.
    package var permissionList: [Permission] {
        permissions.map(\.record).sorted { PermissionKey($0) < PermissionKey($1) }
    }

    /// One page of the directory. A cursor names the last item of the page before, and not a position. So an item that
    /// is added between two pages makes no other one appear twice.
    package func list(_ request: DirectoryListRequest) -> DirectoryListReply {
        func page<Item>(
            _ rest: ArraySlice<Item>, cursor: (Item) -> UInt64, _ change: (Item) -> DirectoryChange
        ) -> DirectoryListReply {
            let items = rest.prefix(request.maximumItems)
            let next = items.count < rest.count ? items.last.map(cursor) : nil
            return DirectoryListReply(version: version, next: next ?? 0, items: items.map(change))
        }
        switch request.subject {
        case .participants:
            let rest = participantList.drop { UInt64($0.id.rawValue) <= request.cursor }
            return page(rest, cursor: { UInt64($0.id.rawValue) }) { .participant($0) }
        case .permissions:
            let last = PermissionKey(cursor: request.cursor)
            let rest = permissionList.drop { PermissionKey($0) <= last }
            return page(rest, cursor: { PermissionKey($0).cursor }) { .permission($0) }
        case .merchants:
            return page(merchants.rows(after: MerchantID(request.cursor)), cursor: \.id.rawValue) { .merchant($0) }
        case .calendar: return DirectoryListReply(version: version, next: 0, items: [.calendar(calendar.overrides)])
        case .blocks: return listBlocks(request)
        case .profiles: return listProfiles(request)
        case .wallets:
            return DirectoryListReply(version: version, next: 0, items: profiles.wallets.map { .profile($0) })
        }
    }
}
