import ArgumentParser
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanClient
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanScenarios
import SuanpanSimulatedBanks
import SuanpanSupervisor
import SuanpanTestAccounts
import SuanpanText
import SuanpanWorkload
import SuanpanWorkspace

struct BankCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bank", abstract: "Simulate banks that approve or decline authorisation requests.",
        discussion: """
            By default the banks respond within 20 to 200 ms. They decline 4% of the requests of 'suanpan load', and \
            approve all others, unless a test account says otherwise (docs/test-your-integration.md). A \
            line for each second shows the requests, the responses, those that came after the timeout, and the \
            payments whose outcome is not known yet. An idle second has no line.

            'suanpan cluster up' starts such banks by itself, unless the cluster was made with --no-authorisation. \
            To change their behaviour, first end them with 'suanpan fault kill banks'. All of them keep the same \
            agreements, in agreements.csv. --help-hidden shows the options for late, repeated and contradictory \
            responses.

            Exit codes: 0 the time of --for is over, 130 interrupted.

            Example:
              suanpan simulate bank --participants 17 --latency 0 --decline 0 --for 2s
            """)
    /// Stands in the line that says that no authorisation request is missed from now on.
    static let ready = "authorise payments now"

    @OptionGroup var location: WorkspaceOptions
    @Option(
        help:
            "The participants to simulate: 'all' (without FX providers and those of the gateway), or ids as in 104,105."
    )
    var participants = "all"
    @Option(help: .advanced("The participants to leave out, as in 104,105.")) var except: String?
    @OptionGroup var responses: BankResponseOptions
    @Option(
        name: .customLong("banks"), help: "A table of banks with their own response times and cities.",
        completion: .file(extensions: ["csv"]))
    var table: String?
    @Option(help: "The city of the banks that have none in the table. Their messages take its simulated distances.")
    var city: String?
    @Flag(
        help: .advanced(
            "Also respond to requests that are pending already. The nodes scan all retained payments for them."))
    var fromStart = false
    @Flag(
        help: .advanced(
            """
            Also subscribe to every payment that the banks pay or receive, as real banks do to book it. The result \
            counts them.
            """))
    var bookings = false
    @Option(name: .customLong("for"), help: "How long, as in 60s (default: until Ctrl-C).") var duration:
        DurationOption?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let behaviour = try responses.behaviour()
        let atGateway = GatewayParticipants(workspace)
        let table: BankTable? = try table.map { try BankTable(InputFile($0, limit: .table)) }
        func configuration(of banks: [ParticipantID]) throws -> BankConfiguration {
            var configuration = try BankConfiguration(banks, behaviour, table: table, city: city, in: workspace)
            configuration.subscribesToBookings = bookings
            configuration.isFromStart = fromStart
            configuration.leftOut = { atGateway.now }
            configuration.seconds = duration?.seconds
            configuration.live = { Terminal.note($0) }
            return configuration
        }
        if Supervisor.isChild, participants == "all", except == nil {
            return try await ClusterBanks(workspace: workspace, atGateway: atGateway, configuration: configuration)
                .run()
        }
        let banks = try await banks(in: workspace, atGateway: atGateway.now)
        var chosen = try configuration(of: banks)
        chosen.ready = {
            Supervisor.report(ChildReport(participants: banks.count))
            Terminal.note("\(banks.count) participants \(Self.ready)")
            Terminal.note(BankResult.heading)
        }
        let result = try await untilInterrupted { [chosen] in try await BankRunner.run(chosen) }
        for error in result.errors.suffix(5) { Terminal.note("connection: \(error)") }
        output.render(result, text: result.table)
        if result.interrupted { throw ExitCode(ExitStatus.interrupted) }
    }

    /// The participants that the user has chosen.
    private func banks(in workspace: Workspace, atGateway: Set<ParticipantID>) async throws -> [ParticipantID] {
        let chosen =
            participants == "all" ? nil : try await Self.participants(participants, "--participants", workspace)
        let left = try await Self.participants(except, "--except", workspace)
        let client = try workspace.admin.asRegulator()
        defer { client.close() }
        let all = try await client.allParticipants()
        if let stranger = Set((chosen ?? []) + left).subtracting(all.map(\.id)).min() {
            throw Failure.unknownParticipant(stranger)
        }
        if let taken = chosen?.first(where: atGateway.contains) {
            throw Failure(
                .notAllowed, "participant \(taken) responds through the gateway: see \(workspace.gatewayPath)")
        }
        let banks = Set(chosen ?? all.banks).subtracting(left + atGateway).sorted()
        guard !banks.isEmpty else { throw Failure(.notAllowed, "no participant is left to simulate: change --except") }
        return banks
    }

    /// Reads participants that are separated by commas.
    static func participants(_ text: String?, _ flag: String, _ workspace: Workspace) async throws -> [ParticipantID] {
        var ids: [ParticipantID] = []
        for word in text?.split(separator: ",", omittingEmptySubsequences: false) ?? [] {
            ids.append(try await ParticipantOption(argument: String(word)).id(in: workspace, flag: flag))
        }
        return ids
    }
}

