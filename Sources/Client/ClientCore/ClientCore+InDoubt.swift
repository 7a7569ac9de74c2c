import SuanpanClearingModel
import SuanpanWire

/// Handles replies to a request that was sent more than once, while another try may still be decided.
extension ClientCore {
    /// Whether these decisions are final for a request in doubt. If not, this method has handled the reply.
    ///
    /// `dayNotOpen` applies only to one try. Another try of the same request may have been accepted, or may still be.
    /// If the client reported `dayNotOpen` as the result, the payer might pay again with another id. So the client
    /// sends the request again, until it gets a final outcome or the deadline makes the result `unknown`.
    mutating func areLastWords(
        _ decisions: Decisions, of slot: Int32, on connection: Int, _ now: MonotonicTime, _ out: inout ClientOutput
    ) -> Bool {
        let index = Int(slot)
        guard (0..<decisions.count).contains(where: { !decisions[$0].isFinal }) else { return true }
        // This is the reply to an earlier try. The current try will get its own reply.
        guard slab.entries[index].state == .sent, slab.entries[index].connection == Int32(connection) else {
            return false
        }
        replied(slot, by: connection, now, &out)
        unsend(slot)
        slab.entries[index].state = .parked
        guard slab.entries[index].isBatch else { return false }
        endRecords(of: slot, &out) { decisions[$0].isFinal ? RecordResult(decisions[$0]) : nil }
        return false
    }

    /// Ends the records of a batch that have a result. The other records stay in the batch.
    mutating func endRecords(of slot: Int32, _ out: inout ClientOutput, result: (_ record: Int) -> RecordResult?) {
        let index = Int(slot)
        let count = slab.batches[Int(slot)].records.count
        var left = 0
        for record in 0..<count {
            if let result = result(record) {
                out.completions.append(slab.completion(index, record, result))
            } else {
                slab.batches[index].records[left] = slab.batches[index].records[record]
                slab.batches[index].positions[left] = slab.batches[index].positions[record]
                left += 1
            }
        }
        let reported = count - left
        guard reported > 0 else { return }
        slab.batches[index].records.removeLast(reported)
        slab.batches[index].positions.removeLast(reported)
        slab.entries[index].count = Int32(left)
        slab.entries[index].bytes -= Int32(reported * Instruction.size)
        slab.renew(slot)
    }
}

extension Decision {
    /// Whether every other try of the same id gets the same outcome.
    fileprivate var isFinal: Bool { status != .decided || outcome != .dayNotOpen }
}
