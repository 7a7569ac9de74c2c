import ClearingModel

/// A request that the node's process serves, and not its engine. Its argument and its reply are text, because only
/// tools of the same version read them.
public struct NodeRequest: Request, Hashable {
    public typealias Reply = NodeReply
    public static let frameType = FrameType.node

    public enum Subject: UInt8, Sendable, CaseIterable {
        /// `NodeStatus` as JSON.
        case status
        /// The page `/metrics`.
        case metrics
        /// Recent lines of the node's log.
        case events
        /// Injects `NodeFaults`. Only a node with `allowFaults` obeys this, and `crash`.
        case fault
        /// Ends the process at once.
        case crash
    }

    public var subject: Subject
    public var argument: String
    /// The node that gets it. It is not sent.
    public var node: NodeID

    public init(_ subject: Subject, _ argument: String = "", to node: NodeID) {
        self.subject = subject
        self.argument = argument
        self.node = node
    }

    public var senders: Senders { .operators }
    public func target(_ slots: SlotMap) -> RequestTarget { .node(node) }

    public static let blank = NodeRequest(.status, to: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.field(&subject, "subject of a node request")
        try coder.field(&argument)
    }
}

/// UTF-8 text that fills the frame.
public struct NodeReply: ClientMessage, Hashable {
    public static let frameType = FrameType.nodeReply
    public static let maximumBytes = Limits.maximumFrameBytes - FrameHeader.size

    public var text: String

    public init(_ text: String) { self.text = text }

    public static let blank = NodeReply("")

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        for var byte in text.utf8 { try coder.field(&byte) }
    }

    public init(decoding reader: inout WireReader) throws(WireError) {
        text = String(decoding: try reader.raw(reader.left), as: UTF8.self)
    }
}
