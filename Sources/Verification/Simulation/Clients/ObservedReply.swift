import SuanpanClearingModel
import SuanpanClientCore

/// The reply to one of a client's requests, for tests.
package struct ObservedReply: Sendable {
    package enum Answer: Sendable {
        case submit(Instruction, RecordResult)
        case query(TransactionID, isFound: Bool)
    }

    package var answer: Answer
    /// Both in simulated microseconds since the world began.
    package var sentAt: UInt64
    package var at: UInt64
}
