import SuanpanCards
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanGateway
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
        let revocations = try RevocationFollower(
            workspace, certificate: name, process: "card-link-\(network)", isLocal: false)
        let issuer = Issuer(address: issuer, name: Certificates.issuerName(of: network)) {
            guard revocations.hasFetched else { throw Failure(.nodeUnreachable, GatewayServer.lacksRevocations) }
            return try revocations.credentials()
        }
        try await workspace.lockCardFile(of: network)
        try? await revocations.fetch(with: client)
        let following = Task {
            while true {
                try await Task.sleep(for: .seconds(1))
                try? await revocations.fetch(with: client)
            }
        }
        defer { following.cancel() }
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
