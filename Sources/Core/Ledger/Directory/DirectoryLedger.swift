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
    package internal(set) var lastLedgerTime = WallTime.zero
    /// Version of the last change.
    package internal(set) var version = DirectoryVersion.zero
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

    /// One page of the directory. The request's cursor is the number of items on earlier pages, or the last merchant.
    package func list(_ request: DirectoryListRequest) -> DirectoryListReply {
        func page<Item>(_ items: [Item], _ change: (Item) -> DirectoryChange) -> DirectoryListReply {
            let start = Int(min(request.cursor, UInt64(items.count)))
            let end = min(start + request.maximumItems, items.count)
            return DirectoryListReply(
                version: version, next: end < items.count ? UInt64(end) : 0, items: items[start..<end].map(change))
        }
        switch request.subject {
        case .participants: return page(participantList) { .participant($0) }
        case .permissions: return page(permissionList) { .permission($0) }
        case .blocks: return listBlocks(request)
        case .profiles: return listProfiles(request)
        case .wallets:
            return DirectoryListReply(version: version, next: 0, items: profiles.wallets.map { .profile($0) })
        case .merchants:
            let found = merchants.page(after: MerchantID(request.cursor), atMost: request.maximumItems)
            let next = found.endIndex < merchants.rows.endIndex ? found.last : nil
            return DirectoryListReply(
                version: version, next: next?.id.rawValue ?? 0, items: found.map { .merchant($0) })
        }
    }
}