extension BankConfiguration {
    /// Banks with one certificate, or a few, for each city.
    init(
        _ banks: [ParticipantID], _ behaviour: BankBehaviour, table: BankTable?, city: String?, in workspace: Workspace
    ) throws {
        self.init(topology: try workspace.topology(), identities: [], agreementFile: workspace.agreementFile)
        let known: [String] = topology.nodes.map(\.city)
        let own: [ParticipantID: String?] = Dictionary(
            uniqueKeysWithValues: table?.banks.map { ($0.id, $0.city) } ?? [])
        for (name, ids) in Dictionary(grouping: banks, by: { (own[$0] ?? nil) ?? city }).sorted(by: {
            $0.value[0] < $1.value[0]
        }) {
            let bureaus: [ClientIdentity] = try Access.bureaus(for: ids, workspace)
            identities += bureaus
            cities += repeatElement(try known.city(named: name), count: bureaus.count)
        }
        self.behaviour = behaviour
        self.behaviour.table = table.map(ResponseTimes.init)
        testAccounts = TestAccountTokens(key: try workspace.accountKey())
    }
}

/// How the banks respond.
struct BankResponseOptions: ParsableArguments {
    @Option(help: "The median response time; 0 = at once (default 60ms).")
    var latency: DurationOption?
    @Option(help: .advanced("The p99 of the response time (default 200ms, or as --latency)."))
    var tail: DurationOption?
    @Option(
        help: """
            The share of the requests to decline: SHARE or SHARE:REASON, as in 0.03:accountBlocked. Repeat \
            the option for more reasons (default: 0.04 of a load, for several reasons).
            """, transform: Self.decline)
    var decline: [BankBehaviour.Decline] = []
    @Option(
        help: .advanced("FROM-TO, as in 10s-20s: an outage, in which requests get no response."), transform: Self.span)
    var outage: Range<Double>?
    @Option(in: 0...1, help: .advanced("The share of responses that come after the timeout.")) var late = 0.0
    @Option(in: 0...1, help: .advanced("The share of requests that get a response, and then the opposite one."))
    var contradict =
        0.0
    @Option(name: .customLong("repeat"), in: 0...1, help: .advanced("The share of responses that are sent twice."))
    var repeated =
        0.0
    @Option(help: "The same seed gives the same responses.") var seed: UInt64 = 1

    func behaviour() throws(Failure) -> BankBehaviour {
        var behaviour = BankBehaviour.usual
        if let tail, latency.map({ $0.seconds == 0 || $0 > tail }) ?? true {
            throw Failure.usage("--tail \(tail): needs a --latency that is not longer")
        }
        if let latency {
            behaviour.medianMilliseconds = latency.seconds * 1_000
            behaviour.tailMilliseconds = (tail ?? latency).seconds * 1_000
        }
        if !decline.isEmpty { behaviour.declines = decline.filter { $0.share > 0 } }
        behaviour.declinesOnlyLoad = decline.isEmpty
        behaviour.late = late
        behaviour.contradicting = contradict
        behaviour.repeated = repeated
        behaviour.outage = outage
        behaviour.seed = seed
        if decline.reduce(0, { $0 + $1.share }) > 1 {
            throw Failure.usage("--decline: give shares of at most 1 in all")
        }
        if contradict + repeated > 1 {
            throw Failure.usage("--contradict and --repeat: give shares of at most 1 in all")
        }
        return behaviour
    }

    private static func span(_ text: String) throws -> Range<Double> {
        let ends = text.split(separator: "-", omittingEmptySubsequences: false).map {
            DurationOption(argument: String($0))
        }
        guard ends.count == 2, let from = ends[0], let to = ends[1], from < to else {
            throw ValidationError("give FROM-TO with the earlier time first, as in 10s-20s")
        }
        return from.seconds..<to.seconds
    }

    private static func decline(_ text: String) throws -> BankBehaviour.Decline {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        let reasons = Outcome.allCases.filter { Outcome.declineReasons.contains($0) }
        let name = parts.count == 1 ? Outcome.accountInsufficientFunds.name : parts[1]
        guard parts.count <= 2, let share = Double(parts[0]), share >= 0,
            let reason = reasons.first(where: { $0.name == name })
        else {
            throw ValidationError(
                "give SHARE or SHARE:REASON, as in 0.03:accountBlocked. The reasons are "
                    + reasons.map(\.name).joined(separator: ", "))
        }
        return .init(reason, share: share)
    }
}
