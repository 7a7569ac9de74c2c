import ClearingModel
import Ledger
import TestKit
import Wire

// Streams of credits that start again.
extension AuditedCluster {
    /// The section that restarts the credits to a shard, byte by byte as in docs/reference/entries.md.
    static func restart(to destination: Int, number: UInt64) -> [UInt8] {
        [6, 0, 0, 0, 8, 0, 0, 0, UInt8(destination), 0, 0, 0, UInt8(number), 0, 0, 0]
    }

    /// What the leader of the source logs after an operator's order.
    func restartCredits(from source: Int, to destination: Int) {
        let last = ledger(source).lastClosed(to: ShardID(UInt16(destination))).number
        let number = last.rawValue >> 40 + 1
        commit(source, section: Self.restart(to: destination, number: number)) { _ in }
    }

    /// Restarts all credits from and to a shard, as `cluster recover` does.
    func restartCredits(of shard: Int) {
        for other in 1...shardCount where other != shard {
            restartCredits(from: shard, to: other)
            restartCredits(from: other, to: shard)
        }
    }
}

extension Slab {
    /// The same entry with one more section. An empty section adds nothing.
    func adding(_ section: [UInt8]) -> Slab {
        guard !section.isEmpty else { return self }
        var entry = Array(bytes) + section
        // Bytes of all sections, and their number.
        for (offset, more) in [(24, section.count), (32, 1)] {
            entry.withUnsafeMutableBytes {
                let before = $0.loadUnaligned(fromByteOffset: offset, as: UInt32.self)
                $0.storeBytes(of: before + UInt32(more), toByteOffset: offset, as: UInt32.self)
            }
        }
        return Slab(entry)
    }
}
