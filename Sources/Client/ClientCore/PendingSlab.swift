import SuanpanClearingModel
import SuanpanWire

enum PendingState: UInt8 {
    case free
    /// The request waits for its `Admission`.
    case queued
    /// The request waits in its lane.
    case waiting
    /// The request is in flight on `connection`.
    case sent
    /// The request got a reply that is not final. It is sent again when its timer fires.
    case parked
    /// The request is in no list, while one method decides where it goes next.
    case held
}

/// One request, from `submit` to its end. It has a fixed size; lists link their requests by slot number.
struct Pending {
    static let none: Int32 = -1

    var state = PendingState.free
    var type = FrameType.submit
    var replyType = FrameType.submitReply
    /// Its connection was lost or silent while it was in flight. It may be decided even if a later try is refused.
    var inDoubt = false
    /// Whether it may be sent again when it is in doubt.
    var repeatable = true
    /// A leader logged it and then lost its leadership. It may be decided, but need not be sent to two nodes.
    var mayBeLogged = false
    /// The reason of the last temporary refusal.
    var lastRefusal: RefusalCode?
    var generation: UInt32 = 1
    var identity: Int32 = 0
    var route: Int32 = 0
    var connection = Pending.none
    /// Number of records.
    var count: Int32 = 1
    /// The number of records that this request counts for in the window of its `Admission`.
    var admitted: Int32 = 0
    /// Its contents are in `PendingSlab.batches`. Otherwise its single record is in `PendingSlab.records`.
    var isBatch = false
    var bytes = Int32(Submit.singleFrameBytes)
    // Links of the lane's queue while the request waits.
    var previous = Pending.none
    var next = Pending.none
    // Links of its bucket in the timer wheel.
    var timerPrevious = Pending.none
    var timerNext = Pending.none
    var bucket = Pending.none
    var token: UInt64 = 0
    /// The id of a single record. When the reply comes, the record itself has long left the CPU cache.
    var id = TransactionID.none
    var deadline = MonotonicTime(0)
    var due = MonotonicTime(0)
    var offeredAt = MonotonicTime(0)
    var sentAt = MonotonicTime(0)
}

/// The records of a `submit` with many instructions, or the body of a call.
struct Batch {
    var records: [Instruction] = []
    /// The position of each record in the caller's `submit`.
    var positions: [UInt32] = []
    var body: [UInt8] = []

    mutating func append(_ range: Range<Int>, of instructions: UnsafeBufferPointer<Instruction>) {
        records.append(contentsOf: UnsafeBufferPointer(rebasing: instructions[range]))
        positions.append(contentsOf: UInt32(range.lowerBound)..<UInt32(range.upperBound))
    }

    mutating func clear() {
        records.removeAll(keepingCapacity: true)
        positions.removeAll(keepingCapacity: true)
    }
}

/// All pending requests by slot. Slot and generation together are the request's id.
///
/// The slots are used in a circle that is a quarter longer than needed. So requests that are sent together are
/// neighbours in memory, and the processor reads them ahead. A list of free slots would scatter them.
struct PendingSlab {
    var entries: [Pending] = []
    var records: [Instruction] = []
    var batches: [Batch] = []
    private(set) var used = 0
    let capacity: Int
    /// The search for a free slot continues here.
    private var cursor = 0
    /// Empty batches, for their memory. If it stayed in the slots, each slot of the circle would come to have some.
    private var spareBatches: [Batch] = []

    init(capacity: Int) {
        precondition(capacity >= 1 && capacity < Int(Int32.max / 2), "pending requests")
        self.capacity = capacity
    }

    /// Puts a request into a free slot; `nil` if `capacity` requests are pending.
    @inline(__always)
    mutating func insert(_ request: Pending) -> Int32? {
        guard used < capacity else { return nil }
        let slot = freeSlot()
        var request = request
        request.state = .held
        request.generation = entries[slot].generation
        entries[slot] = request
        used += 1
        return Int32(slot)
    }

