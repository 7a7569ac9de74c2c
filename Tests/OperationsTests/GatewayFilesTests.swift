import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanSupervisor
import SuanpanTLS
import SuanpanWorkspace
import Testing

/// `gateway.yaml` and the certificates that belong to it. Running gateways are in ClusterTests.
struct GatewayFilesTests {
    private let temporary: TemporaryDirectory
    private let workspace: Workspace
    private var certificates: Certificates { workspace.certificates }

    init() async throws {
        temporary = try TemporaryDirectory()
        workspace = Workspace(path: temporary.path + "/cluster")
        var plan = try TopologyPlan(nodes: 3, shards: 1, replicas: 3)
        for place in plan.nodes.indices { plan.nodes[place].address = "192.0.2.\(place + 1)" }
        try await workspace.create(NewCluster(plan: plan, participants: 0, gateways: 1))
    }

    private func file(of ids: ClosedRange<UInt32>) -> GatewayFile {
        var file = GatewayFile()
        file.participants = ids.map { .init(id: ParticipantID($0), standsIn: $0 % 2 == 0) }
        return file
    }

    @Test func theFileReadsAsItWasWritten() throws {
        var file = file(of: 1...3)
        (file.hosts, file.store, file.logFormat) = (["pay.example.com", "::1"], "postgresql://u:#%22@h/d?a=b", .json)
        file.exchange = .init(participants: [ParticipantID(1), ParticipantID(3)])
        file.exchange?.file = "/var/lib/a b.sqlite"
        (file.messageGiBPerDay, file.requestsPerSecond) = (400, 50)
        for one in [file, GatewayFile()] { #expect(try GatewayFile(text: one.text, file: "g") == one) }
    }

    @Test(arguments: [
        ("participants: [{id: 7}, {id: 7}]", "g:2:25: participant 7 is listed twice"),
        ("participants: [{id: 7, standin: true}]", "did you mean 'standIn'?"),
        ("participants: [{id: 7}]\nexchange: {participants: [7, 8]}", "participant 8 is listed twice, or is not the"),
        ("participants: []\nhosts: []", "there is no host"),
        ("participants: []\nhosts: ['a,URI:b']", "neither an IP address nor a host name"),
        ("participants: []\nstore: mysql://u:secret@h/d", "g:3:8: the store is no URL"),
    ])
    func aWrongFile(text: String, says: String) {
        let error = #expect(throws: ConfigurationError.self) { try GatewayFile(text: "version: 1\n\(text)", file: "g") }
        #expect(error?.description.contains(says) == true && error?.description.contains("secret") == false)
    }

    @Test func manyParticipantsGetSeveralCertificatesAndNoOtherRole() async throws {
        try FileStore.replace(workspace.gatewayPath, with: file(of: 1...1_500).text)
        try await workspace.admin.addToGateway([ParticipantID(2)], standsIn: nil)
        let full = try certificates.credentials("gateway-client-1")
        try await workspace.admin.addToGateway([ParticipantID(1_501)], standsIn: nil)
        #expect(try workspace.gatewayFile() == file(of: 1...1_501))
        #expect(try certificates.credentials("gateway-client-1") == full)
        let entries = try certificates.entries(cluster: workspace.topology().cluster)
        let holders = entries.filter { $0.name.hasPrefix("gateway-") }.map(\.holders)
        #expect(holders.map(\.count) == [1_500, 1, 0])
        #expect(Array(holders.joined()) == (1...1_501).map { .participant(ParticipantID($0)) })
    }

    @Test func aNewAuthorityReplacesAllButTheAccountKey() async throws {
        try await workspace.admin.addToGateway([ParticipantID(7)], standsIn: true)
        func files(_ names: String...) throws -> [[UInt8]] {
            try names.map { try FileStore.bytes("\(certificates.directory)/\($0)") }
        }
        let (kept, p12) = (try files("account.key", "participant-7.password"), try files("participant-7.p12"))
        for _ in 1...3 { try await CertificateChanges(workspace.admin) { _ in }.replaceAuthority() }
        #expect(try files("account.key", "participant-7.password") == kept && files("participant-7.p12") != p12)
        for name in ["gateway-client-1", "gateway-server"] { try certificates.credentials(name).check() }
        try await CertificateChanges(workspace.admin) { _ in }.revoke(["gateway-server"])
        #expect(throws: TLSError.self) { try certificates.credentials("gateway-server").check() }
    }

    @Test func aLostAccountKeyIsNotMadeAgain() throws {
        try FileManager.default.removeItem(atPath: certificates.accountKey)
        #expect(throws: Failure.self) { try workspace.accountKey() }
        #expect(!FileStore.exists(certificates.accountKey))
    }

    @Test func aBrokenFileKeepsItsParticipants() throws {
        let participants = GatewayParticipants(workspace)
        for (text, count) in [(file(of: 1...2).text, 2), ("version: [", 2), (file(of: 1...3).text, 3)] {
            try FileStore.replace(workspace.gatewayPath, with: text)
            #expect(participants.now.count == count)
        }
    }
}
