import SuanpanClearingModel
import SuanpanWire

/// What the owner wants to read.
struct ReadRequest {
    enum Content {
        case entries(from: LogIndex, maxBytes: Int)
        /// Entries, beginning with the one that contains this payment.
        case past(Ordinal, maxBytes: Int)
        case records(ArraySlice<Ordinal>)
    }

    var shard: ShardID
    var content: Content
    var token: UInt64
    /// Where a `TableSearch` has looked for the first payment, and the entry that it found. A read searches only once.
    var searched: (segment: UInt64, ref: EntryRef?)?
    /// The tables for which this read has waited, by segment. After repairs, it may need more than the cache holds.
    var tables: [UInt64: SegmentTable] = [:]
}

/// A read that is in flight. Its parts complete one by one.
struct ReadJob {
    /// One read operation, and the entries that it reads.
    struct Part {
        var offset: Int
        var count: Int
        var refs: [EntryRef]
        var bytes: Slab?
    }

    var request: ReadRequest
    var segment: UInt64
    var parts: [Part]
    var failure: DiskError?
    /// The number of parts that are being read now.
    var remaining = 0

    /// Takes the result of one part. Returns whether all parts are complete.
    mutating func take(_ part: Int, _ result: DiskCompletion.Result) -> Bool {
        remaining -= 1
        switch result {
        case .bytes(let slab): parts[part].bytes = slab
        case .failed(let error): failure = error
        default: break
        }
        return remaining == 0
    }

    /// The error of the disk, if the reason was not a damaged sector.
    var refusal: DiskError? { failure?.code == DiskError.unreadableCode ? nil : failure }

    /// One unreadable sector makes the read of several neighbours fail. So this method makes a separate part for each
    /// of these entries. Then only the damaged entry fails.
    /// - Returns: whether there are parts to read again.
    mutating func splitsUnreadable() -> Bool {
        guard failure?.code == DiskError.unreadableCode, parts.contains(where: { $0.bytes == nil && $0.refs.count > 1 })
        else { return false }
        parts = parts.flatMap { part in
            part.bytes != nil
                ? [part] : part.refs.map { Part(offset: Int($0.offset), count: Int($0.length), refs: [$0]) }
        }
        failure = nil
        return true
    }
}

/// The reads that are in flight, and the reads that wait for them.
struct ReadsInFlight {
    private var jobs: [UInt64: ReadJob] = [:]
    private var nextJob: UInt64 = 1
    /// The searches in tables, by the id of the operation that each waits for.
    var searches: [UInt64: (read: ReadRequest, search: TableSearch)] = [:]
    /// The reads that wait for an entry, by its address, or for the table of a segment, by the segment's start.
    private var waiting: [LogAddress: [ReadRequest]] = [:]

    /// Keeps a read until the entry or table is in memory. Returns whether this is the first read that waits for it. In
    /// this case the caller must load it.
    mutating func wait(_ read: ReadRequest, for address: LogAddress) -> Bool {
        defer { waiting[address]?.append(read) }
        return beginsLoading(address)
    }

    /// Like `wait`, for a caller that needs no event when the data is in memory.
    mutating func beginsLoading(_ address: LogAddress) -> Bool {
        guard waiting[address] == nil else { return false }
        waiting[address] = []
        return true
    }

    mutating func stopWaiting(for address: LogAddress) -> [ReadRequest] { waiting.removeValue(forKey: address) ?? [] }

    /// Reads the parts of the job that are not read yet.
    /// - Parameter synced: everything below this address is durable. Bytes above this address may still be on their way
    ///   to the disk. So the log thread reads them, after it has written them.
    mutating func start(_ job: ReadJob, synced: LogAddress, _ disk: inout DiskRequests) {
        var job = job
        let end = job.parts.map { $0.offset + $0.count }.max() ?? 0
        let lane: DiskOperation.Lane = LogAddress(segment: job.segment, offset: end) > synced ? .write : .read
        for (i, part) in job.parts.enumerated() where part.bytes == nil {
            disk.emit(
                .read(.segment(job.segment), offset: UInt64(part.offset), count: part.count), lane,
                .readPart(job: nextJob, part: i))
            job.remaining += 1
        }
        jobs[nextJob] = job
        nextJob += 1
    }

    /// Takes the result of one part. Returns the job when all its parts are complete.
    mutating func take(
        _ part: Int, of id: UInt64, _ result: DiskCompletion.Result, synced: LogAddress, _ disk: inout DiskRequests
    ) -> ReadJob? {
        guard jobs[id]?.take(part, result) == true, var job = jobs.removeValue(forKey: id) else { return nil }
        guard job.splitsUnreadable() else { return job }
        start(job, synced: synced, &disk)
        return nil
    }
}
