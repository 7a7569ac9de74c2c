import SuanpanClearingModel
import SuanpanWire

/// Gathers the requests of one record each that follow one another on a connection, by shard. To admit a request costs
/// several times as much as to admit a further record, so a leader admits such requests together.
struct SingleSubmits {
    private struct Lane {
        var records = WireWriter()
        var requests: [UInt64] = []

        mutating func add(_ record: UnsafeRawBufferPointer, request: UInt64) {
            records.raw(record)
            requests.append(request)
        }

        /// Also overwrites the records, so that code that wrongly keeps their address fails in every test.
        mutating func clear() {
            let count = records.count
            records.truncate(to: 0)
            records.zeros(count)
            records.truncate(to: 0)
            requests.removeAll(keepingCapacity: true)
        }
    }

    /// By the number of the shard.
    private var lanes: [Lane]
    /// The shards that have requests, in the order of their first ones.
    private var shards: [ShardID] = []

    init(shardCount: Int) { lanes = Array(repeating: Lane(), count: shardCount) }

    var isEmpty: Bool { shards.isEmpty }

    /// Copies a frame if it submits one record to a shard of the cluster. Returns whether it does.
    @inline(__always)
    mutating func add(_ header: FrameHeader, _ body: UnsafeRawBufferPointer) -> Bool {
        guard header.type == .submit, header.length == Submit.singleFrameBytes, let submit = try? Submit.decode(body),
            case let lane = Int(submit.shard.rawValue), lane < lanes.count
        else { return false }
        if lanes[lane].requests.isEmpty { shards.append(submit.shard) }
        lanes[lane].add(submit.records, request: header.request)
        return true
    }

    /// Gives `body` the records of each shard with their request ids, and forgets them. The records are valid only
    /// inside `body`.
    mutating func drain(_ body: (Submit, [UInt64]) -> Void) {
        for shard in shards {
            let lane = Int(shard.rawValue)
            lanes[lane].records.withBytes { body(Submit(shard: shard, records: $0), lanes[lane].requests) }
            lanes[lane].clear()
        }
        shards.removeAll(keepingCapacity: true)
    }
}
