import CSuanpanOpenSSL
import SuanpanClearingModel
import SuanpanTLS
import Testing

@Suite("Revoked certificates, and an authority that follows another one")
struct RevocationTests {
    private let participant: [CertificateHolder] = [.participant(ParticipantID(7))]
    private let node: [CertificateHolder] = [.node(NodeID(1))]
    /// 2025-01-01. Lists of this time are valid now.
    private let time = WallTime(milliseconds: 1_735_689_600_000)

    private func revoke(_ authority: CertificateAuthority, _ revoked: TLSCredentials...) throws -> [UInt8] {
        try authority.revoke(revoked.map(\.certificatePEM), after: nil, at: time)
    }

    @Test func onlyTheRevokedCertificateIsRefused() throws {
        let authority = try makeAuthority()
        let (first, renewed) = (try credentials(authority, participant), try credentials(authority, participant))
        var server = try credentials(authority, node)
        server.revokedPEM = try revoke(authority, first)
        let refused = try handshaken(first, server)
        #expect(refused.server.error == .certificateRevoked)
        #expect(refused.client.error == .refusedByPeer(alert: 44))
        #expect(refused.client.error?.description.contains("revoked") == true)
        // The same holder with another serial number.
        #expect(try handshaken(renewed, server).server.session.state == .open)
        #expect(throws: TLSError.self) { try server.with(first).check() }
        try server.with(renewed).check()
    }

    @Test func clientsRefuseARevokedNode() throws {
        let authority = try makeAuthority()
        let server = try credentials(authority, node)
        var client = try credentials(authority, participant)
        client.revokedPEM = try revoke(authority, server)
        #expect(try handshaken(client, server).client.error == .certificateRevoked)
    }

    @Test func aListKeepsWhatItHas() throws {
        let authority = try makeAuthority()
        let clients = try (0..<3).map { _ in try credentials(authority, participant) }
        var lists = try authority.revoke(after: nil, at: time)
        var server = try credentials(authority, node)
        for (count, client) in clients.enumerated() {
            server.revokedPEM = lists
            let open = try clients.map { try handshaken($0, server).server.session.state == .open }
            #expect(open == clients.indices.map { $0 >= count })
            lists = try CertificateAuthority(authority.stored).revoke([client.certificatePEM], after: lists, at: time)
        }
    }

    @Test func mergedListsRevokeAllThatAnyOfThemDoes() throws {
        let (authority, stranger) = (try makeAuthority(), try makeAuthority())
        let clients = try (0..<3).map { _ in try credentials(authority, participant) }
        func accepted(by server: TLSCredentials) throws -> [Bool] {
            try clients.map { try handshaken($0, server).server.session.state == .open }
        }
        var server = try credentials(authority, node)
        let first = try revoke(authority, clients[0])
        let both = try authority.revoke([clients[1].certificatePEM], after: first, at: time)
        // It has the latest date, but was made from an old list.
        let forked = try authority.revoke(
            [clients[2].certificatePEM], after: nil, at: WallTime(milliseconds: time.milliseconds + 60_000))
        server.revokedPEM = first
        #expect(try server.revoking([[], revoke(authority), revoke(stranger, credentials(stranger, node))]) == server)
        let newer = try server.revoking([both])
        #expect(try newer.revokedPEM == both && newer.revoking([first]) == newer)
        #expect(try accepted(by: newer) == [false, false, true])
        #expect(try accepted(by: newer.revoking([forked])) == [false, false, false])

        // While two authorities are trusted, each keeps its own list.
        server.authorityPEM += stranger.certificatePEM
        let foreign = try credentials(stranger, participant)
        let merged = try server.revoking([revoke(stranger, foreign) + revoke(authority)])
        #expect(try accepted(by: merged) == [false, true, true])
        var caller = foreign
        caller.authorityPEM = server.authorityPEM
        #expect(try handshaken(caller, merged).server.error == .certificateRevoked)
    }

