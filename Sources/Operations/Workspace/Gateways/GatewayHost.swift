import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFiles

/// How programs in other containers reach the gateways of a local cluster: the value of `--gateway-host`.
package struct GatewayHost: Codable, Hashable, Sendable {
    /// The DNS name or IP address in the callers' URL.
    package let name: String
    /// The IP address on which the gateways listen. For a DNS name, that is every address: the name may be known
    /// only to the caller, or lead to a forwarded port.
    package let address: String
    /// Whether a socket on `address` also takes the connections to 127.0.0.1.
    package let includesLoopback: Bool

    package init(_ text: String) throws(Failure) {
        let text = text.lowercased()
        let isNumeric = TopologyFile.isNumericAddress(text)
        if !isNumeric, let fault = TopologyFile.faultOfName(text) {
            throw .usage(
                "--gateway-host '\(text)' is neither an IP address nor a host name: \(fault). Write it as in "
                    + "host.docker.internal, 192.0.2.1 or fd00::1, without the port")
        }
        address = isNumeric ? text : text == "localhost" ? "127.0.0.1" : "0.0.0.0"
        let isEveryAddress = address.allSatisfy("0.:".contains)
        name = isNumeric && isEveryAddress ? "localhost" : text
        includesLoopback = isEveryAddress || address == "127.0.0.1"
        guard PortProbe.blocker(address, 0) == 0 else {
            throw .usage("--gateway-host: this machine cannot listen on \(text). Give one of its addresses, or a name")
        }
    }

    package func url(port: UInt16) -> String { "https://\(name.contains(":") ? "[\(name)]" : name):\(port)" }
}

extension Workspace {
    /// Adds the name to the gateways' certificate, and to `gateway.yaml`, so that a renewal keeps it.
    package func certify(_ host: GatewayHost) throws(Failure) {
        var file = try gatewayFile()
        if !file.hosts.contains(host.name) {
            file.hosts.append(host.name)
            try FileStore.replace(gatewayPath, with: file.text, mode: 0o600)
        }
        try certificates.issueServer(Certificates.gatewayServer, hosts: file.hosts, by: certificates.issuer())
    }
}
