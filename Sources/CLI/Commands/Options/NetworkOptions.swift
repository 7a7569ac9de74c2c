import ArgumentParser
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanScenarios
import SuanpanText

/// The flags that give an experiment the user's own layout.
struct LayoutOptions: ParsableArguments {
    @Option(
        help: "A topology file with the cluster's nodes, replicas and distances.",
        completion: .file(extensions: ["yaml"]))
    var topology: String?
    @Option(help: "The city of all leaders.") var leaders: String?

    var isGiven: Bool { topology != nil || leaders != nil }

    func cluster(from usual: Scenario.Cluster) throws -> Scenario.Cluster {
        var cluster: Scenario.Cluster = usual
        if let topology { try cluster.read(topology: TopologyOption.text(topology), file: topology) }
        cluster.leaders = leaders ?? cluster.leaders
        _ = try cluster.plan()
        return cluster
    }

    func apply(to scenario: inout Scenario) throws {
        guard isGiven else { return }
        guard let usual = scenario.cluster else {
            throw Failure.usage("--topology and --leaders need a new cluster: give the scenario 'cluster: {}'")
        }
        scenario.cluster = try cluster(from: usual)
        try scenario.requirePossibleSteps()
    }
}

/// The flags that give a load the user's own banks and day.
struct TrafficOptions: ParsableArguments {
    @Option(
        help: "A table of banks, with the share and the response times of each.", completion: .file(extensions: ["csv"])
    )
    var banks: String?
    @Option(help: "The city of the payers, and of banks without one. Their messages take its simulated distances.")
    var city: String?
    @Option(help: "A day's times and rates, in place of --rate.", completion: .file(extensions: ["csv"]))
    var day: String?
    @Option(in: DayCurve.speeds, help: "How many times faster the day is played (default: the scenario's, or 1).")
    var faster: Double?
    @Option(in: DayCurve.scales, help: "The factor for the day's rates (default 1).") var scale: Double?

    func apply(to scenario: inout Scenario, hasRate: Bool) throws {
        if let banks { scenario.bankTable = try BankTable(InputFile(banks, limit: .table)) }
        scenario.load.city = city ?? scenario.load.city
        try scenario.requireKnownCities()
        guard let day else {
            guard faster == nil, scale == nil else {
                throw Failure.usage("--faster and --scale go with --day; a scenario's own day has them as keys")
            }
            if hasRate { scenario.load.clock = nil }
            return
        }
        guard !hasRate else { throw Failure.usage("--day gives the rates: leave out --rate") }
        let own: DayClock? = scenario.load.clock
        guard own == nil || scale != nil else {
            throw Failure.usage("--day replaces the scenario's own day and its scale: add --scale, as in --scale 1")
        }
        let curve: DayCurve = try DayCurve(InputFile(day, limit: .table))
        try scenario.load.play(curve, faster: faster ?? own?.faster ?? 1, scale: scale ?? 1)
        guard own == nil || own == scenario.load.clock || scenario.steps.isEmpty else {
            throw Failure.usage(
                "--day or --faster gives the day another beginning or speed, which would move the scenario's faults to "
                    + "other times: change 'load' in the scenario instead")
        }
    }
}
