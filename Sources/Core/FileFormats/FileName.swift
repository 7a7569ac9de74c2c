import SuanpanClearingModel

/// The name of a file in the log's directory.
package enum FileName: Hashable, Sendable, CustomStringConvertible {
    /// Which node the directory belongs to, and the log's generation.
    case identity
    case identityTemporary
    /// See `MapFile`.
    case map
    case mapTemporary
    /// A `MapFile` with any map of the disk's epoch. If `map` is lost, it still says to which history the disk belongs.
    case epoch
    /// A segment of the log. The first segment has the number 1. The segment with the highest number is the active one.
    case segment(UInt64)
    /// The next segment, prepared in advance. It becomes a `segment` when it is renamed.
    case spareSegment
    /// The state of a shard after the entry at this index.
    case checkpoint(ShardID, LogIndex)
    case checkpointTemporary(ShardID)
    /// A snapshot that a peer is sending.
    case snapshotIncoming(ShardID, LogIndex)
    /// A sorted part of the index, and the file that becomes one when it is complete.
    case run(SortedRunName)
    case runTemporary(SortedRunName)

    /// Whether the file is a segment or the spare segment. These files are always written in whole blocks.
    package var isSegment: Bool {
        switch self {
        case .segment, .spareSegment: true
        default: false
        }
    }

    package var description: String {
        switch self {
        case .identity: "identity"
        case .identityTemporary: "identity.new"
        case .map: "map"
        case .mapTemporary: "map.new"
        case .epoch: "epoch"
        case .segment(let number): "segment-\(Self.padded(number, 10)).log"
        case .spareSegment: "segment.spare"
        case .checkpoint(let shard, let index):
            "checkpoint-\(Self.padded(UInt64(shard.rawValue), 5))-\(Self.padded(index.rawValue, 20)).state"
        case .checkpointTemporary(let shard): "checkpoint-\(Self.padded(UInt64(shard.rawValue), 5)).new"
        case .snapshotIncoming(let shard, let index):
            "incoming-\(Self.padded(UInt64(shard.rawValue), 5))-\(Self.padded(index.rawValue, 20)).part"
        case .run(let name): Self.stem(name) + ".run"
        case .runTemporary(let name): Self.stem(name) + ".new"
        }
    }

    private static func stem(_ run: SortedRunName) -> String {
        "\(run.kind == .ids ? "ids" : "refunds")-\(padded(UInt64(run.shard.rawValue), 5))-"
            + "\(padded(run.from.rawValue, 15))-\(padded(run.to.rawValue, 15))-\(run.version)-"
            + padded(run.digest, 20)
    }

    /// Reads a name in the form of `description`. Returns `nil` for any other name.
    package init?(_ text: String) {
        // A name has at most five numbers. Of all names with these numbers, look for the one that has this text.
        let numbers: [UInt64] = text.split { $0 == "-" || $0 == "." }.compactMap { UInt64($0) } + [0, 0]
        let shard = ShardID(UInt16(truncatingIfNeeded: numbers[0]))
        let index = LogIndex(numbers[1])
        var names: [FileName] = [
            .identity, .identityTemporary, .map, .mapTemporary, .epoch, .segment(numbers[0]), .spareSegment,
            .checkpoint(shard, index),
            .checkpointTemporary(shard), .snapshotIncoming(shard, index),
        ]
        if numbers.count == 7, numbers[1] < numbers[2], numbers[2] <= Ordinal.count {
            let kind: SortedRunKind = text.hasPrefix("ids") ? .ids : .refunds
            let ordinals = Ordinal(numbers[1])..<Ordinal(numbers[2])
            let run = SortedRunName(
                kind, shard, ordinals, digest: numbers[4], version: ClusterVersion(field: numbers[3]))
            names = [.run(run), .runTemporary(run)]
        }
        guard let found = names.first(where: { $0.description == text }) else { return nil }
        self = found
    }

    private static func padded(_ value: UInt64, _ width: Int) -> String {
        let digits = String(value)
        return String(repeating: "0", count: max(0, width - digits.count)) + digits
    }
}
