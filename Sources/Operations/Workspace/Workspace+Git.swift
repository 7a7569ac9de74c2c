import SuanpanCommandSupport
import SuanpanFiles

/// Keeps the keys and data of a workspace out of a Git repository that contains it.
extension Workspace {
    private var ignoreFile: String { "\(root)/.gitignore" }
    private static let heading = "# A Suanpan workspace has private keys.\n"
    private static let everything = heading + "*\n"
    /// For a folder that may have files of the user too.
    private static let ownFiles =
        heading
        + [
            ".gitignore", "agreements.csv", "central-bank.*", "certificates", "cluster.json*", "cluster.lock", "codes",
            "gateway", "gateway.yaml", "logs", "node-[0-9]*", "prometheus-targets.json", "rates.csv",
            "settlement-refused.txt", "topology.yaml", "witness.json",
        ].map { "/\($0)\n" }.joined() + outlivingFolders.map { "/\($0)\n" }.joined()
    /// A purge keeps the archive and Compose's backup.
    private static let outlivingFolders = ["oversight", "backup"]

    /// Writes `.gitignore`, or adds to the user's. Does nothing if that was done before.
    package func ignoreInGit() throws(Failure) {
        let old = try FileStore.bytesIfPresent(ignoreFile).map { String(decoding: $0, as: UTF8.self) + "\n" } ?? ""
        guard !old.contains(Self.heading) else { return }
        let rules = FileStore.names(root) == [] ? Self.everything : Self.ownFiles
        try FileStore.replace(ignoreFile, with: old + rules)
    }

    /// Removes `.gitignore`, unless it has rules of the user, or still has payments to hide.
    func removeIgnoreFile() throws(Failure) {
        guard !Self.outlivingFolders.contains(where: { FileStore.exists("\(root)/\($0)") }) else { return }
        // An earlier release has listed fewer files.
        guard let rules = FileStore.read(ignoreFile), rules == Self.everything || Self.ownFiles.hasPrefix(rules) else {
            return
        }
        try FileStore.removeAll(ignoreFile)
    }
}
