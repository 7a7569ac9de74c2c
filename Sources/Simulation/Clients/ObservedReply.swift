import ClearingModel
import Client

/// What a client heard about one of its requests, for tests.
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
