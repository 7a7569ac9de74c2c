import SuanpanClearingModel
import SuanpanWire

// After a loss, shards may know changes that the directory has lost. So in every new epoch, its leader fetches them.
// This is the *resync*:
//
//     ResyncPage of each shard ──▶ DirectoryResync ──▶ directoryChange sections ──▶ epochBegins: new item versions
//
// Then every shard fetches every item again, and all agree. Until then the directory serves no pages.

/// The section with which the directory begins the epoch of its entry's term.
package struct EpochBegins: WireStruct, Hashable {
    /// The newest windows that any shard has.
    package var windows = WindowState.first
    /// The shards' secret. The directory takes it if it has none.
    package var secret = ClusterSecret.none
    /// The most rows of blocks that any shard has. The directory gets as many, so that it replaces each of them.
    package var blockRows = 0

    package init() {}

    package static let blank = EpochBegins()

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&windows.open)
        try coder.field(&windows.settled)
        try coder.check(windows.isPossible, "windows of an epoch", windows.open.rawValue)
        try coder.field(&secret)
        try coder.count(&blockRows, "rows of blocks", atMost: Limits.maximumBlocks)
    }
}

/// A part of what a shard knows of the directory.
package struct ResyncPage: WireStruct {
    static let maximumRecords = 4_096

    package var shard = ShardID.directory
    /// The number of directory items on earlier pages.
    package var position = 0
    package var hasMore = false
    var facts = EpochBegins()
    /// The shard's directory versions, as in `ShardLedger`.
    var version = DirectoryVersion.zero
    var cursor = DirectoryVersion.zero
    var newest = DirectoryVersion.zero
    var calendar = ClearingCalendar.blank
    /// Participants, permissions and blocks. Blocks have the version of `cursor`.
    package var records: [Versioned<DirectoryChange>] = []

    package static let blank = ResyncPage()

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.count(&position, "resync records", atMost: Int(Int32.max))
        try coder.field(&hasMore, "resync continues")
        try coder.field(&facts)
        try coder.field(&version)
        try coder.field(&cursor)
        try coder.field(&newest)
        try coder.field(&calendar)
        try coder.list(&records, "resync records", atMost: Self.maximumRecords)
    }
}

extension ShardLedger {
    /// What a directory may lack that has kept everything up to `after`. All replicas give the same pages.
    package func resyncPage(after: DirectoryVersion, from position: Int) -> ResyncPage {
        // Also items with lower versions may be unknown: the kept log may end with entries of a deposed leader.
        var all: [Versioned<DirectoryChange>] = []
        for slot in accounts.slotsByID() {
            let row = accounts.rows[slot]
            all.append(Versioned(version: DirectoryVersion(row.version), record: .participant(row.participant)))
        }
        for slot in permissions.slotsByKey() {
            let row = permissions.rows[slot]
            all.append(Versioned(version: DirectoryVersion(row.version), record: .permission(row.permission)))
        }
        if directoryCursor > after {
            all += blocks.rows.filter { $0.scope != .lifted }.map {
                .init(version: directoryCursor, record: .block($0))
            }
        }
        var page = ResyncPage(
            shard: shard, position: position, hasMore: position + ResyncPage.maximumRecords < all.count,
            version: directoryVersion, cursor: directoryCursor, newest: newestDirectory, calendar: calendar,
            records: Array(all.dropFirst(position).prefix(ResyncPage.maximumRecords)))
        page.facts.windows = windowState
        page.facts.secret = secret
        page.facts.blockRows = blocks.rows.count
        return page
    }
}

/// Joins the pages of all shards. Of each directory item, the highest version counts.
package struct DirectoryResync {
    package private(set) var begins = EpochBegins()
    private var participants: [ParticipantID: Versioned<Participant>] = [:]
    private var permissions: [PermissionKey: Versioned<Permission>] = [:]
    private var calendar: (version: DirectoryVersion, overrides: CalendarOverrides)?
    /// The blocks of the shard with the highest directory cursor. If it was between two pages, it may lack some.
    private var blocks = (shard: ShardID.directory, cursor: DirectoryVersion.zero, areAll: false, all: [AccountBlock]())

    package init() {}

    /// Takes each page once, and those of one shard in their order.
    package mutating func add(_ page: ResyncPage) {
        begins.windows.raise(to: page.facts.windows)
        begins.blockRows = max(begins.blockRows, page.facts.blockRows)
        if begins.secret == .none { begins.secret = page.facts.secret }
        if page.newest > calendar?.version ?? .zero { calendar = (page.newest, page.calendar.overrides) }
        if page.cursor > blocks.cursor { blocks = (page.shard, page.cursor, page.version == page.cursor, []) }
        for one in page.records {
            switch one.record {
            case .participant(let record) where one.version > participants[record.id]?.version ?? .zero:
                participants[record.id] = Versioned(version: one.version, record: record)
            case .permission(let record) where one.version > permissions[PermissionKey(record)]?.version ?? .zero:
                permissions[PermissionKey(record)] = Versioned(version: one.version, record: record)
            case .block(let block) where page.shard == blocks.shard: blocks.all.append(block)
            default: break
            }
        }
    }

    /// The changes that give a directory back what it has lost. Each comes after those that it depends on.
    ///
    /// - Parameter kept: the directory has every change up to this version.
    package func changes(for directory: DirectoryLedger, after kept: DirectoryVersion) -> [DirectoryChange] {
        var changes: [DirectoryChange] = []
        for (id, one) in participants.sorted(by: { $0.key < $1.key })
        where one.version > kept || directory.participant(id) == nil {
            changes += [.participant(one.record), .defaulted(id, one.record.isInDefault)]
            if one.record.hasStandIn != (directory.participant(id)?.record.hasStandIn ?? false) {
                changes.append(.standIn(id, one.record.hasStandIn))
            }
        }
        for (key, one) in permissions.sorted(by: { $0.key < $1.key })
        where one.version > kept || directory.permissionPositions[key] == nil {
            changes.append(.permission(one.record))
        }
        if let calendar, calendar.version > kept { changes.append(.calendar(calendar.overrides)) }
        guard blocks.cursor > kept else { return changes }
        let blocked = Set(blocks.all.map(\.key))
        for var block in directory.blocks.rows where blocks.areAll && block.scope != .lifted {
            block.scope = .lifted
            if !blocked.contains(block.key) { changes.append(.block(block)) }
        }
        return changes + blocks.all.map { .block($0) }
    }
}

extension DirectoryLedger {
    /// The last epoch that the directory has begun.
    package var epoch: Epoch { book.epoch }

    /// The last version before the epoch that has not begun yet. Shards with a higher one know lost changes.
    package var lastKeptVersion: DirectoryVersion { resyncsAfter ?? version }

    func apply(_ begins: EpochBegins) {
        guard resyncsAfter != nil else { return }
        resyncsAfter = nil
        book.begin(appliedTerm.epoch, begins.windows)
        if secret == .none { secret = begins.secret }
        // Take a version, so that every shard fetches a page with the secret and the calendar, even if there are no
        // items.
        version = version.next
        history = history.filter(isCurrent)
        for index in history.indices {
            version = version.next
            history[index].version = version
            let position = history[index].position
            switch history[index].table {
            case .participants: participants[position].version = version
            case .permissions: permissions[position].version = version
            case .blocks: blockVersions[position] = version
            }
        }
        while blocks.rows.count < begins.blockRows {
            version = version.next
            store(BlockRow(number: blocks.rows.count, block: .blank), version)
        }
    }
}
