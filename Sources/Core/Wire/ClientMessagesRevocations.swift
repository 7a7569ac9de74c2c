import SuanpanClearingModel

/// Requests a node's revocation lists. Send it only to a cluster of version 2 or later: an older program closes the
/// connection.
public struct RevocationsRequest: Request, Hashable {
    public typealias Reply = RevocationLists
    public static let frameType = FrameType.revocations
    public static var hasLargeReply: Bool { true }

    /// The node that gets the request. This field is not encoded.
    public var node: NodeID

    public init(to node: NodeID) { self.node = node }

    public var senders: Senders { .anybody }
    public func target(_ slots: SlotMap) -> RequestTarget { .node(node) }

    public static let blank = RevocationsRequest(to: .zero)

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {}
}

/// The certificate revocation lists that a node uses. Their authorities have signed them, so the receiver need not
/// trust the node.
public struct RevocationLists: ClientMessage, Hashable {
    public static let frameType = FrameType.revocationsReply

    /// Empty = nothing is revoked.
    public var pem: [UInt8]

    public init(pem: [UInt8]) { self.pem = pem }

    public static let blank = RevocationLists(pem: [])

    public mutating func fields(_ coder: inout some FieldCoder) throws(WireError) {
        try coder.count(&count, "bytes of revocation lists", atMost: Limits.maximumRevocationBytes)
        for index in pem.indices { try coder.field(&pem[index]) }
    }

    private var count: Int {
        get { pem.count }
        set { pem += repeatElement(0, count: newValue - pem.count) }
    }
}
