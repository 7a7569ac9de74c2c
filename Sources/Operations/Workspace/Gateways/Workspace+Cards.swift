import Glibc
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles

/// The card link and the simulated issuer of a local cluster.
extension Workspace {
    /// The address of the card link and the issuer. They reuse the first gateway's port numbers on it, so that a
    /// cluster needs no extra ports.
    package static let cardHost = "127.0.0.2"

    package func cardFile(of network: ParticipantID) -> String { "\(gatewayDirectory)/card-link-\(network).sqlite" }

    /// The card network of the cluster: its issuer's port, and its link's admin port.
    package func cards() throws(Failure) -> (network: ParticipantID, issuer: Int, admin: Int)? {
        guard hasCluster else { return nil }
        let state = try state()
        guard let network = state.foreign?.cardNetwork, let ports = state.gateways.first else { return nil }
        return (network, Int(ports.port), Int(ports.admin))
    }

    /// Like `cards`, but `nil` unless the supervisor is to run the link and the issuer.
    package func supervisedCards() throws(Failure) -> (network: ParticipantID, issuer: Int, admin: Int)? {
        try state().hasCardLink ? cards() : nil
    }

    /// Lets the supervisor run the link and the issuer whenever it starts the cluster.
    package func addCardLink() throws(Failure) {
        guard try cards() != nil else { throw .noCardNetwork }
        try update { $0.hasCardLink = true }
    }

    /// Keeps a second link away from the file, until this process ends.
    package func lockCardFile(of network: ParticipantID) async throws {
        try FileStore.makeDirectory(gatewayDirectory, mode: 0o700, in: root)
        let path = "\(gatewayDirectory)/card-link-\(network).lock"
        let descriptor = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw Failure.file(path: path, action: "open", code: errno) }
        // The last process may still be ending.
        guard try await waitUntil(for: .seconds(1), { flock(descriptor, LOCK_EX | LOCK_NB) == 0 }) else {
            throw Failure(
                .alreadyRunning,
                "the card link of network \(network) runs already: 'suanpan gateway card-link list' shows its open rows"
            )
        }
    }

    /// Issues the certificate of a network's issuer, if it is missing and this workspace has the authority's key.
    package func certifyIssuer(of network: ParticipantID) throws(Failure) {
        let name = Certificates.issuerName(of: network)
        var isMissing: Bool { !FileStore.exists(certificates.certificate(name)) }
        guard isMissing, FileStore.exists(certificates.key("ca")) else { return }
        let lock = try lock(certificates.lockFile)
        defer { close(lock) }
        if isMissing { try certificates.issueServer(name, hosts: [name], by: certificates.issuer()) }
    }
}

extension Failure {
    static let noCardNetwork = Failure.usage(
        "--card-link needs the card network of a cluster with a gateway and generated participants. For another "
            + "network, see 'suanpan gateway card-link --help'")
}

extension Certificates {
    static let issuerPrefix = "card-issuer-"

    /// The issuer's certificate has this as its DNS name too. So no other server passes for it, wherever it runs.
    package static func issuerName(of network: ParticipantID) -> String { "\(issuerPrefix)\(network)" }
}
