import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanWire

/// Makes clients for the tools. Each one uses the certificate that its work needs, from the workspace.
package enum Access {
    /// For changes to the directory, and for operations on nodes.
    package static func asOperator(_ workspace: Workspace, timeout: Duration = .seconds(10)) throws -> SuanpanClient {
        try client(workspace, "operator", timeout)
    }

    /// For reading the data of any participant. An operator may read it too.
    package static func asRegulator(_ workspace: Workspace, timeout: Duration = .seconds(10)) throws -> SuanpanClient {
        let hasOwn = FileStore.exists(workspace.certificates.certificate("regulator"))
        return try client(workspace, hasOwn ? "regulator" : "operator", timeout)
    }

    /// For what everybody may read. A participant's own workspace has only its own certificate.
    package static func asAnybody(_ workspace: Workspace, timeout: Duration = .seconds(10)) throws -> SuanpanClient {
        let certificates = workspace.certificates
        let names = ["regulator", "operator"] + certificates.participants.map { Certificates.name(of: $0) }
        let usable = names.first { (try? identity($0, workspace)) != nil }
        return try client(workspace, usable ?? names[0], timeout)
    }

    package static func asParticipant(
        _ participant: ParticipantID, _ workspace: Workspace, timeout: Duration = .seconds(10)
    ) throws -> SuanpanClient {
        guard workspace.hasCluster else { throw LaunchError.noCluster(workspace: workspace.root) }
        let certificates = workspace.certificates
        guard certificates.participants.contains(participant) else {
            throw LaunchError.failed(
                "there is no certificate of participant \(participant) in \(certificates.directory): "
                    + "'suanpan participants set \(participant) --certificate\(workspace.flag)' issues one")
        }
        return try client(workspace, Certificates.name(of: participant), timeout)
    }

    /// The participant that moves money between the others and the central bank.
    package static func settlementAgent(
        of participants: [Participant], in workspace: Workspace
    ) throws(LaunchError) -> ParticipantID {
        let agents = participants.filter { $0.kind == .settlementAgent && $0.status == .active }.map(\.id)
        guard let first = agents.first else {
            throw .failed(
                "the cluster has no active settlement agent: 'suanpan participants import FILE\(workspace.flag)' adds "
                    + "one, as a participant of the kind settlementAgent")
        }
        return agents.first { workspace.certificates.participants.contains($0) } ?? first
    }

    /// The certificates of these participants, as far as they are in the workspace and valid. For a load.
    package static func identities(_ participants: [ParticipantID], _ workspace: Workspace) -> [ClientIdentity] {
        var identities: [ClientIdentity] = []
        for participant in workspace.certificates.participants where participants.contains(participant) {
            let name = Certificates.name(of: participant)
            do {
                try identities.append(identity(name, workspace, participants: [participant]))
            } catch {
                Terminal.note("participant \(participant) sends no payments. \(error)")
            }
        }
        return identities
    }

    /// One certificate that names all these participants, like the certificate of a service bureau.
    package static func bureau(for participants: [ParticipantID], _ workspace: Workspace) throws -> ClientIdentity {
        let (certificates, cluster) = (workspace.certificates, try workspace.topology().cluster)
        let issue = { @Sendable in try certificates.bureau(participants, cluster: cluster) }
        return ClientIdentity(credentials: try issue(), participants: participants, renew: issue)
    }

    /// The certificates of a service bureau for any number of participants.
    package static func bureaus(for participants: [ParticipantID], _ workspace: Workspace) throws -> [ClientIdentity] {
        let size = Certificates.bureauSize
        return try stride(from: 0, to: participants.count, by: size).map { first in
            try bureau(for: Array(participants[first...].prefix(size)), workspace)
        }
    }

    /// A certificate of the workspace. If it is replaced there, the client uses the new one.
    package static func identity(
        _ name: String, _ workspace: Workspace, participants: [ParticipantID] = []
    ) throws -> ClientIdentity {
        let certificates = workspace.certificates
        let load = { @Sendable in try certificates.credentials(name) }
        let credentials = try load()
        do {
            // The nodes would refuse a bad certificate. Without this check, the command would wait until its timeout.
            try credentials.check()
        } catch {
            throw LaunchError.failed(
                "\(certificates.certificate(name)): \(error). 'suanpan cluster certificates --renew "
                    + "\(name)\(workspace.flag)' makes a new one")
        }
        return ClientIdentity(credentials: credentials, participants: participants, renew: load)
    }

    private static func client(_ workspace: Workspace, _ name: String, _ timeout: Duration) throws -> SuanpanClient {
        let topology = try workspace.topology()
        try workspace.requireRunning()
        return try SuanpanClient(topology: topology, identities: [identity(name, workspace)], timeout: timeout)
    }
}

extension Workspace {
    /// Runs a query, which changes nothing. If the cluster is unavailable, the error says where to look.
    package nonisolated(nonsending) func query<Reply>(_ request: () async throws -> Reply) async throws -> Reply {
        do {
            return try await request()
        } catch ClientError.refused(let refusal) where refusal.code.isTransient {
            throw LaunchError.unavailable(refusal.message, in: self)
        } catch ClientError.outcomeUnknown(.noReply) {
            throw LaunchError.unavailable("no reply in time", in: self)
        }
    }
}

extension LaunchError {
    package static func unknownParticipant(_ id: ParticipantID, in workspace: Workspace) -> LaunchError {
        .failed("there is no participant \(id): 'suanpan participants list\(workspace.flag)' shows all of them")
    }

    package static let noGateways = LaunchError.usage(
        "this cluster has no gateway of its own: see 'suanpan gateway --help'")

    /// - Parameter reason: what the cluster lacks, as in `no leader in shard 1`.
    package static func unavailable(_ reason: String, in workspace: Workspace) -> LaunchError {
        .failed("the cluster is unavailable: \(reason): see 'suanpan cluster status\(workspace.flag)'")
    }
}
