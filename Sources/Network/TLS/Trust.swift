import CSuanpanOpenSSL

/// The trust store. It accepts the holders of certificates that one of the cluster's authorities has issued and not
/// revoked.
package struct Trust {
    let authorities: [Certificate]
    let lists: [RevocationList]
    /// The digests of the authorities' keys.
    private let keys: Set<[UInt8]>
    let revoked: Set<CertificateMark>

    /// - Parameter revokedPEM: the revocation lists of some or all authorities; `nil` = nothing is revoked.
    package init(authorityPEM: [UInt8], revokedPEM: [UInt8]?) throws(TLSError) {
        let authorities = try Certificate.read(pem: authorityPEM, what: "CA certificate")
        var lists: [RevocationList] = []
        if let revokedPEM { lists = try RevocationList.read(pem: revokedPEM) }
        var revoked: Set<CertificateMark> = []
        for list in lists {
            guard let issuer = authorities.first(where: { list.isSigned(by: $0) }) else { throw .foreignRevocationList }
            let key = issuer.keyDigest
            for serial in list.serials { revoked.insert(CertificateMark(issuer: key, serial: serial)) }
        }
        self.authorities = authorities
        self.lists = lists
        self.revoked = revoked
        keys = Set(authorities.map(\.keyDigest))
    }

    package init(_ credentials: TLSCredentials) throws(TLSError) {
        try self.init(authorityPEM: credentials.authorityPEM, revokedPEM: credentials.revokedPEM)
    }

    /// Whether any certificate is revoked.
    package var revokesAny: Bool { !revoked.isEmpty }

    /// Throws `outdatedRevocationList` if a certificate that earlier lists have revoked would be valid again.
    ///
    /// This compares contents and no dates. So it also finds a new list that was made from an old one, and no clock
    /// matters. Lists of authorities that are no longer trusted do not count.
    package func requireRevocations(of earlierPEM: [UInt8]) throws(TLSError) {
        try requireRevocations(of: RevocationList.read(pem: earlierPEM))
    }

    func requireRevocations(of earlier: [RevocationList]) throws(TLSError) {
        for list in earlier {
            guard let key = authorities.first(where: { list.isSigned(by: $0) })?.keyDigest else { continue }
            let missing = list.serials.count { !revoked.contains(CertificateMark(issuer: key, serial: $0)) }
            if missing > 0 { throw .outdatedRevocationList(missing: missing) }
        }
    }

    /// Fills OpenSSL's trust store. Returns whether that succeeded.
    func fill(_ store: OpaquePointer?) -> Bool {
        guard authorities.allSatisfy({ X509_STORE_add_cert(store, $0.pointer) == 1 }),
            lists.allSatisfy({ X509_STORE_add_crl(store, $0.pointer) == 1 })
        else { return false }
        if !lists.isEmpty { suanpan_store_use_lists(store) }
        return true
    }

    /// Checks a certificate as in a handshake. Returns OpenSSL's error; `X509_V_OK` = the certificate is accepted.
    func verify(_ certificate: Certificate) throws(TLSError) -> Int32 {
        guard let store = X509_STORE_new() else { throw .library() }
        defer { X509_STORE_free(store) }
        guard fill(store), let verification = X509_STORE_CTX_new() else { throw .library() }
        defer { X509_STORE_CTX_free(verification) }
        guard X509_STORE_CTX_init(verification, store, certificate.pointer, nil) == 1 else { throw .library() }
        if X509_verify_cert(verification) == 1 { return X509_V_OK }
        ERR_clear_error()
        return X509_STORE_CTX_get_error(verification)
    }

    /// Why somebody who was trusted before is not trusted any more. `nil` = nothing has changed. Expiry is ignored: a
    /// connection may outlive its certificate.
    ///
    /// This compares digests and no signatures, because a node calls it for thousands of connections at once.
    func distrust(of peer: PeerIdentity) -> Distrust? {
        if revoked.contains(peer.mark) { return .revoked }
        return keys.contains(peer.authorityKey) ? nil : .authorityRemoved
    }
}

/// Why a certificate that was accepted before is not accepted any more.
package enum Distrust: Hashable, Sendable, CustomStringConvertible {
    case revoked
    case authorityRemoved

    package var description: String {
        switch self {
        case .revoked: "the certificate was revoked"
        case .authorityRemoved: "the authority that issued the certificate is no longer trusted"
        }
    }
}
