import Logging
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanGateway
import SuanpanTLS
import SuanpanWorkspace

/// Makes a gateway's members from `gateway.yaml` and the client certificates, and keeps them up to date.
struct GatewayRoster: Sendable {
    private let workspace: Workspace
    private let topology: ClusterTopology
    /// The clients of the cluster, keyed by the name of their certificate.
    private var clients: [String: SuanpanClient] = [:]

    init(_ workspace: Workspace, _ topology: ClusterTopology) {
        self.workspace = workspace
        self.topology = topology
    }

    /// A client stays as long as its certificate names the same participants. It loads a renewed one by itself.
    mutating func members(of file: GatewayFile) throws -> [ParticipantID: Member] {
        var missing = Dictionary(uniqueKeysWithValues: file.participants.map { ($0.id, $0.standsIn) })
        var members = [ParticipantID: Member]()
        var used = [String: SuanpanClient]()
        for name in workspace.certificates.gatewayClients where !missing.isEmpty {
            let identity = try Access.identity(name, workspace)
            let roles = identity.credentials.uris.compactMap { CertificateHolder(uri: $0, cluster: topology.cluster) }
            let named = Authority(roles: roles).participants
            let kept = clients[name].flatMap { $0.participants == named ? $0 : nil }
            let client = try kept ?? SuanpanClient(topology: topology, identities: [identity])
            used[name] = client
            for id in named {
                if let standsIn = missing.removeValue(forKey: id) {
                    members[id] = Member(client: client, standsIn: standsIn)
                }
            }
        }
        if let id = missing.keys.min() {
            throw Failure.configuration(
                "\(workspace.gatewayPath) has participant \(id), but no certificate 'gateway-client-N' names it: "
                    + "'suanpan gateway add \(id)' issues one, in the workspace that has ca.key")
        }
        clients = used
        return members
    }

    /// Announces the gateway, and then follows the files until the task is cancelled.
    mutating func follow(
        for gateway: Gateway, at address: String, lock: GatewayLock, log: Logger, ready: (String) -> Void
    ) async throws {
        func publish() {
            let served = gateway.members.map { GatewayFile.Participant(id: $0.key, standsIn: $0.value.standsIn) }
            // A full disk must not end the gateway. Then only commands miss the report.
            try? lock.publish(RunningGateway(address: address, participants: served))
        }
        publish()
        ready(address)
        var seen: [Int] = []
        var read: [Int] = []
        while true {
            try await Task.sleep(for: .milliseconds(100))
            let now = stamp
            defer { seen = now }
            // A certificate and its key change one after the other. So the files must have been at rest for a moment.
            guard now == seen, now != read else { continue }
            read = now
            do {
                let before = gateway.members
                let after = try members(of: GatewayFile(path: workspace.gatewayPath))
                func essence(_ member: Member) -> [AnyHashable] { [ObjectIdentifier(member.client), member.standsIn] }
                guard after.mapValues(essence) != before.mapValues(essence) else { continue }
                gateway.members = after
                log.write(.participantsChanged, ["count": "\(after.count)"])
                publish()
            } catch {
                log.write(.participantsKept, ["error": "\(error)"])
            }
        }
    }

    private var stamp: [Int] {
        let certificates = workspace.certificates
        let own = clients.keys.sorted().flatMap { [certificates.certificate($0), certificates.key($0)] }
        return ([workspace.gatewayPath, certificates.directory] + own).flatMap(FileStore.stamp)
    }
}
