import Foundation
import SuanpanClearingModel
import SuanpanTLS
import SuanpanWire
import Testing

/// A line of `admin certificates --json`.
private struct Certificate: Decodable {
    var name: String
    var authority: String?
    var state: String
}

extension LocalCluster {
    private func certificates() throws -> [Certificate] {
        let list = try mustRun(["admin", "certificates", "--json"])
        return try JSONDecoder().decode([Certificate].self, from: Data(list.out.utf8))
    }

    /// The one authority that has issued all certificates. All of them must be valid.
    fileprivate func onlyAuthority() throws -> String {
        let all = try certificates()
        #expect(all.filter { $0.name == "ca" }.count == 1 && all.allSatisfy { $0.state == "valid" }, "\(all)")
        return try #require(Set(all.map(\.authority)).count == 1 ? all[0].authority : nil, "\(all)")
    }

    fileprivate func changeCertificates(_ flags: String...) throws -> Outcome {
        try mustRun(["admin", "certificates"] + flags)
    }
}

extension TimedProcesses {
    /// All certificates are renewed, then their authority is replaced, and then one participant is shut out.
    @Test func certificatesChangeUnderLoad() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 4)
        defer { cluster.end() }
        let old = try cluster.onlyAuthority()
        try cluster.awaitPreferredLeaders()
        let terms = try cluster.status().shards.map(\.term)
        let subscriber = try cluster.start("payment", "subscribe", "17", "--from", "start")
        let load = try Load(cluster, rate: 1_000, seconds: 300)
        try load.awaitMore()

        let certificate = cluster.text("certificates/node-2.pem")
        _ = try cluster.changeCertificates("renew")
        #expect(cluster.text("certificates/node-2.pem") != certificate)
        #expect(try cluster.onlyAuthority() == old)
        try load.awaitMore()

        _ = try cluster.changeCertificates("new-authority")
        #expect(try cluster.onlyAuthority() != old)
        // After this time, the nodes have ended all connections with certificates of the old authority.
        try load.awaitMore(seconds: 8)

        let revoked = try cluster.changeCertificates("revoke", "participant-7")
        #expect(revoked.out.contains("revoked"), "\(revoked)")
        try load.awaitMore()
        let refused = try cluster.submit(Payment(instructing: 7, sequence: 1))
        // The payment has an --id, so an earlier try may have been accepted.
        #expect(refused.code == 2 && refused.error.contains("certificate revoked"), "\(refused)")
        #expect(refused.error.contains("renew participant-7"), "\(refused)")

        load.interrupt()
        let result = try load.finish()
        #expect(result.code == 130, "\(result)")
        #expect(result.error.contains("certificate revoked"), "the nodes say why: \(result)")
        let lines = try Journal.read(load.journal)
        // A payment without a decision has no place in a log.
        let undecided = lines.filter { $0.index == 0 }
        #expect(!undecided.isEmpty && undecided.allSatisfy { $0.id.split(separator: "-")[1] == "7" }, "\(result)")
        #expect(try cluster.status().shards.map(\.term) == terms, "no shard has looked for another leader")
        for node in 1...3 { #expect(!cluster.log(of: node).contains("event=peer_lost")) }
        try cluster.expectValid(journal: load.journal, acknowledged: lines)

        // Only the certificate is shut out, and not its holder.
        _ = try cluster.changeCertificates("renew", "participant-7")
        let payment = Payment(instructing: 7, sequence: 1)
        #expect(try cluster.submit(payment).code == 0)
        try eventually("the subscriber is notified of the payment") { subscriber.out.contains("\(payment.id)") }
    }
}

