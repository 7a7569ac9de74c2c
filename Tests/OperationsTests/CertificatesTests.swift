import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanTLS
import SuanpanWorkspace
import Synchronization
import Testing

/// Changes of the certificate files, for nodes on other machines. Running nodes are in ClusterTests.
struct CertificatesTests {
    private let start = Date()
    private let temporary: TemporaryDirectory
    private let directory: Workspace

    init() async throws {
        temporary = try TemporaryDirectory()
        directory = Workspace(path: temporary.path + "/cluster")
        var plan = try TopologyPlan(nodes: 3, shards: 1, replicas: 3)
        for place in plan.nodes.indices { plan.nodes[place].address = "192.0.2.\(place + 1)" }
        try await directory.create(NewCluster(plan: plan, participants: 0))
    }

    private var changes: CertificateChanges { CertificateChanges(directory.admin) { _ in } }

    private func certificate(_ name: String) throws -> [UInt8] {
        try FileStore.bytes(directory.certificates.certificate(name))
    }

    /// What a node thinks of these certificates.
    private func statuses(_ certificates: [UInt8]...) throws -> [StoredCertificate.Status] {
        let trust = try Trust(authorityPEM: certificate("ca"), revokedPEM: certificate("revoked"))
        return try certificates.map { try trust.inspect($0).status }
    }

    @Test func theListShowsWhenACertificateWasIssued() throws {
        let cluster = try directory.topology().cluster
        let entry = try #require(try directory.certificates.entries(cluster: cluster).first { $0.name == "regulator" })
        let age = Date().timeIntervalSince1970 - Double(entry.stored.issued.milliseconds) / 1_000
        #expect((-1...Date().timeIntervalSince(start) + 1).contains(age))
    }

    /// Another number is another participant, and no mistyped one.
    @Test(arguments: [
        ("regulatr", "did you mean 'regulator'?"), ("nodes-2", "did you mean 'node-2'?"),
        ("node-22", "'suanpan admin certificates' lists all"), ("3", "'suanpan admin certificates' lists all"),
    ])
    func aNameThatIsNotThere(name: String, advice: String) async throws {
        let error = await #expect(throws: Failure.self) { try await changes.revoke([name]) }
        #expect(error?.code == .usage && error?.description.contains(advice) == true, "\(error as Any)")
    }

    /// Somebody has stolen a key, and the operator has renewed the certificate before revoking it.
    @Test func formerCertificatesAreRevokedToo() async throws {
        let names = directory.certificates.names
        let first = try certificate("regulator")
        _ = try await changes.renew(["regulator"])
        let second = try certificate("regulator")
        #expect(try statuses(first, second) == [.valid, .valid])
        try await changes.revoke(["regulator"])
        #expect(try statuses(first, second) == [.revoked, .revoked])
        _ = try await changes.renew(["regulator"])
        #expect(try statuses(first, second, certificate("regulator")) == [.revoked, .revoked, .valid])
        #expect(directory.certificates.names == names)
    }

    @Test func formerCertificatesOfTwoAuthorities() async throws {
        let heard = Mutex<[String]>([])
        var notes: [String] { heard.withLock { $0 } }
        let changes = CertificateChanges(directory.admin) { note in heard.withLock { $0.append(note) } }
        let old = try certificate("regulator")
        // After each step, the files have to be copied.
        for _ in 1...2 { try await changes.replaceAuthority() }
        let new = try certificate("regulator")
        _ = try await changes.renew(["regulator"])
        #expect(try statuses(old, new) == [.valid, .valid])

        heard.withLock { $0 = [] }
        try await changes.revoke(["operator"])
        #expect(notes.contains { $0.contains("certificates of the old authority cannot be revoked") }, "\(notes)")
        let next = try #require(try changes.unfinishedReplacement())
        #expect(next.contains("new-authority' continues with step 3 of 3"), "\(next)")
        heard.withLock { $0 = [] }
        try await changes.replaceAuthority()
        #expect(notes.contains { $0.hasPrefix("copy revoked.pem and then ca.pem") }, "\(notes)")
        #expect(temporary.read("cluster/certificates/former-node-1") == nil, "nobody accepts it any more")
        #expect(try changes.unfinishedReplacement() == nil)

        heard.withLock { $0 = [] }
        try await changes.revoke(["regulator"])
        #expect(try statuses(old, new, certificate("regulator")) == [.refused, .revoked, .revoked])
        #expect(!notes.contains { $0.contains("old authority") }, "\(notes)")
    }

    /// Their files have no line for the revocation list. With that line, they do not start without the list.
    @Test func nodesWithoutARevocationListGetAnEmptyOne() async throws {
        let (file, line) = (directory.nodeFile(NodeID(1)), "revoked: ../certificates/revoked.pem\n")
        let text = try String(contentsOfFile: file, encoding: .utf8)
        #expect(text.contains(line))
        try text.replacingOccurrences(of: line, with: "").write(toFile: file, atomically: true, encoding: .utf8)
        try FileManager.default.removeItem(atPath: directory.certificates.revoked)
        let error = await #expect(throws: Failure.self) { try await changes.revoke(["regulator"]) }
        #expect(error?.code == .configuration && error?.description.hasPrefix("node 1 would not read") == true)
        #expect(try statuses(certificate("regulator")) == [.valid])
    }
}
