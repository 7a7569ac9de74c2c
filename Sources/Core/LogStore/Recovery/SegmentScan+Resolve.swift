import SuanpanClearingModel
import SuanpanFileFormats

/// The result of a scan: the content of the segment, and the offset where the log continues.
struct Resolution {
    var items: [LogItem] = []
    /// Where the next batch goes: the end of the last batch that belongs to the log.
    var end = FileHeader.bytes
    var lastBatch: UInt64
    /// Regions without a valid batch header. The reader still has to look for log records in them.
    var regions: [Region] = []
    var isDamaged = false

    struct Region {
        var offset: Int
        var count: Int
    }
}

extension SegmentScan {
    /// The highest generation in any batch header of the segment.
    var highestGeneration: UInt64 { batches.map(\.header.generation).max() ?? 0 }

    /// Walks through the batches of the segment that belong to the log.
    ///
    /// - Parameters:
    ///   - lastBatch: the number of the last batch in the previous segment.
    ///   - isSealed: whether a later segment exists. If so, all batches of this segment were on disk once.
    ///   - limit: where the batches of a sealed segment end, if this is known.
    func resolve(lastBatch: UInt64, isSealed: Bool, limit: Int? = nil) -> Resolution {
        let batches = self.batches.filter { $0.header.end <= limit ?? size }
        let synced = isSealed ? LogAddress(segment: number, offset: size) : highestSynced(of: batches)
        var result = Resolution(lastBatch: lastBatch)
        var next = 0
        while true {
            while next < batches.count, batches[next].header.address.offset < result.end { next += 1 }
            let here = LogAddress(segment: number, offset: result.end)
            if next < batches.count, batches[next].header.address == here,
                batches[next].header.number > result.lastBatch
            {
                let batch = batches[next]
                // No batch header says that this damaged batch was on disk. So the batch is an interrupted write, and
                // the log ends before it.
                if !batch.isIntact, synced <= here {
                    RareEvent.tornTailCut.happened()
                    if batch.hasIntactRecordBehindTorn { RareEvent.tornTailWithLaterRecord.happened() }
                    break
                }
                take(batch, &result)
                continue
            }
            let later = batches[next...].first { $0.header.number > result.lastBatch }
            guard synced > here, let later else { break }
            lose(from: result.end, to: later.header, &result)
        }
        if isSealed, result.end != limit {
            result.items.append(.damage(offset: result.end, shards: .all, hardShards: .all))
            result.isDamaged = true
        }
        return result
    }

    /// Every batch below this address was on disk once.
    private func highestSynced(of batches: [ScannedBatch]) -> LogAddress {
        batches.map(\.header.synced).max() ?? .zero
    }

    private func take(_ batch: ScannedBatch, _ result: inout Resolution) {
        let header = batch.header
        result.items += items(
            batch.records,
            lost: .damage(offset: header.address.offset, shards: header.shards, hardShards: header.hardShards))
        if !batch.isIntact { result.isDamaged = true }
        result.end = header.end
        result.lastBatch = header.number
    }

    /// Returns the log records of a batch in log order, with a mark at each position where records were lost. The
    /// replay needs the exact position, because a commit hint behind it proves nothing about the entries before it.
    private func items(_ records: [ScannedRecord?], lost: LogItem) -> [LogItem] {
        var items: [LogItem] = []
        var isMarked = false
        for record in records {
            if let record { items.append(.record(record)) } else if !isMarked { items.append(lost) }
            isMarked = record == nil
        }
        return items
    }

    /// Handles a region that has no valid batch header, but was on disk once. Keeps the log records that were found
    /// there.
    private func lose(from offset: Int, to later: WriteBatchHeader, _ result: inout Resolution) {
        let count = later.address.offset - offset
        result.isDamaged = true
        var records: [ScannedRecord?] = []
        var isComplete = false
        if let salvaged = salvaged[offset] {
            let numbers = result.lastBatch + 1..<later.number
            records = salvaged.records.map { record in record.flatMap { numbers.contains($0.header.batch) ? $0 : nil } }
            // The records fill the region completely, so no other records were lost.
            isComplete = salvaged.end == later.address.offset && !records.contains { $0 == nil }
        } else if count > 0 {
            result.regions.append(Resolution.Region(offset: offset, count: min(count, Self.window)))
        }
        if !isComplete { records.append(nil) }
        result.items += items(records, lost: .damage(offset: offset, shards: .all, hardShards: .all))
        result.end = later.address.offset
        result.lastBatch = max(result.lastBatch, later.number - 1)
    }
}