    @Test(arguments: [TLSRole.server, .client])
    func noReloadTakesARevocationBack(role: TLSRole) throws {
        let authority = try makeAuthority()
        let (stolen, other) = (try credentials(authority, participant), try credentials(authority, participant))
        var material = try credentials(authority, node)
        let (empty, current) = (try revoke(authority), try revoke(authority, stolen))
        material.revokedPEM = current
        let running = try context(role, material)
        // The third list has a later date, but was made from the old one.
        let forked = try authority.revoke([other.certificatePEM], after: empty, at: future.notBefore)
        for lists in [empty, nil, forked] {
            material.revokedPEM = lists
            #expect(throws: TLSError.outdatedRevocationList(missing: 1)) { try running.reload(material) }
        }
        material.revokedPEM = try authority.revoke([other.certificatePEM], after: current, at: time)
        try running.reload(material)
        // The lists of an authority end with the authority.
        try running.reload(credentials(makeAuthority(), node))
    }

    @Test func aListOfAnotherTimeStillCounts() throws {
        let authority = try makeAuthority()
        let (revoked, other) = (try credentials(authority, participant), try credentials(authority, participant))
        let lists = [
            try outdated(try revoke(authority, revoked), key: authority.stored.keyPEM),
            // The clock of the machine that reads it is behind.
            try authority.revoke([revoked.certificatePEM], after: nil, at: future.notBefore),
        ]
        for list in lists {
            var server = try credentials(authority, node)
            server.revokedPEM = list
            #expect(try handshaken(revoked, server).server.error == .certificateRevoked)
            #expect(try handshaken(other, server).server.session.state == .open)
        }
    }

