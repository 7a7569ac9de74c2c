import CSuanpanOpenSSL

/// A client that changes the keys of its TLS connection over and over (RFC 8446 §4.6.3), and asks the node to change
/// its keys too. A `TLSSession` never does that.
final class KeyUpdater {
    private let socket: RawSocket
    private let ssl: OpaquePointer
    /// What OpenSSL still has to read, and what it has written.
    private let (incoming, outgoing) = (BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()))

    /// - Parameter file: has the client's key and its certificate, as PEM texts.
    init(_ address: (address: String, port: UInt16), file: String) throws {
        socket = try RawSocket(connectingTo: address.address, port: address.port)
        let context = SSL_CTX_new(TLS_client_method())
        defer { SSL_CTX_free(context) }
        ssl = SSL_new(context)
        SSL_set_bio(ssl, incoming, outgoing)
        SSL_set_connect_state(ssl)
        guard SSL_use_certificate_file(ssl, file, X509_FILETYPE_PEM) == 1,
            SSL_use_PrivateKey_file(ssl, file, X509_FILETYPE_PEM) == 1
        else { throw Failure("\(file) has no key, or no certificate") }
        while SSL_do_handshake(ssl) != 1 {
            sendOutgoing()
            guard let bytes = socket.receive() else { throw Failure("the node ended the handshake") }
            BIO_write(incoming, bytes, Int32(bytes.count))
        }
        sendOutgoing()
    }

    deinit { SSL_free(ssl) }

    /// Changes the keys so many times, and reads nothing.
    func update(times: Int) {
        for _ in 0..<times {
            SSL_key_update(ssl, SSL_KEY_UPDATE_REQUESTED)
            SSL_do_handshake(ssl)
        }
        sendOutgoing()
    }

    /// Whether the node ends the connection.
    var isEnded: Bool {
        _ = socket.receiveAll()
        return socket.hasEnded
    }

    /// Sends a frame, and waits for the first bytes of the answer. Before it answers, the node handles all updates.
    func isAnswered(_ frame: [UInt8]) -> Bool {
        SSL_write(ssl, frame, Int32(frame.count))
        sendOutgoing()
        return socket.receive() != nil
    }

    private func sendOutgoing() {
        var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(outgoing))
        BIO_read(outgoing, &bytes, Int32(bytes.count))
        socket.send(bytes)
    }
}
