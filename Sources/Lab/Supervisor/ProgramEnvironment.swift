import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanWorkspace

/// The variables from which a user's program learns how to reach a running cluster (docs/test-your-integration.md).
package struct ProgramEnvironment: Sendable {
    /// The values by name. What the cluster lacks, such as a gateway, has no variable.
    package var variables: [String: String]

    /// - Parameter participants: the one as which the program acts, and the one on the other side of its payments.
    ///   `nil` = the first two of the gateway.
    /// - Throws: `Failure.notRunning`, or `unavailable` if no node tells the business day.
    package init(
        _ workspace: Workspace, participants: (own: ParticipantID, counterparty: ParticipantID)? = nil
    ) async throws {
        let client = try workspace.admin.asAnybody()
        defer { client.close() }
        let isLocal = try workspace.isLocal()
        let day = try await querying {
            try await isLocal ? client.testDay(of: ShardID(1)) : client.payableDay(of: ShardID(1))
        }
        let certificates = workspace.certificates
        variables = [
            "SUANPAN_DIR": workspace.root,
            "SUANPAN_NODES": client.topology.nodes.map { "\($0.address):\($0.port)" }.joined(separator: ","),
            "SUANPAN_CA": certificates.authority,
            "SUANPAN_DAY": day.compactText,
        ]
        variables["SUANPAN_GATEWAY"] =
            workspace.runningGateways().compactMapValues { $0 }.min { $0.key < $1.key }?.value.address

        let ids = try participants.map { [$0.own, $0.counterparty] } ?? workspace.gatewayFile().participants.map(\.id)
        let names = [("SUANPAN_PARTICIPANT", "SUANPAN"), ("SUANPAN_COUNTERPARTY", "SUANPAN_COUNTERPARTY")]
        for (id, (name, prefix)) in zip(ids, names) {
            variables[name] = "\(id)"
            guard certificates.participants.contains(id) else { continue }
            variables["\(prefix)_CERT"] = certificates.certificate(Certificates.name(of: id))
            variables["\(prefix)_KEY"] = certificates.key(Certificates.name(of: id))
        }
    }
}
