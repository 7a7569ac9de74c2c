import SuanpanClearingModel
import SuanpanWire

/// The whole entries that were read and checked last. Banks resubmit many payments together, so many reads may want
/// payments of the same entry, one soon after the other.
///
/// Most queries and retries are about payments of the last moments. So while a shard's payments are being read, the
/// entries that are written for it are kept too. The log bypasses the page cache, and each would cost a real read.
struct CheckedEntries {
    /// An entry has at most `Limits.maximumEntryBytes`, so all that were read have at most 10 MB.
    private static let capacity = 8
    /// The written entries stay within both of these limits.
    private static let writtenLimit = (count: 64, bytes: 2 << 20)
    /// So many new entries of a shard are kept after each read.
    private static let entriesAfterRead = 8

    /// The entry that was used last is at the end.
    private var entries: [(address: LogAddress, payload: Slab)] = []
    /// The newest is at the end.
    private var written: [(address: LogAddress, payload: Slab)] = []
    private var writtenBytes = 0
    /// How many more new entries of each shard are kept.
    private var wanted: [ShardID: Int] = [:]

    mutating func find(_ address: LogAddress, of shard: ShardID) -> Slab? {
        wanted[shard] = Self.entriesAfterRead
        if let at = written.lastIndex(where: { $0.address == address }) { return written[at].payload }
        guard let at = entries.firstIndex(where: { $0.address == address }) else { return nil }
        entries.append(entries.remove(at: at))
        return entries.last?.payload
    }

    mutating func keep(_ payload: Slab, from address: LogAddress) {
        if entries.count == Self.capacity { entries.removeFirst() }
        entries.append((address, payload))
    }

    /// An entry with payments is being written to this address.
    mutating func wrote(_ payload: Slab, of shard: ShardID, to address: LogAddress) {
        guard let count = wanted[shard] else { return }
        wanted[shard] = count > 1 ? count - 1 : nil
        written.append((address, payload))
        writtenBytes += payload.count
        while written.count > Self.writtenLimit.count || writtenBytes > Self.writtenLimit.bytes {
            writtenBytes -= written.removeFirst().payload.count
        }
    }
}
