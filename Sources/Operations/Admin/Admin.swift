import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanWire
import SuanpanWorkspace

/// Operates a cluster over the network, wherever its nodes run.
package struct Admin: Sendable {
    package let workspace: Workspace
    /// `nil` if the nodes run on other machines. Then they are known only through their replies.
    package let processes: (any ProcessControl)?

    package init(_ workspace: Workspace, processes: (any ProcessControl)?) {
        self.workspace = workspace
        self.processes = processes
    }

    /// Throws an error if there is no cluster, or if it is known not to run.
    package func requireRunning() throws(Failure) {
        guard workspace.hasCluster else { throw .noCluster(workspace: workspace.root) }
        guard processes?.isRunning == false else { return }
        // A damaged file is the more useful error.
        _ = try workspace.isLocal()
        throw .notRunning(workspace: workspace.root)
    }

    /// Nodes of this machine that do not run, and whose data their shards may still need.
    package func stoppedWithData() throws(Failure) -> [NodeID] {
        guard let running = try processes?.runningNodes() else { return [] }
        return try workspace.state().nodes.filter { !workspace.isGivenUp($0) }.map(\.id)
            .filter { !running.contains($0) && workspace.hasData($0) }
    }

    // MARK: - Clients

    /// A client for changes to the directory, and for operations on nodes.
    package func asOperator(timeout: Duration = .seconds(10)) throws -> SuanpanClient {
        try client("operator", timeout)
    }

    /// A client for reading the data of any participant. An operator may read it too.
    package func asRegulator(timeout: Duration = .seconds(10)) throws -> SuanpanClient {
        let hasOwn = FileStore.exists(workspace.certificates.certificate("regulator"))
        return try client(hasOwn ? "regulator" : "operator", timeout)
    }

    /// A client for what everybody may read. A participant's own workspace has only its own certificate.
    package func asAnybody(timeout: Duration = .seconds(10)) throws -> SuanpanClient {
        let certificates = workspace.certificates
        let names = ["regulator", "operator"] + certificates.participants.map { Certificates.name(of: $0) }
        let usable = names.first { (try? Access.identity($0, workspace)) != nil }
        return try client(usable ?? names[0], timeout)
    }

    package func asParticipant(
        _ participant: ParticipantID, timeout: Duration = .seconds(10)
    ) throws -> SuanpanClient {
        guard workspace.hasCluster else { throw Failure.noCluster(workspace: workspace.root) }
        guard workspace.certificates.participants.contains(participant) else {
            throw Failure.noCertificate(of: participant, in: workspace)
        }
        return try client(Certificates.name(of: participant), timeout)
    }

    private func client(_ name: String, _ timeout: Duration) throws -> SuanpanClient {
        let topology = try workspace.topology()
        try requireRunning()
        return try SuanpanClient(topology: topology, identities: [Access.identity(name, workspace)], timeout: timeout)
    }
}

/// Runs a query, which changes nothing. If the cluster is unavailable, the error says where to look.
package nonisolated(nonsending) func querying<Reply>(_ request: () async throws -> Reply) async throws -> Reply {
    do {
        return try await request()
    } catch ClientError.refused(let refusal) where refusal.code.isTransient {
        throw Failure.unavailable(refusal.message)
    } catch ClientError.outcomeUnknown(.noReply) {
        throw Failure.unavailable("no reply in time")
    }
}

extension Failure {
    package static func unknownParticipant(_ id: ParticipantID) -> Failure {
        Failure(.unknownParticipant, "there is no participant \(id): 'suanpan participants list' shows all of them")
    }

    package static let noGateways = Failure.usage(
        "this cluster has no gateway of its own: see 'suanpan gateway --help'")

    /// - Parameter reason: what the cluster lacks, as in `no leader in shard 1`.
    package static func unavailable(_ reason: String) -> Failure {
        Failure(.unavailable, "the cluster is unavailable: \(reason): see 'suanpan cluster status'")
    }
}

extension Failure {
    package static func noCertificate(of participant: ParticipantID, in workspace: Workspace) -> Failure {
        Failure(
            .certificate,
            "there is no certificate of participant \(participant) in \(workspace.certificates.directory): "
                + "'suanpan participants certify \(participant)' issues one")
    }
}
