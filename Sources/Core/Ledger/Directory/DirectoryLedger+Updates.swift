import SuanpanClearingModel
import SuanpanWire

extension DirectoryLedger {
    /// The next page of changes for a shard with this cursor; `nil` if the shard has all changes.
    ///
    /// A shard with cursor 0 always gets a page, even from an empty directory, because it needs the calendar.
    ///
    /// - Parameter maxBytes: largest size of the page. The page has at least one item, even if this item is larger.
    package func update(after cursor: DirectoryVersion, maxBytes: Int) -> DirectoryUpdate? {
        guard cursor < version || cursor == .zero else { return nil }
        var page = DirectoryUpdate(
            after: cursor, through: cursor, newest: version, calendar: calendar, secret: secret, participants: [],
            permissions: [])
        page.clusterVersion = clusterVersion
        var bytes = DirectoryUpdate.headerSize
        let first = history.partitionPoint { $0.version <= cursor }
        for change in history[first...] where isCurrent(change) {
            let size =
                switch change.table {
                case .participants: DirectoryUpdate.participantSize
                case .permissions: DirectoryUpdate.permissionSize
                case .blocks: DirectoryUpdate.blockSize
                }
            if bytes + size > maxBytes, page.through > cursor { return page }
            bytes += size
            page.through = change.version
            switch change.table {
            case .participants: page.participants.append(participants[change.position])
            case .permissions: page.permissions.append(permissions[change.position])
            case .blocks: page.blocks.append(blockRow(change.position))
            }
        }
        page.through = version
        return page
    }

    /// A hash of the whole state, 64 bits.
    package var stateHash: UInt64 { hashKey.hash(encodeState()) }

    /// The content of a checkpoint. The directory has no transaction index, so the state is everything.
    package func encodeCheckpoint() -> CheckpointContent {
        checkpointedBytes = appliedBytes
        return CheckpointContent(state: encodeState(), version: clusterVersion)
    }

    /// Encodes the state. The directory's items are in order of version, so the bytes are the same after a restore.
    package func encodeState() -> Slab {
        var writer = WireWriter(reserving: 128 + history.count * 48)
        writer.u16(UInt16(clusterVersion.rawValue))
        writer.id(ShardID.directory)
        writer.u32(0)
        cluster.encode(into: &writer)
        writer.id(appliedIndex)
        writer.id(appliedTerm)
        writer.id(lastLedgerTime)
        writer.id(version)
        writer.u64(resyncsAfter?.rawValue ?? .max)
        writer.u64(commandCount)
        writer.u64(appliedBytes)
        calendar.encode(into: &writer)
        secret.encode(into: &writer)
        book.encode(into: &writer)
        let current = history.filter { $0.table != .blocks && isCurrent($0) }
        writer.u32(UInt32(current.count))
        for change in current {
            let record: DirectoryChange =
                change.table == .permissions
                ? .permission(permissions[change.position].record) : .participant(participants[change.position].record)
            Versioned(version: change.version, record: record).encode(into: &writer)
        }
        writer.u32(UInt32(blocks.rows.count))
        for change in history where change.table == .blocks && isCurrent(change) {
            blockRow(change.position).encode(into: &writer)
        }
        merchants.encode(into: &writer)
        encodeProfiles(into: &writer)
        let lengthAt = writer.count
        writer.u32(0)
        map?.encode(into: &writer)
        writer.patch(u32: UInt32(writer.count - lengthAt - 4), at: lengthAt)
        return Slab(writer)
    }

    /// Restores the directory that encoded `state`.
    package convenience init(
        restoring state: Slab, cluster: ClusterID, maximumParticipants: Int, options: LedgerOptions = LedgerOptions()
    ) throws(CheckpointError) {
        var reader = WireReader(state.bytes)
        defer { withExtendedLifetime(state) {} }
        let written = try CheckpointError.checkHead(&reader, shard: .directory, shardCount: 0, cluster: cluster)
        do throws(WireError) {
            let index: LogIndex = try reader.id()
            let term: Term = try reader.id()
            let time: WallTime = try reader.id()
            let version: DirectoryVersion = try reader.id()
            let resyncs = try reader.u64()
            let commands = try reader.u64()
            let bytes = try reader.u64()
            self.init(
                cluster: cluster, calendar: try ClearingCalendar(decoding: &reader),
                maximumParticipants: maximumParticipants, options: options)
            clusterVersion = written
            appliedIndex = index
            appliedTerm = term
            lastLedgerTime = time
            self.version = version
            resyncsAfter = resyncs == .max ? nil : DirectoryVersion(resyncs)
            commandCount = commands
            appliedBytes = bytes
            checkpointedBytes = bytes
            secret = try ClusterSecret(decoding: &reader)
            book = try WindowBook(decoding: &reader)
            try restoreRecords(&reader)
            try restoreBlocks(&reader)
            merchants = try MerchantTable(decoding: &reader)
            try restoreProfiles(&reader)
            let mapBytes = try reader.count("cluster map", atMost: Limits.maximumSectionBytes)
            if mapBytes > 0 { map = try ClusterMap.decode(try reader.raw(mapBytes)) }
            try reader.expectEnd()
        } catch { throw .malformed(error) }
    }

    private func restoreBlocks(_ reader: inout WireReader) throws(WireError) {
        let count = try reader.count("blocks", atMost: Limits.maximumBlocks)
        var last = DirectoryVersion.zero
        blockVersions = Array(repeating: .zero, count: count)
        for _ in 0..<count {
            let change = try Versioned<BlockRow>(decoding: &reader)
            let row = change.record
            guard change.version > last, change.version <= version, row.number < count,
                blockVersions[row.number] == .zero, blocks.row(of: row.block.key) == nil
            else { throw .invalid(field: "row of a block", value: UInt64(row.number)) }
            last = change.version
            store(row, last)
        }
        history.sort { $0.version < $1.version }
    }

    private func restoreRecords(_ reader: inout WireReader) throws(WireError) {
        let count = try reader.count(
            "directory records", atMost: Limits.maximumParticipants + Limits.maximumPermissions)
        var last = DirectoryVersion.zero
        for _ in 0..<count {
            let change = try Versioned<DirectoryChange>(decoding: &reader)
            let version = change.version
            guard version > last, version <= self.version else {
                throw .invalid(field: "record version", value: version.rawValue)
            }
            last = version
            switch change.record {
            case .participant, .permission: store(change.record, version)
            default: throw .invalid(field: "directory record", value: version.rawValue)
            }
        }
    }
}
