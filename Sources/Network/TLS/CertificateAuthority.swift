import CSuanpanOpenSSL
import SuanpanClearingModel

/// The time during which a certificate is valid, in whole seconds.
package struct CertificateValidity: Hashable, Sendable {
    package var notBefore: WallTime
    package var notAfter: WallTime

    package init(notBefore: WallTime, notAfter: WallTime) {
        self.notBefore = notBefore
        self.notAfter = notAfter
    }

    /// In microseconds.
    static let hour: UInt64 = 3_600_000_000

    /// Valid for `days`. It starts an hour before `now`, so that machines with slightly different clocks accept it.
    package init(from now: WallTime, days: Int) {
        notBefore = WallTime(rawValue: now.rawValue > Self.hour ? now.rawValue - Self.hour : 0)
        notAfter = WallTime(rawValue: now.rawValue + UInt64(days) * 24 * Self.hour)
    }
}

/// A certificate and its private key, both as PEM text.
package struct IssuedCertificate: Hashable, Sendable {
    package var certificatePEM: [UInt8]
    package var keyPEM: [UInt8]

    package init(certificatePEM: [UInt8], keyPEM: [UInt8]) {
        self.certificatePEM = certificatePEM
        self.keyPEM = keyPEM
    }
}

/// The certificate authority of a cluster. Its EC P-256 key signs the certificates of all holders.
///
/// The holder's role is in the URIs of a certificate (`CertificateHolder.uri`). The subject is only for people to read.
package final class CertificateAuthority {
    private let certificate: Certificate
    private let key: PrivateKey

    package init(name: String, validity: CertificateValidity) throws(TLSError) {
        key = try PrivateKey.make()
        certificate = try Certificate.blank(subject: name, key: key, validity: validity)
        X509_set_issuer_name(certificate.pointer, X509_get_subject_name(certificate.pointer))
        try certificate.add(NID_basic_constraints, "critical,CA:TRUE,pathlen:0", issuer: certificate)
        try certificate.add(NID_key_usage, "critical,keyCertSign,cRLSign", issuer: certificate)
        try certificate.add(NID_subject_key_identifier, "hash", issuer: certificate)
        try certificate.sign(with: key)
    }

    /// Reads an authority from its two PEM texts. The first one may contain other authorities too.
    package init(_ stored: IssuedCertificate) throws(TLSError) {
        let certificates = try Certificate.read(pem: stored.certificatePEM, what: "CA certificate")
        let key = try PrivateKey(pem: stored.keyPEM, what: "CA key")
        guard let own = certificates.first(where: { key.belongs(to: $0) }) else { throw .keyMismatch }
        self.key = key
        certificate = own
    }

    /// The CA certificate, which may be given to everybody.
    package var certificatePEM: [UInt8] { certificate.pem }

    /// Certificate and private key. Store them with mode 0600.
    package var stored: IssuedCertificate { IssuedCertificate(certificatePEM: certificate.pem, keyPEM: key.pem) }

    package var end: WallTime { certificate.end }
    /// The same as `StoredCertificate.authority` of the certificates that it has issued.
    package var shortName: String { certificate.shortName }

    /// Issues a certificate with a new key for `roles` in `cluster`. Only nodes may act as server.
    package func issue(
        _ roles: [CertificateHolder], cluster: ClusterID, validity: CertificateValidity
    ) throws(TLSError) -> IssuedCertificate {
        let serves = roles.contains { if case .node = $0 { true } else { false } }
        let name = roles.first.map { $0.description } ?? "nobody"
        return try issue(uris: roles.map { $0.uri(cluster: cluster) }, name: name, serves: serves, validity: validity)
    }

    /// Issues a certificate with a new key that contains exactly these `uris`.
    ///
    /// - Parameter hosts: the DNS names and IP addresses of an HTTPS server, in place of `uris`.
    package func issue(
        uris: [String], hosts: [String] = [], name: String, serves: Bool, validity: CertificateValidity
    ) throws(TLSError) -> IssuedCertificate {
        let key = try PrivateKey.make()
        // A certificate is not accepted after its authority's certificate has expired.
        var validity = validity
        validity.notAfter = min(validity.notAfter, end)
        let issued = try Certificate.blank(subject: name, key: key, validity: validity)
        X509_set_issuer_name(issued.pointer, X509_get_subject_name(certificate.pointer))
        try issued.add(NID_basic_constraints, "critical,CA:FALSE", issuer: certificate)
        try issued.add(NID_key_usage, "critical,digitalSignature", issuer: certificate)
        try issued.add(NID_ext_key_usage, serves ? "serverAuth,clientAuth" : "clientAuth", issuer: certificate)
        try issued.add(NID_subject_key_identifier, "hash", issuer: certificate)
        try issued.add(NID_authority_key_identifier, "keyid:always", issuer: certificate)
        try issued.add(uris: uris)
        if !hosts.isEmpty {
            let names = hosts.map {
                ($0.contains(":") || $0.allSatisfy { $0.isNumber || $0 == "." } ? "IP:" : "DNS:") + $0
            }
            try issued.add(NID_subject_alt_name, names.joined(separator: ","), issuer: certificate)
        }
        try issued.sign(with: self.key)
        return IssuedCertificate(certificatePEM: issued.pem, keyPEM: key.pem)
    }

    /// The certificates of a PEM text that this authority has issued, again as PEM text. It may be empty.
    package func issued(in pem: [UInt8]) throws(TLSError) -> [UInt8] { try readIssued(in: pem).flatMap(\.pem) }

    private func readIssued(in pem: [UInt8]) throws(TLSError) -> [Certificate] {
        try Certificate.read(pem: pem, what: "certificate").filter { $0.isSigned(by: certificate) }
    }

    /// This authority's revocation list: what was on it already, and these certificates.
    ///
    /// - Parameters:
    ///   - certificates: PEM texts, each with any number of certificates. Those of other authorities are left out.
    ///   - lists: the lists of all authorities so far; `nil` = there are none.
    ///   - keepsOthers: whether the result also has the lists of the other authorities.
    package func revoke(
        _ certificates: [[UInt8]] = [], after lists: [UInt8]?, keepsOthers: Bool = true, at now: WallTime
    ) throws(TLSError) -> [UInt8] {
        var others: [RevocationList] = []
        if let lists { others = try RevocationList.read(pem: lists) }
        let own: RevocationList
        if let index = others.firstIndex(where: { $0.isSigned(by: certificate) }) {
            own = others.remove(at: index)
        } else {
            own = try RevocationList(of: certificate)
        }
        for pem in certificates {
            for revoked in try readIssued(in: pem) { try own.add(revoked, at: now) }
        }
        try own.sign(certificate, with: key, at: now)
        return (keepsOthers ? others : []).flatMap(\.pem) + own.pem
    }
}
