import CSuanpanOpenSSL

/// Why TLS refused a connection, or why credentials cannot be used. Every text says what to check.
package enum TLSError: Error, Hashable, Sendable, CustomStringConvertible {
    // Errors of the peer
    /// The first bytes are not a TLS record. The peer sends plain text (for example HTTP) to a TLS port.
    case plainText(firstBytes: String)
    case protocolTooOld
    case foreignAuthority(detail: String)
    case certificateExpired
    case certificateNotYetValid
    case certificateRevoked
    case noCertificate
    /// The certificate comes from the cluster's CA but is not valid for this use, as when a participant acts as server.
    case badCertificate(detail: String)
    /// The peer refused the connection. `alert` is the number from RFC 8446 §6.
    case refusedByPeer(alert: UInt8)
    /// TLS 1.3 does not allow these bytes, or they were changed on their way.
    case protocolViolation(detail: String)
    /// The peer makes this side compute new keys again and again.
    case tooManyKeyUpdates
    case handshakeTimeout
    /// The connection ended without `close_notify`, so bytes may be missing.
    case truncated
    // Errors of this side
    case badMaterial(what: String, detail: String)
    case keyMismatch
    /// The revocation list belongs to none of the authorities, or somebody has changed it.
    case foreignRevocationList
    /// The new revocation lists would make `missing` revoked certificates valid again.
    case outdatedRevocationList(missing: Int)
    /// This side's certificate can be read, but every peer would refuse it. `mayPass` means that only the time is
    /// wrong: either the certificate's, or this machine's clock, which may be corrected soon after the start.
    case unusable(detail: String, mayPass: Bool = false)
    /// OpenSSL itself failed, for example because it had no memory or no random bytes.
    case library(detail: String)

    package var description: String {
        switch self {
        case .plainText(let bytes):
            "plain text received on a TLS port (first bytes \(bytes)): the peer must speak TLS 1.3"
        case .protocolTooOld: "the peer speaks TLS 1.2 or older; this side accepts only TLS 1.3"
        case .foreignAuthority(let detail):
            "the peer's certificate was not issued by this cluster's CA (\(detail)): check both sides' CA files"
        case .certificateExpired: "the peer's certificate has expired: issue a new one, or check both clocks"
        case .certificateNotYetValid: "the peer's certificate is not valid yet: check both clocks"
        case .certificateRevoked: "the peer's certificate was revoked: its holder needs a new one"
        case .noCertificate: "the peer sent no certificate: both sides need a certificate from the cluster's CA"
        case .badCertificate(let detail): "the peer's certificate cannot be used: \(detail)"
        case .refusedByPeer(let alert): "the peer refused the connection: \(Self.alertText(alert))"
        case .protocolViolation(let detail): "TLS protocol violation: \(detail)"
        case .tooManyKeyUpdates: "the peer changes its TLS keys more often than once a megabyte"
        case .handshakeTimeout: "the TLS handshake took too long"
        case .truncated: "the connection ended without a TLS close_notify"
        case .badMaterial(let what, let detail): "\(what) cannot be read: \(detail)"
        case .keyMismatch: "the private key does not belong to the certificate: check both files"
        case .foreignRevocationList:
            "a revocation list was signed by no authority in the CA file: check that both files belong together"
        case .outdatedRevocationList(let missing):
            "the revocation list is older than the one in use, and lacks \(missing) of its certificates: "
                + "restore the newest revoked.pem"
        case .unusable(let detail, _): "every peer would refuse this side's certificate: \(detail)"
        case .library(let detail): "OpenSSL failed: \(detail)"
        }
    }

    /// Whether the error may go away by itself. The time may be wrong, or a command may be replacing the key and the
    /// certificate.
    package var mayPass: Bool {
        switch self {
        case .unusable(_, true), .keyMismatch: true
        default: false
        }
    }

    private static func alertText(_ alert: UInt8) -> String {
        let text = String(cString: SSL_alert_desc_string_long(Int32(alert)))
        let hint =
            switch Int32(alert) {
            case SSL_AD_UNKNOWN_CA: " (it does not know the CA of our certificate)"
            case SSL_AD_CERTIFICATE_EXPIRED: " (our certificate has expired, or a clock is wrong)"
            case SSL_AD_CERTIFICATE_REVOKED: " (we need a new certificate)"
            case SSL_AD_CERTIFICATE_REQUIRED: " (it requires a certificate and got none)"
            case SSL_AD_PROTOCOL_VERSION: " (no common TLS version)"
            default: ""
            }
        return "alert \(alert), \(text)\(hint)"
    }
}

extension TLSError {
    /// The text of the oldest OpenSSL error of this thread. Clears the error queue.
    static func drainQueue() -> String {
        let code = ERR_get_error()
        ERR_clear_error()
        guard code != 0 else { return "no detail" }
        if let reason = ERR_reason_error_string(code) { return String(cString: reason) }
        return "code \(code)"
    }

    static func library() -> TLSError { .library(detail: drainQueue()) }

    /// Finds out from this thread's OpenSSL errors why `ssl` failed. Clears the error queue.
    static func fromSession(_ ssl: OpaquePointer) -> TLSError {
        let code = ERR_peek_error()
        guard code != 0, suanpan_error_library(code) == ERR_LIB_SSL else {
            return .protocolViolation(detail: drainQueue())
        }
        let reason = suanpan_error_reason(code)
        let text = drainQueue()
        switch reason {
        case SSL_R_CERTIFICATE_VERIFY_FAILED: return verification(SSL_get_verify_result(ssl))
        case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE: return .noCertificate
        case SSL_R_UNSUPPORTED_PROTOCOL, SSL_R_WRONG_SSL_VERSION, SSL_R_VERSION_TOO_LOW: return .protocolTooOld
        // For an alert from the peer, OpenSSL reports its number plus 1,000.
        case 1_000..<1_256: return .refusedByPeer(alert: UInt8(reason - 1_000))
        default: return .protocolViolation(detail: text)
        }
    }

    private static func verification(_ result: Int) -> TLSError {
        let detail = String(cString: X509_verify_cert_error_string(result))
        switch Int32(truncatingIfNeeded: result) {
        case X509_V_ERR_CERT_HAS_EXPIRED: return .certificateExpired
        case X509_V_ERR_CERT_NOT_YET_VALID: return .certificateNotYetValid
        case X509_V_ERR_CERT_REVOKED: return .certificateRevoked
        case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT, X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY,
            X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE, X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN,
            X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT, X509_V_ERR_CERT_SIGNATURE_FAILURE, X509_V_ERR_CERT_UNTRUSTED:
            return .foreignAuthority(detail: detail)
        default: return .badCertificate(detail: detail)
        }
    }
}
