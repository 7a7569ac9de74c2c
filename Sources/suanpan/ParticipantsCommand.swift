import ArgumentParser
import ClearingModel
import ClientConnection
import CommandSupport
import Foundation
import LocalCluster
import Text
import Wire

struct ParticipantsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "participants", abstract: "The directory of participants, permissions and merchants.",
        subcommands: [
            ParticipantsImport.self, ParticipantsList.self, ParticipantsSet.self, ParticipantsFund.self,
            ParticipantsWithdraw.self, ParticipantsReservations.self, PositionCommand.self,
        ])
}

/// All participants and permissions in the directory.
struct DirectoryContents {
    let participants: [Participant]
    let permissions: [Permission]

    init(_ client: SuanpanClient) throws {
        let items = try client.list(.participants) + client.list(.permissions)
        participants = items.compactMap { if case .participant(let one) = $0 { one } else { nil } }
        permissions = items.compactMap { if case .permission(let one) = $0 { one } else { nil } }
    }
}

extension Launcher {
    /// Sends changes, and waits until every shard uses them. Once the directory has them, the command has succeeded.
    func apply(_ changes: [DirectoryChange]) throws {
        let version = try DirectoryImport.send(changes, to: directory)
        if try directory.isElsewhere() {
            return Terminal.out("changed; every shard uses it within a second (directory version \(version))")
        }
        guard let behind = try shards(behind: version) else {
            return Terminal.out("changed; every shard uses it now (directory version \(version))")
        }
        Terminal.out("changed (directory version \(version))")
        Terminal.note(
            "not yet in use in \(behind): a shard fetches the change once it has a leader. "
                + "See 'suanpan cluster status\(directory.flag)'")
    }
}

