import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles
import SuanpanTLS

/// The certificates of the gateways, and the files of their callers.
///
/// `gateway-client-N` is a service bureau's certificate, with which the gateways call the nodes. `gateway-server` names
/// their hosts. It has no role, so no node accepts it.
extension Certificates {
    package static let gatewayServer = "gateway-server"
    private static let clientPrefix = "gateway-client-"

    package var gatewayClients: [String] { names.filter { $0.hasPrefix(Self.clientPrefix) } }

    /// The file for `curl -K`.
    package func curlFile(_ name: String) -> String { "\(directory)/\(name).curl" }
    package func browserFile(_ name: String) -> String { "\(directory)/\(name).p12" }
    /// The password of the browser's file. It stays the same when the certificate is renewed.
    package func passwordFile(_ name: String) -> String { "\(directory)/\(name).password" }

    /// Issues what gateways with this file lack, and the files of these callers. A client certificate that names other
    /// participants than the file is replaced.
    func issue(for file: GatewayFile, callers: [ParticipantID], cluster: ClusterID) throws(Failure) {
        let issuer = try issuer()
        if !FileStore.exists(certificate(Self.gatewayServer)) {
            try issueServer(Self.gatewayServer, hosts: file.hosts, by: issuer)
        }
        for (index, first) in stride(from: 0, to: file.participants.count, by: Self.bureauSize).enumerated() {
            let name = "\(Self.clientPrefix)\(index + 1)"
            let roles = file.participants[first...].prefix(Self.bureauSize).map { CertificateHolder.participant($0.id) }
            if (try? credentials(name))?.uris == roles.map({ $0.uri(cluster: cluster) }) { continue }
            try write(name, issue(roles, by: issuer, cluster: cluster))
        }
        for caller in callers {
            let name = Self.name(of: caller)
            if !FileStore.exists(certificate(name)) { try issue(participant: caller, cluster: cluster) }
            try writeBrowserFile(name)
            try writeCurlFile(name)
        }
    }

    private func writeCurlFile(_ name: String) throws(Failure) {
        let text = [("cacert", authority), ("cert", certificate(name)), ("key", key(name))].map { option, path in
            // For curl, a colon ends the path of a certificate.
            let path = option == "cert" ? path.replacing(":", with: "\\:") : path
            let quoted = path.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
            return "\(option) = \"\(quoted)\"\n"
        }.joined()
        if FileStore.read(curlFile(name)) != text { try FileStore.replace(curlFile(name), with: text) }
    }

    /// The days until the gateways' server certificate expires, if a renewal would lengthen them. `nil` also if there
    /// is no such certificate, or if it is revoked.
    package var gatewayServerDaysLeft: Int? {
        guard let trust = try? Trust(authorityPEM: FileStore.bytes(authority), revokedPEM: lists()),
            let stored = try? trust.inspect(FileStore.bytes(certificate(Self.gatewayServer))),
            [.valid, .expired].contains(stored.status),
            (try? trust.inspectAuthorities())?.contains(where: { $0.end > stored.end }) == true
        else { return nil }
        return (Int(stored.end.milliseconds) - Int(Clocks.wall().milliseconds)) / 86_400_000
    }

    /// Renews what time or a move of the workspace has outdated: the server certificate, and the paths for curl.
    package func refreshGatewayFiles(hosts: [String]) throws(Failure) {
        for name in names where FileStore.exists(curlFile(name)) { try writeCurlFile(name) }
        guard let days = gatewayServerDaysLeft, days < 180, FileStore.exists(key("ca")) else { return }
        try issueServer(Self.gatewayServer, hosts: hosts, by: issuer())
    }

    func issueServer(_ name: String, hosts: [String], by issuer: CertificateAuthority) throws(Failure) {
        var validity = Self.validity
        if name == Self.gatewayServer {
            // Apple's systems refuse a server certificate of more than 825 days. Its last second counts too.
            validity.notAfter = WallTime(milliseconds: validity.notBefore.milliseconds + 825 * 86_400_000 - 1_000)
        }
        let issued = try Self.attempt("\(certificate(name)) cannot be made") {
            try issuer.issue(uris: [], hosts: hosts, name: name, serves: true, validity: validity)
        }
        try write(name, issued)
    }

    func writeBrowserFile(_ name: String) throws(Failure) {
        if !FileStore.exists(passwordFile(name)) {
            // 100 bits, without the characters that look alike.
            let password = String((0..<20).map { _ in "abcdefghijkmnpqrstuvwxyz23456789".randomElement()! })
            try FileStore.replace(passwordFile(name), with: password + "\n", mode: 0o600)
        }
        let password = try FileStore.bytes(passwordFile(name)).prefix { $0 != UInt8(ascii: "\n") }
        let own = try credentials(name)
        let bytes = try Self.attempt("\(browserFile(name)) cannot be made") {
            try IssuedCertificate(certificatePEM: own.certificatePEM, keyPEM: own.keyPEM)
                .pkcs12(name: "Suanpan \(name)", password: String(decoding: password, as: UTF8.self))
        }
        try FileStore.replace(browserFile(name), with: bytes, mode: 0o600)
    }
}
