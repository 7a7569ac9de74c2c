import ArgumentParser
import ClearingModel
import CommandSupport
import LocalCluster
import Participants
import SuanpanClient
import Workload

struct BankCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "bank", abstract: "Simulate banks that approve or decline authorisation requests.",
        discussion: """
            By default the banks are realistic: they respond within 20 to 200 ms, and decline 4% of the requests. A \
            line for each second shows the requests, the responses, those that came after the timeout, and the \
            payments whose outcome is not known yet. An idle second has no line.

            'suanpan cluster up' starts such banks by itself, unless the cluster was made with --no-authorisation. \
            To change their behaviour, first end them with 'suanpan cluster kill banks'. All of them keep the same \
            agreements, which 'suanpan agreement show' lists.

            Exit codes: 0 the time of --for is over, 130 interrupted.

            Example:
              suanpan simulate bank --participants 17 --latency 0 --decline 0 --for 2s
            """)
    /// Stands in the line that says that no authorisation request is missed from now on.
    static let ready = "authorise payments now"

    @OptionGroup var location: WorkspaceOptions
    @Option(help: "The participants to simulate: 'all' (without FX providers), or ids as in 104,105.")
    var participants = "all"
    @Option(help: "The participants to leave out, as in 104,105.") var except: String?
    @OptionGroup var responses: BankResponseOptions
    @Flag(help: "Also respond to requests that are pending already. The nodes scan all retained payments for them.")
    var fromStart = false
    @Flag(
        help: """
            Also subscribe to every payment that the banks pay or receive, as real banks do to book it. The result \
            counts them.
            """)
    var bookings = false
    @Option(name: .customLong("for"), help: "How long, as in 60s (default: until Ctrl-C).") var duration: String?
    @OptionGroup var output: OutputOptions

    func run() async throws {
        let workspace = location.workspace
        let behaviour = try responses.behaviour()
        let seconds = try duration.map { try BankResponseOptions.seconds($0, flag: "for") }
        func configuration(of banks: [ParticipantID]) throws -> BankConfiguration {
            var configuration = BankConfiguration(
                topology: try workspace.topology(), identities: try Access.bureaus(for: banks, workspace),
                agreementFile: workspace.agreementFile)
            configuration.behaviour = behaviour
            configuration.subscribesToBookings = bookings
            configuration.isFromStart = fromStart
            configuration.seconds = seconds
            configuration.live = { Terminal.note($0) }
            return configuration
        }
        if Supervisor.isChild, participants == "all", except == nil {
            return try await ClusterBanks(workspace: workspace, configuration: configuration).run()
        }
        let banks = try banks(in: workspace)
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
    private func banks(in workspace: Workspace) throws -> [ParticipantID] {
        let chosen =
            participants == "all" ? nil : try Self.participants(participants, flag: "participants", in: workspace)
        let left = try except.map { try Self.participants($0, flag: "except", in: workspace) } ?? []
        let client = try Access.asRegulator(workspace)
        defer { client.close() }
        let contents = try DirectoryContents(client)
        let known = Set(contents.participants.map(\.id))
        if let stranger = ((chosen ?? []) + left).first(where: { !known.contains($0) }) {
            throw LaunchError.failed(
                "there is no participant \(stranger): 'suanpan participants list\(workspace.flag)' shows all of them")
        }
        let banks = Set(chosen ?? contents.banks).subtracting(left).sorted()
        guard !banks.isEmpty else { throw LaunchError.failed("no participant is left to simulate: change --except") }
        return banks
    }

    /// Reads participants that are separated by commas.
    static func participants(_ text: String, flag: String, in workspace: Workspace) throws -> [ParticipantID] {
        try text.split(separator: ",", omittingEmptySubsequences: false).map {
            try ParticipantOption(argument: String($0)).id(in: workspace, flag: "--\(flag)")
        }
    }
}

