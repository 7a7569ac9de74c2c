import CSuanpanOpenSSL

extension IssuedCertificate {
    /// Certificate and key as a PKCS #12 file, which browsers import.
    ///
    /// - Parameter name: what the browser shows in its list of certificates.
    package func pkcs12(name: String, password: String) throws(TLSError) -> [UInt8] {
        let certificate = try Certificate.read(pem: certificatePEM, what: "certificate")[0]
        let key = try PrivateKey(pem: keyPEM, what: "private key")
        defer { withExtendedLifetime((certificate, key)) {} }
        // Each 0 is OpenSSL's default: AES-256 with PBKDF2.
        guard let file = PKCS12_create(password, name, key.pointer, certificate.pointer, nil, 0, 0, 0, 0, 0) else {
            throw .library()
        }
        defer { PKCS12_free(file) }
        return MemoryBIO.written { i2d_PKCS12_bio($0, file) }
    }
}
