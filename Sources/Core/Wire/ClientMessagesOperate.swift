import SuanpanClearingModel

/// An operator's command to a node.
public enum Operation: Hashable, Sendable {
    /// Lets the node `to` lead the shard; `nil` = the fittest replica. Only the leader of the shard does this.
    case transferLeadership(shard: ShardID, to: NodeID?)
    /// Confirms the date to a leader whose clock is days ahead of its log. If its clock shows this day, the leader
    /// follows the clock. Repeat the command until the reply is `done`.
    case confirmDate(shard: ShardID, today: BusinessDay)
    /// Lets a shard that waits for the directory after a disaster recovery pay by the rules that it has.
    case payWithoutDirectory(shard: ShardID)

    /// The group that the operation changes.
    public var shard: ShardID {
        switch self {
        case .transferLeadership(let shard, _), .confirmDate(let shard, _), .payWithoutDirectory(let shard): shard
        }
    }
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
        case .payWithoutDirectory(let shard):
            writer.u8(9)
            writer.id(shard)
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
        case 9: self = .payWithoutDirectory(shard: try reader.id())
        default: throw .invalid(field: "operation", value: UInt64(tag))
        }
    }
}
