import SuanpanCards
import SuanpanClearingModel
import SuanpanClient
import SuanpanConfiguration
import SuanpanWorkspace

extension CardLinkService {
    /// Assembles the link of a card network from the files of a workspace, and runs it until it is cancelled.
    ///
    /// - Parameters:
    ///   - yearLimit: returns what one card may pay in a year, in minor units. It may need the network's currency.
    ///   - ready: gets the address of the admin port.
    package static func run(
        _ network: ParticipantID, in workspace: Workspace, issuer: CardAddress, admin: CardAddress,
        yearLimit: (SuanpanClient) async throws -> UInt64, ready: @escaping @Sendable (CardAddress) -> Void
    ) async throws {
        let name = Certificates.name(of: network)
        // The link may start before the nodes.
        let client = try SuanpanClient(
            topology: TopologyFile.topology(path: workspace.topologyFile),
            identities: [Access.identity(name, workspace)])
        let limit = try await yearLimit(client)
        let issuer = Issuer(address: issuer, name: Certificates.issuerName(of: network)) {
            try workspace.credentials(name, of: "card-link-\(network)")
        }
        try await workspace.lockCardFile(of: network)
        try await workspace.gatewayFile().withLog { log in
            let service = try await onThread {
                try workspace.certifyIssuer(of: network)
                return try CardLinkService(
                    network: network, yearLimit: limit, path: workspace.cardFile(of: network), client: client,
                    issuer: issuer, log: log)
            }
            try await service.run(admin: admin, ready: ready)
        }
    }
}
