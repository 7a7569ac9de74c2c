import SuanpanAdmin
import SuanpanFiles
import SuanpanSupervisor
import SuanpanWorkspace

/// The JSON of `cluster status` and `cluster up`: the status, and all that a script needs to connect.
struct StatusDocument: Encodable {
    private enum Key: CodingKey { case workspace, certificates, console, cardLink }

    private struct Files: Encodable {
        let certificate: String
        let key, curl: String?
    }

    let status: ClusterStatus
    let workspace: Workspace

    func encode(to encoder: any Encoder) throws {
        try status.withHealth.encode(to: encoder)
        var fields = encoder.container(keyedBy: Key.self)
        try fields.encode(workspace.root, forKey: .workspace)
        try fields.encode(certificates, forKey: .certificates)
        try fields.encodeIfPresent((try? workspace.supervision())?.consoleAddress, forKey: .console)
        if let cards = try? workspace.supervisedCards() {
            let admin = "http://\(Workspace.cardHost):\(cards.admin)"
            try fields.encode(["issuer": "\(workspace.issuerAddress(of: cards))", "admin": admin], forKey: .cardLink)
        }
    }

    /// By name, as in `ca` and `participant-3001`.
    private var certificates: [String: Files] {
        func present(_ path: String) -> String? { FileStore.exists(path) ? path : nil }
        let folder = workspace.certificates
        return (["ca"] + folder.names).reduce(into: [:]) { all, name in
            all[name] = Files(
                certificate: folder.certificate(name), key: present(folder.key(name)),
                curl: present(folder.curlFile(name)))
        }
    }
}
