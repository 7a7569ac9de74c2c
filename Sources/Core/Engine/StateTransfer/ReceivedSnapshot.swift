import SuanpanLedger
import SuanpanLogStore
import SuanpanWire

/// The part of a snapshot that has arrived, and the ledger that is restored from it.
struct ReceivedSnapshot {
    let first: SnapshotChunk
    private var state: [UInt8] = []
    private var restore: ShardRestore?
    private(set) var received: UInt64 = 0
    /// Set when the snapshot is complete and its parts fit together.
    private(set) var ledger: GroupLedger?

    init(first: SnapshotChunk) { self.first = first }

    var totalBytes: UInt64 { first.stateBytes + first.indexBytes }
    private var hasAllBytes: Bool { received == totalBytes }

    /// Whether a chunk is the next chunk of this snapshot.
    func isContinued(by chunk: SnapshotChunk) -> Bool {
        first.head == chunk.head && first.stateBytes == chunk.stateBytes && first.indexBytes == chunk.indexBytes
            && received == chunk.offset
    }

    /// Adds the next bytes. Memory is allocated only for bytes that have arrived, because the announced size may be
    /// wrong.
    mutating func take(_ bytes: UnsafeRawBufferPointer, _ configuration: EngineConfiguration) throws(CheckpointError) {
        let forState = Int(min(UInt64(bytes.count), first.stateBytes - min(first.stateBytes, received)))
        state.append(contentsOf: bytes[..<forState])
        received += UInt64(bytes.count)
        guard received >= first.stateBytes else { return }
        let topology = configuration.topology
        if first.shard.isDirectory {
            // The directory has an empty index section.
            if hasAllBytes {
                ledger = .directory(
                    try DirectoryLedger(
                        restoring: Slab(state), cluster: topology.cluster,
                        maximumParticipants: topology.maximumParticipants, options: configuration.ledgerOptions))
            }
            return
        }
        if restore == nil {
            restore = try ShardRestore(
                state: Slab(state), shard: first.shard, cluster: topology.cluster, slots: topology.slots,
                shardCount: topology.shardCount, options: configuration.ledgerOptions)
            state = []
        }
        try restore!.add(UnsafeRawBufferPointer(rebasing: bytes[forState...]))
        if hasAllBytes { ledger = .clearing(try restore!.finish()) }
    }
}
