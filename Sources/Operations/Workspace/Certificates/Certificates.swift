import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFiles
import SuanpanTLS
import SuanpanText

/// The certificates of a local cluster: `ca.pem`, `node-N.pem`, `participant-N.pem`, `operator.pem`, `regulator.pem`,
/// `backup.pem`, each with its `.key` (mode 0600), and `revoked.pem` with the revocation lists. `former-NAME` has the
/// earlier certificates of `NAME.pem`.
///
/// While the cluster gets a new authority, `ca.pem` has two of them, and `ca.key` belongs to the one that issues.
package struct Certificates: Hashable, Sendable {
    package let directory: String

    package init(directory: String) { self.directory = directory }

    private static let operatorName = "local"
    /// Ten years.
    private static let validDays = 3_650
    /// The most participants of a service bureau's certificate. It has room for some 1,600.
    static let bureauSize = 1_500

    package func certificate(_ name: String) -> String { "\(directory)/\(name).pem" }
    package func key(_ name: String) -> String { "\(directory)/\(name).key" }
    package var authority: String { certificate("ca") }
    package var revoked: String { certificate("revoked") }
    /// Whether the key of the authority is here.
    package var canIssue: Bool { FileStore.exists(key("ca")) }
    /// The file that a process must lock before it changes certificates or `gateway.yaml`.
    package var lockFile: String { "\(directory)/lock" }
    package static func name(of node: NodeID) -> String { "node-\(node)" }
    package static func name(of participant: ParticipantID) -> String { "participant-\(participant)" }

    /// The participants whose certificates are in this directory. `load` and `pay` can send payments for them.
    package var participants: [ParticipantID] {
        let prefix = "participant-"
        return (FileStore.names(directory) ?? [])
            .filter { $0.hasPrefix(prefix) && $0.hasSuffix(".pem") }
            .compactMap { UInt32($0.dropFirst(prefix.count).dropLast(4)) }
            .map { ParticipantID($0) }.sorted()
    }

    /// Makes a new certificate authority, and certificates for everybody.
    func make(cluster: ClusterID, nodes: [NodeID], participants: [ParticipantID]) throws(Failure) {
        try FileStore.makeDirectory(directory, mode: 0o700)
        let authority = try Self.newAuthority(of: cluster)
        try write("ca", authority.stored)
        try writeLists(of: authority)
        func issue(_ name: String, _ role: CertificateHolder) throws(Failure) {
            try write(name, self.issue([role], by: authority, cluster: cluster))
        }
        for node in nodes { try issue(Self.name(of: node), .node(node)) }
        for participant in participants { try issue(Self.name(of: participant), .participant(participant)) }
        try issue("operator", .operator(Self.operatorName))
        try issue("regulator", .regulator(Self.operatorName))
        try issue("backup", .backup(Self.operatorName))
        try makeAccountKey()
    }

    package func credentials(_ name: String) throws(Failure) -> TLSCredentials {
        try credentials(
            IssuedCertificate(
                certificatePEM: try FileStore.bytes(certificate(name)), keyPEM: try FileStore.bytes(key(name))))
    }

    /// Makes a certificate for one more participant. The directory's certificate authority signs it.
    package func issue(participant: ParticipantID, cluster: ClusterID) throws(Failure) {
        try write(Self.name(of: participant), issue([.participant(participant)], by: issuer(), cluster: cluster))
    }

    /// Credentials for a service bureau that works for several participants. One certificate names all of them. It is
    /// not written to disk.
    package func bureau(_ participants: [ParticipantID], cluster: ClusterID) throws(Failure) -> TLSCredentials {
        try credentials(issue(participants.map { .participant($0) }, by: issuer(), cluster: cluster))
    }

    /// A certificate together with the trust anchors and revocation lists that its holder needs.
    private func credentials(_ issued: IssuedCertificate) throws(Failure) -> TLSCredentials {
        // The lists come last: `ca.pem` never lacks the authority of a list that is read after it.
        TLSCredentials(
            authorityPEM: try FileStore.bytes(authority), certificatePEM: issued.certificatePEM, keyPEM: issued.keyPEM,
            revokedPEM: try lists())
    }
}

