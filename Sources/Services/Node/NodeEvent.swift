import Logging
import SuanpanService

/// The log events of the process around the engine. The raw value is the key in the log. See also `EngineEvent`.
package enum NodeEvent: String, CaseIterable, Sendable {
    case started
    case stopping
    case stopped
    case fatal = "fatal_error"
    case peerUnreachable = "peer_unreachable"
    case wrongPeer = "wrong_peer"
    case handshakeFailed = "handshake_failed"
    case handshakeEvicted = "handshake_evicted"
    case unknownCertificate = "certificate_unknown"
    case connectionLost = "connection_lost"
    case clientEvicted = "client_evicted"
    case certificatesReloaded = "certificates_reloaded"
    case certificateReloadFailed = "certificate_reload_failed"
    case revocationsNotSaved = "revocations_not_saved"
    case revocationsFetched = "revocations_fetched"
    case revocationsTooLarge = "revocations_too_large"
    case faultsChanged = "faults_changed"
    case faultsUnreadable = "faults_unreadable"
    case logLinesDropped = "log_lines_dropped"

    /// The level, and the message for people.
    package var definition: (level: Logger.Level, message: String) {
        switch self {
        case .started: (.notice, "node started")
        case .stopping: (.notice, "node stopping")
        case .stopped: (.notice, "node stopped")
        case .fatal: (.critical, "the node cannot continue")
        case .peerUnreachable: (.warning, "cannot connect to peer")
        case .wrongPeer: (.error, "another node has the peer's address; check the addresses of both")
        case .handshakeFailed: (.warning, "connection refused in its TLS handshake")
        case .handshakeEvicted: (.warning, "connection closed: too many handshakes in progress")
        case .unknownCertificate: (.warning, "connection refused: the certificate is not for this cluster")
        case .connectionLost: (.warning, "connection lost")
        case .clientEvicted: (.warning, "connection closed: clients use too much memory, and this one most")
        case .certificatesReloaded: (.notice, "certificates reloaded")
        case .certificateReloadFailed: (.error, "certificates not reloaded; the old ones stay")
        case .revocationsNotSaved: (.error, "revocation list not saved")
        case .revocationsFetched: (.notice, "another node has a newer revocation list; it counts here too")
        case .revocationsTooLarge: (.error, "revocation list too large to hand out; copy it to all nodes and gateways")
        case .faultsChanged: (.warning, "injected faults changed")
        case .faultsUnreadable: (.error, "cannot read faults.json; the node starts without faults")
        case .logLinesDropped: (LogSink.linesDropped.level, LogSink.linesDropped.message)
        }
    }
}
