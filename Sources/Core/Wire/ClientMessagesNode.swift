import SuanpanClearingModel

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
        /// Recent lines of the node's log. The argument is a `LogCursor`, and the reply a `LogPage`, both as JSON.
        case events
        /// Injects the faults of a `FaultLease`, which is JSON. Only a node with `allowFaults` obeys this, and `crash`.
        case fault
        /// Ends the process at once, without a reply.
        case crash
        /// Begins a pass of the scrubber at full speed. The reply is the number of that pass: see `NodeStatus.Scrub`.
        case scrub
        /// Tells where other nodes are now, while the map still has their old addresses: `[TopologyNode]` as JSON.
        case addresses
    }

    public var subject: Subject
    public var argument: String
    /// The node that gets the request. This field is not encoded.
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
        for var byte in argument.utf8 { try coder.field(&byte) }
    }

    /// The argument fills the frame.
    public init(decoding reader: inout WireReader) throws(WireError) {
        self = .blank
        try fields(&reader)
        argument = try NodeReply(decoding: &reader).text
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

/// A position in the log of a node's process.
public struct LogCursor: Codable, Hashable, Sendable {
    /// A random number of the process. The cursor of another process means the oldest line.
    public var process: UInt64
    /// How many lines the process had written.
    public var lines: UInt64

    public init(process: UInt64 = 0, lines: UInt64 = 0) {
        self.process = process
        self.lines = lines
    }
}

/// The lines behind a cursor that a node still has in memory.
public struct LogPage: Codable, Hashable, Sendable {
    public var lines: [String]
    public var next: LogCursor

    public init(lines: [String], next: LogCursor) {
        self.lines = lines
        self.next = next
    }
}
