import Foundation
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire
import Testing

extension RealProcesses {
    @Test func certificatesAreReadAgain() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let node = try cluster.node(2)
        let pid = try #require(node.pid)
        let id = try #require(ClusterID(cluster.clusterID))
        let authority = try CertificateAuthority(cluster.stored("ca"))
        let caller = TLSCredentials(
            authority: authority,
            issued: try authority.issue([.operator("probe")], cluster: id, validity: .days(-1, 10)))
        func probe() throws -> TLSProbe { try TLSProbe(node.listener, caller) }
        func issue(
            _ mark: String, by issuer: CertificateAuthority? = nil, from: Int = -1, to: Int = 10, node: UInt32 = 2
        ) throws -> IssuedCertificate {
            // The mark is a URI of a form that means nothing, so that a connection shows which certificate it met.
            try (issuer ?? authority).issue(
                uris: [CertificateHolder.node(NodeID(node)).uri(cluster: id), "test:\(mark)"], name: mark, serves: true,
                validity: .days(from, to))
        }
        /// Puts a certificate in place, and waits for what the node says about it.
        func reload(_ issued: IssuedCertificate, says word: String, signals: Bool = true) throws -> String {
            let before = cluster.log(of: 2).count
            try cluster.replace("node-2", with: issued)
            if signals { kill(pid, SIGHUP) }
            var line: Substring?
            try eventually("'\(word)' in the log of node 2") {
                line = cluster.log(of: 2).dropFirst(before).split(separator: "\n").first { $0.contains(word) }
                return line != nil
            }
            return String(line!)
        }

        let old = try probe()
        #expect(old.uris == [CertificateHolder.node(NodeID(2)).uri(cluster: id)])
        _ = try reload(issue("renewed"), says: "event=certificates_reloaded")
        #expect(try probe().uris.contains("test:renewed"))
        // The connection from before is served on, and so are those between the nodes.
        #expect(try old.isAnswered(cluster.hello(id)))

        let stranger = try CertificateAuthority(name: "stranger", validity: .days(-1, 10))
        let good = try issue("unused")
        let unusable: [(IssuedCertificate, String)] = [
            (try issue("expired", from: -10, to: -1), "expired"),
            (try issue("early", from: 5, to: 10), "not yet valid"),
            (try issue("foreign", by: stranger), "issuer"),
            (try issue("other", node: 3), "node/3"),
            (IssuedCertificate(certificatePEM: good.certificatePEM, keyPEM: try issue("key").keyPEM), "private key"),
            (
                IssuedCertificate(certificatePEM: Array(good.certificatePEM.prefix(100)), keyPEM: good.keyPEM),
                "cannot be read"
            ),
        ]
        for (issued, why) in unusable {
            let line = try reload(issued, says: "event=certificate_reload_failed")
            #expect(line.contains(why), "\(line)")
            #expect(try probe().uris.contains("test:renewed"), "a certificate that cannot be used changes nothing")
        }
        _ = try reload(issue("last"), says: "event=certificates_reloaded")
        #expect(try probe().uris.contains("test:last"))
        _ = try reload(issue("noticed"), says: "event=certificates_reloaded", signals: false)
        #expect(try probe().uris.contains("test:noticed"))

        #expect(!cluster.log(of: 2).contains("event=peer_lost") && !cluster.log(of: 1).contains("event=peer_lost"))
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        #expect(try cluster.node(2).pid == pid)

        // New connections between nodes use it too.
        try cluster.restart(.node(1))
        try cluster.awaitCaughtUp()
        // Its orderly end was no loss.
        for other in [2, 3] {
            #expect(cluster.log(of: other).contains("event=peer_left"))
            #expect(!cluster.log(of: other).contains("event=peer_lost"), "\(cluster.log(of: other))")
        }
        #expect(try cluster.submit(Payment(sequence: 2)).code == 0)
    }

    @Test func aNodeSaysWhyItCannotUseItsCertificate() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let id = try #require(ClusterID(cluster.clusterID))
        try cluster.down()
        let authority = try CertificateAuthority(cluster.stored("ca"))
        try cluster.replace("node-1", with: authority.issue([.node(NodeID(1))], cluster: id, validity: .days(-10, -1)))
        func start() throws -> Outcome {
            let file = "\(cluster.directory)/node-1/node.yaml"
            return try cluster.launch([LocalCluster.binary(), "node", "--config", file]).wait()
        }
        let refused = try start()
        #expect(refused.code == 1 && refused.error.contains("expired"), "\(refused)")
        #expect(refused.error.contains("node-1.pem"), "\(refused)")

        // A command has replaced the key, and the certificate comes next. So systemd must start the node again.
        var half = try authority.issue([.node(NodeID(1))], cluster: id, validity: .days(-1, 10))
        half.keyPEM = try authority.issue([.node(NodeID(1))], cluster: id, validity: .days(-1, 10)).keyPEM
        try cluster.replace("node-1", with: half)
        let early = try start()
        #expect(early.code == 1 && early.error.contains("node-1.key"), "\(early)")
    }

    @Test func aReloadDuringTheStartComesLater() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        try cluster.down()
        // The node waits in the middle of its start until somebody writes its certificate into a pipe.
        let path = "\(cluster.path)/certificates/node-1.pem"
        let certificate = cluster.stored("node-1").certificatePEM
        #expect(unlink(path) == 0 && mkfifo(path, 0o600) == 0)
        let file = "\(cluster.directory)/node-1/node.yaml"
        let node = try cluster.launch([LocalCluster.binary(), "node", "--config", file])
        var pipe: Int32 = -1
        try eventually("the node reads its certificate") {
            pipe = open(path, O_WRONLY | O_NONBLOCK | O_CLOEXEC)
            return pipe >= 0
        }
        node.signal(SIGHUP)
        try Data(certificate).write(to: URL(fileURLWithPath: path + ".new"))
        #expect(rename(path + ".new", path) == 0)
        #expect(write(pipe, certificate, certificate.count) == certificate.count)
        close(pipe)
        try eventually("the node reads its certificate again") {
            guard node.isRunning else { throw Failure("\(try node.wait())") }
            return node.error.contains("event=certificates_reloaded")
        }
    }

    /// Node 3 gets another certificate while node 1 does not answer its handshake. If that handshake went on, the link
    /// would have the old certificate, and break off when that one is revoked.
    @Test func aHandshakeBeginsAgainWithTheNewCertificate() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let id = try #require(ClusterID(cluster.clusterID))
        let old = cluster.stored("node-3")
        try cluster.pause(.node(1))
        try eventually("node 3 calls node 1 again") { cluster.log(of: 3).contains("event=link_timeout") }
        let authority = try CertificateAuthority(cluster.stored("ca"))
        try cluster.replace("node-3", with: authority.issue([.node(NodeID(3))], cluster: id, validity: .days(-1, 10)))
        try cluster.reloadCertificates(of: 3)
        try cluster.heal()
        let node = try cluster.node(3)
        try eventually("node 3 reaches node 1") { try cluster.report(of: node)?.peers.contains(1) == true }
        try cluster.revoke(old.certificatePEM, on: 1)
        #expect(try cluster.unauthorised(by: 1) == 0)
    }
}

