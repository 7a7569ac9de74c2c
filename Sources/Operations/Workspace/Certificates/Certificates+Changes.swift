import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanTLS
import SuanpanText
import SuanpanWire

/// Lists certificates, and replaces them. These functions only read and write files: the nodes know nothing of a change
/// until they reload their files.
extension Certificates {
    /// A file with a certificate, and what is in it.
    package struct Entry: Hashable, Sendable {
        /// The file's name without `.pem`.
        package let name: String
        /// Empty for an authority, the gateways' server and a card issuer.
        package let holders: [CertificateHolder]
        package let stored: StoredCertificate

        /// Whether somebody uses the certificate in this cluster, unlike an authority or a stranger's file.
        var isHeld: Bool {
            !holders.isEmpty || name == Certificates.gatewayServer || name.hasPrefix(Certificates.issuerPrefix)
        }
    }

    /// The names of all certificates but those of the authorities.
    package var names: [String] {
        (FileStore.names(directory) ?? []).filter { $0.hasSuffix(".pem") }.map { String($0.dropLast(4)) }
            .filter { $0 != "ca" && $0 != "revoked" }.sorted { Self.order($0) < Self.order($1) }
    }

    /// All certificates in this directory, the authorities first.
    package func entries(cluster: ClusterID) throws(Failure) -> [Entry] {
        let files = "\(authority), \(revoked)"
        let trust = try Self.attempt(files) { try Trust(authorityPEM: FileStore.bytes(authority), revokedPEM: lists()) }
        let authorities = try Self.attempt(files) { try trust.inspectAuthorities() }
        var entries = authorities.map { Entry(name: "ca", holders: [], stored: $0) }
        for name in names {
            let stored = try Self.attempt(certificate(name)) { try trust.inspect(FileStore.bytes(certificate(name))) }
            let holders = stored.uris.compactMap { CertificateHolder(uri: $0, cluster: cluster) }
            entries.append(Entry(name: name, holders: holders, stored: stored))
        }
        return entries
    }

    /// Why the other nodes refuse a node's certificate, and the command that makes a new one. `nil` = they accept it.
    package func refusal(of node: NodeID) -> NodeStatus.NotVoting? {
        let name = Self.name(of: node)
        guard let trust = try? Trust(authorityPEM: FileStore.bytes(authority), revokedPEM: lists()),
            let stored = try? trust.inspect(FileStore.bytes(certificate(name))), stored.status != .valid
        else { return nil }
        return NodeStatus.NotVoting(
            "its certificate is \(stored.status.rawValue)", do: "suanpan admin certificates renew \(name)")
    }

    /// A sort key that compares numbers by value, so that `node-2` comes before `node-10`.
    private static func order(_ name: String) -> (String, Int, String) {
        let parts = name.split(separator: "-", maxSplits: 1)
        return (parts.first.map(String.init) ?? "", parts.last.flatMap { Int($0) } ?? 0, name)
    }

    /// The certificates with these names.
    package func entries(_ names: [String], cluster: ClusterID) throws(Failure) -> [Entry] {
        let known = try entries(cluster: cluster).filter(\.isHeld)
        return try names.map { name throws(Failure) in
            if let entry = known.first(where: { $0.name == name }) { return entry }
            if name == "ca" { throw .usage("'ca' is the authority: 'new-authority' replaces it") }
            // Another number is no mistyped word, but another participant.
            let similar = known.filter { $0.name.filter(\.isNumber) == name.filter(\.isNumber) }
            let advice = Spelling(name).closest(of: similar) { $0.name }.map { "did you mean '\($0.name)'?" }
            let listing = "'suanpan admin certificates' lists all"
            throw .usage("there is no certificate '\(name)': \(advice ?? listing)")
        }
    }

    /// Issues new certificates with new keys to the same holders.
    package func renew(_ entries: [Entry], cluster: ClusterID) throws(Failure) {
        let issuer = try issuer()
        for entry in entries {
            if entry.name == Self.gatewayServer {
                try issueServer(entry.name, hosts: workspace.gatewayFile().hosts, by: issuer)
            } else if entry.name.hasPrefix(Self.issuerPrefix) {
                try issueServer(entry.name, hosts: [entry.name], by: issuer)
            } else {
                try write(entry.name, issue(entry.holders, by: issuer, cluster: cluster))
            }
        }
    }

