/// Reads that wait for the table of an older segment.
extension NodeLog {
    /// Keeps a read until the segment's table is in memory. The first waiting read starts the loading of the table.
    mutating func wait(_ read: ReadRequest, for segment: UInt64) {
        if reads.wait(read, for: LogAddress(segment: segment, offset: 0)) { segments.readFooter(of: segment, &disk) }
    }

    mutating func tableFooter(_ segment: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        if !segments.readTable(of: segment, result, &disk) { tableLost(segment, result, &events) }
    }

    mutating func tableBody(
        _ segment: UInt64, _ checksum: UInt32, _ result: DiskCompletion.Result, _ events: inout [LogEvent]
    ) {
        guard segments.keepTable(of: segment, result, checksum: checksum) else {
            return tableLost(segment, result, &events)
        }
        for read in reads.stopWaiting(for: LogAddress(segment: segment, offset: 0)) { start(read, &events) }
    }

    /// Handles a table that cannot be read now, although it was undamaged at the start.
    ///
    /// If the table is damaged or the device cannot read a sector, all entries of the segment become holes. The replica
    /// fetches them from a peer, and the next start scans the segment instead. If the disk refuses the read for another
    /// reason, nothing is lost, and only the waiting reads fail.
    private mutating func tableLost(_ segment: UInt64, _ result: DiskCompletion.Result, _ events: inout [LogEvent]) {
        var failure = ReadFailure.damaged
        if case .failed(let error) = result, error.code != DiskError.unreadableCode { failure = .disk(error) }
        for read in reads.stopWaiting(for: LogAddress(segment: segment, offset: 0)) {
            events.append(.readFailed(token: read.token, failure))
        }
        if case .disk = failure { return }
        let size = segments.size(of: segment) ?? 0
        for slot in shards.indices {
            for extent in logs[slot].index.extents where extent.segment == segment {
                logs[slot].lose(IndexRange(from: extent.first, through: extent.last))
                events.append(
                    .damaged(
                        shards[slot], from: extent.first, through: extent.last, file: .segment(segment),
                        offset: size - TableFooter.size))
            }
        }
    }
}
