import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanTLS
import SuanpanWire
import SuanpanWorkspace
import Synchronization

/// Adds the nodes' revocation lists to the credentials of a gateway or a card link, whose own files may be older.
final class RevocationFollower: Sendable {
    private let workspace: Workspace
    private let certificate, process: String
    /// What the nodes have revoked, in PEM. `nil` = no node has ever replied to this process or an earlier one.
    private let fetched: Mutex<[UInt8]?>
    /// What the file has. A full disk must not delay a revocation, so a later fetch writes it again.
    private let saved: Mutex<[UInt8]?>
    private let path: String

    /// - Parameters:
    ///   - certificate: the name of the certificate that the process presents.
    ///   - process: names its copies of the lists.
    ///   - isLocal: whether the nodes read the same files. Then the process need not wait for them.
    init(_ workspace: Workspace, certificate: String, process: String, isLocal: Bool) throws {
        self.workspace = workspace
        self.certificate = certificate
        self.process = process
        path = "\(workspace.gatewayDirectory)/fetched-revoked-\(process).pem"
        let lists = try FileStore.bytesIfPresent(path)
        if let damage = TLSCredentials.damage(ofFetched: lists ?? [], at: path) {
            throw Failure(.configuration, damage)
        }
        saved = Mutex(lists)
        fetched = Mutex(lists ?? (isLocal ? [] : nil))
    }

    /// Whether `credentials` has all that the cluster had revoked at some time. Until then nobody is served.
    var hasFetched: Bool { fetched.withLock { $0 != nil } }

    /// Reads the files.
    func credentials() throws -> TLSCredentials {
        try workspace.credentials(certificate, of: process).revoking([fetched.withLock { $0 } ?? []])
    }

    /// Asks all nodes, because one that is cut off may have older lists. Throws if none replies.
    func fetch(with client: SuanpanClient) async throws {
        let map = try await client.send(ClusterRequest(), within: .seconds(1)).map
        // Under version 1, nodes hand out no lists, and may not know the request.
        let lists = map.activeVersion < .second ? [] : try await Self.lists(of: map.topology.nodes, client)
        try await onThread { [self] in try keep(lists) }
    }

    private static func lists(of nodes: [TopologyNode], _ client: SuanpanClient) async throws -> Set<[UInt8]> {
        let replies = await withTaskGroup(of: [UInt8]?.self) { group in
            for node in nodes {
                group.addTask { try? await client.send(RevocationsRequest(to: node.id), within: .seconds(1)).pem }
            }
            return await group.reduce(into: Set<[UInt8]>()) { if let pem = $1 { $0.insert(pem) } }
        }
        guard !replies.isEmpty else { throw Failure(.nodeUnreachable, "no node has sent its revocation lists") }
        return replies
    }

    private func keep(_ lists: Set<[UInt8]>) throws {
        var trust = try workspace.certificates.credentials(certificate)
        trust.revokedPEM = nil
        let merged = try trust.revoking([fetched.withLock { $0 } ?? []] + lists).revokedPEM ?? []
        fetched.withLock { $0 = merged }
        guard saved.withLock({ $0 != merged }) else { return }
        try FileStore.makeDirectory(workspace.gatewayDirectory, mode: 0o700, in: workspace.root)
        try FileStore.replace(path, with: merged)
        saved.withLock { $0 = merged }
    }
}