/// How the banks respond.
struct BankResponseOptions: ParsableArguments {
    @Option(help: "The median response time; 0 = at once (default 60ms).")
    var latency: String?
    @Option(help: "The p99 of the response time (default 200ms, or as --latency).")
    var tail: String?
    @Option(
        help: """
            The share of the requests to decline: SHARE or SHARE:REASON, as in 0.03:accountBlocked. Repeat \
            the option for more reasons (default: 0.04 in all, for several reasons).
            """)
    var decline: [String] = []
    @Option(help: "FROM-TO, as in 10s-20s: an outage, in which requests get no response.") var outage: String?
    @Option(help: "The share of responses that come after the timeout.") var late = 0.0
    @Option(help: "The share of requests that get a response, and then the opposite one.") var contradict = 0.0
    @Option(name: .customLong("repeat"), help: "The share of responses that are sent twice.") var repeated = 0.0
    @Option(help: "The same seed gives the same responses.") var seed: UInt64 = 1

    func behaviour() throws(FlagError) -> BankBehaviour {
        var behaviour = BankBehaviour.usual
        behaviour.seed = seed
        if let latency {
            behaviour.medianMilliseconds = try Self.seconds(latency, flag: "latency") * 1_000
            behaviour.tailMilliseconds = behaviour.medianMilliseconds
        }
        if let tail {
            behaviour.tailMilliseconds = try Self.seconds(tail, flag: "tail") * 1_000
            let median = behaviour.medianMilliseconds
            guard latency != nil, median > 0, behaviour.tailMilliseconds >= median else {
                throw FlagError("--tail \(tail): needs a --latency that is not longer")
            }
        }
        if !decline.isEmpty { behaviour.declines = [] }
        for text in decline {
            let one = try Self.decline(text)
            if one.share != 0 { behaviour.declines.append(one) }
        }
        if let outage { behaviour.outage = try Self.span(outage) }
        (behaviour.late, behaviour.contradicting, behaviour.repeated) = (late, contradict, repeated)
        let declineFlags = decline.count > 1 ? "all --decline together" : "--decline"
        let shares: [(String, Double)] = [
            (declineFlags, behaviour.declines.reduce(0) { $0 + $1.share }), ("--late", late),
            ("--contradict", contradict), ("--repeat", repeated),
            ("--contradict and --repeat together", contradict + repeated),
        ]
        for (flags, share) in shares where !(0...1).contains(share) {
            throw FlagError("\(flags): a share is a number from 0 to 1, as in 0.05")
        }
        return behaviour
    }

    static func seconds(_ text: String, flag: String) throws(FlagError) -> Double {
        if ["0", "0ms", "0s", "0m", "0h"].contains(text) { return 0 }
        guard let seconds = LoadPlan.seconds(text) else {
            throw FlagError("--\(flag) '\(text)': give a time, as in 500ms, 30s or 5m")
        }
        return seconds
    }

    private static func span(_ text: String) throws(FlagError) -> Range<Double> {
        let ends = text.split(separator: "-", omittingEmptySubsequences: false).map(String.init)
        guard ends.count == 2 else { throw FlagError("--outage '\(text)': give FROM-TO, as in 10s-20s") }
        let from = try seconds(ends[0], flag: "outage")
        let to = try seconds(ends[1], flag: "outage")
        guard from < to else { throw FlagError("--outage '\(text)': the end must come after the beginning") }
        return from..<to
    }

    private static func decline(_ text: String) throws(FlagError) -> BankBehaviour.Decline {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        let reasons = Outcome.allCases.filter { Outcome.declineReasons.contains($0) }
        let name = parts.count == 1 ? Outcome.accountInsufficientFunds.name : parts[1]
        guard parts.count <= 2, let share = Double(parts[0]), share >= 0,
            let reason = reasons.first(where: { $0.name == name })
        else {
            throw FlagError(
                "--decline '\(text)': give SHARE or SHARE:REASON, as in 0.03:accountBlocked. The reasons are "
                    + reasons.map(\.name).joined(separator: ", "))
        }
        return .init(reason, share: share)
    }
}