    @Test func oneTextMayHaveCertificatesOfSeveralAuthorities() throws {
        let (authority, stranger) = (try makeAuthority(), try makeAuthority())
        let clients = try (0..<2).map { _ in try credentials(authority, participant) }
        let foreign = try credentials(stranger, participant)
        let all = clients[0].certificatePEM + foreign.certificatePEM + clients[1].certificatePEM
        #expect(try authority.issued(in: all) == clients.flatMap(\.certificatePEM))
        #expect(try stranger.issued(in: clients[0].certificatePEM).isEmpty)
        var server = try credentials(authority, node)
        server.revokedPEM = try authority.revoke([all], after: nil, at: time)
        for client in clients { #expect(try handshaken(client, server).server.error == .certificateRevoked) }
    }

    @Test func aListOfAnotherAuthorityIsAnError() throws {
        let authority = try makeAuthority()
        var server = try credentials(authority, node)
        // Both authorities have the same name.
        server.revokedPEM = try makeAuthority().revoke(after: nil, at: time)
        #expect(throws: TLSError.foreignRevocationList) { try context(.server, server) }
        let working = try context(.server, credentials(authority, node))
        #expect(throws: TLSError.foreignRevocationList) { try working.reload(server) }
        server.revokedPEM = Array("no list".utf8)
        let error = #expect(throws: TLSError.self) { try context(.server, server) }
        #expect(error?.description.contains("it contains no PEM revocation list") == true)
    }

    @Test func oneAuthorityFollowsAnother() throws {
        let (old, new) = (try makeAuthority(), try makeAuthority())
        let both = old.certificatePEM + new.certificatePEM
        var server = try credentials(new, node)
        server.authorityPEM = both
        let revoked = try credentials(old, participant, trusting: new)
        // The new authority has no list yet.
        server.revokedPEM = try revoke(old, revoked)
        let (before, after) = (try credentials(old, participant, trusting: new), try credentials(new, participant))
        for client in [before, after] { #expect(try handshaken(client, server).server.session.state == .open) }
        #expect(try handshaken(revoked, server).server.error == .certificateRevoked)

        // The key tells which of the two authorities issues.
        let issuer = try CertificateAuthority(IssuedCertificate(certificatePEM: both, keyPEM: new.stored.keyPEM))
        #expect(issuer.certificatePEM == new.certificatePEM)

        server.authorityPEM = new.certificatePEM
        server.revokedPEM = try new.revoke(after: server.revokedPEM, keepsOthers: false, at: time)
        let error = try handshaken(before, server).server.error
        guard case .foreignAuthority? = error else { throw Unexpected(error) }
        #expect(try handshaken(after, server).server.session.state == .open)
    }

    @Test func openConnectionsAreJudgedAgain() throws {
        let (old, new) = (try makeAuthority(), try makeAuthority())
        let clients = try [old, new].map { try credentials($0, participant, trusting: new) }
        var material = try credentials(new, node)
        material.authorityPEM = old.certificatePEM + new.certificatePEM
        let server = try context(.server, material)
        let peers = try clients.map { client in
            let pair = try Pair(client: context(.client, client), server: server)
            pair.handshake()
            return try #require(pair.server.peer)
        }
        #expect(peers.map { server.distrust(of: $0) } == [nil, nil])
        material.revokedPEM = try revoke(new, clients[1])
        #expect(try !server.reload(material), "the own certificate is the same")
        #expect(peers.map { server.distrust(of: $0) } == [nil, .revoked])
        let lists = material.revokedPEM
        material = try credentials(new, node)
        material.revokedPEM = lists
        #expect(try server.reload(material))
        #expect(peers.map { server.distrust(of: $0) } == [.authorityRemoved, .revoked])
    }

    @Test func whatACertificateSays() throws {
        let (authority, stranger) = (try makeAuthority(), try makeAuthority())
        let revoked = try credentials(authority, participant)
        let trust = try Trust(authorityPEM: authority.certificatePEM, revokedPEM: try revoke(authority, revoked))
        let cases: [(TLSCredentials, StoredCertificate.Status)] = [
            (try credentials(authority, node), .valid), (revoked, .revoked),
            (try credentials(authority, node, validity: past), .expired),
            (try credentials(authority, node, validity: future), .early), (try credentials(stranger, node), .refused),
        ]
        for (credentials, status) in cases {
            let stored = try trust.inspect(credentials.certificatePEM)
            #expect(stored.status == status)
            #expect(stored.authority == (status == .refused ? nil : authority.shortName))
        }
        let stored = try trust.inspect(cases[0].0.certificatePEM)
        #expect(stored.uris == [node[0].uri(cluster: cluster)] && stored.end == always.notAfter)
        #expect(try trust.inspectAuthorities().map(\.authority) == [authority.shortName])
    }

    @Test func noCertificateOutlivesItsAuthority() throws {
        let end = WallTime(milliseconds: 4_102_444_800_000)
        let authority = try CertificateAuthority(
            name: "short", validity: CertificateValidity(notBefore: always.notBefore, notAfter: end))
        let issued = try authority.issue(node, cluster: cluster, validity: always)
        let trust = try Trust(authorityPEM: authority.certificatePEM, revokedPEM: nil)
        #expect(try trust.inspect(issued.certificatePEM).end == end && authority.end == end)
    }

    /// Signs a list again, as one that should have been replaced in 2020.
    private func outdated(_ lists: [UInt8], key: [UInt8]) throws -> [UInt8] {
        func read(_ text: [UInt8], _ body: (OpaquePointer?) -> OpaquePointer?) throws -> OpaquePointer {
            let source = BIO_new(BIO_s_mem())
            defer { BIO_free(source) }
            BIO_write(source, text, Int32(text.count))
            return try #require(body(source))
        }
        let list = try read(lists) { PEM_read_bio_X509_CRL($0, nil, nil, nil) }
        defer { X509_CRL_free(list) }
        let signer = try read(key) { PEM_read_bio_PrivateKey($0, nil, nil, nil) }
        defer { EVP_PKEY_free(signer) }
        let time = ASN1_TIME_set(nil, 1_600_000_000)
        defer { ASN1_TIME_free(time) }
        #expect(X509_CRL_set1_nextUpdate(list, time) == 1 && X509_CRL_sign(list, signer, EVP_sha256()) > 0)
        let target = BIO_new(BIO_s_mem())
        defer { BIO_free(target) }
        PEM_write_bio_X509_CRL(target, list)
        var bytes = [UInt8](repeating: 0, count: BIO_ctrl_pending(target))
        BIO_read(target, &bytes, Int32(bytes.count))
        return bytes
    }
}

extension TLSCredentials {
    /// The same trust with the certificate and key of somebody else.
    fileprivate func with(_ other: TLSCredentials) -> TLSCredentials {
        TLSCredentials(
            authorityPEM: authorityPEM, certificatePEM: other.certificatePEM, keyPEM: other.keyPEM,
            revokedPEM: revokedPEM)
    }
}
