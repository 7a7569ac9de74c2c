import CSuanpanOpenSSL

/// What identifies a certificate for ever: the key of its issuer, and the serial number that the issuer has given it.
struct CertificateMark: Hashable, Sendable {
    /// The SHA-256 of the issuer's public key.
    let issuer: [UInt8]
    let serial: [UInt8]
}

extension Certificate {
    /// The SHA-256 of the public key of a certificate.
    static func keyDigest(_ certificate: OpaquePointer) -> [UInt8] {
        var digest = [UInt8](repeating: 0, count: 32)
        let done = suanpan_key_digest(certificate, &digest)
        precondition(done == 1, "a certificate that OpenSSL has accepted has a key")
        return digest
    }

    var keyDigest: [UInt8] { Self.keyDigest(pointer) }

    var serial: [UInt8] {
        var count: Int32 = 0
        let bytes = suanpan_serial(pointer, &count)
        return Array(UnsafeBufferPointer(start: bytes, count: Int(count)))
    }
}
