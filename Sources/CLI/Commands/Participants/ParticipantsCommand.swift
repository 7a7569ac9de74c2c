import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct ParticipantsCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "participants", abstract: "Manage participants, permissions and merchants.",
        discussion: """
            Wherever a command takes a participant, give its id, its name, its BIC, or its member id as in \
            CNAPS:102100099996. A plain number is always an id.

            Example:
              suanpan participants list
            """,
        subcommands: [
            ParticipantsImport.self, ParticipantsList.self, ParticipantsSet.self, ParticipantsCertify.self,
            ParticipantsEndDefault.self, ParticipantsFund.self,
            ParticipantsWithdraw.self, ParticipantsReservations.self, PositionCommand.self,
        ])
}

/// What a command has changed in the directory.
struct DirectoryResult: Encodable {
    /// The directory's version with the changes; `nil` = none were to be made.
    var directoryVersion: DirectoryVersion?
    /// Whether every shard uses the changes.
    var isApplied = false
    /// Of the calendar and of an import: whether the directory differs from before.
    var isChanged: Bool?
    /// Of an import: what it has changed, or would change in a dry run.
    var differences: [String]?
}

extension Workspace {
    /// Sends plain writes, and waits until every shard uses them.
    func apply(_ changes: [DirectoryChange], _ output: OutputOptions) async throws {
        try await report(admin.change(changes), output)
    }

    /// Waits until every shard uses a version of the directory, and prints the result. If a shard is behind, the
    /// exit code says so: a script must not take a bank for suspended, or an account for blocked, before it is.
    func report(
        _ version: DirectoryVersion, isChanged: Bool? = nil, differences: [String]? = nil, _ output: OutputOptions
    ) async throws {
        let behind = try await admin.shards(behind: version)
        output.render(
            DirectoryResult(
                directoryVersion: version, isApplied: behind == nil, isChanged: isChanged, differences: differences),
            text: isChanged == false
                ? "the same as before"
                : "changed\(behind == nil ? ", and applied by every shard" : "") (directory version \(version))")
        guard let behind else { return }
        Terminal.note(
            "not yet in use in \(behind): a shard fetches the change once it has a leader. "
                + "See 'suanpan cluster status', and repeat this command until it exits with 0")
        throw ExitCode(ExitStatus.unknown)
    }
}

struct ParticipantsList: AsyncParsableCommand {
    enum Subject: EnumerableFlag {
        case participants, profiles, permissions, merchants

        static func help(for value: Self) -> ArgumentHelp? { "List the \(value)." }
    }

    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List participants, their profiles, permissions or merchants.",
        discussion: """
            Tables shorten long names. --profiles shows full names, BICs and member ids. CSV and JSON have all fields.

            Examples:
              suanpan participants list
              suanpan participants list --profiles
              suanpan participants list --permissions --csv
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag var subject = Subject.participants
    @Flag(help: "Print CSV that can be imported again.") var csv = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
        if csv, output.json { throw Failure.usage("give --csv or --json, not both") }
        let admin = location.workspace.admin
        let client = try subject == .merchants ? admin.asAnybody() : admin.asRegulator()
        defer { client.close() }
        let profiles = try await client.profiles()
        let tables = DirectoryTables(names: ParticipantNames(profiles))
        if subject == .merchants {
            let merchants = try await client.merchants()
            return show(tables.merchants(merchants), DirectoryList(merchants))
        }
        let participants = try await client.allParticipants()
        if subject == .permissions {
            let permissions = try await client.permissions()
            return show(tables.permissions(permissions, among: participants), DirectoryList(permissions))
        }
        if csv, try await !client.blocks().isEmpty {
            Terminal.note("blocks are not in this file: 'suanpan oversight block list --csv'")
        }
        show(
            subject == .profiles ? tables.profiles(participants) : tables.participants(participants),
            DirectoryList(participants, profiles: profiles))
    }

    private func show(_ table: @autoclosure () -> Table, _ list: @autoclosure () -> DirectoryList) {
        output.json ? output.render(list(), text: "") : Terminal.out(csv ? list().csv : table().text)
    }
}

extension ParticipantStatus: ExpressibleByArgument {
    public static var allValueStrings: [String] { allCases.map { "\($0)" } }
    public static var defaultCompletionKind: CompletionKind { .list(allValueStrings) }

    public init?(argument: String) {
        guard let known = Self.allCases.first(where: { "\($0)" == argument }) else { return nil }
        self = known
    }
}

struct ParticipantsSet: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "set", abstract: "Change one participant, without a restart.",
        discussion: """
            Only the given fields change, even if somebody changes others at the same time.

            A BIC or member id stays with its participant for ever: no other participant in the same currency can get \
            it, even after '' has removed it from the profile. So does a code prefix, in all currencies.

