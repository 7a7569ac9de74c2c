import CSuanpanOpenSSL
import SuanpanClearingModel

/// The PEM texts of one side: the certificates of the cluster's authorities, its own certificate (with chain) and its
/// private key.
package struct TLSCredentials: Hashable, Sendable {
    package var authorityPEM: [UInt8]
    package var certificatePEM: [UInt8]
    package var keyPEM: [UInt8]
    /// The authorities' revocation lists (CRLs); `nil` = nothing is revoked.
    package var revokedPEM: [UInt8]?

    package init(authorityPEM: [UInt8], certificatePEM: [UInt8], keyPEM: [UInt8], revokedPEM: [UInt8]? = nil) {
        self.authorityPEM = authorityPEM
        self.certificatePEM = certificatePEM
        self.keyPEM = keyPEM
        self.revokedPEM = revokedPEM
    }

    package init(authority: CertificateAuthority, issued: IssuedCertificate) {
        self.init(authorityPEM: authority.certificatePEM, certificatePEM: issued.certificatePEM, keyPEM: issued.keyPEM)
    }
}

extension TLSCredentials {
    /// Checks what every peer will check. An authority must have issued the certificate and not revoked it, the
    /// certificate must be valid now by this machine's clock, and the key must belong to it.
    /// - Throws: `badMaterial` if a text cannot be read, `keyMismatch`, or `unusable` if peers would refuse the
    ///   certificate.
    package func check() throws(TLSError) {
        let error = try Trust(self).verify(identity().chain[0])
        guard error != X509_V_OK else { return }
        let isTime = [X509_V_ERR_CERT_NOT_YET_VALID, X509_V_ERR_CERT_HAS_EXPIRED].contains(error)
        // OpenSSL's message for this error does not say what to do.
        let hint =
            error == X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY
            ? " (no authority in the CA file has issued it: use a new certificate, or the right CA file)" : ""
        throw .unusable(detail: String(cString: X509_verify_cert_error_string(Int(error))) + hint, mayPass: isTime)
    }

    /// The roles that the certificate names; none if it cannot be read.
    package var uris: [String] { (try? Certificate.read(pem: certificatePEM, what: "certificate"))?.first?.uris ?? [] }

    /// The cluster in which the certificate has its first role; `nil` = none.
    package var cluster: ClusterID? {
        uris.compactMap { $0.split(separator: "/").dropFirst().first.flatMap { ClusterID(String($0)) } }.first
    }

    /// Also checks that the certificate names `role` in `cluster`.
    package func check(_ role: CertificateHolder, in cluster: ClusterID) throws(TLSError) {
        try check()
        let wanted = role.uri(cluster: cluster)
        guard uris.contains(wanted) else {
            throw .unusable(detail: "it names \(uris.joined(separator: ", ")), not \(wanted)")
        }
    }

    /// The certificate that this side presents.
    fileprivate typealias Identity = (chain: [Certificate], key: PrivateKey)

    fileprivate func identity() throws(TLSError) -> Identity {
        let chain = try Certificate.read(pem: certificatePEM, what: "certificate")
        let key = try PrivateKey(pem: keyPEM, what: "private key")
        guard key.belongs(to: chain[0]) else { throw .keyMismatch }
        return (chain, key)
    }
}

package enum TLSRole: Hashable, Sendable {
    case client
    case server
}

/// Credentials that many sessions use. It belongs to one event loop.
///
/// Only TLS 1.3, without tickets, resumption and early data. Both sides must have a certificate from the cluster's CA.
package final class TLSContext {
    package let role: TLSRole
    private(set) var trust: Trust
    private var current: OpaquePointer

    /// OpenSSL frees its tables in `exit`, while an event loop may still use them. Call this before anything else uses
    /// OpenSSL, in a program that ends without stopping its event loops.
    package static func keepLibraryAtExit() { OPENSSL_init_crypto(UInt64(OPENSSL_INIT_NO_ATEXIT), nil) }

    /// - Throws: `badMaterial`, `foreignRevocationList` or `keyMismatch` if the PEM texts cannot be used.
    package init(role: TLSRole, credentials: TLSCredentials) throws(TLSError) {
        let trust = try Trust(credentials)
        self.role = role
        self.trust = trust
        current = try Self.make(role, trust, credentials.identity())
    }

    /// A client that trusts the CA but has no certificate. Every node refuses it, which tests and probes want to see.
    package init(unidentifiedClientTrusting authorityPEM: [UInt8]) throws(TLSError) {
        let trust = try Trust(authorityPEM: authorityPEM, revokedPEM: nil)
        role = .client
        self.trust = trust
        current = try Self.make(.client, trust, nil)
    }

    deinit { SSL_CTX_free(current) }

    /// Seconds until the own certificate expires, by this machine's clock. Negative afterwards. `nil` = there is no
    /// certificate.
    package var certificateSecondsLeft: Int? {
        guard let certificate = SSL_CTX_get0_certificate(current) else { return nil }
        var days: Int32 = 0
        var seconds: Int32 = 0
        guard ASN1_TIME_diff(&days, &seconds, nil, X509_get0_notAfter(certificate)) == 1 else { return nil }
        return Int(days) * 86_400 + Int(seconds)
    }

    /// Uses these credentials for new sessions. Running sessions keep the old ones. After an error nothing has changed.
    ///
    /// - Returns: whether the own certificate is another one now.
    /// - Throws: as `init`, or `outdatedRevocationList`.
    @discardableResult
    package func reload(_ credentials: TLSCredentials) throws(TLSError) -> Bool {
        let trust = try Trust(credentials)
        try trust.requireRevocations(of: self.trust.lists)
        let next = try Self.make(role, trust, credentials.identity())
        let before = SSL_CTX_get0_certificate(current)
        let isAnother = before == nil || X509_cmp(before, SSL_CTX_get0_certificate(next)) != 0
        SSL_CTX_free(current)
        current = next
        self.trust = trust
        return isAnother
    }

    /// Why the other side of an open connection could not connect again. `nil` = it is trusted as before.
    package func distrust(of peer: PeerIdentity) -> Distrust? { trust.distrust(of: peer) }

    /// A new session, which the caller must free.
    func makeSSL() throws(TLSError) -> OpaquePointer {
        guard let ssl = SSL_new(current) else { throw .library() }
        return ssl
    }

    private static func make(
        _ role: TLSRole, _ trust: Trust, _ own: TLSCredentials.Identity?
    ) throws(TLSError) -> OpaquePointer {
        guard let context = SSL_CTX_new(role == .client ? TLS_client_method() : TLS_server_method()) else {
            throw .library()
        }
        suanpan_context_set_modes(context)
        SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nil)
        guard suanpan_context_only_tls13(context) == 1,
            SSL_CTX_set_ciphersuites(
                context, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256") == 1,
            suanpan_context_set_groups(context, "X25519:P-256") == 1, SSL_CTX_set_num_tickets(context, 0) == 1,
            trust.fill(SSL_CTX_get_cert_store(context)), own.map({ identify(context, $0.chain, $0.key) }) ?? true
        else {
            let error = TLSError.library()
            SSL_CTX_free(context)
            throw error
        }
        return context
    }

    private static func identify(_ context: OpaquePointer, _ chain: [Certificate], _ key: PrivateKey) -> Bool {
        SSL_CTX_use_certificate(context, chain[0].pointer) == 1 && SSL_CTX_use_PrivateKey(context, key.pointer) == 1
            && chain.dropFirst().allSatisfy { suanpan_context_add_chain(context, $0.pointer) == 1 }
    }
}
