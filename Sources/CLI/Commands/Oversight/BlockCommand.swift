import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct BlockCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "block", abstract: "Stop the payments of accounts, by an authority's order.",
        discussion: """
            Every shard rejects new payments of a blocked account with blockedByAuthority (RR04). It may still refund, \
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

    func order(_ scope: AccountBlock.Scope) async throws -> BlockOrder {
        guard (account == nil) != (token == nil) else { throw Failure.usage("give either --account or --token") }
        let id = try await participant.id(in: location.workspace)
        guard let token = try account?.token(at: id, in: location.workspace) ?? token.flatMap(BlockFile.token) else {
            throw Failure.usage(
                "--token: give a number other than 0, or 0x and 16 digits; an account goes into --account")
        }
        return BlockOrder(AccountBlock(participant: id, account: token, scope: scope), number: account?.text)
    }
}

extension Workspace {
    /// Sets and lifts blocks, and names the other spellings that this concerns.
    fileprivate func apply(_ orders: [BlockOrder], beside present: [AccountBlock], _ output: OutputOptions) async throws
    {
        let plan = try BlockPlan(orders, present: present) { try accountKey() }
        for remark in plan.remarks { Terminal.note(remark) }
        try await apply(plan.changes.map { .block($0) }, output)
    }
}

struct BlockAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Block an account, or change what its block stops.",
        discussion: """
            A number with leading zeros is also blocked without them, as a spreadsheet saves it.

            Example:
              suanpan oversight block add 17 --account 0099887766 --scope paying
            """)
    @OptionGroup var target: BlockedAccountOptions
    @Option(help: "What the block stops.") var scope = BlockScope.both
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = target.location.workspace
        let order = try await target.order(scope.scope)
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        Terminal.note("blocking token \(order.block.account.tokenText) at participant \(order.block.participant)")
        try await workspace.apply([order], beside: client.blocks(), output)
    }
}

struct BlockRemove: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Lift the block of an account.",
        discussion: """
            It lifts only the spelling that you give, and names those with more or fewer leading zeros that stay blocked.

            Example:
              suanpan oversight block remove 17 --account 0099887766
            """)
    @OptionGroup var target: BlockedAccountOptions
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = target.location.workspace
        let order = try await target.order(.lifted)
        let change = order.block
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        // Otherwise a typing error would look like a lifted block.
        let present = try await client.blocks()
        guard present.contains(where: { $0.participant == change.participant && $0.account == change.account }) else {
            throw Failure(.notFound, "this account is not blocked: 'suanpan oversight block list' shows those that are")
        }
        try await workspace.apply([order], beside: present, output)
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
    @OptionGroup var input: EncodingOption
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let orders = try BlockFile.read(input.read(file), file: file) { try workspace.accountKey() }
        let blocks = orders.map(\.block)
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
        try await workspace.apply(orders, beside: client.blocks(), output)
    }
}