    private mutating func freeSlot() -> Int {
        let end = used + used / 4 + 1
        var slot = cursor
        while true {
            if slot >= end { slot = 0 }
            if slot == entries.count {
                entries.append(Pending())
                records.append(Instruction.queryOrVoid(.none))
                batches.append(Batch())
            }
            if entries[slot].state == .free { break }
            slot += 1
        }
        cursor = slot + 1
        return slot
    }

    /// Prepares a new request for many records.
    mutating func beginBatch(_ slot: Int32) {
        entries[Int(slot)].isBatch = true
        if let spare = spareBatches.popLast() { batches[Int(slot)] = spare }
    }

    mutating func release(_ slot: Int32) {
        let index = Int(slot)
        precondition(entries[index].state != .free, "a request ends once")
        if entries[index].isBatch {
            var batch = exchange(&batches[index], with: Batch())
            if entries[index].type == .submit {
                batch.clear()
                spareBatches.append(batch)
            }
        }
        entries[index].state = .free
        renew(slot)
        used -= 1
    }

    /// Gives a request a new id after its records have changed, so that no reply to the old ones is taken for theirs.
    mutating func renew(_ slot: Int32) {
        let generation = entries[Int(slot)].generation
        entries[Int(slot)].generation = generation == .max ? 1 : generation + 1
    }

    /// The end of one record of a `submit`. `mutating` for the same reason as `ClientCore.room`.
    @inline(__always)
    mutating func completion(_ index: Int, _ record: Int, _ result: RecordResult) -> Completion {
        let token = entries[index].token
        guard entries[index].isBatch else {
            return Completion(token: token, position: 0, id: entries[index].id, result: result)
        }
        return Completion(
            token: token, position: batches[index].positions[record], id: batches[index].records[record].id,
            result: result)
    }

    func requestID(_ slot: Int32) -> UInt64 { UInt64(entries[Int(slot)].generation) << 32 | UInt64(UInt32(slot)) }

    /// The slot of the pending request with this id; `nil` if it has ended or never existed.
    func slot(of request: UInt64) -> Int32? {
        let index = Int(request & 0xFFFF_FFFF)
        guard index < entries.count, entries[index].state != .free,
            UInt64(entries[index].generation) == request >> 32
        else { return nil }
        return Int32(index)
    }
}

/// The requests of one identity for one route that wait to be sent, oldest first. They are linked by slot number.
struct Lane {
    private(set) var head = Pending.none
    private(set) var tail = Pending.none

    var isEmpty: Bool { head == Pending.none }

    mutating func pushBack(_ slot: Int32, _ entries: inout [Pending]) {
        entries[Int(slot)].previous = tail
        entries[Int(slot)].next = Pending.none
        if tail == Pending.none { head = slot } else { entries[Int(tail)].next = slot }
        tail = slot
    }

    mutating func pushFront(_ slot: Int32, _ entries: inout [Pending]) {
        entries[Int(slot)].previous = Pending.none
        entries[Int(slot)].next = head
        if head == Pending.none { tail = slot } else { entries[Int(head)].previous = slot }
        head = slot
    }

    mutating func sortByAge(_ entries: inout [Pending]) {
        var requests: [(slot: Int32, offeredAt: MonotonicTime)] = []
        while case let slot = head, slot != Pending.none {
            requests.append((slot, entries[Int(slot)].offeredAt))
            remove(slot, &entries)
        }
        for request in requests.sorted(by: { $0.offeredAt < $1.offeredAt }) { pushBack(request.slot, &entries) }
    }

    mutating func remove(_ slot: Int32, _ entries: inout [Pending]) {
        let previous = entries[Int(slot)].previous
        let next = entries[Int(slot)].next
        if previous == Pending.none { head = next } else { entries[Int(previous)].next = next }
        if next == Pending.none { tail = previous } else { entries[Int(next)].previous = previous }
    }
}
