import SuanpanClearingModel

/// An operator's command to a node.
public enum Operation: Hashable, Sendable {
    /// Lets the node `to` lead the shard; `nil` = the fittest replica. Only the leader of the shard does this.
    case transferLeadership(shard: ShardID, to: NodeID?)
    /// Confirms the date to a leader whose clock is far ahead of its log. If its clock shows this day, the leader
    /// follows the clock. Repeat the command until the reply is `done`.
    case confirmDate(shard: ShardID, today: BusinessDay)
    /// Ends a shard's wait after the disaster recovery of this epoch. Repeat the command until the reply is `done`.
    case reopen(shard: ShardID, epoch: Epoch, ReopenReason)

    /// The group that the operation changes.
    public var shard: ShardID {
        switch self {
        case .transferLeadership(let shard, _), .confirmDate(let shard, _), .reopen(let shard, _, _): shard
        }
    }
}

/// Why a recovered shard may take new payments again. The raw values are bits, and the log contains them.
public enum ReopenReason: UInt8, Sendable {
    /// The ledger has all deposits and withdrawals of the central bank again.
    case transfersAreBack = 1
    /// An operator accepts the risk. The shard waits neither for a second voter, nor for the directory.
    case forced = 2
}

public struct OperateRequest: Request, Hashable {
    public typealias Reply = OperateReply
    public static let isIdempotent = false
    public static let frameType = FrameType.operate

    public var operation: Operation
    /// The node that gets the request; `nil` = the shard's leader. This field is not encoded.
    public var node: NodeID?

    public init(_ operation: Operation, at node: NodeID? = nil) {
        self.operation = operation
        self.node = node
    }

    public var senders: Senders { .operators }
    public func target(_ slots: SlotMap) -> RequestTarget { node.map { .node($0) } ?? .leader(operation.shard) }

    public static let blank = OperateRequest(.transferLeadership(shard: .directory, to: nil))
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) { try coder.field(&operation) }
}

public struct OperateReply: ClientMessage, Hashable {
    public static let frameType = FrameType.operateReply

    public enum Result: UInt8, Sendable, CaseIterable {
        case done = 0
        /// The operation is not finished yet. A `ClusterReply` shows the progress.
        case started = 1
        case unknownShard = 3
        case unknownNode = 4
        /// The rules of Raft do not allow the operation now. `message` says which rule.
        case notNow = 6
    }

    public var result: Result
    public var message: String

    public init(_ result: Result, message: String = "") {
        self.result = result
        self.message = message
    }

    public static let blank = OperateReply(.done)
    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&result, "operate result")
        try coder.field(&message)
    }
}

/// A tag, then the values of the case.
extension Operation: WireValue {
    public func encode(into writer: inout WireWriter) {
        switch self {
        case .transferLeadership(let shard, let to):
            writer.u8(1)
            writer.id(shard)
            writer.u32(to?.rawValue ?? 0)
        case .confirmDate(let shard, let today):
            writer.u8(8)
            writer.id(shard)
            writer.id(today)
        case .reopen(let shard, let epoch, let reason):
            writer.u8(9)
            writer.id(shard)
            writer.id(epoch)
            writer.u8(reason.rawValue)
        }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        let tag = try reader.u8()
        switch tag {
        case 1:
            let shard: ShardID = try reader.id()
            let node: NodeID = try reader.id()
            self = .transferLeadership(shard: shard, to: node == .zero ? nil : node)
        case 8: self = .confirmDate(shard: try reader.id(), today: try reader.id())
        case 9:
            let shard: ShardID = try reader.id()
            let epoch: Epoch = try reader.id()
            var reason = ReopenReason.transfersAreBack
            try reader.field(&reason, "reason to reopen")
            self = .reopen(shard: shard, epoch: epoch, reason)
        default: throw .invalid(field: "operation", value: UInt64(tag))
        }
    }
}
