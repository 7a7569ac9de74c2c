import CSuanpanOpenSSL
import SuanpanClearingModel

/// The identity of the other side: the URIs of its verified certificate.
package struct PeerIdentity: Hashable, Sendable, CustomStringConvertible {
    /// In the order of the certificate.
    package let uris: [String]
    /// The certificate itself is forgotten after the handshake. This is enough to find it in later revocation lists.
    let mark: CertificateMark
    /// The SHA-256 of the public key of the authority that vouches for the certificate.
    let authorityKey: [UInt8]

    package var description: String { uris.joined(separator: " ") }

    /// The roles that the certificate has in `cluster`. URIs of other clusters and unknown URIs are left out.
    package func roles(in cluster: ClusterID) -> [CertificateHolder] {
        uris.compactMap { CertificateHolder(uri: $0, cluster: cluster) }
    }

    /// What the holder may do in `cluster`; empty if it has no role there.
    package func authority(in cluster: ClusterID) -> Authority { Authority(roles: roles(in: cluster)) }

    static func of(_ ssl: OpaquePointer) -> PeerIdentity? {
        guard let issuer = suanpan_verified_certificate(ssl, 1),
            let authority = suanpan_verified_certificate(ssl, .max), let pointer = SSL_get1_peer_certificate(ssl)
        else { return nil }
        let certificate = Certificate(adopting: pointer)
        return PeerIdentity(
            uris: certificate.uris,
            mark: CertificateMark(issuer: Certificate.keyDigest(issuer), serial: certificate.serial),
            authorityKey: Certificate.keyDigest(authority))
    }
}
