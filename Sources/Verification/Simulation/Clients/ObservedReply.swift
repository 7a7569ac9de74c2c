import ClearingModel
import Client

/// The reply to one of a client's requests, for tests.
public struct ObservedReply: Sendable {
    public enum Answer: Sendable {
        case submit(Instruction, RecordResult)
        case query(TransactionID, isFound: Bool)
    }

    public var answer: Answer
    /// Both in simulated microseconds since the world began.
    public var sentAt: UInt64
    public var at: UInt64
}
