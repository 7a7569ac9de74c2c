import SuanpanClearingModel
import SuanpanWire

/// The reply of a snapshot's receiver.
struct SnapshotReply: WireStruct {
    enum Status: UInt8 {
        /// The receiver has written all bytes before `received`.
        case received = 0
        /// The snapshot is durable, and the receiver uses its state now.
        case installed = 1
        /// The receiver does not need this snapshot, has no time or space for it, or found an error. The leader tries
        /// again later.
        case refused = 2
        /// This replica requests a snapshot, because it cannot continue by itself. The state must include the entry at
        /// `received`. `id` is 0.
        case wanted = 3
    }

    var shard: ShardID
    var status: Status
    var id: UInt64
    var received: UInt64

    static let blank = SnapshotReply(shard: .directory, status: .refused, id: 0, received: 0)

    mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&shard)
        try coder.field(&status, "snapshot status")
        // Five reserved bytes. They are written as zero, and their value is not checked.
        var reserved: (UInt8, UInt32) = (0, 0)
        try coder.field(&reserved.0)
        try coder.field(&reserved.1)
        try coder.field(&id)
        try coder.field(&received)
    }
}
