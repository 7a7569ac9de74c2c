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
            ParticipantsWithdraw.self,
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
            return Console.out("changed; every shard uses it within a second (directory version \(version))")
        }
        guard let behind = try shards(behind: version) else {
            return Console.out("changed; every shard uses it now (directory version \(version))")
        }
        Console.out("changed (directory version \(version))")
        Console.note(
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
              instructing,debtors,kinds,maximumAmount,unaskedUpTo,dailyCap,status
            Merchants:
              merchant,acquirer,account,category,name,city,status

            Money is in minor units. Above the amount in 'unaskedUpTo', a payment must ask the debtor's bank. Without \
            this column, every payment must ask it.
            """)
    @OptionGroup var location: DirectoryOptions
    @Argument(help: "The CSV file.", completion: .file(extensions: ["csv"])) var file: String

    func run() throws {
        let contents = try DirectoryFile(path: file)
        let directory = location.directory
        let client = try Access.asOperator(directory)
        defer { client.close() }
        let existing = try DirectoryContents(client)
        let merchants: Set<MerchantID> = try contents.hasMerchants ? Set(client.merchants().map(\.id)) : []
        let faults = contents.faults(
            existing: existing.participants, permissions: existing.permissions, merchants: merchants,
            in: try directory.topology())
        guard faults.isEmpty else { throw DirectoryFile.Faults(file: file, faults: faults) }
        // No shard has to hear of merchants.
        guard contents.hasMerchants else { return try Launcher.local(directory).apply(contents.changes) }
        try DirectoryImport.send(contents.changes, to: directory)
        Console.out("imported \(contents.changes.count.counted("merchant"))")
    }
}

struct ParticipantsList: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "list",
        abstract: "Participants, or permissions with --permissions, or merchants with --merchants.")
    @OptionGroup var location: DirectoryOptions
    @Flag(help: "Permissions instead of participants.") var permissions = false
    @Flag(help: "Merchants instead of participants.") var merchants = false
    @Flag(help: "CSV that can be imported again.") var csv = false
    @Flag(help: "Print JSON.") var json = false

    func run() throws {
        if csv, json { throw FlagError("give --csv or --json, not both") }
        if permissions, merchants { throw FlagError("give --permissions or --merchants, not both") }
        let client = try Access.asRegulator(location.directory)
        defer { client.close() }
        let text = try text(client)
        if csv { return Console.out(text) }
        // The table and the JSON have the same columns as the CSV.
        var faults: [CSVTable.Fault] = []
        let table = CSVTable(text, faults: &faults)
        let header = table.header.map(\.text)
        let rows = table.rows.map { $0.map(\.text) }
        Console.out(json ? Self.json(header, rows) : Table(header, rows: rows).text)
    }

    private func text(_ client: SuanpanClient) throws -> String {
        if merchants { return DirectoryFile.csv(try client.merchants()) }
        let contents = try DirectoryContents(client)
        return permissions ? DirectoryFile.csv(contents.permissions) : DirectoryFile.csv(contents.participants)
    }

    private static func json(_ header: [String], _ rows: [[String]]) -> String {
        let objects = rows.map { row in JSONObject(zip(header, row).map { ($0, value($1, of: $0)) }) }
        return "[" + objects.map(\.json).joined(separator: ",\n ") + "]"
    }

    private static func value(_ text: String, of column: String) -> any JSONValue {
        // A shop may be called "7".
        if column != "name", column != "city", let number = UInt64(text) { return number }
        return text.isEmpty ? String?.none : text
    }
}

struct ParticipantsSet: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change one participant; takes effect on every shard without a restart.")
    @OptionGroup var location: DirectoryOptions
    @Argument(help: "The participant's number.") var participant: UInt32
    @Option(
        help: "onboarding, active, sendSuspended, suspended or closing.",
        completion: .list(ParticipantStatus.allCases.map { "\($0)" }))
    var status: String?
    @Option(help: "Largest net debit position, in minor units.") var limit: UInt64?
    @Option(help: "How long it may take to answer a question about a payment, as in 2s.") var answerTime: String?
    @Flag(help: "Also issue a certificate in the cluster's directory, so that it can instruct from here.")
    var certificate = false

    func run() throws {
        let answerTime = try self.answerTime.map { try parseAnswerTime($0) }
        let isChange = status != nil || limit != nil || answerTime != nil
        guard isChange || certificate else {
            throw FlagError("nothing to set: give --status, --limit, --answer-time or --certificate")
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
        let before = changed.status
        if let status {
            guard let known = ParticipantStatus.allCases.first(where: { "\($0)" == status }) else {
                let names = ParticipantStatus.allCases.map { "\($0)" }.joined(separator: ", ")
                throw FlagError("--status '\(status)': choose one of \(names)")
            }
            changed.status = known
        }
        if let limit, limit > Limits.maximumParticipantLimit {
            throw FlagError("--limit \(limit): at most \(Limits.maximumParticipantLimit)")
        }
        if certificate {
            try directory.certificates.issue(participant: id, cluster: try directory.topology().cluster)
            Console.out("issued \(directory.certificates.certificate(Certificates.name(of: id)))")
            guard isChange else { return }
        }
        changed.limit = limit ?? changed.limit
        changed.answerTime = answerTime ?? changed.answerTime
        // Whoever closes a participant in default does not give its money back yet.
        if status != nil, changed.status == .active || (changed.status == .closing && before == .closing) {
            try directory.atCentralBank { $0.endDefault(of: id) }
        }
        try Launcher.local(directory).apply([.participant(changed)])
    }
}