    /// Puts certificates on the revocation list, and with them the former ones of the same names.
    package func revoke(_ entries: [Entry]) throws(Failure) {
        let issuer = try issuer()
        var texts: [[UInt8]] = []
        for entry in entries {
            guard entry.stored.authority == issuer.shortName else {
                let end = entry.stored.authority == nil ? "" : " when '\(replacement)' is complete"
                throw Failure(
                    .certificate,
                    "\(entry.name) cannot be revoked, because an earlier authority has issued it. But nobody accepts "
                        + "it any more\(end)")
            }
            texts.append(try FileStore.bytes(certificate(entry.name)) + former(entry.name))
        }
        try writeLists(of: issuer, revoking: texts)
    }
}

// MARK: - Former certificates

/// A certificate stays valid when another one replaces it. Somebody may have stolen its key, so it must still be
/// possible to revoke it. `former-NAME` keeps it, without its key.
extension Certificates {
    private func formerFile(_ name: String) -> String { "\(directory)/former-\(name)" }

    /// The former certificates as PEM text; empty if there are none.
    private func former(_ name: String) throws(Failure) -> [UInt8] {
        try FileStore.bytesIfPresent(formerFile(name)) ?? []
    }

    /// Call this before a new certificate replaces the current one.
    func keepFormer(_ name: String) throws(Failure) {
        guard let current = try FileStore.bytesIfPresent(certificate(name)) else { return }
        try FileStore.replace(formerFile(name), with: former(name) + current)
    }

    /// Forgets the former certificates of other authorities. Nobody accepts them any more.
    private func forgetFormer(_ name: String, except issuer: CertificateAuthority) throws(Failure) {
        let before = try former(name)
        guard !before.isEmpty else { return }
        let left = try Self.attempt("\(formerFile(name))") { try issuer.issued(in: before) }
        if left.isEmpty { return try FileStore.removeAll(formerFile(name)) }
        try FileStore.replace(formerFile(name), with: left)
    }
}

// MARK: - A new authority

/// A step of rotating the certificate authority. After each step, all nodes reload their files. So no node ever refuses
/// a peer's certificate.
package enum AuthorityStep: String, Codable, CaseIterable, Sendable {
    /// `ca.pem` gets the new authority beside the old one, so that everybody accepts the certificates of both.
    case add
    /// The new authority reissues all certificates.
    case issue
    /// The old authority leaves `ca.pem`. Nobody accepts its certificates any more.
    case remove

    /// `nil` after the last step.
    package var next: AuthorityStep? { Self.allCases.drop { $0 != self }.dropFirst().first }
}

extension Certificates {
    /// The name of the new authority's key until that authority issues certificates.
    private static let newKey = "new-ca"

    /// Carries out one step. If it was interrupted, it can be repeated.
    package func carryOut(_ step: AuthorityStep, cluster: ClusterID) throws(Failure) {
        switch step {
        case .add:
            if try FileStore.bytesIfPresent(key(Self.newKey)) != nil, (try? issuer(key: Self.newKey)) != nil { return }
            let new = try Self.newAuthority(of: cluster)
            let text = try FileStore.bytes(authority) + new.certificatePEM
            try FileStore.replace(key(Self.newKey), with: new.stored.keyPEM, mode: 0o600)
            try FileStore.replace(authority, with: text)
        case .issue:
            if FileStore.exists(key(Self.newKey)) { try FileStore.move(key(Self.newKey), to: key("ca")) }
            try renew(renewable(entries(cluster: cluster)), cluster: cluster)
        case .remove:
            let issuer = try issuer()
            // In this order, each revocation list has its authority in `ca.pem` at every moment.
            try writeLists(of: issuer, keepsOthers: false)
            try FileStore.replace(authority, with: issuer.certificatePEM)
            for name in names { try forgetFormer(name, except: issuer) }
        }
    }

    /// Whether everybody still trusts an authority whose key is gone. Nobody can revoke its certificates.
    ///
    /// - Parameter entries: all certificates.
    package func hasAuthorityWithoutKey(_ entries: [Entry]) -> Bool {
        entries.count { $0.name == "ca" } > 1 && !FileStore.exists(key(Self.newKey))
    }

    /// The certificates that are accepted now, or would be if they had not expired. A revoked certificate is renewed
    /// only if somebody names it.
    package func renewable(_ entries: [Entry]) -> [Entry] {
        entries.filter { $0.isHeld && $0.stored.status != .revoked && $0.stored.status != .refused }
    }
}