struct ParticipantsImport: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Add or change participants, permissions or merchants from CSV; all of it or nothing.",
        discussion: """
            The first line names the columns. Participants:
              id,kind,status,currency,limit,answerMs
            Permissions:
              instructing,debtors,kinds,maximumAmount,floorLimit,dailyCap,reservedCap,status
            Merchants:
              merchant,acquirer,account,category,name,city,status

            Money is in minor units. Above the amount in 'floorLimit', a payment must ask the debtor's bank. Without \
            this column, every payment must ask it. 'reservedCap' is the most that the participant may keep reserved \
            of one debtor (default: ten times 'maximumAmount').

            The command shows what it changes. A row without a status or a cap keeps the present one, and no import \
            ends a default.
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The CSV file.", completion: .file(extensions: ["csv"])) var file: String
    @Flag(help: "Only show what would change.") var dryRun = false

    func run() throws {
        var contents = try DirectoryFile(path: file)
        let directory = location.directory
        let client = try Access.asOperator(directory)
        defer { client.close() }
        let existing = try DirectoryContents(client)
        let merchants = try contents.hasMerchants ? client.merchants() : []
        let errors = contents.errors(
            existing: existing.participants, permissions: existing.permissions, merchants: Set(merchants.map(\.id)),
            in: try directory.topology())
        guard errors.isEmpty else { throw DirectoryFile.ImportError(file: file, errors: errors) }
        let present: [DirectoryChange] =
            existing.participants.map { .participant($0) } + existing.permissions.map { .permission($0) }
            + merchants.map { .merchant($0) }
        contents.keepRestrictions(of: present)
        Terminal.out(contents.differences(from: present).joined(separator: "\n"))
        if dryRun { return Terminal.note("nothing was imported, because of --dry-run") }
        // No shard has to hear of merchants.
        guard contents.hasMerchants else { return try Launcher.local(directory).apply(contents.changes) }
        try DirectoryImport.send(contents.changes, to: directory)
        Terminal.out("imported \(contents.changes.count.counted("merchant"))")
    }
}

struct ParticipantsList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Participants, or permissions with --permissions, or merchants with --merchants.")
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Permissions instead of participants.") var permissions = false
    @Flag(help: "Merchants instead of participants.") var merchants = false
    @Flag(help: "CSV that can be imported again.") var csv = false
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        if csv, json { throw FlagError("give --csv or --json, not both") }
        if permissions, merchants { throw FlagError("give --permissions or --merchants, not both") }
        let client = try Access.asRegulator(location.directory)
        defer { client.close() }
        let (text, inDefault) = try contents(client)
        if csv { return Terminal.out(text) }
        // The table and the JSON have the columns of the CSV. They also show defaults, which no import can change.
        var errors: [CSVTable.FieldError] = []
        let table = CSVTable(text, errors: &errors)
        var header = table.header.map(\.text)
        var rows = table.rows.map { $0.map(\.text) }
        if let inDefault {
            header.append("inDefault")
            rows = zip(rows, inDefault).map { $0 + ["\($1)"] }
        }
        Terminal.out(json ? Self.json(header, rows) : Table(header, rows: rows).text)
    }

    private func contents(_ client: SuanpanClient) throws -> (csv: String, inDefault: [Bool]?) {
        if merchants { return (DirectoryFile.csv(try client.merchants()), nil) }
        let contents = try DirectoryContents(client)
        if permissions { return (DirectoryFile.csv(contents.permissions), nil) }
        return (DirectoryFile.csv(contents.participants), contents.participants.map(\.isInDefault))
    }

    private static func json(_ header: [String], _ rows: [[String]]) -> String {
        let objects = rows.map { row in JSONObject(zip(header, row).map { ($0, value($1, of: $0)) }) }
        return "[" + objects.map(\.json).joined(separator: ",\n ") + "]"
    }

    private static func value(_ text: String, of column: String) -> any JSONValue {
        if column == "inDefault" { return text == "true" }
        // A shop may be called "7".
        if column != "name", column != "city", let number = UInt64(text) { return number }
        return text.isEmpty ? String?.none : text
    }
}

struct ParticipantsSet: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change one participant; takes effect on every shard without a restart.")
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant's number.") var participant: UInt32
    @Option(
        help: "onboarding, active, sendSuspended, suspended or closing.",
        completion: .list(ParticipantStatus.allCases.map { "\($0)" }))
    var status: String?
    @Option(help: "Largest net debit position, in minor units.") var limit: UInt64?
    @Option(help: "How long it may take to answer a question about a payment, as in 2s.") var responseTimeout: String?
    @Flag(help: "Also issue a certificate in the cluster's directory, so that it can instruct from here.")
    var certificate = false
    @Flag(help: "It has paid what its collateral paid for it: it may pay and withdraw again.") var endDefault = false

    func run() throws {
        let responseTimeout = try self.responseTimeout.map { try parseResponseTimeout($0) }
        let isChange = status != nil || limit != nil || responseTimeout != nil
        guard isChange || endDefault || certificate else {
            throw FlagError("nothing to set: give --status, --limit, --answer-time, --end-default or --certificate")
        }
        let directory = location.directory
        let client = try Access.asOperator(directory)
        let contents = try DirectoryContents(client)
        client.close()
        let id = ParticipantID(participant)
        guard var changed = contents.participants.first(where: { $0.id == id }) else {
            throw LaunchError.failed(
                "there is no participant \(id): 'suanpan participants import FILE\(directory.flag)' adds one")
        }
        if let status {
            guard let known = ParticipantStatus.allCases.first(where: { "\($0)" == status }) else {
                let names = ParticipantStatus.allCases.map { "\($0)" }.joined(separator: ", ")
                throw FlagError("--status '\(status)': choose one of \(names)")
            }
            changed.status = known
        }
        if let limit, limit > Limits.maximumNetDebitCap {
            throw FlagError("--limit \(limit): at most \(Limits.maximumNetDebitCap)")
        }
        if certificate {
            try directory.certificates.issue(participant: id, cluster: try directory.topology().cluster)
            Terminal.out("issued \(directory.certificates.certificate(Certificates.name(of: id)))")
            guard isChange || endDefault else { return }
        }
        changed.netDebitCap = limit ?? changed.netDebitCap
        changed.responseTimeout = responseTimeout ?? changed.responseTimeout
        let changes: [DirectoryChange] =
            (isChange ? [.participant(changed)] : []) + (endDefault ? [.defaulted(id, false)] : [])
        try Launcher.local(directory).apply(changes)
        if changed.isInDefault, !endDefault {
            Terminal.note("participant \(id) stays in default until \(id.release(in: directory))")
        }
    }
}
