import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct BlockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "block", abstract: "Stop the payments of accounts, by an authority's order.",
        discussion: """
            Every shard rejects new payments of a blocked account with blockedByAuthority (RR04). Refunds are exempt, \
            and what is reserved may still be accepted. See docs/operating/blocks.md.

            Example:
              suanpan oversight block list
            """,
        subcommands: [BlockAdd.self, BlockRemove.self, BlockList.self, BlockImport.self])
}

enum BlockScope: String, CaseIterable, ExpressibleByArgument {
    case paying, receiving, both

    var scope: AccountBlock.Scope { self == .paying ? .paying : self == .receiving ? .receiving : .both }
}

struct BlockedAccountOptions: ParsableArguments {
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant that keeps the account: its id, name, BIC or member id.")
    var participant: ParticipantOption
    @Option(help: "The account's number. This needs the workspace's account key.") var account: AccountOption?
    // In a column of SQL, half of all tokens begin with a minus.
    @Option(parsing: .unconditional, help: "The account's token, as alerts and traces show it.") var token: String?

    func block(_ scope: AccountBlock.Scope) async throws -> AccountBlock {
        guard (account == nil) != (token == nil) else { throw Failure.usage("give either --account or --token") }
        let id = try await participant.id(in: location.workspace)
        guard let token = try account?.token(at: id, in: location.workspace) ?? token.flatMap(BlockFile.token) else {
            throw Failure.usage(
                "--token: give a number other than 0, or 0x and 16 digits; an account goes into --account")
        }
        return AccountBlock(participant: id, account: token, scope: scope)
    }
}

struct BlockAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Block an account, or change what its block stops.",
        discussion: """
            Example:
              suanpan oversight block add 17 --account 0099887766 --scope paying
            """)
    @OptionGroup var target: BlockedAccountOptions
    @Option(help: "What the block stops.") var scope = BlockScope.both
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let block = try await target.block(scope.scope)
        Terminal.note("blocking token \(block.account.tokenText) at participant \(block.participant)")
        try await target.location.workspace.apply([.block(block)], output)
    }
}

struct BlockRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Lift the block of an account.",
        discussion: """
            Example:
              suanpan oversight block remove 17 --account 0099887766
            """)
    @OptionGroup var target: BlockedAccountOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = target.location.workspace
        let change = try await target.block(.lifted)
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        // Otherwise a typing error would look like a lifted block.
        let present = try await client.blocks()
        guard present.contains(where: { $0.participant == change.participant && $0.account == change.account }) else {
            throw Failure(.notFound, "this account is not blocked: 'suanpan oversight block list' shows those that are")
        }
        try await workspace.apply([.block(change)], output)
    }
}

struct BlockList: AsyncParsableCommand {
    private struct Row: Encodable {
        let participant: ParticipantID
        let accountToken: String
        let scope: String
    }

    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the blocked accounts.",
        discussion: """
            Only operators and regulators may see them.

            Example:
              suanpan oversight block list --json
            """)
    @OptionGroup var location: WorkspaceOptions
    @Flag(help: "Print CSV that can be imported again.") var csv = false
    @OptionGroup var output: OutputOptions

    func run() async throws {
        if csv, output.json { throw Failure.usage("give --csv or --json, not both") }
        let client = try location.workspace.admin.asRegulator()
        defer { client.close() }
        let blocks = try await client.blocks()
        if csv { return Terminal.out(BlockFile.csv(blocks)) }
        let rows = blocks.map {
            Row(participant: $0.participant, accountToken: $0.account.tokenText, scope: "\($0.scope)")
        }
        let table = Table(
            ["participant", "token", "stops"], rows: rows.map { ["\($0.participant)", $0.accountToken, $0.scope] })
        output.render(rows, text: rows.isEmpty ? "no account is blocked" : table.text)
    }
}

struct BlockImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Add, change or lift blocks from a CSV file.",
        discussion: """
            The first line names the columns: participant, accountToken or accountNumber, and optionally scope \
            (paying, receiving, both or lifted; by default both). Other columns are ignored. Blocks that the file \
            does not name stay.

            Examples:
              suanpan oversight block list --csv > blocks.csv
              suanpan oversight block import blocks.csv
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The CSV file.", completion: .file(extensions: ["csv"])) var file: String
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let blocks = try BlockFile.read(path: file) { try workspace.accountKey() }
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        // A long file takes several requests, so the directory alone would refuse only a part of it.
        let known = Set(try await client.allParticipants().map(\.id))
        if let unknown = blocks.first(where: { !known.contains($0.participant) })?.participant {
            throw Failure(.unknownParticipant, "\(file): there is no participant \(unknown). Nothing was imported")
        }
        let lifted = blocks.filter { $0.scope == .lifted }
        let summary = "\((blocks.count - lifted.count).counted("block")) to set, \(lifted.count.grouped) to lift"
        if blocks.isEmpty { return output.render(DirectoryResult(), text: summary) }
        output.remark(summary)
        // Lifted blocks make room for the others.
        try await workspace.apply((lifted + blocks.filter { $0.scope != .lifted }).map { .block($0) }, output)
    }
}
