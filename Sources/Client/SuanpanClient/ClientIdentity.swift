import SuanpanClearingModel
import SuanpanTLS

/// A certificate, and the participants that the certificate names.
package struct ClientIdentity: Sendable {
    package var credentials: TLSCredentials
    package var participants: [ParticipantID]
    /// Loads the credentials again, because somebody may have renewed the certificate, or the cluster may have a new
    /// authority. `nil` = they never change.
    package var renew: (@Sendable () throws -> TLSCredentials)?

    package init(
        credentials: TLSCredentials, participants: [ParticipantID] = [],
        renew: (@Sendable () throws -> TLSCredentials)? = nil
    ) {
        self.credentials = credentials
        self.participants = participants
        self.renew = renew
    }
}

/// The TLS context of one identity. After a refusal, the next connection uses credentials that were loaded again.
struct IdentityContext {
    /// Shortest time between two loads. A node may refuse hundreds of connections at the same time.
    private static let reloadInterval = MonotonicTime.Span.seconds(1)

    let tls: TLSContext
    private let renew: (@Sendable () throws -> TLSCredentials)?
    /// Why the last connection was refused, by a node or by this side. `nil` = the credentials were loaded since then.
    private(set) var refusal: String?
    private var loadedAt: MonotonicTime?

    init(_ identity: ClientIdentity) throws(TLSError) {
        tls = try TLSContext(role: .client, credentials: identity.credentials)
        renew = identity.renew
    }

    /// A node has refused the certificate, or this side has refused the node's.
    mutating func refused(_ why: String) { refusal = why }

    /// Call this before each connection. After an error, the old credentials stay in use.
    mutating func prepare(now: MonotonicTime) throws {
        guard refusal != nil, let renew else { return }
        if let loadedAt, now - loadedAt < Self.reloadInterval { return }
        loadedAt = now
        try tls.reload(renew())
        refusal = nil
    }
}
