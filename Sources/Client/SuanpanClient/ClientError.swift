import SuanpanClearingModel
import SuanpanWire

/// Why a call of ``SuanpanClient`` has no result.
///
/// A rejected payment is no error: the call returns a `Decision` with the reason. So no error ever means that the
/// cluster has rejected a payment.
public enum ClientError: Error, Hashable, Sendable {
    /// This call has decided nothing, and never will. An earlier call with the same id may have.
    ///
    /// If the refusal's code `isTransient`, the client has retried until its timeout.
    case refused(Refusal)
    /// The payment may be accepted, now or later. Send the same payment again, or void its id. Do not pay in another
    /// way until it has a final outcome.
    case outcomeUnknown(Cause)
    /// Another payment has this id, so this one was not made. The decision is that of the other payment.
    case idConflict(Decision)
    /// The certificate, the addresses, the topology or the cursor cannot be used. A retry does not help.
    case misconfigured(String)

    /// Why the outcome is unknown.
    public enum Cause: Hashable, Sendable {
        /// No usable reply came in time. The text is the last error of a connection, and may be empty.
        case noReply(String)
        /// The task was cancelled, or the client was closed. That ends the wait, not the payment.
        case cancelled
        /// The payment is still `reserved` for its authoriser, or its business day is not open yet.
        case notFinal(Decision)
        /// The cluster no longer keeps the payments of this business day. Read the day's statement.
        case expired
    }

    /// Whether the same call may succeed later.
    public var isTransient: Bool {
        switch self {
        case .refused(let refusal): refusal.code.isTransient
        case .outcomeUnknown(.noReply), .outcomeUnknown(.notFinal): true
        case .outcomeUnknown(.cancelled), .outcomeUnknown(.expired), .idConflict, .misconfigured: false
        }
    }

    /// A topology mismatch is a fault of the client's configuration, and not of the request.
    init(_ refusal: Refusal) {
        self = refusal.code == .wrongCluster ? .misconfigured(refusal.message) : .refused(refusal)
    }
}

extension ClientError: CustomStringConvertible {
    /// What went wrong, as a text for people.
    public var description: String {
        switch self {
        case .refused(let refusal): "refused: \(refusal.message.isEmpty ? refusal.code.reason : refusal.message)"
        case .outcomeUnknown(.noReply(let detail)):
            "timed out; the request may have been carried out" + (detail.isEmpty ? "" : " (\(detail))")
        case .outcomeUnknown(.cancelled): "cancelled; the request may have been carried out"
        case .outcomeUnknown(.notFinal(let decision)): "no final outcome yet: \(Outcome.name(of: decision.outcomeCode))"
        case .outcomeUnknown(.expired): "the cluster no longer keeps the payments of this day"
        case .idConflict: "another payment has this id"
        case .misconfigured(let text): text
        }
    }
}
