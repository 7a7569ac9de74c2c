import CSuanpanOpenSSL
import SuanpanClearingModel

/// The contents of a certificate, and whether it is accepted now. For operators.
package struct StoredCertificate: Hashable, Sendable {
    package enum Status: String, Hashable, Sendable {
        case valid
        case revoked
        case expired
        case early = "not yet valid"
        /// For example, its authority was replaced.
        case refused
    }

    /// In the order of the certificate.
    package let uris: [String]
    /// Certificates are valid from an hour before they are issued, see `CertificateValidity`.
    package let issued: WallTime
    package let end: WallTime
    /// A short name of the authority that issued it. `nil` = that authority is not trusted.
    package let authority: String?
    package let status: Status
}

extension Trust {
    /// Reads a certificate from its PEM text.
    package func inspect(_ pem: [UInt8]) throws(TLSError) -> StoredCertificate {
        try inspect(Certificate.read(pem: pem, what: "certificate")[0])
    }

    /// The certificates of the authorities themselves.
    package func inspectAuthorities() throws(TLSError) -> [StoredCertificate] {
        var found: [StoredCertificate] = []
        for authority in authorities { found.append(try inspect(authority)) }
        return found
    }

    private func inspect(_ certificate: Certificate) throws(TLSError) -> StoredCertificate {
        let error = try verify(certificate)
        let status: StoredCertificate.Status =
            switch error {
            case X509_V_OK: .valid
            case X509_V_ERR_CERT_REVOKED: .revoked
            case X509_V_ERR_CERT_HAS_EXPIRED: .expired
            case X509_V_ERR_CERT_NOT_YET_VALID: .early
            default: .refused
            }
        return StoredCertificate(
            uris: certificate.uris, issued: WallTime(rawValue: certificate.begin.rawValue + CertificateValidity.hour),
            end: certificate.end, authority: authorities.first { certificate.isSigned(by: $0) }?.shortName,
            status: status)
    }
}

extension Certificate {
    /// An authority's fingerprint: the first eight digits of the key's SHA-256.
    var shortName: String {
        keyDigest.prefix(4).map { byte in (byte < 16 ? "0" : "") + String(byte, radix: 16) }.joined()
    }
}
