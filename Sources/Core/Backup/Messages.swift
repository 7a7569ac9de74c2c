import SuanpanClearingModel
import SuanpanFileFormats
import SuanpanWire

/// From where a shard can be restored (docs/reference/backup.md).
package struct BackupBase: WireStruct, Hashable {
    /// So many sorted runs fit in a frame beside the largest entry. They are the ids of a month at 50,000 payments a
    /// second.
    package static let maximumRuns = 2_000

    /// What the node had applied when it named the sorted runs. Older runs had expired by then, so a restore must get
    /// this far.
    package var through: LogEnd
    /// 0 = the log is there from its beginning.
    package var checkpoint: LogIndex
    /// The first entry that the kept days need.
    package var first: LogIndex
    package var runs: [SortedRunName]

    package init(
        through: LogEnd, checkpoint: LogIndex = .zero, first: LogIndex = LogIndex(1), runs: [SortedRunName] = []
    ) {
        self.through = through
        self.checkpoint = checkpoint
        self.first = first
        self.runs = runs
    }

    package static let blank = BackupBase(through: .blank)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&through)
        try coder.field(&checkpoint)
        try coder.field(&first)
        try coder.check(
            checkpoint <= through.index && first > .zero && first.previous <= checkpoint, "base", first.rawValue)
        try coder.list(&runs, "runs of a base", atMost: Self.maximumRuns)
    }
}

/// What a backup wants from a node, or a node from a restore.
package enum BackupPart: WireValue, Hashable {
    /// The bytes of a checkpoint or a sorted run in one frame.
    package static let chunkBytes = 1 << 20

    case base
    case entries(after: LogIndex)
    case checkpoint(LogIndex, offset: Int)
    case run(SortedRunName, offset: Int)

    package func encode(into writer: inout WireWriter) {
        switch self {
        case .base: writer.u8(0)
        case .entries(let index):
            writer.u8(1)
            writer.id(index)
        case .checkpoint(let index, let offset):
            writer.u8(2)
            writer.id(index)
            writer.u64(UInt64(offset))
        case .run(let name, let offset):
            writer.u8(3)
            name.encode(into: &writer)
            writer.u64(UInt64(offset))
        }
    }

    package init(decoding reader: inout WireReader) throws(WireError) {
        func number() throws(WireError) -> Int {
            var value = 0
            try reader.count(&value, as: UInt64.self, "index or offset", atMost: 1 << 60)
            return value
        }
        switch try reader.u8() {
        case 0: self = .base
        case 1: self = .entries(after: LogIndex(UInt64(try number())))
        case 2: self = .checkpoint(LogIndex(UInt64(try number())), offset: try number())
        case 3: self = .run(try SortedRunName(decoding: &reader), offset: try number())
        case let tag: throw .invalid(field: "part of a backup", value: UInt64(tag))
        }
    }
}

/// The last field of a message: bytes up to the end of the frame.
private struct Rest: WireValue {
    var slab: Slab

    init(_ slab: Slab) { self.slab = slab }
    func encode(into writer: inout WireWriter) { writer.raw(slab.bytes) }
    init(decoding reader: inout WireReader) throws(WireError) { slab = Slab(copying: try reader.raw(reader.left)) }
}

extension FieldCoder {
    fileprivate mutating func rest(_ slab: inout Slab) throws(WireError) {
        var rest = Rest(slab)
        try field(&rest)
        slab = rest.slab
    }
}

extension WireValue {
    /// The value's bytes.
    package var slab: Slab {
        var writer = WireWriter()
        encode(into: &writer)
        return Slab(writer)
    }

    /// `nil` if the bytes are no such value.
    init?(slab: Slab) {
        guard let value = withExtendedLifetime(slab, { try? Self.decode(slab.bytes) }) else { return nil }
        self = value
    }
}

/// What a backup tells every node about itself, once a second.
package struct BackupReport: WireStruct, Hashable {
    package static let maximumPlaceBytes = 400

    /// `HOST:DIRECTORY`, without control characters.
    package var place: String
    /// The epoch that the backup follows.
    package var epoch: EpochID
    /// A restore would lose what was decided in this time; `nil` = the backup is incomplete.
    package var age: MonotonicTime.Span?

    package static let blank = BackupReport(place: "", epoch: .initial)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&place)
        let length = place.utf8.count
        try coder.check(
            (1...Self.maximumPlaceBytes).contains(length) && place.utf8.allSatisfy { $0 >= 32 }, "place", UInt64(length)
        )
        try coder.field(&epoch)
        var milliseconds = UInt32(clamping: age.map { $0.nanoseconds / 1_000_000 } ?? UInt64.max)
        try coder.field(&milliseconds)
        age = milliseconds == .max ? nil : .milliseconds(UInt64(milliseconds))
    }
}

