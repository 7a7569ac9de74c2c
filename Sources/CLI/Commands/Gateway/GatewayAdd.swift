import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanClientCore
import SuanpanCommandSupport
import SuanpanDirectory
import SuanpanSupervisor
import SuanpanWire
import SuanpanWorkspace

struct GatewayAdd: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Let a participant use the gateways, without a restart.",
        discussion: """
            The participant gets a certificate if it has none, a file for 'curl -K', and a .p12 file for browsers. \
            Simulated banks and generated loads leave it out from now on. The command can be repeated.

            With stand-in, nobody can debit the participant: its floor limit is 0 with every institution. To raise it, \
            import a permission for this participant alone, with a daily cap.

            With --sponsor, the command first adds an indirect participant of this name to the directory. It pays with \
            its sponsor's funds, and gets the next free id.

            Examples:
              suanpan gateway add 28 --stand-in
              suanpan gateway add "Hill Rural Bank" --sponsor 17 --net-debit-cap 50000.00
            """)

    @OptionGroup var location: WorkspaceOptions
    @Argument(help: "The participant: its id, name, BIC or member id. With --sponsor: its name.")
    var participant: ParticipantOption
    @Flag(
        inversion: .prefixedNo,
        help: "The gateway responds to its authorisation requests: it approves credits, and declines debits.")
    var standIn: Bool?
    @Option(help: "The sponsor of a new indirect participant.") var sponsor: ParticipantOption?
    @Option(help: ArgumentHelp("With --sponsor: how much it may owe, as in 50000.00.", valueName: "amount"))
    var netDebitCap: MoneyOption?
    @OptionGroup var output: OutputOptions

    private var workspace: Workspace { location.workspace }

    private struct Result: Encodable {
        let participant: ParticipantID
        let standIn: Bool
        /// `nil` if no gateway runs on this machine.
        let address: String?
        /// The paths of the files.
        let certificate, key, curl, p12, password: String
    }

    func run() async throws {
        guard (sponsor == nil) == (netDebitCap == nil) else {
            throw Failure.usage("give --sponsor and --net-debit-cap together")
        }
        // A broken file stops the command before it changes the directory.
        let file = try workspace.gatewayFile()
        let id = try await chosen()
        let standsIn = standIn ?? file.participants.contains { $0.id == id && $0.standsIn }
        // Whenever the command is interrupted, no gateway stands in for a bank that the ledger does not protect.
        if standsIn { try await tellLedger(id, hasStandIn: true) }
        let added = try await workspace.admin.addToGateway([id], standsIn: standsIn)[0]
        if standIn == false { try await tellLedger(id, hasStandIn: false) }
        let files = workspace.certificates
        let name = Certificates.name(of: id)
        // A revoked certificate is renewed only if somebody says so.
        _ = try Access.identity(name, workspace)
        let address = workspace.runningGateways().sorted { $0.key < $1.key }.compactMap { $0.value?.address }.first
        let result = Result(
            participant: id, standIn: added.standsIn, address: address, certificate: files.certificate(name),
            key: files.key(name), curl: files.curlFile(name), p12: files.browserFile(name),
            password: files.passwordFile(name))
        let rows = [("for curl", result.curl), ("for browsers", result.p12), ("its password", result.password)]
        let next =
            address.map { "Try it:\n  curl -K \(result.curl.shortPath) \\\n    \($0)/v1/caller" }
            ?? "No gateway runs here: 'suanpan gateway' starts one."
        let label = await ParticipantNames(of: [id], in: workspace).label(id)
        output.render(
            result,
            text: "participant \(label) uses the gateway, \(added.standsIn ? "with" : "without") stand-in\n"
                + rows.map { "  \($0)\(String(repeating: " ", count: 14 - $0.count))\($1.shortPath)\n" }.joined() + next
        )
        if workspace.admin.processes == nil {
            Terminal.note("gateways on other machines need gateway.yaml and certificates/gateway-client-* anew")
        }
    }

    private func tellLedger(_ id: ParticipantID, hasStandIn: Bool) async throws {
        try await awaitShards(workspace.admin.change([.standIn(id, hasStandIn)]))
        guard hasStandIn else { return }
        let client = try workspace.admin.asOperator()
        defer { client.close() }
        let raised = try await client.permissions().filter {
            $0.debtors == .one(id) && $0.status == .active && $0.floorLimit > 0 && $0.dailyCap > 0
        }
        for one in raised { Terminal.note("participant \(one.instructing) keeps its floor limit, under its daily cap") }
    }

    private func awaitShards(_ version: DirectoryVersion) async throws {
        guard let behind = try await workspace.admin.shards(behind: version) else { return }
        Terminal.note("not yet known in \(behind): see 'suanpan cluster status'")
    }

    private func chosen() async throws -> ParticipantID {
        let client = try workspace.admin.asEditor()
        defer { client.close() }
        let id = try await (sponsor ?? participant).id(
            in: workspace, flag: sponsor == nil ? "participant" : "--sponsor")
        guard let known = try await querying({ try await client.participant(id) }) else {
            throw Failure.unknownParticipant(id)
        }
        guard let netDebitCap else { return id }
        guard id.sponsor == nil else {
            throw Failure.usage("--sponsor \(id): it is indirect itself, so give its sponsor")
        }
        let cap = try netDebitCap.minorUnits(
            in: known.currency, flag: "--net-debit-cap", range: 0...Limits.maximumNetDebitCap)
        var tries = 0
        while true {
            let (indirect, request) = try await indirect(behind: known, cap: cap, client)
            let reply = try await client.send(request)
            guard let failure = reply.failures.first else {
                try await awaitShards(reply.version)
                return indirect
            }
            // After a conflict the id may be taken, so the choice begins anew.
            tries += 1
            guard failure.error == .conflict, tries < DirectoryEdit.mostTries else {
                throw Failure.directoryRefused(failure, of: request.command.changes, applied: 0)
            }
        }
    }

    /// Finds the sponsor's participant of this name, or a free id for it. The request gives it this cap.
    private func indirect(
        behind sponsor: Participant, cap: UInt64, _ client: SuanpanClient
    ) async throws -> (ParticipantID, ConditionalChangeRequest) {
        let name = participant.text
        guard UInt64(name) == nil else {
            throw Failure.usage("with --sponsor, give a name: the command chooses the id")
        }
        // The participants are read first. Otherwise a command that adds the same name between the two reads would only
        // seem to have taken an id, and the name would get a second one.
        let all = try await querying { try await client.allParticipants() }
        let profiles = try await querying { try await client.profiles() }
        let same = profiles.first { $0.name == name && $0.participant.sponsor == sponsor.id }
        let step = Int(ParticipantID.directIDs.upperBound) + 1
        let taken = Set(all.map(\.id))
        let free = stride(from: Int(sponsor.id.rawValue) + step, through: Int(UInt32.max), by: step)
            .map { ParticipantID(UInt32($0)) }.first { !taken.contains($0) }
        guard let id = same?.participant ?? free else {
            throw Failure(.notAllowed, "participant \(sponsor.id) has no room for another one: choose another sponsor")
        }
        let profile = same ?? ParticipantProfile(participant: id, name: name)
        if let reason = profile.inputError { throw Failure.usage(reason) }
        let known = all.first { $0.id == id }
        var entry = known ?? Participant(id: id, kind: .indirect, currency: sponsor.currency, netDebitCap: 0)
        entry.netDebitCap = cap
        let changes = [
            ConditionalChange(from: known.map { .participant($0) }, to: .participant(entry)),
            ConditionalChange(from: same.map { .profile($0) }, to: .profile(profile)),
        ]
        return (id, ConditionalChangeRequest(changes: changes))
    }
}
