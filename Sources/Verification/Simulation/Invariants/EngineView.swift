import SuanpanClearingModel
import SuanpanEngine
import SuanpanFileFormats
import SuanpanLedger
import SuanpanRaft
import SuanpanWire

/// What the checker reads from a node's process. Usually that is an engine; tests have their own.
package protocol EngineView: AnyObject {
    var map: ClusterMap { get }
    /// The number of `map`. Reading it does not copy the map.
    var mapNumber: UInt64 { get }
    var inspectedGroups: Int { get }
    func inspectionStamp(_ place: Int) -> UInt64
    func inspectGroup(_ place: Int) -> GroupInspection
    func membership(of shard: ShardID) -> Membership
    func term(of shard: ShardID, at index: LogIndex) -> Term?
    func firstKeptEntry(of shard: ShardID) -> LogIndex?
    func forEachStream(of shard: ShardID, _ body: (ShardID, StreamInspection) -> Void)
    func encodedState(of shard: ShardID) -> Slab?
    func stateHash(of shard: ShardID) -> UInt64?
    func indexHit(of id: TransactionID, in shard: ShardID, files: (FileName) -> UnsafeRawBufferPointer?) -> IndexHit?
    func soundRuns(of shard: ShardID) -> [SortedRunName]
    func missingRunRecords(of shard: ShardID) -> UInt64
    func isExpired(_ id: TransactionID, in shard: ShardID) -> Bool
    func forEachAvailable(in shard: ShardID, _ body: (ParticipantID, Int128) -> Void)
    func closedThrough(in shard: ShardID) -> WindowID
    func report(of window: WindowID, in shard: ShardID) -> (rows: [SettlementRow], hash: UInt64)?
    func inspectResources() -> ResourceInspection
}

extension Engine: EngineView {
    package var mapNumber: UInt64 { map.number }
}

extension EngineView {
    /// The newest entry that the group has applied. This may be more than after its last iteration, because a finished
    /// read can let the engine apply entries.
    func applied(in shard: ShardID) -> LogIndex? {
        (0..<inspectedGroups).lazy.map { self.inspectGroup($0) }.first { $0.shard == shard }?.applied
    }
}
