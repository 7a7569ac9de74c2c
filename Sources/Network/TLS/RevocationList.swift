import CSuanpanOpenSSL
import SuanpanClearingModel

/// Owns one list of revoked certificates (an X.509 CRL) and frees it. Each authority has its own list.
final class RevocationList {
    let pointer: OpaquePointer

    private init(adopting pointer: OpaquePointer) { self.pointer = pointer }

    /// An empty list. Nobody accepts it before it is signed.
    init(of issuer: Certificate) throws(TLSError) {
        guard let pointer = X509_CRL_new() else { throw .library() }
        self.pointer = pointer
        guard suanpan_list_set_issuer(pointer, issuer.pointer) == 1 else { throw .library() }
    }

    deinit { X509_CRL_free(pointer) }

    /// Reads all lists of a PEM text. There must be at least one.
    static func read(pem: [UInt8]) throws(TLSError) -> [RevocationList] {
        try MemoryBIO.all("revocation list", in: pem, what: "revocation list") { source in
            guard let next = PEM_read_bio_X509_CRL(source, nil, noPassword, nil) else { return nil }
            return RevocationList(adopting: next)
        }
    }

    var pem: [UInt8] { MemoryBIO.written { PEM_write_bio_X509_CRL($0, pointer) } }

    func add(_ certificate: Certificate, at time: WallTime) throws(TLSError) {
        if serials.contains(certificate.serial) { return }
        guard suanpan_list_add(pointer, certificate.pointer, Int(time.milliseconds / 1_000)) == 1 else {
            throw .library()
        }
    }

    /// Machines whose clocks are up to an hour behind accept the list too, as they do a new certificate.
    func sign(_ issuer: Certificate, with key: PrivateKey, at time: WallTime) throws(TLSError) {
        let from = CertificateValidity(from: time, days: 0).notBefore
        let done = suanpan_list_sign(
            pointer, issuer.pointer, key.pointer, Int(from.milliseconds / 1_000), time.milliseconds)
        guard done == 1 else { throw .library() }
    }

    func isSigned(by issuer: Certificate) -> Bool {
        defer { ERR_clear_error() }
        return X509_CRL_verify(pointer, X509_get0_pubkey(issuer.pointer)) == 1
    }

    /// The serial numbers of the revoked certificates.
    var serials: [[UInt8]] {
        (0..<max(suanpan_list_count(pointer), 0)).map { index in
            var count: Int32 = 0
            let bytes = suanpan_list_serial(pointer, index, &count)
            return Array(UnsafeBufferPointer(start: bytes, count: Int(count)))
        }
    }
}
