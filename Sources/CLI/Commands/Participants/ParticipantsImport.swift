import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSupervisor
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

struct ParticipantsImport: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "import",
        abstract: "Add or change participants, permissions or merchants from a CSV file.",
        discussion: """
            The first line names the columns; those in brackets are optional.
            Participants:
              id, kind, currency, netDebitCap, [status, responseTimeoutMs, name, bic,
              clearingSystem, memberId, codePrefix, repairUrl]
            Permissions:
              instructing, debtors, kinds, maximumAmount, [floorLimit, dailyCap,
              reservedCap, currency, status]
            Merchants:
              merchant, acquirer, account, category, name, city, [status, country,
              latinName, latinCity]

            The directory keeps only a token of a merchant's account. So a list has accountToken in place of account.

            With --as, an acquirer imports its own merchants, one by one, and needs no operator's key. Participant 17 \
            gives new ones the numbers 17000001 to 17001000.

            An amount's column ends with its unit: netDebitCapMinorUnits has 5200, and netDebitCapDecimal has 52.00. \
            See docs/reference/files.md.

            The command checks all rows first, sends those that differ, and shows what it has changed. If the \
            directory still refuses a row, the error says where the import stopped. An empty status, daily cap, \
            reserved cap or profile field keeps its present value, even one that somebody sets during the import. \
            No import ends a default.

            Examples:
              suanpan participants list --merchants --csv > merchants.csv
              suanpan participants import merchants.csv --dry-run
            """)
    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The CSV file.", completion: .file(extensions: ["csv"])) var file: String
    @OptionGroup var input: EncodingOption
    @Flag(help: "Only show what would change.") var dryRun = false
    @Option(
        name: .customLong("as"), help: "Import merchants with their acquirer's certificate (default: the operator's).")
    var acquirer: ParticipantOption?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let contents = try DirectoryFile(utf8: input.read(file), file: file) { try workspace.accountKey() }
        let acquirer = try await acquirer?.id(in: workspace, flag: "--as")
        if let acquirer { try requireMerchants(of: acquirer, in: contents) }
        let client = try acquirer.map { try workspace.admin.asParticipant($0) } ?? workspace.admin.asEditor()
        defer { client.close() }
        let present = try await acquirer == nil ? check(contents, with: client) : client.list(.merchants)
        let edits = contents.edits(of: present)
        if dryRun {
            let differences = contents.differences(edits)
            output.render(DirectoryResult(differences: differences), text: differences.joined(separator: "\n"))
            return Terminal.note("nothing was imported, because of --dry-run")
        }
        let (version, effects) = try await untilInterrupted { try await send(edits, of: contents, with: client) }
        let differences = contents.differences(effects)
        // The JSON has the differences in its result.
        if !output.json { output.render(differences, text: differences.joined(separator: "\n")) }
        let changed = effects.changing.count
        guard contents.hasMerchants else {
            return try await workspace.report(version, isChanged: changed > 0, differences: differences, output)
        }
        // Merchants do not reach the shards.
        output.render(
            DirectoryResult(
                directoryVersion: version, isApplied: true, isChanged: changed > 0, differences: differences),
            text: "imported \(changed.counted("merchant"))")
    }

    private func requireMerchants(of acquirer: ParticipantID, in contents: DirectoryFile) throws(Failure) {
        for (change, line) in zip(contents.changes, contents.lines) {
            if case .merchant(let merchant) = change, merchant.acquirer == acquirer { continue }
            throw Failure.usage("--as: line \(line) of \(file) is no merchant of acquirer \(acquirer): remove it")
        }
    }

    /// Checks the file against the directory, as an operator. Returns the items that it has read.
    private func check(_ contents: DirectoryFile, with client: SuanpanClient) async throws -> [DirectoryChange] {
        let participants = try await client.allParticipants()
        let permissions = try await client.permissions()
        let merchants = try await contents.hasMerchants ? client.merchants() : []
        let profiles = try await client.profiles()
        let errors = contents.errors(
            existing: participants, permissions: permissions, merchants: Set(merchants.map(\.id)),
            profiles: profiles, in: try await client.send(ClusterRequest()).map.fixed)
        guard errors.isEmpty else { throw DirectoryFile.ImportError(file: file, errors: errors) }
        var present: [DirectoryChange] = participants.map { .participant($0) }
        present += permissions.map { .permission($0) }
        present += merchants.map { .merchant($0) }
        return present + profiles.map { .profile($0) }
    }

    /// Sends the items that differ from the directory. After an error or Ctrl-C, it shows how far it has come.
    ///
    /// - Parameter edits: one for each item of the file.
    /// - Returns: the directory's version, and for each item what was really changed.
    private func send(
        _ edits: [ConditionalChange], of contents: DirectoryFile, with client: SuanpanClient
    ) async throws -> (DirectoryVersion, [ConditionalChange]) {
        func signed(_ item: DirectoryChange) -> DirectoryChange {
            if acquirer != nil, case .merchant(let merchant) = item { .ownMerchant(merchant) } else { item }
        }
        let positions: [Int] = edits.changing
        var edit = DirectoryEdit(positions.map { ConditionalChange(from: edits[$0].read, to: signed(edits[$0].new)) })
        var effects: [ConditionalChange] {
            if edit.applied == edits.count { return edit.effects }
            var all = edits
            for (position, effect) in zip(positions, edit.effects) { all[position] = effect }
            return all
        }
        do {
            defer { Terminal.progress(nil) }
            let version = try await client.carryOut(&edit) { applied in
                guard applied > 0, Terminal.canRedraw else { return }
                let text = "\(applied.grouped) of \(positions.count.grouped) changes"
                Terminal.progress(text, done: Double(applied) / Double(positions.count))
            } remake: { change, present in
                signed(contents.item(at: positions[change], replacing: present))
            }
            return (version, effects)
        } catch {
            guard edit.applied < positions.count else { throw error }
            let line = contents.lines[positions[edit.applied]]
            if edit.applied > 0 {
                let differences = contents.differences(Array(effects.prefix(contents.lines.count { $0 < line })))
                output.render(
                    DirectoryResult(isChanged: true, differences: differences),
                    text: differences.joined(separator: "\n"))
            }
            // A refusal of the directory says itself where the import stopped.
            if !(error is Failure), !output.json {
                Terminal.note(
                    "the import stopped at line \(line) of \(file). The rows before it are imported, and the next ones "
                        + "may be: import the file again")
            }
            throw error
        }
    }
}