extension CertificateValidity {
    /// Days counted from now.
    static func days(_ from: Int, _ to: Int) -> CertificateValidity {
        func time(_ days: Int) -> WallTime {
            WallTime(rawValue: UInt64((Date().timeIntervalSince1970 + Double(days) * 86_400) * 1e6))
        }
        return CertificateValidity(notBefore: time(from), notAfter: time(to))
    }
}

extension LocalCluster {
    /// 32 hexadecimal digits, from the topology file.
    var clusterID: String {
        let line = text("topology.yaml").split(separator: "\n").first { $0.hasPrefix("cluster:") } ?? ""
        return String(line.dropFirst(8)).trimmingCharacters(in: CharacterSet(charactersIn: " \""))
    }

    func stored(_ name: String) -> IssuedCertificate {
        IssuedCertificate(
            certificatePEM: Array(text("certificates/\(name).pem").utf8),
            keyPEM: Array(text("certificates/\(name).key").utf8))
    }

    func replace(_ name: String, with issued: IssuedCertificate) throws {
        try Data(issued.keyPEM).write(to: URL(fileURLWithPath: "\(path)/certificates/\(name).key"))
        try Data(issued.certificatePEM).write(to: URL(fileURLWithPath: "\(path)/certificates/\(name).pem"))
    }

    /// Has a node read its certificate files again, and waits until it has.
    func reloadCertificates(of number: Int) throws {
        let node = try node(number)
        func reloads() throws -> Int { try report(of: node)?.certificates?.reloads ?? 0 }
        let before = try reloads()
        Foundation.kill(try #require(node.pid), SIGHUP)
        try eventually("node \(number) has read its certificates again") { try reloads() > before }
        #expect(try report(of: node)?.certificates?.error == nil)
    }

    /// Revokes a certificate that is not in the workspace. Waits only until this node has learnt of it.
    func revoke(_ certificate: [UInt8], on node: Int) throws {
        let lists = try CertificateAuthority(stored("ca")).revoke(
            [certificate], after: Array(text("certificates/revoked.pem").utf8),
            at: CertificateValidity.days(0, 0).notBefore)
        try Data(lists).write(to: URL(fileURLWithPath: "\(path)/certificates/revoked.pem"))
        try reloadCertificates(of: node)
    }

    /// How many connections and requests a node has refused because of their certificates.
    func unauthorised(by node: Int) throws -> Double? {
        try metrics(of: node)["suanpan_refusals_total{reason=\"unauthorised\"}"]
    }

    /// Credentials of a participant, from the cluster's own authority.
    func credentials(of participant: UInt32) throws -> TLSCredentials {
        let authority = try CertificateAuthority(stored("ca"))
        let id = try #require(ClusterID(clusterID))
        let holder = CertificateHolder.participant(ParticipantID(participant))
        return TLSCredentials(
            authority: authority, issued: try authority.issue([holder], cluster: id, validity: .days(-1, 1)))
    }

    /// A client's hello, by docs/reference/protocol.md.
    func hello(_ cluster: ClusterID) -> [UInt8] {
        func bytes(_ value: some FixedWidthInteger) -> [UInt8] { withUnsafeBytes(of: value.littleEndian, Array.init) }
        let version = UInt16(ClusterVersion.highest.rawValue)
        let body: [UInt8] =
            bytes(version) + bytes(version) + bytes(cluster.high) + bytes(cluster.low) + [0] + bytes(UInt32(0))
            + bytes(UInt32(0)) + bytes(UInt16(4)) + Array("test".utf8) + bytes(UInt64(0))
        return bytes(UInt32(16 + body.count)) + [1, ClusterVersion.highest.rawValue, 0, 0] + bytes(UInt64(0)) + body
    }
}