// MARK: - The authority

extension Certificates {
    package static func newAuthority(of cluster: ClusterID) throws(Failure) -> CertificateAuthority {
        try attempt("a certificate authority cannot be made") {
            try CertificateAuthority(name: "Suanpan \(cluster)", validity: validity)
        }
    }

    /// The authority that issues and revokes certificates.
    package func issuer() throws(Failure) -> CertificateAuthority {
        guard canIssue else {
            throw .configuration(
                "\(key("ca")) is missing, and without it nobody can issue or revoke certificates. Use the workspace in "
                    + "which the cluster was made, or bring the file back. If it is permanently lost, "
                    + "'\(replacement)' makes another authority")
        }
        return try issuer(key: "ca")
    }

    /// The authority in `ca.pem` that has this key.
    package func issuer(key name: String) throws(Failure) -> CertificateAuthority {
        let stored = IssuedCertificate(
            certificatePEM: try FileStore.bytes(authority), keyPEM: try FileStore.bytes(key(name)))
        return try Self.attempt("\(authority) and \(key(name))") { try CertificateAuthority(stored) }
    }

    /// The command that replaces the authority.
    package var replacement: String { "suanpan admin certificates new-authority" }

    var workspace: Workspace {
        Workspace(path: String(directory[..<(directory.lastIndex(of: "/") ?? directory.endIndex)]))
    }

    package func issue(
        _ roles: [CertificateHolder], by issuer: CertificateAuthority, cluster: ClusterID
    ) throws(Failure) -> IssuedCertificate {
        guard issuer.end > Clocks.wall() else {
            throw .configuration(
                "the certificate authority expired on \(issuer.end.date), so nobody accepts its certificates: "
                    + "'\(replacement)' makes another one")
        }
        return try Self.attempt("a certificate of \(roles.map(\.description).joined(separator: ", ")) cannot be made") {
            try issuer.issue(roles, cluster: cluster, validity: Self.validity)
        }
    }

    /// The revocation lists; `nil` if there is no such file.
    package func lists() throws(Failure) -> [UInt8]? { try FileStore.bytesIfPresent(revoked) }

    /// Writes the revocation lists, with a new one of `issuer`.
    ///
    /// - Parameters:
    ///   - certificates: PEM texts of the certificates that `issuer` revokes now.
    ///   - keepsOthers: whether the lists of other authorities stay.
    package func writeLists(
        of issuer: CertificateAuthority, revoking certificates: [[UInt8]] = [], keepsOthers: Bool = true
    ) throws(Failure) {
        let before = try lists()
        let after = try Self.attempt("\(revoked) cannot be made") {
            try issuer.revoke(certificates, after: before, keepsOthers: keepsOthers, at: Clocks.wall())
        }
        try FileStore.replace(revoked, with: after)
    }

    package func write(_ name: String, _ issued: IssuedCertificate) throws(Failure) {
        try keepFormer(name)
        try FileStore.replace(key(name), with: issued.keyPEM, mode: 0o600)
        try FileStore.replace(certificate(name), with: issued.certificatePEM)
        if FileStore.exists(browserFile(name)) { try writeBrowserFile(name) }
    }

    /// Turns an error of OpenSSL into one that says what has failed.
    static func attempt<Value>(_ subject: @autoclosure () -> String, _ work: () throws -> Value) throws(Failure)
        -> Value
    {
        do { return try work() } catch { throw error as? Failure ?? Failure(.certificate, "\(subject()): \(error)") }
    }

    /// The validity of a new certificate: `validDays` from now.
    static var validity: CertificateValidity { CertificateValidity(from: Clocks.wall(), days: validDays) }
}
