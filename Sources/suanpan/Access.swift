import ClearingModel
import ClientConnection
import CommandSupport
import Glibc
import LocalCluster
import TLS
import Wire

/// Makes clients for the commands. Each command uses the certificate that its work needs, from the workspace.
enum Access {
    /// For changes to the directory, and for operations on nodes.
    static func asOperator(_ directory: Workspace, timeoutSeconds: Double = 10) throws -> SuanpanClient {
        try client(directory, "operator", timeoutSeconds)
    }

    /// For reading the data of any participant.
    static func asRegulator(_ directory: Workspace, timeoutSeconds: Double = 10) throws -> SuanpanClient {
        try client(directory, "regulator", timeoutSeconds)
    }

    /// For what everybody may read. A participant's own workspace has only its own certificate.
    static func asAnybody(_ directory: Workspace, timeoutSeconds: Double = 10) throws -> SuanpanClient {
        let certificates = directory.certificates
        let names = ["regulator", "operator"] + certificates.participants.map { Certificates.name(of: $0) }
        let usable = names.first { (try? identity($0, directory)) != nil }
        return try client(directory, usable ?? names[0], timeoutSeconds)
    }

    static func asParticipant(
        _ participant: ParticipantID, _ directory: Workspace, timeoutSeconds: Double = 10
    ) throws -> SuanpanClient {
        guard directory.hasCluster else { throw LaunchError.noCluster(directory: directory.root) }
        let certificates = directory.certificates
        guard certificates.participants.contains(participant) else {
            let known = certificates.participants.map(\.description).joined(separator: ", ")
            throw LaunchError.failed(
                "there is no certificate of participant \(participant) in \(certificates.directory): "
                    + (known.isEmpty ? "no participant has one" : "those of \(known) are there")
                    + ". 'suanpan participants set \(participant) --certificate\(directory.flag)' issues one")
        }
        return try client(directory, Certificates.name(of: participant), timeoutSeconds)
    }

    /// The participant that moves money between the others and the central bank.
    static func settlementAgent(
        of participants: [Participant], in directory: Workspace
    ) throws(LaunchError) -> ParticipantID {
        let agents = participants.filter { $0.kind == .settlementAgent && $0.status == .active }.map(\.id)
        guard let first = agents.first else {
            throw .failed(
                "the cluster has no active settlement agent: 'suanpan participants import FILE\(directory.flag)' adds "
                    + "one, as a participant of the kind settlementAgent")
        }
        return agents.first { directory.certificates.participants.contains($0) } ?? first
    }

    /// The certificates of these participants, as far as they are in the workspace and valid. For a
    /// load.
    static func identities(_ participants: [ParticipantID], _ directory: Workspace) -> [ClientIdentity] {
        var identities: [ClientIdentity] = []
        for participant in directory.certificates.participants where participants.contains(participant) {
            let name = Certificates.name(of: participant)
            do {
                try identities.append(identity(name, directory, participants: [participant]))
            } catch {
                Terminal.note("participant \(participant) sends no payments. \(error)")
            }
        }
        return identities
    }

    /// The same participants, but with one certificate for all of them.
    static func bureau(_ directory: Workspace) throws -> [ClientIdentity] {
        let participants = directory.certificates.participants
        return participants.isEmpty ? [] : [try bureau(for: participants, directory)]
    }

    /// One certificate that names all these participants, like the certificate of a service bureau.
    static func bureau(for participants: [ParticipantID], _ directory: Workspace) throws -> ClientIdentity {
        let (certificates, cluster) = (directory.certificates, try directory.topology().cluster)
        let issue = { @Sendable in try certificates.bureau(participants, cluster: cluster) }
        return ClientIdentity(credentials: try issue(), participants: participants, renew: issue)
    }

    /// The certificates of a service bureau for any number of participants. A certificate has room for some 1,600.
    static func bureaus(for participants: [ParticipantID], _ directory: Workspace) throws -> [ClientIdentity] {
        let size = 1_500
        return try stride(from: 0, to: participants.count, by: size).map { first in
            try bureau(for: Array(participants[first...].prefix(size)), directory)
        }
    }

    /// A certificate of the workspace. If it is replaced there, the client uses the new one.
    private static func identity(
        _ name: String, _ directory: Workspace, participants: [ParticipantID] = []
    ) throws -> ClientIdentity {
        let certificates = directory.certificates
        let load = { @Sendable in try certificates.credentials(name) }
        let credentials = try load()
        do {
            // The nodes would refuse a bad certificate. Without this check, the command would wait until its timeout.
            try credentials.check()
        } catch {
            throw LaunchError.failed(
                "\(certificates.certificate(name)): \(error). 'suanpan cluster certificates --renew "
                    + "\(name)\(directory.flag)' makes a new one")
        }
        return ClientIdentity(credentials: credentials, participants: participants, renew: load)
    }

    private static func client(
        _ directory: Workspace, _ name: String, _ timeoutSeconds: Double
    ) throws -> SuanpanClient {
        guard timeoutSeconds > 0, timeoutSeconds <= 86_400 else {
            throw FlagError("--timeout is out of range: give 1ms to 24h")
        }
        let topology = try directory.topology()
        try directory.requireRunning()
        // Writing to a closed connection raises SIGPIPE, which would end the command. When the signal is ignored, only
        // that connection fails.
        signal(SIGPIPE, SIG_IGN)
        return try SuanpanClient(
            topology: topology, identities: [identity(name, directory)], timeoutSeconds: timeoutSeconds)
    }
}

extension Workspace {
    /// Runs a query, which changes nothing. If the cluster is unavailable, the error says where to look.
    func query<Reply>(_ request: () throws -> Reply) throws -> Reply {
        do {
            return try request()
        } catch ClientError.refused(let refusal) where refusal.code.isTransient {
            throw LaunchError.unavailable(refusal.message, in: self)
        } catch ClientError.noReply {
            throw LaunchError.unavailable("no reply in time", in: self)
        }
    }
}

extension LaunchError {
    /// - Parameter reason: what the cluster lacks, as in `no leader in shard 1`.
    static func unavailable(_ reason: String, in directory: Workspace) -> LaunchError {
        .failed("the cluster is unavailable: \(reason): see 'suanpan cluster status\(directory.flag)'")
    }
}
