import Glibc
import SuanpanCommandSupport
import SuanpanDigests
import SuanpanFiles

extension Certificates {
    /// The file of the `AccountKey`. It belongs to no certificate, so a new authority leaves it alone.
    package var accountKey: String { key("account") }
}

extension Workspace {
    /// The key that turns account numbers into tokens. If an older workspace lacks it, it is made now, but only beside
    /// the authority's key: a cluster must never have two.
    package func accountKey() throws(Failure) -> AccountKey {
        guard hasCluster || FileStore.exists(topologyFile) else { throw .noCluster(workspace: root) }
        let path = certificates.accountKey
        if !FileStore.exists(path) {
            guard FileStore.exists(certificates.key("ca")) else {
                throw .configuration("\(path) is missing: copy it from the workspace in which the cluster was made")
            }
            let lock = try lock(lockFile)
            defer { close(lock) }
            if !FileStore.exists(path) { try certificates.makeAccountKey() }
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