/// Reads a part of a shard from any replica.
package struct BackupRequest: Request, Hashable {
    package typealias Reply = BackupReply
    package static let frameType = FrameType.backup

    package var node: NodeID
    package var shard: ShardID
    /// The number of the backup's cluster map; 0 = it has none.
    package var mapNumber: UInt64
    package var part: BackupPart
    /// A request with a report reads nothing.
    package var report: BackupReport?

    package init(to node: NodeID, shard: ShardID, mapNumber: UInt64, part: BackupPart) {
        self.node = node
        self.shard = shard
        self.mapNumber = mapNumber
        self.part = part
    }

    /// With a report: the ledger time at which the backup of `shard` ends, if the nodes contradict that history. It
    /// takes the place of `part`, which release 0.1.0 ignores beside a report.
    package var contradictedEnd: WallTime? {
        get { if report != nil, case .entries(let end) = part { WallTime(end.rawValue) } else { nil } }
        set { part = newValue.map { .entries(after: LogIndex($0.rawValue)) } ?? .base }
    }

    package var senders: Senders { .backups }
    package func target(_ slots: SlotMap) -> RequestTarget { .node(node) }

    package static let blank = BackupRequest(to: .zero, shard: .directory, mapNumber: 0, part: .base)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&node)
        try coder.field(&shard)
        try coder.field(&mapNumber)
        try coder.field(&part)
        var reports = report.map { [$0] } ?? []
        try coder.list(&reports, countAs: UInt8.self, "reports", atMost: 1)
        report = reports.first
    }
}

package struct BackupReply: ClientMessage {
    package static let frameType = FrameType.backupReply

    package var bootstrapID: UInt64
    package var mapNumber: UInt64
    /// As in the node's map.
    package var lineage = Lineage()
    package var restoredIn = Epoch.zero
    package var applied = LogEnd.blank
    /// Whether the replica has a leader, and has caught up with it.
    package var isCurrent = false
    /// Whether the replica lacks sorted runs. If they were given up, it still offers a base.
    package var lacksRuns = false
    /// For entries: the one before them. Its term is 0 if the replica does not know it.
    package var previous = LogEnd.blank
    /// The term that all entries in this reply share.
    package var term = Term.zero
    /// The node's map if that is newer than the backup's. Otherwise the part, as the files have it; none = the node
    /// does not have it.
    package var bytes = Slab.empty

    /// - Parameter map: the map that the node uses.
    package init(_ map: ClusterMap) {
        bootstrapID = map.bootstrapID
        mapNumber = map.number
        lineage = map.lineage
        restoredIn = map.restoredIn
    }

    package static let blank = BackupReply(.blank)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&bootstrapID)
        try coder.field(&mapNumber)
        try coder.field(&lineage)
        try coder.field(&restoredIn)
        try coder.field(&applied)
        try coder.field(&isCurrent, "current replica")
        try coder.field(&lacksRuns, "lack of sorted runs")
        try coder.field(&previous)
        try coder.field(&term)
        try coder.rest(&bytes)
    }
}

/// Gives a replica that waits for its disaster recovery a part of a backup. `.base` has no bytes, and may come at any
/// time.
package struct RestoreRequest: Request {
    package typealias Reply = RestoreReply
    package static let frameType = FrameType.restore

    package var node: NodeID
    /// The epoch that the disaster recovery begins.
    package var epoch: Epoch
    package var stretch: SavedStretch
    /// Blank if the stretch has none.
    package var base: BackupBase
    package var part = BackupPart.base
    /// The term that all entries in this request share.
    package var term = Term.zero
    /// Entries and sorted runs are as in the files. A checkpoint comes in `SnapshotChunk`s.
    package var bytes = Slab.empty

    package init(to node: NodeID, epoch: Epoch, stretch: SavedStretch, base: BackupBase) {
        self.node = node
        self.epoch = epoch
        self.stretch = stretch
        self.base = base
    }

    package var senders: Senders { .operators }
    package func target(_ slots: SlotMap) -> RequestTarget { .node(node) }

    package static let blank = RestoreRequest(to: .zero, epoch: .zero, stretch: .blank, base: .blank)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&node)
        try coder.field(&epoch)
        try coder.field(&stretch)
        try coder.field(&base)
        try coder.field(&part)
        try coder.field(&term)
        try coder.rest(&bytes)
    }
}

/// The reply to a `RestoreRequest`. It comes when the replica wants more, and at the latest after a second.
package struct RestoreReply: ClientMessage, Hashable {
    package static let frameType = FrameType.restoreReply

    package var applied: LogEnd
    /// Whether the replica has everything, durably.
    package var isDone: Bool
    /// The part that the replica wants next; `.base` = nothing yet.
    package var wanted: BackupPart

    package init(applied: LogEnd, isDone: Bool = false, wanted: BackupPart = .base) {
        self.applied = applied
        self.isDone = isDone
        self.wanted = wanted
    }

    package static let blank = RestoreReply(applied: .blank)

    package mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&applied)
        try coder.field(&isDone, "restored")
        try coder.field(&wanted)
    }
}
