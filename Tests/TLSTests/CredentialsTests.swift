import Foundation
import SuanpanClearingModel
import SuanpanTLS
import Testing

@Suite("Own credentials are checked as peers will check them")
struct CredentialsTests {
    private let me = CertificateHolder.node(NodeID(2))

    @Test func whatPeersAccept() throws { try credentials(makeAuthority(), [me]).check(me, in: cluster) }

    @Test func whatPeersRefuse() throws {
        let authority = try makeAuthority()
        let cases: [(TLSCredentials, String)] = [
            (try credentials(authority, [me], validity: past), "expired"),
            (try credentials(authority, [me], validity: future), "not yet valid"),
            (try credentials(authority, [me], trusting: makeAuthority("another")), "use a new certificate"),
            (try credentials(authority, [.node(NodeID(3))]), "node/3"),
            (try credentials(authority, [.participant(ParticipantID(2))]), "participant/2"),
        ]
        for (credentials, why) in cases {
            let error = #expect(throws: TLSError.self) { try credentials.check(me, in: cluster) }
            #expect(error?.description.contains(why) == true, "\(error as Any)")
        }
        let error = #expect(throws: TLSError.self) {
            try credentials(authority, [me]).check(me, in: ClusterID(high: 9, low: 9))
        }
        #expect(error?.description.contains("suanpan://") == true)
        #expect(throws: TLSError.self) {
            try TLSCredentials(authorityPEM: [], certificatePEM: [1, 2], keyPEM: []).check(me, in: cluster)
        }
    }

    /// Somebody replaces both files, and this side reads them between the two.
    @Test func theKeyOfAnotherCertificateMayPass() throws {
        let authority = try makeAuthority()
        var mixed = try credentials(authority, [me])
        mixed.keyPEM = try credentials(authority, [me]).keyPEM
        let error = #expect(throws: TLSError.self) { try mixed.check(me, in: cluster) }
        #expect(error == .keyMismatch && error?.mayPass == true)
    }

    @Test func howLongTheCertificateIsStillValid() throws {
        let authority = try makeAuthority()
        let server = try context(.server, credentials(authority, [me]))
        let left = try #require(server.certificateSecondsLeft)
        let end = Date(timeIntervalSince1970: Double(always.notAfter.milliseconds / 1_000))
        #expect(abs(Double(left) - end.timeIntervalSinceNow) < 10)
        try server.reload(credentials(authority, [me], validity: past))
        #expect(server.certificateSecondsLeft ?? 0 < 0)
        let stranger = try TLSContext(unidentifiedClientTrusting: authority.certificatePEM)
        #expect(stranger.certificateSecondsLeft == nil)
    }
}
