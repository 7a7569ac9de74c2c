import Dispatch
import Glibc
import NIOCore
import SuanpanClearingModel
import SuanpanEngine
import SuanpanFiles
import SuanpanService
import SuanpanTLS

/// After the certificate files were read again, ends connections that are not trusted any more.
///
/// New certificates must not move the leadership of a shard. So a link to another node ends only when a new one has
/// replaced it.
extension ClearingNode {
    /// When the last connections end that are not trusted. Until then, other nodes have time to connect again, and the
    /// handshakes are over that had begun with the old files. A handshake takes up to 5 s.
    private static let timeout = TimeAmount.seconds(6)
    /// How many connections end in one loop iteration. Each takes up to 0.1 ms. Thousands at once would keep the node
    /// from its payments, and other nodes would take over its shards.
    private static let endsAtOnce = 64
    /// Writes the copies of the revocation lists, in their order.
    static let keeper = DispatchQueue(label: "revocations")

    func certificatesReloaded(isRenewed: Bool) {
        engine.use(ports.revocations)
        renewLinks(all: isRenewed)
        endDistrusted(links: false)
        let node = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: Self.timeout) { node.value.endDistrusted(links: true) }
    }

    /// Connects again to the other nodes. The new connections replace the current ones.
    ///
    /// - Parameter all: false = only to the nodes that have shown a certificate of an authority that is gone.
    private func renewLinks(all: Bool) {
        for dial in dials {
            guard let connection = dial.connection else { continue }
            guard let peer = connection.peer else {
                // This handshake has begun with the old files. The connector begins another one.
                connection.abort()
                continue
            }
            if all || ports.server.distrust(of: peer) == .authorityRemoved { dial.connector.renew() }
        }
    }

    /// Ends all connections that could not be opened again with the same certificate.
    ///
    /// - Parameter links: whether this also ends links to nodes whose authority is gone. A revoked node loses its links
    ///   in any case.
    private func endDistrusted(links: Bool) {
        var distrusted: [(id: ConnectionID, why: Distrust)] = []
        for (id, connection) in connections {
            guard let peer = connection.peer, let why = ports.server.distrust(of: peer) else { continue }
            let isLink = connection.account == FairScheduler.Account.node.rawValue
            if isLink, why == .authorityRemoved, !links { continue }
            distrusted.append((id, why))
        }
        endInPortions(distrusted[...])
    }

    private func endInPortions(_ distrusted: ArraySlice<(id: ConnectionID, why: Distrust)>) {
        for (id, why) in distrusted.prefix(Self.endsAtOnce) { engine.distrust(id, why: "\(why)") }
        scheduleIteration()
        let rest = distrusted.dropFirst(Self.endsAtOnce)
        guard !rest.isEmpty else { return }
        let node = NIOLoopBound(self, eventLoop: loop)
        loop.scheduleTask(in: .milliseconds(5)) { node.value.endInPortions(rest) }
    }
}

extension NodeConfiguration {
    /// Reads the certificate files, and checks that this node can use them.
    ///
    /// - Parameter known: the node's cluster; `nil` = the one that its certificate names.
    func credentials(in known: ClusterID? = nil) throws -> (credentials: TLSCredentials, cluster: ClusterID) {
        // The revocation lists come last: the CA file never lacks the authority of a list that is read after it.
        let credentials = TLSCredentials(
            authorityPEM: try Self.bytes(certificates.authority),
            certificatePEM: try Self.bytes(certificates.certificate), keyPEM: try Self.bytes(certificates.key),
            revokedPEM: try certificates.revoked.map { try Self.bytes($0) })
        let cluster: ClusterID
        do throws(TLSError) {
            try credentials.check()
            guard let named = known ?? credentials.cluster else { throw .unusable(detail: "it names no cluster") }
            cluster = named
            try credentials.check(.node(node), in: cluster)
        } catch {
            let own = [certificates.certificate, certificates.key]
            let files: [String] =
                switch error {
                case .unusable: [certificates.certificate]
                case .keyMismatch: own
                default: own + [certificates.authority, certificates.revoked].compactMap { $0 }
                }
            let names = files.joined(separator: ", ")
            let remedy = ". Check the clock, or renew it: suanpan admin certificates renew node-\(node)"
            throw NodeFailure(
                isConfiguration: !error.mayPass, description: "\(names): \(error)" + (error.mayPass ? remedy : ""))
        }
        if access(keptRevocations, F_OK) == 0 {
            let kept = try Self.bytes(keptRevocations)
            do {
                try Trust(credentials).requireRevocations(of: kept)
            } catch {
                let file = certificates.revoked ?? "node.yaml has no 'revoked'"
                throw NodeFailure(
                    isConfiguration: true, description: "\(file): \(error). The node last used \(keptRevocations)")
            }
        }
        return (credentials, cluster)
    }

    /// A copy of the revocation lists that the node has used last. So a restart refuses older lists too.
    private var keptRevocations: String { "\(dataDirectory)/last-revoked.pem" }

    /// Replaces that copy. An error is only logged: a full disk must not keep a node from starting or from revoking.
    func keepRevocations(of credentials: TLSCredentials, _ log: EventLog) {
        guard let lists = credentials.revokedPEM, (try? Trust(credentials))?.revokesAny == true,
            (try? Self.bytes(keptRevocations)) != lists
        else { return }
        save(lists, to: keptRevocations, log)
    }

    /// The lists that other nodes have added to. They are kept apart, so that the node still starts with its own file.
    private var fetchedRevocationsFile: String { "\(dataDirectory)/fetched-revoked.pem" }

    /// Empty if there are none.
    func fetchedRevocations() throws(NodeFailure) -> [UInt8] {
        let lists = access(fetchedRevocationsFile, F_OK) == 0 ? try Self.bytes(fetchedRevocationsFile) : []
        guard let damage = TLSCredentials.damage(ofFetched: lists, at: fetchedRevocationsFile) else { return lists }
        throw NodeFailure(isConfiguration: true, description: damage)
    }

    func keepFetchedRevocations(_ lists: [UInt8], _ log: EventLog) { save(lists, to: fetchedRevocationsFile, log) }

    private func save(_ lists: [UInt8], to path: String, _ log: EventLog) {
        do {
            try FileStore.replace(path, with: lists, mode: 0o600)
        } catch {
            log.write(.revocationsNotSaved, ["file": "\(path)", "error": "\(error)"])
        }
    }

    private static func bytes(_ path: String) throws(NodeFailure) -> [UInt8] {
        guard let file = fopen(path, "r") else {
            throw NodeFailure(
                isConfiguration: isLasting(errno),
                description: "cannot read \(path): \(errorText(errno)); check the certificate paths in node.yaml, "
                    + "and that the node's user may read them")
        }
        defer { fclose(file) }
        var bytes: [UInt8] = []
        var buffer = [UInt8](repeating: 0, count: 16_384)
        while true {
            let count = fread(&buffer, 1, buffer.count, file)
            if count == 0 { return bytes }
            bytes.append(contentsOf: buffer[..<count])
        }
    }
}
