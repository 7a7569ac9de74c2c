import CSuanpanOpenSSL
import SuanpanClearingModel

/// Owns one X.509 certificate and frees it.
final class Certificate {
    let pointer: OpaquePointer

    init(adopting pointer: OpaquePointer) { self.pointer = pointer }

    deinit { X509_free(pointer) }

    /// A certificate with key, subject and validity. The caller adds extensions and signs it.
    static func blank(subject: String, key: PrivateKey, validity: CertificateValidity) throws(TLSError) -> Certificate {
        guard let pointer = X509_new() else { throw .library() }
        let certificate = Certificate(adopting: pointer)
        // X.509 writes version 3 as the number 2. A common name has at most 64 characters.
        var name = Array(subject.utf8.prefix(64))
        guard X509_set_version(pointer, 2) == 1, suanpan_set_random_serial(pointer) == 1,
            X509_set_pubkey(pointer, key.pointer) == 1,
            ASN1_TIME_set(X509_getm_notBefore(pointer), Int(validity.notBefore.milliseconds / 1_000)) != nil,
            ASN1_TIME_set(X509_getm_notAfter(pointer), Int(validity.notAfter.milliseconds / 1_000)) != nil,
            X509_NAME_add_entry_by_txt(
                X509_get_subject_name(pointer), "CN", MBSTRING_UTF8, &name, Int32(name.count), -1, 0) == 1
        else { throw .library() }
        return certificate
    }

    /// Reads all certificates of a PEM text. There must be at least one.
    static func read(pem: [UInt8], what: String) throws(TLSError) -> [Certificate] {
        try MemoryBIO.all("certificate", in: pem, what: what) { source in
            guard let next = PEM_read_bio_X509(source, nil, noPassword, nil) else { return nil }
            return Certificate(adopting: next)
        }
    }

    func add(_ extension: Int32, _ value: String, issuer: Certificate) throws(TLSError) {
        guard suanpan_add_extension(pointer, issuer.pointer, `extension`, value) == 1 else { throw .library() }
    }

    func add(uris: [String]) throws(TLSError) {
        guard !uris.isEmpty else { return }
        guard let names = GENERAL_NAMES_new() else { throw .library() }
        defer { GENERAL_NAMES_free(names) }
        for uri in uris {
            guard uri.utf8.allSatisfy({ (0x21...0x7E).contains($0) }) else {
                throw .badMaterial(what: "URI \(uri)", detail: "use only printable ASCII without spaces")
            }
            guard suanpan_names_add_uri(names, uri, Int32(uri.utf8.count)) == 1 else { throw .library() }
        }
        let raw = UnsafeMutableRawPointer(names)
        guard X509_add1_ext_i2d(pointer, NID_subject_alt_name, raw, 0, 0) == 1 else { throw .library() }
    }

    func sign(with key: PrivateKey) throws(TLSError) {
        guard X509_sign(pointer, key.pointer, EVP_sha256()) > 0 else { throw .library() }
    }

    /// The URIs among the certificate's alternative names, in order. URIs with non-ASCII bytes are left out.
    var uris: [String] {
        guard let raw = X509_get_ext_d2i(pointer, NID_subject_alt_name, nil, nil) else { return [] }
        let names = OpaquePointer(raw)
        defer { GENERAL_NAMES_free(names) }
        return (0..<suanpan_names_count(names)).compactMap { index in
            var count: Int32 = 0
            guard let bytes = suanpan_names_uri(names, index, &count), count > 0 else { return nil }
            let text = UnsafeBufferPointer(start: bytes, count: Int(count))
            // Attackers hide a NUL byte in a name to make it look like another name.
            guard text.allSatisfy({ (0x21...0x7E).contains($0) }) else { return nil }
            return String(decoding: text, as: UTF8.self)
        }
    }

    var pem: [UInt8] { MemoryBIO.written { PEM_write_bio_X509($0, pointer) } }

    var begin: WallTime { Self.time(suanpan_seconds(X509_get0_notBefore(pointer))) }
    var end: WallTime { Self.time(suanpan_seconds(X509_get0_notAfter(pointer))) }
    private static func time(_ seconds: Int) -> WallTime { WallTime(milliseconds: UInt64(max(seconds, 0)) * 1_000) }

    func isSigned(by issuer: Certificate) -> Bool {
        defer { ERR_clear_error() }
        return X509_verify(pointer, X509_get0_pubkey(issuer.pointer)) == 1
    }
}

/// Owns one private key and frees it.
final class PrivateKey {
    let pointer: OpaquePointer

    init(adopting pointer: OpaquePointer) { self.pointer = pointer }

    convenience init(pem: [UInt8], what: String) throws(TLSError) {
        let source = try MemoryBIO(reading: pem)
        guard let key = PEM_read_bio_PrivateKey(source.pointer, nil, noPassword, nil) else {
            throw .badMaterial(what: what, detail: TLSError.drainQueue())
        }
        self.init(adopting: key)
    }

    func belongs(to certificate: Certificate) -> Bool {
        defer { ERR_clear_error() }
        return X509_check_private_key(certificate.pointer, pointer) == 1
    }

    static func make() throws(TLSError) -> PrivateKey {
        guard let key = suanpan_make_p256_key() else { throw .library() }
        return PrivateKey(adopting: key)
    }

    deinit { EVP_PKEY_free(pointer) }

    var pem: [UInt8] { MemoryBIO.written { PEM_write_bio_PKCS8PrivateKey($0, pointer, nil, nil, 0, nil, nil) } }
}