            Examples:
              suanpan participants set 28 --name "Example Bank" --bic EXAMCNB0 \\
                --member-id CNAPS:999100000028
              suanpan participants set "Example Bank" --net-debit-cap 1000.00
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: its id, name, BIC or member id.") var participant: ParticipantOption
    @Option(help: "Its name, in any script.") var name: String?
    @Option(help: "Its BIC, of 8 or 11 characters.") var bic: String?
    @Option(
        name: .customLong("member-id"),
        help: ArgumentHelp("Its id in a clearing system, as in USABA:021000021.", valueName: "system:id"))
    var memberID: String?
    @Option(help: ArgumentHelp("How the payers' codes of its wallets begin: 10 to 99.", valueName: "digits"))
    var codePrefix: String?
    @Option(
        name: .customLong("repair-url"),
        help: ArgumentHelp("Where its customers repair an account after a rejection.", valueName: "https-address"))
    var repairURL: String?
    @Option(help: "Its status.") var status: ParticipantStatus?
    @Option(help: ArgumentHelp("Its largest net debit position, as in 1000.00.", valueName: "amount"))
    var netDebitCap: MoneyOption?
    @Option(help: "The cap's ISO 4217 code, as in CNY (default: the participant's currency).")
    var currency: CurrencyOption?
    @Option(
        in: DurationOption.responseTimeouts,
        help: ArgumentHelp(
            "How long it may take to respond to an authorisation request, as in 2s.", valueName: "duration"))
    var responseTimeout: DurationOption?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let changesParticipant = status != nil || netDebitCap != nil || responseTimeout != nil
        let changesProfile = [name, bic, memberID, codePrefix, repairURL].contains { $0 != nil }
        guard changesParticipant || changesProfile else {
            throw Failure.usage("nothing to set: give an option such as --name, --status or --net-debit-cap")
        }
        let workspace = location.workspace
        let known = try await participant.entry(in: workspace)
        let id = known.id
        try currency?.require(known.currency, of: "participant \(id)")
        let client = try workspace.admin.asEditor()
        defer { client.close() }
        var read: [DirectoryChange?] = changesParticipant ? [.participant(known)] : []
        if changesProfile { read.append(try await client.profile(of: id).map { .profile($0) }) }
        func changed(_ position: Int, _ present: DirectoryChange?) throws -> DirectoryChange {
            switch present {
            case .participant(let old): return .participant(try entry(was: old))
            case .profile(let old): return .profile(try profile(of: id, was: old))
            // A disaster recovery has lost the participant since it was read.
            case _ where position == 0 && changesParticipant: throw Failure.unknownParticipant(id)
            default: return .profile(try profile(of: id, was: nil))
            }
        }
        var edit = DirectoryEdit(try read.enumerated().map { ConditionalChange(from: $1, to: try changed($0, $1)) })
        try await workspace.report(client.carryOut(&edit, remake: changed), output)
        if known.isInDefault {
            Terminal.note("participant \(id) stays in default until \(id.endDefaultCommand)")
        }
    }

    private func entry(was old: Participant) throws -> Participant {
        var entry = old
        entry.status = status ?? old.status
        // In units of 100 ms.
        if let responseTimeout { entry.responseTimeout = UInt16((responseTimeout.seconds * 10).rounded()) }
        if let netDebitCap {
            entry.netDebitCap = try netDebitCap.minorUnits(
                in: old.currency, flag: "--net-debit-cap", range: 0...Limits.maximumNetDebitCap)
        }
        return entry
    }

    private func profile(of id: ParticipantID, was old: ParticipantProfile?) throws(Failure) -> ParticipantProfile {
        guard let name = name ?? old?.name else {
            throw Failure.usage("participant \(id) has no name yet: give --name too")
        }
        var profile = old ?? ParticipantProfile(participant: id, name: name)
        profile.name = name
        profile.bic = bic ?? profile.bic
        profile.codePrefix = codePrefix ?? profile.codePrefix
        profile.repairURL = repairURL ?? profile.repairURL
        if let memberID {
            let parts = memberID.split(separator: ":").map(String.init)
            guard memberID.isEmpty || parts.count == 2 else {
                throw Failure.usage("--member-id '\(memberID)': give the clearing system too, as in CNAPS:102100099996")
            }
            profile.clearingSystem = parts.first ?? ""
            profile.memberID = parts.last ?? ""
        }
        if let reason = profile.inputError { throw Failure.usage(reason) }
        return profile
    }
}

struct ParticipantsCertify: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "certify", abstract: "Issue a participant's certificate into the workspace.",
        discussion: """
            Example:
              suanpan participants certify 29
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: its id, name, BIC or member id.") var participant: ParticipantOption
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let id = try await participant.entry(in: workspace).id
        try workspace.certificates.issue(participant: id, cluster: try workspace.topology().cluster)
        let path = workspace.certificates.certificate(Certificates.name(of: id))
        output.render(["certificate": path], text: "issued \(path)")
    }
}

struct ParticipantsEndDefault: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "end-default",
        abstract: "End a default, after the participant has repaid what its collateral covered.",
        discussion: """
            Example:
              suanpan participants end-default 17
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: its id, name, BIC or member id.") var participant: ParticipantOption
    @OptionGroup var output: OutputOptions

    func run() async throws {
        try await location.workspace.apply([.defaulted(participant.entry(in: location.workspace).id, false)], output)
    }
}

extension ParticipantOption {
    /// The participant as the directory has it.
    fileprivate func entry(in workspace: Workspace) async throws -> Participant {
        let id = try await id(in: workspace)
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        if let known = try await client.participant(id) { return known }
        throw Failure(.unknownParticipant, "there is no participant \(id): 'suanpan participants import FILE' adds one")
    }
}
