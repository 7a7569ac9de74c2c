import ArgumentParser
import SuanpanClient
import SuanpanCommandSupport
import SuanpanLocalCluster
import SuanpanTLS
import SuanpanText

struct ClusterCertificates: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certificates", abstract: "List, renew or revoke certificates without downtime.",
        usage: """
            suanpan cluster certificates
            suanpan cluster certificates --renew [NAME ...]
            suanpan cluster certificates --revoke NAME ...
            suanpan cluster certificates --new-authority
            """,
        discussion: """
            After each change, the nodes reload their files, and the command waits for them. \
            Nodes on other machines need the new files first: docs/operating/runbook.md, "Certificates", says which.

            The state is 'valid', 'revoked', 'expired' or 'not yet valid' (by this machine's clock), or 'refused': \
            its certificate authority was replaced.

            Examples:
              suanpan cluster certificates
              suanpan cluster certificates --renew node-3
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "Files without '.pem', as in node-3 or participant-7.", completion: .certificates)
    var names: [String] = []
    @Flag(help: "Issue new certificates with new keys (default: all that are accepted).") var renew = false
    @Flag(help: "Nodes refuse these certificates from now on. Their holders need new ones.") var revoke = false
    @Flag(help: "Rotate the certificate authority, and so all certificates.") var newAuthority = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try checkFlags()
        let workspace = location.workspace
        let cluster = try workspace.topology().cluster
        let changes = CertificateChanges(workspace) { Terminal.note($0) }
        let changed = try await resumable { () -> [String] in
            if renew { return try await changes.renew(names) }
            if revoke { try await changes.revoke(names) }
            if newAuthority { try await changes.replaceAuthority() }
            return names
        }
        let entries = try workspace.certificates.entries(cluster: cluster)
        let rows = entries.filter { changed.isEmpty || changed.contains($0.name) }.map(Row.init)
        let header = ["name", "issued (UTC)", "expires", "days left", "authority", "state"]
        output.render(rows, text: Table(header, rows: rows.map(\.cells), right: [3], left: [4]).text)
        // After a step on other machines, the command has just said how to continue.
        if !newAuthority, let advice = try changes.unfinishedReplacement() { Terminal.note(advice) }
    }

    private func checkFlags() throws(FlagError) {
        guard [renew, revoke, newAuthority].count(where: { $0 }) <= 1 else {
            throw FlagError("give one of --renew, --revoke and --new-authority")
        }
        if revoke, names.isEmpty { throw FlagError("--revoke needs names, as in --revoke participant-7") }
        if newAuthority, let name = names.first {
            throw FlagError("--new-authority replaces all certificates: leave out '\(name)'")
        }
        if !renew, !revoke, let name = names.first {
            throw FlagError("what should happen to '\(name)'? Add --renew or --revoke")
        }
    }

    private struct Row: Encodable {
        let name: String
        let holders: [String]
        /// With the time, so that a certificate that was renewed looks different.
        let issued: String
        let expires: String
        /// Negative after the end.
        let daysLeft: Int
        let authority: String?
        let state: String

        init(_ entry: Certificates.Entry) {
            let stored = entry.stored
            (name, holders) = (entry.name, entry.holders.map(\.description))
            (issued, expires) = ("\(stored.issued.date) \(stored.issued.timeOfDay.prefix(8))", stored.end.date)
            let seconds = Int(stored.end.milliseconds / 1_000) - Int(Clocks.wall().milliseconds / 1_000)
            daysLeft = Int((Double(seconds) / 86_400).rounded(.down))
            (authority, state) = (stored.authority, stored.status.rawValue)
        }

        var cells: [String] { [name, issued, expires, "\(daysLeft)", authority ?? "-", state] }
    }
}
