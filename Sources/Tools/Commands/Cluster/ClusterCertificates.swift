import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import SuanpanClient
import TLS
import Text

struct ClusterCertificates: ParsableCommand {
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
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        try checkFlags()
        let workspace = location.workspace
        let cluster = try workspace.topology().cluster
        let launcher = Launcher.interruptible(workspace)
        let changed: [String]
        do {
            changed = try change(launcher)
        } catch {
            if case .interrupted = error {
                launcher.explainInterruption(next: (["certificates", flag] + names).joined(separator: " "))
            }
            throw error
        }
        let entries = try workspace.certificates.entries(cluster: cluster)
        show(changed.isEmpty ? entries : entries.filter { changed.contains($0.name) })
        // After a step on other machines, the command has just said how to continue.
        if !newAuthority, let advice = try launcher.unfinishedReplacement() { Terminal.note(advice) }
    }

    /// Returns the names of the certificates to show; empty = all.
    private func change(_ launcher: Launcher) throws(LaunchError) -> [String] {
        if renew { return try launcher.renewCertificates(names) }
        if revoke { try launcher.revokeCertificates(names) }
        if newAuthority { try launcher.replaceAuthority() }
        return names
    }

    private var flag: String { renew ? "--renew" : revoke ? "--revoke" : "--new-authority" }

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

    private func show(_ entries: [Certificates.Entry]) {
        if json { return Terminal.out("[" + entries.map { Self.object($0).json }.joined(separator: ",\n ") + "]") }
        let header = ["name", "issued (UTC)", "expires", "days left", "authority", "state"]
        Terminal.out(Table(header, rows: entries.map { Self.row($0) }, right: [3], left: [4]).text)
    }

    private static func object(_ entry: Certificates.Entry) -> JSONObject {
        [
            "name": entry.name, "holders": entry.holders.map(\.description), "issued": issued(entry),
            "expires": entry.stored.end.date, "daysLeft": daysLeft(entry), "authority": entry.stored.authority,
            "state": entry.stored.status.rawValue,
        ]
    }

    private static func row(_ entry: Certificates.Entry) -> [String] {
        [
            entry.name, issued(entry), entry.stored.end.date, "\(daysLeft(entry))", entry.stored.authority ?? "-",
            entry.stored.status.rawValue,
        ]
    }

    /// With the time, so that a certificate that was renewed looks different.
    private static func issued(_ entry: Certificates.Entry) -> String {
        "\(entry.stored.issued.date) \(entry.stored.issued.timeOfDay.prefix(8))"
    }

    /// Negative after the end.
    private static func daysLeft(_ entry: Certificates.Entry) -> Int {
        let seconds = Int(entry.stored.end.milliseconds / 1_000) - Int(Clocks.wall().milliseconds / 1_000)
        return Int((Double(seconds) / 86_400).rounded(.down))
    }
}
