import ClearingModel

/// An operator's command to a node.
public enum Operation: Hashable, Sendable {
    /// Lets the node `to` lead the shard; `nil` = the fittest replica. Only the leader of the shard does this.
    case transferLeadership(shard: ShardID, to: NodeID?)
    /// Unsafe recovery of a shard that has lost its quorum for good. This node's replica becomes the only voter.
    case recoverShard(ShardID)
    /// Restarts the credit stream from one shard to another, after one of the two has lost entries. The destination
    /// then corrects what it has credited. Only the leader of the source does this.
    ///
    /// A change of the leader can lose the command. So repeat it with the same `ticket`, a unique number that serves as
    /// its idempotency key, until the reply is `done`. Without a ticket, every command is a new one.
    case restartCredits(source: ShardID, destination: ShardID, ticket: UInt64? = nil)
    /// Confirms the date to a leader whose clock is days ahead of its log. If its clock shows this day, the leader
    /// follows the clock. Repeat the command until the reply is `done`.
    case confirmDate(shard: ShardID, today: BusinessDay)

    /// The group that the operation changes.
    public var shard: ShardID {
        switch self {
        case .transferLeadership(let shard, _), .recoverShard(let shard),
            .restartCredits(let shard, _, _), .confirmDate(let shard, _):
            shard
        }
    }
}

public struct OperateRequest: Request, Hashable {
    public typealias Reply = OperateReply
    public static let isIdempotent = false
    public static let frameType = FrameType.operate

    public var operation: Operation
    /// The node that gets it; `nil` = the shard's leader. It is not sent.
    public var node: NodeID?

    public init(_ operation: Operation, at node: NodeID? = nil) {
        self.operation = operation
        self.node = node
    }

    public var senders: Senders { .operators }
    public func target(_ slots: SlotMap) -> RequestTarget {
        if let node { return .node(node) }
        // Every replica would obey, so none may get it by chance. There is no node 0.
        if case .recoverShard = operation { return .node(.zero) }
        return .leader(operation.shard)
    }

    public static let blank = OperateRequest(.recoverShard(.directory))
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
        case .recoverShard(let shard):
            writer.u8(5)
            writer.id(shard)
        case .restartCredits(let source, let destination, let ticket):
            writer.u8(ticket == nil ? 6 : 7)
            writer.id(source)
            writer.id(destination)
            if let ticket { writer.u64(ticket) }
        case .confirmDate(let shard, let today):
            writer.u8(8)
            writer.id(shard)
            writer.id(today)
        }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        let tag = try reader.u8()
        switch tag {
        case 1:
            let (shard, node): (ShardID, NodeID) = (try reader.id(), try reader.id())
            self = .transferLeadership(shard: shard, to: node == .zero ? nil : node)
        case 5: self = .recoverShard(try reader.id())
        case 6: self = .restartCredits(source: try reader.id(), destination: try reader.id())
        case 7: self = .restartCredits(source: try reader.id(), destination: try reader.id(), ticket: try reader.u64())
        case 8: self = .confirmDate(shard: try reader.id(), today: try reader.id())
        default: throw .invalid(field: "operation", value: UInt64(tag))
        }
    }
}
