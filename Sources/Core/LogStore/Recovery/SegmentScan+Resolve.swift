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
    ///   - judgesTail: whether the last batches were written over zeros, so that `TornWrite` can judge them.
    ///     Otherwise any flaw in them counts as torn.
    func resolve(lastBatch: UInt64, isSealed: Bool, limit: Int? = nil, judgesTail: Bool = false) -> Resolution {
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
                // Nothing shows that this batch was on disk. So it is an interrupted write, and the log ends before it.
                if !batch.isIntact, synced <= here, !(judgesTail && batch.isDamaged) {
                    RareEvent.tornTailCut.happened()
                    if batch.hasIntactRecordBehindTorn { RareEvent.tornTailWithLaterRecord.happened() }
                    break
                }
                take(batch, &result)
                continue
            }
            let later = batches[next...].first { $0.header.number > result.lastBatch }
            let isSpoilt = judgesTail && spoiltBlocks[result.end] != nil
            if let later, synced > here || isSpoilt {
                lose(from: result.end, to: later.header, &result)
            } else if !isSpoilt || !loseLast(&result) {
                break
            }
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

    /// Handles a last batch whose header is damaged. Returns whether its end is known, so that the walk can go on.
    private func loseLast(_ result: inout Resolution) -> Bool {
        let offset = result.end
        guard let salvaged = salvaged[offset] else {
            result.regions.append(Resolution.Region(offset: offset, count: min(size - offset, Self.window)))
            return false
        }
        let records = salvaged.records.map { record in record.flatMap { $0.header.batch > result.lastBatch ? $0 : nil }
        }
        let found = records.compactMap { $0?.header }
        guard !found.isEmpty || spoiltBlocks[offset] == true else { return false }
        let isComplete = salvaged.end != nil && found.count == records.count
        result.isDamaged = true
        result.items += items(
            records + (isComplete ? [] : [nil]), lost: .damage(offset: offset, shards: .all, hardShards: .all))
        let headersEnd = offset + WriteBatchHeader.size + (found.isEmpty ? 0 : records.count) * RecordHeader.size
        let payloadEnds = found.filter { $0.payloadLength > 0 }.map { Int($0.payloadOffset) + Int($0.payloadLength) }
        result.end = FileFormat.aligned(payloadEnds.reduce(headersEnd, max))
        result.lastBatch = found.first?.batch ?? result.lastBatch
        return isComplete
    }
}
