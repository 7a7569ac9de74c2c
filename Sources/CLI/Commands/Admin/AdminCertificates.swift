import ArgumentParser
import SuanpanAdmin
import SuanpanClient
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanTLS
import SuanpanText
import SuanpanWorkspace

struct AdminCertificates: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certificates", abstract: "List, renew or revoke certificates without downtime.",
        discussion: """
            After each change, the nodes reload their files, and the command waits for them. \
            Nodes on other machines need the new files first: docs/operating/runbook.md, "Certificates", says which.

            Example:
              suanpan admin certificates
            """,
        subcommands: [CertificatesList.self, CertificatesRenew.self, CertificatesRevoke.self, NewAuthority.self],
        defaultSubcommand: CertificatesList.self)
}

struct CertificatesList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the certificates of the workspace.",
        discussion: """
            The state is 'valid', 'revoked', 'expired' or 'not yet valid' (by this machine's clock), or 'refused': \
            its certificate authority was replaced.

            Example:
              suanpan admin certificates list
            """)

    @OptionGroup var options: CertificateOptions

    func run() throws { try options.show() }
}

struct CertificatesRenew: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "renew", abstract: "Issue new certificates with new keys (default: all that are accepted).",
        discussion: """
            Example:
              suanpan admin certificates renew node-3
            """)

    @Argument(help: "Files without '.pem', as in node-3 or participant-7.", completion: .certificates)
    var names: [String] = []
    @OptionGroup var options: CertificateOptions

    func run() async throws { try await options.show(resumable { try await options.changes.renew(names) }) }
}

struct CertificatesRevoke: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke", abstract: "Let the nodes refuse certificates. Their holders need new ones.",
        discussion: """
            Examples:
              suanpan admin certificates revoke participant-7
              suanpan admin certificates renew participant-7
            """)

    @Argument(help: "Files without '.pem', as in node-3 or participant-7.", completion: .certificates)
    var names: [String]
    @OptionGroup var options: CertificateOptions

    func run() async throws {
        try await resumable { try await options.changes.revoke(names) }
        try options.show(names)
    }
}

struct NewAuthority: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "new-authority", abstract: "Rotate the certificate authority, and so all certificates.",
        discussion: """
            Example:
              suanpan admin certificates new-authority
            """)

    @OptionGroup var options: CertificateOptions

    func run() async throws {
        try await resumable { try await options.changes.replaceAuthority() }
        // After a step on other machines, the command has just said how to continue.
        try options.show(advises: false)
    }
}

struct CertificateOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @OptionGroup var output: OutputOptions

    var changes: CertificateChanges { CertificateChanges(location.workspace.admin) { Terminal.note($0) } }

    /// Shows the certificates with these names, or all of them.
    func show(_ names: [String] = [], advises: Bool = true) throws {
        let workspace = location.workspace
        let entries = try workspace.certificates.entries(cluster: workspace.topology().cluster)
        let rows = entries.filter { names.isEmpty || names.contains($0.name) }.map(Row.init)
        let header = ["name", "issued (UTC)", "expires", "days left", "authority", "state"]
        output.render(rows, text: Table(header, rows: rows.map(\.cells), right: [3], left: [4]).text)
        if advises, let advice = try changes.unfinishedReplacement() { Terminal.note(advice) }
    }

    private struct Row: Encodable {
        let name: String
        let holders: [String]
        /// The date and time of issue. The time tells a renewed certificate from its predecessor.
        let issued: String
        let expires: String
        /// The days until the certificate expires; negative once it has expired.
        let daysLeft: Int
        let authority: String?
        let state: String

        init(_ entry: Certificates.Entry) {
            let stored = entry.stored
            name = entry.name
            holders = entry.holders.map(\.description)
            issued = "\(stored.issued.date) \(stored.issued.timeOfDay.prefix(8))"
            expires = stored.end.date
            let seconds = Int(stored.end.milliseconds / 1_000) - Int(Clocks.wall().milliseconds / 1_000)
            daysLeft = Int((Double(seconds) / 86_400).rounded(.down))
            authority = stored.authority
            state = stored.status.rawValue
        }

        var cells: [String] { [name, issued, expires, "\(daysLeft)", authority ?? "-", state] }
    }
}
