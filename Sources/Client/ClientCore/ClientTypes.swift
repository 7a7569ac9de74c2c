import SuanpanClearingModel
import SuanpanWire

/// Limits and times of one client. The defaults suit a participant's gateway as well as a load generator.
package struct ClientConfiguration: Sendable {
    package typealias Span = MonotonicTime.Span

    /// The program's name in the hello message.
    package var name = "suanpan"
    /// Maximum number of pending requests. Further ones are not accepted.
    package var maximumPending = 262_144
    /// Number of connections of each identity, spread over the nodes; `nil` = one to each node. There must be at least
    /// one to each node, because any node may lead. A node that is added later gets as many as the others have.
    package var connections: Int?
    /// Keeps a connection to every node, so that a change of leader needs no handshake. Otherwise connects when needed.
    package var keepAllConnected = true
    /// Limits of undecided requests and their bytes on one connection, below those at which a node stops reading.
    package var maximumInflightRequests = Limits.connectionWindowRequests / 2
    package var maximumInflightBytes = Limits.connectionWindowBytes * 3 / 4
    /// Maximum number of undecided requests of one shard. Further ones wait.
    package var maximumInflightOfShard = Int.max
    /// Whether new payments end as `overloaded` if they wait too long for their `Admission`. A sender that itself waits
    /// for results before it sends more has nothing to gain from that.
    package var sheds = true
    /// If a connection is silent for this long although replies are due, the client probes other replicas for the
    /// leader. A distant node gets as much more as its messages need, and a slow one twice its usual pause between
    /// replies. The other nodes notice a silent leader at about this time.
    package var silence = Span.milliseconds(150)
    /// A connection that is silent for this long is closed and opened again. A slow link gets more time, and after
    /// half of it the client asks the node for a sign of life.
    package var giveUpSilent = Span.seconds(2)
    /// Like `giveUpSilent`, for a connection with subscriptions, on which something arrives every second.
    package var silentFeed = Span.seconds(3)
    /// A request without a reply is sent again after this time if its shard has another leader by then.
    package var resendAfter = Span.seconds(1)
    /// A request without a reply is always sent again after this time.
    package var resendAlways = Span.seconds(8)
    /// Whether a request is sent again after a refusal that says that it may be logged. Otherwise it ends as `unknown`.
    package var retriesLogged = true
    /// First and longest backoff between two attempts to find a leader. Each attempt is one small request.
    package var backoffMinimum = Span.milliseconds(10)
    package var backoffMaximum = Span.milliseconds(50)
    /// Longest backoff between two attempts to connect.
    package var reconnectMaximum = Span.milliseconds(500)
    /// How often the client requests the cluster map without a cause. It must learn of new nodes before all those that
    /// it knows are gone.
    package var mapInterval = Span.seconds(10)
    /// The city of each identity, if its messages are to take the topology's simulated distances. `nil` = it has none.
    package var cities: [String?] = []
    /// Seed for the jitter of backoffs.
    package var seed: UInt64 = 1

    package init() {}
}

package struct ConnectionID: Identifier {
    package let rawValue: UInt32
    package init(rawValue: UInt32) { self.rawValue = rawValue }
}

package enum RecordResult: Hashable, Sendable {
    /// The cluster decided the record. For a `duplicate`, outcome and log position are those of the earlier try. The
    /// outcome `reserved` is not final: a subscription delivers the final one.
    case decided(Decision)
    /// The id was decided earlier with another body.
    case conflict(Decision)
    /// This call has decided nothing: the record was never sent, or was refused before any leader logged it. An
    /// earlier call with the same id may have, so keep the id for a retry.
    case refused(RefusalCode)
    /// The deadline passed without a reply. The record may have been accepted, or may still be accepted: retry with the
    /// same id. A reply `dayNotOpen` to that is not final while the day may still open.
    case unknown
    /// The id's day is older than the records that the cluster keeps. A retry cannot tell whether it was decided.
    case expired
}

/// The end of one record. Every submitted record ends exactly once.
package struct Completion: Hashable, Sendable {
    /// The token that the caller passed to `submit`.
    package var token: UInt64
    /// The record's position in that `submit`.
    package var position: UInt32
    /// The node that has sent the result, if this is a decision. Otherwise zero.
    package var decider = NodeID.zero
    package var id: TransactionID
    package var result: RecordResult

    package init(token: UInt64, position: UInt32, id: TransactionID, result: RecordResult) {
        self.token = token
        self.position = position
        self.id = id
        self.result = result
    }
}

package enum CallResult: Sendable {
    /// Type and body of the reply.
    case reply(FrameType, [UInt8])
    case refused(Refusal)
    /// The deadline passed. Or the connection was lost and the call must not be repeated.
    case unknown

    /// `nil` unless this is a reply of this type that can be read.
    package func reply<Reply: ClientMessage>(as _: Reply.Type) -> Reply? {
        guard case .reply(Reply.frameType, let body) = self else { return nil }
        return try? Reply.decode(body)
    }
}

package struct CallCompletion: Sendable {
    package var token: UInt64
    package var result: CallResult
}

/// What the owner of a `ClientCore` has to do.
package enum ClientAction: Sendable {
    /// Open this connection, including TLS, and then call `connectionUp`. If that fails, call `connectionDown`.
    case connect(ConnectionID)
    /// Close this connection. Do not call `connectionDown` for it.
    case close(ConnectionID)
    /// The node refused the whole connection, for example because of a wrong certificate. Show this to the user.
    case connectionRefused(ConnectionID, Refusal)
}

/// The effects of a `ClientCore`. The owner acts on them, empties it and uses it again, so a payment allocates nothing.
package struct ClientOutput: Sendable {
    package var actions: [ClientAction] = []
    package var completions: [Completion] = []
    package var calls: [CallCompletion] = []
    /// The events of subscriptions. The tokens are those of `subscribe`.
    package var feeds: [(token: UInt64, event: FeedEvent)] = []

    package init() {}
    package var isEmpty: Bool { actions.isEmpty && completions.isEmpty && calls.isEmpty && feeds.isEmpty }

    package mutating func removeAll() {
        actions.removeAll(keepingCapacity: true)
        completions.removeAll(keepingCapacity: true)
        calls.removeAll(keepingCapacity: true)
        feeds.removeAll(keepingCapacity: true)
    }
}
