import SuanpanClearingModel
import SuanpanLedger
import SuanpanWire

/// The entry that a leader is filling. Records are copied into it directly from the received bytes. Sections (credit
/// batches, confirmations, directory changes, markers) are added to the same entry.
struct OpenEntry: ~Copyable {
    var builder = EntryBuilder()
    private(set) var requests: [PendingRequest] = []
    /// The flush mark: after this entry's records, every replica closes the open credit batches.
    var flush = false

    var records: Int { builder.recordCount }
    var isEmpty: Bool { builder.isEmpty && !flush }

    /// Whether `count` more records fit. `limit` does not apply to the first request, so a single request may exceed
    /// it.
    func hasRoom(records count: Int, atMost limit: Int) -> Bool {
        count <= builder.recordRoom && (records == 0 || records + count <= limit)
    }

    mutating func add(_ added: some Collection<PendingRequest>, records: UnsafeRawBufferPointer, facts: [Fact] = []) {
        builder.append(records: records, facts: facts)
        requests.append(contentsOf: added)
    }

    /// Seals the entry and returns its bytes. Afterwards this entry is empty and can be filled again.
    mutating func seal(_ sequence: inout EntrySequence, wall: WallTime, timeShift: Int64) -> Slab {
        defer {
            // The next entry is likely to have as many requests as this one.
            let count = requests.count
            requests = []
            flush = false
            requests.reserveCapacity(count + count / 4)
        }
        return sequence.seal(&builder, wall: wall, flush: flush, timeShift: timeShift)
    }
}
