import SuanpanClearingModel
import SuanpanLedger
import SuanpanLogStore
import SuanpanLogTestKit
import SuanpanRaft
import SuanpanTestKit
import SuanpanWire
import Testing

let one = ShardID(1)
let two = ShardID(2)

/// A recognisable entry: bytes that follow from shard, index and term.
func sample(_ index: UInt64, _ term: UInt64, bytes: Int = 300, salt: UInt64 = 0) -> RaftEntry {
    var random = SeededRandom(seed: index &* 1_000_003 &+ term &* 97 &+ salt)
    let payload = (0..<bytes).map { _ in UInt8(truncatingIfNeeded: random.next()) }
    return RaftEntry(index: LogIndex(index), term: Term(term), kind: .data, payload: Slab(payload))
}

/// An entry of the ledger's form with `records` records from `ordinal` on.
func ledgerEntry(_ index: UInt64, _ term: UInt64, records: Int, ordinal: UInt64) -> RaftEntry {
    var writer = WireWriter()
    EntryHeader(
        recordCount: records, ledgerTime: WallTime(index * 1_000), firstOrdinal: Ordinal(ordinal), sectionBytes: 0,
        sectionCount: 0, flags: 0, windows: WindowState(open: WindowID(7), settled: .zero)
    ).encode(into: &writer)
    for i in 0..<records { instruction(ordinal + UInt64(i)).withBytes { writer.raw($0) } }
    return RaftEntry(index: LogIndex(index), term: Term(term), kind: .data, payload: Slab(writer.bytes))
}

/// The record that `ledgerEntry` gives an ordinal.
func instruction(_ ordinal: UInt64) -> Instruction {
    payment(7, 8, 100 + ordinal, sequence: ordinal, instructing: 9, kind: .payout)
}

func shard(_ id: ShardID, _ recovered: [RecoveredShard]?) throws -> RecoveredShard {
    try #require(recovered?.first { $0.shard == id })
}

extension LogHarness {
    /// Reopens; what recovery found of one shard.
    func recovered(_ id: ShardID) throws -> RecoveredShard { try shard(id, recover()) }
}

extension Array where Element == LogEvent {
    var damaged: [(shard: ShardID, from: UInt64, through: UInt64)] {
        compactMap {
            if case .damaged(let shard, let from, let through, _, _) = $0 {
                (shard, from.rawValue, through.rawValue)
            } else {
                nil
            }
        }
    }

    var refusal: RecoveryError? {
        for case .recoveryFailed(let error) in self { return error }
        return nil
    }

    var durableThrough: LogSequence? {
        var last: LogSequence?
        for case .durable(let sequence) in self { last = sequence }
        return last
    }
}
