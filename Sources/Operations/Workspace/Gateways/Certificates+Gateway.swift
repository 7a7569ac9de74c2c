import SuanpanClearingModel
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
            let lines = [("cacert", authority), ("cert", certificate(name)), ("key", key(name))].map { option, path in
                // For curl, a colon ends the path of a certificate.
                let path = option == "cert" ? path.replacing(":", with: "\\:") : path
                let quoted = path.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
                return "\(option) = \"\(quoted)\"\n"
            }
            try FileStore.replace(curlFile(name), with: lines.joined())
        }
    }

    func issueServer(_ name: String, hosts: [String], by issuer: CertificateAuthority) throws(Failure) {
        let issued = try Self.attempt("\(certificate(name)) cannot be made") {
            try issuer.issue(uris: [], hosts: hosts, name: name, serves: true, validity: Self.validity)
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
