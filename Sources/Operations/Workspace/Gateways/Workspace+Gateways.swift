import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanTLS
import Synchronization

/// `gateway.yaml`, and the data of the gateways.
extension Workspace {
    package var gatewayPath: String { "\(root)/gateway.yaml" }
    /// The gateways' folder. It has personal data, so only its owner may open it.
    package var gatewayDirectory: String { "\(root)/gateway" }
    /// All gateways of this machine share it, unless they use PostgreSQL.
    package var messageDirectory: String { "\(gatewayDirectory)/messages" }
    package var ratesInForce: String { "\(gatewayDirectory)/rates-in-force.csv" }
    package func inbox(ofGateway number: Int) -> String { "\(gatewayDirectory)/inbox-\(number).sqlite" }
    package func requestLog(ofGateway number: Int) -> String { logFile(of: "gateway-\(number)-requests") }

    /// Reads the credentials of a gateway or a card link, and keeps a copy of their revocation lists. So an older list
    /// is refused after a restart too.
    ///
    /// - Parameter process: names the copy. The copies of all processes of this workspace count.
    package func credentials(_ name: String, of process: String) throws -> TLSCredentials {
        let own = "\(gatewayDirectory)/last-revoked-\(process).pem"
        // The copies come first: another process may keep a newer list at any moment.
        let copies = try (FileStore.names(gatewayDirectory) ?? [])
            .filter { $0.hasPrefix("last-revoked-") && $0.hasSuffix(".pem") }.map { "\(gatewayDirectory)/\($0)" }
            .map { (path: $0, lists: try FileStore.bytes($0)) }
        let credentials = try certificates.credentials(name)
        for copy in copies where copy.lists != credentials.revokedPEM {
            do { try Trust(credentials).requireRevocations(of: copy.lists) } catch {
                throw Failure.configuration(
                    "\(certificates.directory)/revoked.pem: \(error). A newer list is \(copy.path)")
            }
        }
        if let lists = credentials.revokedPEM, !copies.contains(where: { $0.lists == lists }),
            (try? Trust(credentials))?.revokesAny == true
        {
            // A full disk must not delay a revocation. The next call tries again.
            try? FileStore.makeDirectory(gatewayDirectory, mode: 0o700, in: root)
            try? FileStore.replace(own, with: lists)
        }
        return credentials
    }

    /// Where a path of `gateway.yaml` leads.
    package func path(_ path: String) -> String { path.hasPrefix("/") ? path : "\(root)/\(path)" }

    /// Reads `gateway.yaml`. A missing file counts as one without participants.
    package func gatewayFile() throws(Failure) -> GatewayFile {
        guard FileStore.exists(gatewayPath) else { return GatewayFile() }
        return try Failure.configuring { try GatewayFile(path: gatewayPath) }
    }

    /// The numbers of the gateways that the supervisor runs: none until they have a participant. With a broken file
    /// they start, and say what is wrong.
    package func supervisedGateways() throws(Failure) -> [Int] {
        let numbers = try state().gateways.indices.map { $0 + 1 }
        return (try? gatewayFile())?.participants.isEmpty == true ? [] : numbers
    }

    /// The two banks that the gateways of a new cluster have; `nil` if they lack one.
    package func gatewayBanks() throws(Failure) -> (ParticipantID, ParticipantID)? {
        let count = try state().participants
        let ids = Population.gatewayBanks(beside: count).participants.map(\.id)
        return count > 0 && GatewayParticipants(self).now.isSuperset(of: ids) ? (ids[0], ids[1]) : nil
    }

    /// The file comes last. So a gateway finds the certificates of all participants that it reads there.
    @discardableResult
    package func write(
        _ file: GatewayFile, adding ids: [ParticipantID], standsIn: Bool?, cluster: ClusterID
    ) throws(Failure) -> [GatewayFile.Participant] {
        var file = file
        let added = ids.map { id in
            let index = file.participants.firstIndex { $0.id == id }
            let before = index.map { file.participants[$0].standsIn }
            let new = GatewayFile.Participant(id: id, standsIn: standsIn ?? before ?? false)
            if let index { file.participants[index] = new } else { file.participants.append(new) }
            return new
        }
        try certificates.issue(for: file, callers: ids, cluster: cluster)
        try FileStore.replace(gatewayPath, with: file.text, mode: 0o600)
        return added
    }
}

/// The participants of `gateway.yaml`, for those who must leave them alone. Each look costs one system call.
package final class GatewayParticipants: Sendable {
    private let workspace: Workspace
    private let path: String
    private let last = Mutex<(stamp: [Int], ids: Set<ParticipantID>)>(([], []))

    package init(_ workspace: Workspace) { (self.workspace, path) = (workspace, workspace.gatewayPath) }

    /// While the file is broken, they stay as they were.
    package var now: Set<ParticipantID> {
        last.withLock { last in
            let stamp = FileStore.stamp(path)
            if stamp != last.stamp, let file = try? workspace.gatewayFile() {
                last.ids = Set(file.participants.map(\.id))
            }
            last.stamp = stamp
            return last.ids
        }
    }
}

extension Population {
    /// Two more banks, which use the gateway of a new cluster. No load and no simulated bank knows them. Their ids
    /// are the same in all clusters up to the usual size.
    package static func gatewayBanks(beside count: Int, caps: Caps = .realistic) -> Population {
        var banks = generate(count: minimumCount)
        banks.participants = (1...2).map {
            Participant(
                id: ParticipantID(UInt32(max(count, 3_000) + $0)), kind: .bank, currency: currency,
                netDebitCap: caps == .ample ? 10 * Limits.maximumAmount : 100_000_000)
        }
        return banks
    }
}
