import SuanpanClearingModel

/// A checkpoint file of a node, as described by its valid header.
struct CheckpointFile {
    var node: NodeID
    var shard: UInt16
    var index: UInt64
    var term: UInt64
    var path: String
    /// Section 0 is the ledger's state. Section 1 has its memtables.
    var sections: [(offset: Int, length: Int, crc: UInt32)]

    /// The bytes of a section; `nil` if they are damaged. A missing section is empty.
    func section(_ at: Int) -> [UInt8]? {
        guard at < sections.count else { return [] }
        guard let bytes = DataFile(path)?.bytes(sections[at].offset, sections[at].length),
            bytes.withUnsafeBytes({ $0.crc() }) == sections[at].crc
        else { return nil }
        return bytes
    }

    /// Reads the first block of a checkpoint. `nil` if it is damaged or belongs to another cluster.
    init?(_ bytes: UnsafeRawBufferPointer, of node: NodeID, _ path: String, _ cluster: ClusterID) {
        guard bytes.count == 4_096, bytes.little(0, UInt64.self) == 0x504B_434E_4150_5553,
            bytes.fileVersion.isKnown, bytes.cluster(16) == cluster,
            bytes.little(4_092, UInt32.self) == bytes.slice(0, 4_092).crc(),
            (1...8).contains(bytes.little(56, UInt32.self))
        else { return nil }
        self.node = node
        self.path = path
        shard = UInt16(truncatingIfNeeded: bytes.little(12, UInt32.self))
        index = bytes.little(32)
        term = bytes.little(40)
        sections = []
        for at in 0..<Int(bytes.little(56, UInt32.self)) {
            let offset: UInt64 = bytes.little(64 + at * 24)
            let length: UInt64 = bytes.little(72 + at * 24)
            guard max(offset, length) <= 1 << 40 else { return nil }
            sections.append((Int(offset), Int(length), bytes.little(80 + at * 24)))
        }
    }
}
