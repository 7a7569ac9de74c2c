import SuanpanClearingModel
import SuanpanWire

/// Identifies a permission. There is at most one permission for each pair of instructing participant and debtors.
struct PermissionKey: Hashable, Comparable, BitwiseCopyable {
    var instructing: UInt32
    /// 0 = one debtor; 1 = every participant of a kind.
    var scope: UInt8
    /// The id of the debtor, or the number of the kind.
    var value: UInt32

    static func < (a: PermissionKey, b: PermissionKey) -> Bool {
        (a.instructing, a.scope, a.value) < (b.instructing, b.scope, b.value)
    }
}

extension PermissionKey {
    init(_ permission: Permission) {
        instructing = permission.instructing.rawValue
        switch permission.debtors {
        case .one(let debtor):
            scope = 0
            value = debtor.rawValue
        case .every(let kind):
            scope = 1
            value = UInt32(kind.rawValue)
        }
    }

    /// The key as the cursor of a list: the instructing participant in the upper half, and the debtor in the lower one.
    /// A kind of debtors is written as kind × 2²⁰, which is no participant's id.
    var cursor: UInt64 { UInt64(instructing) << 32 | UInt64(scope == 0 ? value : value << 20) }

    init(cursor: UInt64) {
        let debtors = UInt32(truncatingIfNeeded: cursor)
        let isKind = debtors.isMultiple(of: 1 << 20)
        self.init(instructing: UInt32(cursor >> 32), scope: isKind ? 1 : 0, value: isKind ? debtors >> 20 : debtors)
    }
}

/// A participant, permission or row of blocks, with the version of its last change.
package struct Versioned<Record: WireValue & Hashable>: WireValue, Hashable {
    package var version: DirectoryVersion
    package var record: Record

    package init(version: DirectoryVersion, record: Record) {
        self.version = version
        self.record = record
    }

    package func encode(into writer: inout WireWriter) {
        writer.id(version)
        record.encode(into: &writer)
    }

    package init(decoding reader: inout WireReader) throws(WireError) {
        version = try reader.id()
        record = try Record(decoding: &reader)
    }
}

/// One page of changes that the directory sends to a shard. It contains every directory item whose last change has a
/// version above `after`, and at or below `through`.
///
/// A shard applies a page only if `after` is the shard's cursor. So a page that is lost, repeated or late does no harm.
/// A page lacks the items that have changed again up to `newest`: they come with a later page. So the shard knows
/// everything up to its cursor only when the cursor has reached the `newest` of every page before. This also holds if
/// the pages come from several nodes, of which some are behind.
package struct DirectoryUpdate: WireStruct, Hashable {
    static let headerSize = 65
    /// Size of a participant, a permission and a row of blocks in bytes, each with its version.
    static let participantSize = 8 + 19
    static let permissionSize = 8 + 52
    static let blockSize = 8 + 17

    /// The version of the directory's last entry. A shard applies the page only when it has this version too.
    package var clusterVersion = ClusterVersion.first
    package var after: DirectoryVersion
    package var through: DirectoryVersion
    /// The version of the directory from which the page was made.
    package var newest: DirectoryVersion
    /// The calendar of version `newest`.
    package var calendar: ClearingCalendar
    /// The cluster's secret, if the directory had it at version `newest`.
    package var secret: ClusterSecret
    /// In ascending order of version.
    package var participants: [Versioned<Participant>]
    /// In ascending order of version.
    package var permissions: [Versioned<Permission>]
    /// In ascending order of version.
    package var blocks: [Versioned<BlockRow>]

    package init(
        after: DirectoryVersion, through: DirectoryVersion, newest: DirectoryVersion, calendar: ClearingCalendar,
        secret: ClusterSecret, participants: [Versioned<Participant>], permissions: [Versioned<Permission>],
        blocks: [Versioned<BlockRow>] = []
    ) {
        self.after = after
        self.through = through
        self.newest = newest
        self.calendar = calendar
        self.secret = secret
        self.participants = participants
        self.permissions = permissions
        self.blocks = blocks
    }

    package static let blank = DirectoryUpdate(
        after: .zero, through: .zero, newest: .zero, calendar: .blank, secret: .none, participants: [],
        permissions: [])

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&clusterVersion)
        try coder.check(clusterVersion.isKnown, "version of a directory page", clusterVersion.rawValue)
        try coder.field(&after)
        try coder.field(&through)
        try coder.field(&newest)
        try coder.check(after <= through && through <= newest, "directory version", through.rawValue)
        var participantCount = participants.count
        var permissionCount = permissions.count
        var blockCount = blocks.count
        try coder.count(&participantCount, "participants", atMost: Limits.maximumParticipants)
        try coder.count(&permissionCount, "permissions", atMost: Limits.maximumPermissions)
        try coder.count(&blockCount, "blocks", atMost: Limits.maximumBlocks)
        try coder.field(&calendar)
        try coder.field(&secret)
        try coder.values(&participants, count: participantCount)
        try coder.values(&permissions, count: permissionCount)
        try coder.values(&blocks, count: blockCount)
        if coder.isReading {
            try checkVersions(of: participants)
            try checkVersions(of: permissions)
            try checkVersions(of: blocks)
        }
    }

    private func checkVersions<Record>(of records: [Versioned<Record>]) throws(WireError) {
        var last = after
        for one in records {
            guard one.version > last, one.version <= through else {
                throw .invalid(field: "record version", value: one.version.rawValue)
            }
            last = one.version
        }
    }
}
