import Glibc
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
    /// - Parameter host: how the program reaches the gateway; `nil` = it runs on this machine.
    /// - Throws: `Failure.notRunning`, or `unavailable` if no node tells the business day.
    package init(
        _ workspace: Workspace, participants: (own: ParticipantID, counterparty: ParticipantID)? = nil,
        host: GatewayHost? = nil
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
        if let host, let gateway = try workspace.state().gateways.first {
            variables["SUANPAN_GATEWAY"] = host.url(port: gateway.port)
        }
        let direct = ["localhost", "127.0.0.1", try? workspace.gatewayFile().hosts[0], host?.name].compactMap { $0 }
        variables.merge(Self.proxyExceptions(adding: direct) { getenv($0).map { String(cString: $0) } }) { $1 }

        let ids = try participants.map { [$0.own, $0.counterparty] } ?? workspace.gatewayFile().participants.map(\.id)
        let names = [("SUANPAN_PARTICIPANT", "SUANPAN"), ("SUANPAN_COUNTERPARTY", "SUANPAN_COUNTERPARTY")]
        for (id, (name, prefix)) in zip(ids, names) {
            variables[name] = "\(id)"
            guard certificates.participants.contains(id) else { continue }
            variables["\(prefix)_CERT"] = certificates.certificate(Certificates.name(of: id))
            variables["\(prefix)_KEY"] = certificates.key(Certificates.name(of: id))
        }
    }

    /// The variables that keep requests to these hosts away from a proxy, with all that they have so far.
    package static func proxyExceptions(adding hosts: [String], to inherited: (String) -> String?) -> [String: String] {
        // Programs read the other spelling only if theirs is empty. So a new one begins as a copy.
        func value(_ name: String, or other: String) -> String {
            let old = [name, other].compactMap(inherited).first { !$0.isEmpty } ?? ""
            // For curl and Python, `*` means all hosts only if it stands alone.
            if old == "*" { return old }
            var known = Set(old.lowercased().split { $0 == "," || $0 == " " }.map(String.init))
            let new = hosts.filter { known.insert($0.lowercased()).inserted }
            return (old.isEmpty ? new : [old] + new).joined(separator: ",")
        }
        return ["no_proxy": value("no_proxy", or: "NO_PROXY"), "NO_PROXY": value("NO_PROXY", or: "no_proxy")]
    }
}