extension RealProcesses {
    @Test func aRevokedNodeIsCutOffUntilItHasANewCertificate() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let revoked = try cluster.changeCertificates("revoke", "node-3")
        #expect(revoked.error.contains("node 3 is cut off from the other nodes"), "\(revoked)")
        try eventually("node 3 logs why") {
            cluster.log(of: 3).contains("event=refused_by_peer") && cluster.log(of: 3).contains("was revoked")
        }
        try eventually("the others lead") {
            try cluster.status().shards.allSatisfy { $0.leader != nil && $0.leader != 3 }
        }
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
        let last = try cluster.changeCertificates("revoke", "operator")
        #expect(last.error.contains("no operator is left"), "\(last)")
        // Node 3 counts too, although it was revoked before.
        let second = try cluster.changeCertificates("revoke", "node-2")
        #expect(second.error.contains("nodes 2, 3 are cut off from the other nodes"), "\(second)")
        #expect(second.error.contains("will have no quorum"), "\(second)")
        _ = try cluster.changeCertificates("renew", "node-2", "node-3", "operator")
        try cluster.awaitCaughtUp()
        _ = try cluster.onlyAuthority()
    }

    @Test func aNewAuthorityThatWasInterruptedGoesOn() throws {
        let cluster = try LocalCluster.up(nodes: 3, shards: 2)
        defer { cluster.end() }
        let old = try cluster.onlyAuthority()
        try cluster.pause(.node(2))
        let first = try cluster.start("admin", "certificates", "new-authority")
        try eventually("two authorities at the same time") {
            guard first.isRunning else { throw Failure("\(try first.wait())") }
            return cluster.text("certificates/ca.pem").components(separatedBy: "BEGIN CERTIFICATE").count == 3
        }
        // It waits for node 2, and is killed.
        first.end()
        #expect(first.error.contains("1 of 3") && !first.error.contains("2 of 3"), "\(first.error)")
        try cluster.heal()
        let second = try cluster.changeCertificates("new-authority")
        #expect(second.error.contains("3 of 3"), "\(second)")
        #expect(try cluster.onlyAuthority() != old)
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0)
    }

    @Test func aNodeNeedsItsRevocationList() throws {
        let cluster = try LocalCluster.up(nodes: 1, shards: 1, "--replicas", "1")
        defer { cluster.end() }
        let node = try cluster.node(1)
        let list = "\(cluster.path)/certificates/revoked.pem"
        try FileManager.default.removeItem(atPath: list)
        kill(try #require(node.pid), SIGHUP)
        try eventually("the node misses the file") {
            try cluster.report(of: node)?.certificates?.error?.contains("revoked.pem") == true
        }
        #expect(try cluster.submit(Payment(sequence: 1)).code == 0, "the old files stay in use")
        try cluster.down()
        let refused = try cluster.launch([
            LocalCluster.binary(), "node", "--config", "\(cluster.directory)/node-1/node.yaml",
        ]).wait()
        #expect(refused.code == 78 && refused.error.contains("revoked.pem"), "\(refused)")
    }

    @Test func certificatesThatCannotBeChanged() throws {
        let cluster = try LocalCluster()
        defer { cluster.end() }
        let flags = ["--nodes", "1", "--shards", "1", "--replicas", "1", "--participants", "30"]
        try cluster.mustRun(["cluster", "create"] + flags)
        func expect(_ flags: [String], _ code: Int32, _ text: String) throws {
            let refused = try cluster.run(["admin", "certificates"] + flags)
            #expect(refused.code == code && refused.error.contains(text) && refused.out.isEmpty, "\(refused)")
        }
        try expect(["renew", "particpant-7"], 64, "no certificate 'particpant-7': did you mean 'participant-7'?")
        try expect(["renew", "ca"], 64, "'new-authority' replaces it")

        // Nobody accepts the certificates of an authority whose time is over.
        let ended = try CertificateAuthority(name: "ended", validity: .days(-10, -1))
        let lists = try ended.revoke(after: nil, at: CertificateValidity.days(-5, 0).notBefore)
        try cluster.replace("ca", with: ended.stored)
        try Data(lists).write(to: URL(fileURLWithPath: "\(cluster.path)/certificates/revoked.pem"))
        try expect(["renew", "node-1"], 78, "the certificate authority expired on")
        try FileManager.default.removeItem(atPath: "\(cluster.path)/certificates/ca.key")
        try expect(["renew", "node-1"], 78, "ca.key is missing")
        // A new authority does not need the old key.
        _ = try cluster.changeCertificates("new-authority")
        _ = try cluster.changeCertificates("renew", "node-1")
    }
}
