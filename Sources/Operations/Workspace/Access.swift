import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport

/// Finds the certificates of a workspace with which clients connect.
package enum Access {
    /// The participant that moves money between the others and the central bank.
    package static func settlementAgent(
        of participants: [Participant], in workspace: Workspace
    ) throws(Failure) -> ParticipantID {
        let agents = participants.filter { $0.kind == .settlementAgent && $0.status == .active }.map(\.id)
        guard let first = agents.first else {
            throw Failure(
                .notFound,
                "the cluster has no active settlement agent: 'suanpan participants import FILE' adds "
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
        let certificates = workspace.certificates
        let cluster = try workspace.topology().cluster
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
            throw Failure(
                .certificate,
                "\(certificates.certificate(name)): \(error). 'suanpan admin certificates renew "
                    + "\(name)' makes a new one")
        }
        return ClientIdentity(credentials: credentials, participants: participants, renew: load)
    }
}
