import SuanpanClearingModel

/// A client's message that gets one reply, or a `Refusal`.
///
/// A new request needs two cases of `FrameType`, its struct and its reply, and a case in the engine's `serveRequest`.
/// The client needs nothing. `Submit` and `Subscribe` are no such requests: each record of a submit has a sender of its
/// own, and a subscription gets many frames.
public protocol Request: ClientMessage {
    associatedtype Reply: ClientMessage

    /// Whether the client may send it again when it does not know whether the first one arrived.
    static var isIdempotent: Bool { get }
    /// Whether the reply comes at once, and can be much larger than the request. A connection gets only a few of those
    /// at a time. The engine applies the same limit to large replies that come later, when it sends them.
    static var hasLargeReply: Bool { get }

    /// A node refuses everybody else with `unauthorised`.
    var senders: Senders { get }
    func target(_ slots: SlotMap) -> RequestTarget
}

extension Request {
    public static var isIdempotent: Bool { true }
    public static var hasLargeReply: Bool { false }
}

/// Where a client sends a request.
public enum RequestTarget: Hashable, Sendable {
    /// The leader of a clearing shard, or of the directory.
    case leader(ShardID)
    case node(NodeID)
    case anyNode
}

/// Who may send a request. *Overseers* are operators and regulators.
public enum Senders: Hashable, Sendable {
    /// Every certificate of the cluster. The reply may still depend on the sender.
    case anybody
    case operators
    case backups
    case operatorsAndSettlementAgents
    case participant(ParticipantID)
    case overseers
    case overseersAndParticipant(ParticipantID)
    /// A participant must be the debtor or the instructing participant of each id.
    case overseersAndPayers(of: [TransactionID])
}
