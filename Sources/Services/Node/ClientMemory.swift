import CSuanpanPlatform
import Dispatch
import SuanpanClearingModel
import SuanpanTLS

/// Limits the memory that all clients together use for incomplete requests, for bytes that wait in the scheduler, and
/// for unread replies.
struct ClientMemory {
    private static let interval = MonotonicTime.Span.milliseconds(100)
    /// With less traffic than this since the last check, too little can have changed.
    private static let traffic: UInt64 = 1 << 20
    /// Freed memory goes back to the system after clients have taken this much, and given back most of it.
    private static let returnedFrom = 32 << 20

    private var checked = (at: MonotonicTime(0), traffic: UInt64(0))
    private(set) var bytes = 0
    private var peak = 0

    /// - Parameters:
    ///   - traffic: all bytes that the node has received and sent.
    ///   - someoneWaits: whether connections hold bytes that are not handled yet.
    mutating func isDue(_ now: MonotonicTime, traffic: UInt64, someoneWaits: Bool) -> Bool {
        guard now - checked.at >= Self.interval, someoneWaits || bytes > 0 || traffic - checked.traffic >= Self.traffic
        else { return false }
        checked = (now, traffic)
        return true
    }

    /// Whether clients have given back most of the memory that they took.
    mutating func hasFallen() -> Bool {
        peak = max(peak, bytes)
        guard peak >= Self.returnedFrom, bytes < peak / 8 else { return false }
        peak = bytes
        return true
    }

    /// Adds up what each account takes.
    /// - Returns: connections to end, until the rest is below the limit: those of the account that takes most, the
    ///   largest first, then those of the next account.
    mutating func excess(_ taken: [(connection: SecureConnection, bytes: Int)]) -> [(SecureConnection, bytes: Int)] {
        bytes = taken.reduce(0) { $0 + $1.bytes }
        guard bytes > Limits.clientMemoryBytes else { return [] }
        let accounts = Dictionary(grouping: taken) { $0.connection.account }.values
            .map { (connections: $0, bytes: $0.reduce(0) { $0 + $1.bytes }) }
            .sorted { $0.bytes > $1.bytes }
        var ended: [(SecureConnection, bytes: Int)] = []
        for account in accounts {
            for (connection, size) in account.connections.sorted(by: { $0.bytes > $1.bytes }) {
                guard bytes > Limits.clientMemoryBytes else { return ended }
                bytes -= size
                ended.append((connection, size))
            }
        }
        return ended
    }
}

extension ClearingNode {
    func limitClientMemory() {
        let traffic = engine.metrics.bytesReceived + engine.metrics.bytesSent
        guard memory.isDue(clock.monotonic, traffic: traffic, someoneWaits: !scheduler.nobodyWaits) else { return }
        var taken: [(connection: SecureConnection, bytes: Int)] = []
        for (id, connection) in connections where connection.account != FairScheduler.Account.node.rawValue {
            let bytes = connection.waitingBytes + engine.unfinishedBytes(on: id)
            if bytes > 0 { taken.append((connection, bytes)) }
        }
        for (connection, bytes) in memory.excess(taken) {
            log.write(
                .clientEvicted,
                [
                    "client": "\(connection.peer?.description ?? "?")", "from": "\(connection.remoteAddress)",
                    "bytes": "\(bytes)", "action": "read the replies, and send complete requests",
                ])
            connection.abort()
        }
        if memory.hasFallen() { DispatchQueue.global(qos: .utility).async { suanpan_return_freed_memory() } }
    }
}
