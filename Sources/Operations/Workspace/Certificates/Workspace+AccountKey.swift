import SuanpanCommandSupport
import SuanpanDigests
import SuanpanFiles

extension Certificates {
    /// The file of the `AccountKey`. It belongs to no certificate, so a new authority leaves it alone.
    package var accountKey: String { key("account") }
}

extension Workspace {
    /// The key that turns account numbers into tokens. It is made with the cluster, which must never have another.
    package func accountKey() throws(Failure) -> AccountKey {
        guard hasCluster || FileStore.exists(topologyFile) else { throw .noCluster(workspace: root) }
        let path = certificates.accountKey
        guard FileStore.exists(path) else {
            throw .configuration(
                "\(path) is missing: restore it, or copy it from a gateway's machine or the cluster's first workspace. "
                    + "With another key, a retry would be another payment")
        }
        guard let key = AccountKey(text: String(decoding: try FileStore.bytes(path), as: UTF8.self)) else {
            throw .configuration("\(path) is damaged: restore it. With another key, a retry would be another payment")
        }
        return key
    }
}

extension Certificates {
    func makeAccountKey() throws(Failure) {
        try FileStore.replace(accountKey, with: AccountKey().text, mode: 0o600)
    }
}
