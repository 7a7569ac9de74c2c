import ClearingModel

/// The result of a scan: the content of the segment, and the place where the log continues.
struct Resolution {
    var items: [LogItem] = []
    /// Where the next group goes: the end of the last group that belongs to the log.
    var end = FileHeader.bytes
    var lastGroup: UInt64
    /// Regions without a valid group header. The reader still has to look for records in them.
    var regions: [Region] = []
    var isDamaged = false

    struct Region {
        var offset: Int
        var count: Int
    }
}

extension SegmentScan {
    /// The highest life in any group header of the segment.
    var highestLife: UInt64 { groups.map(\.header.life).max() ?? 0 }

    /// Walks through the groups of the segment that belong to the log.
    ///
    /// - Parameters:
    ///   - lastGroup: the number of the last group in the previous segment.
    ///   - isSealed: whether a later segment exists. If so, all groups of this segment were on disk once.
    ///   - limit: where the groups of a sealed segment end, if this is known.
    func resolve(lastGroup: UInt64, isSealed: Bool, limit: Int? = nil) -> Resolution {
        let groups = self.groups.filter { $0.header.end <= limit ?? size }
        let synced = isSealed ? LogAddress(segment: number, offset: size) : highestSynced(of: groups)
        var result = Resolution(lastGroup: lastGroup)
        var next = 0
        while true {
            while next < groups.count, groups[next].header.address.offset < result.end { next += 1 }
            let here = LogAddress(segment: number, offset: result.end)
            if next < groups.count, groups[next].header.address == here, groups[next].header.number > result.lastGroup {
                let group = groups[next]
                // No group header says that this damaged group was on disk. So the group is an interrupted write, and
                // the log ends before it.
                if !group.isWhole, synced <= here {
                    RareEvent.tornTailCut.happened()
                    if group.hasWholeRecordBehindTorn { RareEvent.tornTailWithLaterRecord.happened() }
                    break
                }
                take(group, &result)
                continue
            }
            let later = groups[next...].first { $0.header.number > result.lastGroup }
            guard synced > here, let later else { break }
            lose(from: result.end, to: later.header, &result)
        }
        if isSealed, result.end != limit {
            result.items.append(.damage(offset: result.end, shards: .all, hardShards: .all))
            result.isDamaged = true
        }
        return result
    }

    /// Every group below this address was on disk once.
    private func highestSynced(of groups: [ScannedBatch]) -> LogAddress {
        #if SUANPAN_MUTATIONS
            if Mutation.active == .cutBelowSynced { return .zero }
        #endif
        return groups.map(\.header.synced).max() ?? .zero
    }

    private func take(_ group: ScannedBatch, _ result: inout Resolution) {
        let header = group.header
        result.items += items(
            group.records,
            lost: .damage(offset: header.address.offset, shards: header.shards, hardShards: header.hardShards))
        if !group.isWhole { result.isDamaged = true }
        result.end = header.end
        result.lastGroup = header.number
    }

    /// Returns the records of a group in log order, with a mark at each place where records were lost. The replay needs
    /// the exact place, because a commit hint behind it proves nothing about the entries before it.
    private func items(_ records: [ScannedRecord?], lost: LogItem) -> [LogItem] {
        var items: [LogItem] = []
        var isMarked = false
        for record in records {
            if let record { items.append(.record(record)) } else if !isMarked { items.append(lost) }
            isMarked = record == nil
        }
        return items
    }

    /// Handles a region that has no valid group header, but was on disk once. Keeps the records that were found there.
    private func lose(from offset: Int, to later: WriteBatchHeader, _ result: inout Resolution) {
        let count = later.address.offset - offset
        result.isDamaged = true
        var records: [ScannedRecord?] = []
        var isComplete = false
        if let salvaged = salvaged[offset] {
            let numbers = result.lastGroup + 1..<later.number
            records = salvaged.records.map { record in record.flatMap { numbers.contains($0.header.group) ? $0 : nil } }
            // The records fill the region completely, so no other records were lost.
            isComplete = salvaged.end == later.address.offset && !records.contains { $0 == nil }
        } else if count > 0 {
            result.regions.append(Resolution.Region(offset: offset, count: min(count, Self.window)))
        }
        if !isComplete { records.append(nil) }
        result.items += items(records, lost: .damage(offset: offset, shards: .all, hardShards: .all))
        result.end = later.address.offset
        result.lastGroup = max(result.lastGroup, later.number - 1)
    }
}
