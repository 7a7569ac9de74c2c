import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanFaults
import SuanpanScenarios
import Testing

/// Scenario files: what is read, and every error with its line and column.
struct ScenarioFileTests {
    private static let head = """
        # Which incident this is,
        # in two lines.
        version: 1
        name: test
        cluster: {cities: 3x2, shards: 12}
        load: {rate: 20000, steady: 5s}

        """

    private func read(_ text: String) throws(ConfigurationError) -> Scenario {
        try ScenarioFile.read(text, file: "s.yaml")
    }

    /// Checks the error about a text. `▸` marks the place that the error must name.
    private func check(_ marked: String, _ problem: String, _ remedy: String) throws {
        let place = try #require(marked.firstIndex(of: "▸"))
        let before = marked[..<place].split(separator: "\n", omittingEmptySubsequences: false)
        let error = try #require(throws: ConfigurationError.self) { try read(marked.replacing("▸", with: "")) }
        #expect(error.line == before.count, "\(error)")
        #expect(error.column == before.last.map { $0.count + 1 }, "\(error)")
        #expect(error.problem.contains(problem), "\(error)")
        #expect(error.remedy.contains(remedy), "\(error)")
    }

    @Test func ofThousandsOfFaultsTheFirstContradictionIsNamed() throws {
        let faults = (0..<3_000).map { "  - {at: \(9_005 - 3 * $0)s, kill: city:Beijing, for: 1s}\n" }.joined()
        #expect(try read(Self.head + "faults:\n" + faults).steps.count == 3_000)
        // The later entry of the file is earlier in time.
        let more = "  - {at: 9004s, pause: ▸1, for: 2s}\n  - {at: 8s, pause: 2, for: 1s}\n"
        try check(Self.head + "faults:\n" + faults + more, "fault 3001 begins while fault 1 still", "other nodes")
    }

    @Test(arguments: [
        "true", "~", "kill -STOP $PIDS # now", #"echo "a: b", '{c}' [d] \ ${e} 算盘"#, "one\n\ttwo \n\n", " - a", "*",
    ])
    func aCommandIsWrittenAsItWasRead(line: String) throws {
        let quoted = line.debugDescription.replacing(#"\'"#, with: "'")
        let step = "{at: 5s, command: {node: [1, 2], run: \(quoted), undo: \(quoted), timeout: 2m}, for: 1s}"
        // Two commands may hit a node at once.
        let scenario = try read(Self.head + "faults: [\(step), \(step)]\nexpect: {command: {outage: 1s}}")
        guard case .command(let target, let command) = scenario.steps[1].fault else { throw CancellationError() }
        #expect(target.description == "1,2" && command.run == line && command.undo == line && command.timeout == 120)
        #expect(try read(scenario.yaml) == scenario)
    }

    @Test func aWrongCommand() throws {
        func step(_ keys: String) -> String { Self.head + "faults: [{at: 5s, command: \(keys), for: 1s}]" }
        try check(step("▸{node: 1, run: a}"), "has no 'undo'", "add 'undo")
        try check(step("▸{run: a, undo: b}"), "has no 'node'", "add 'node")
        try check(step(#"{node: 1, run: ▸"rm x \e[2K\rls", undo: b}"#), "run has a control character", "remove it")
    }

    @Test func everyFaultIsRead() throws {
        let scenario = try read(
            Self.head + """
                faults:
                  - {at: 5s, kill: leader:busiest, for: 800ms}
                  - {at: 7s, pause: [3, 4], for: 2m}
                  - {after: 1, wait: 1.5s, power-off: city:Shenzhen, for: 10s}
                  - {at: 20s, partition: 3, for: 1s}
                  - {at: 30s, partition: {from: city:Beijing, to: 5, one-way: true}, for: 1s}
                  - {at: 40s, partition: {clients: all}, for: 1s}
                  - {at: 50s, partition: ring, for: 1s}
                  - {at: 60s, slow: {node: 2, delay: 50ms, bandwidth: 2MB}, for: 1s}
                  - {at: 70s, reset: {from: 1, to: 2}, for: 1s}
                  - {at: 80s, disk: {node: 4, stall: 800ms}}
                  - {at: 90s, disk: {node: 4, slow: 20ms}, for: 1s}
                  - {at: 100s, disk: {node: 4, full: true}, for: 1s}
                  - {at: 110s, disk: {node: 4, fail-sync: 3}, for: 1s}
                  - {at: 150s, clock: {node: 2, ahead: 3s}, for: 1s}
                  - {at: 160s, clock: {node: 2, behind: 500ms}, for: 1s}
                  - {at: 170s, restart: all}
                  - {at: 180s, wipe: data-centre:6, for: 1s}
                expect: {kill: {outage: 200ms}, power-off: {outage: 1s, recovery: 5s}}
                may-stop: true
                """)
        func node(_ number: UInt32) -> Target { .node(NodeID(number)) }
        let expected: [(Double, Fault, Double)] = [
            (5, .kill(.busiest), 0.8), (7, .pause(.list([NodeID(3), NodeID(4)])), 120),
            (0, .powerOff(.city("Shenzhen")), 10), (20, .partition(.around(node(3))), 1),
            (30, .partition(.between(.city("Beijing"), node(5), isOneWay: true)), 1),
            (40, .partition(.clients(.all)), 1),
            (50, .partition(.ring), 1),
            (60, .slow(.around(node(2)), Fault.Pace(delayMilliseconds: 50, bytesPerSecond: 2_000_000)), 1),
            (70, .reset(.between(node(1), node(2), isOneWay: false)), 1), (80, .disk(node(4), .stall), 0.8),
            (90, .disk(node(4), .slow(milliseconds: 20)), 1), (100, .disk(node(4), .full), 1),
            (110, .disk(node(4), .failSync(3)), 1), (150, .clock(node(2), milliseconds: 3_000), 1),
            (160, .clock(node(2), milliseconds: -500), 1), (170, .restart(.all), 0), (180, .wipe(.dataCentre("6")), 1),
        ]
        #expect(scenario.steps.map(\.number) == Array(1...expected.count))
        for (step, (at, fault, seconds)) in zip(scenario.steps, expected) {
            let begins: Scenario.Step.Beginning = step.number == 3 ? .after(1) : .at(at)
            #expect(step.begins == begins)
            #expect(step.fault == fault)
            #expect(step.seconds == seconds)
        }
        #expect(scenario.steps[2].wait == 1.5)
        #expect(scenario.about == "Which incident this is, in two lines.")
        #expect(scenario.cluster?.nodes == 6 && scenario.cluster?.replicas == 3)
        #expect(scenario.limits[.powerOff] == Scenario.Limit(outage: 1, recovery: 5))
        #expect(scenario.limits[.kill] == Scenario.Limit(outage: 0.2) && scenario.mayStop)
        #expect(try read(scenario.yaml) == scenario)
    }

    @Test func aBenchCaseWithFailingBanks() throws {
        let scenario = try read(
            """
            version: 1
            name: case
            load:
              {rate: max, largest-debtor: 60.5%, warm-up: 2s, for: 20s, payments: 5000, credits: across,
               authorise: always,
               batch: 64, connections: 32, in-flight: 2048, per-connection: 1, per-shard: 4, seed: 9}
            banks: instant
            subscribers: {unread: 10}
            windows: 2s
            faults:
              - {at: 5s, kill: bank:17, for: 1s}
              - {at: 5s, kill: central-bank, for: 3s}
            """)
        var load = Scenario.mainPath.load
        (load.rate, load.largestDebtor, load.warmUp, load.seconds, load.payments) = (nil, 0.605, 2, 20, 5_000)
        (load.credits, load.authorise, load.batch, load.connections) = (.across, .always, 64, 32)
        (load.inFlight, load.perConnection, load.perShard, load.seed) = (2_048, 1, 4, 9)
        #expect(scenario.load == load)
        #expect(scenario.banks == .instant && scenario.subscribers == .unread(10) && scenario.windows == 2)
        #expect(scenario.steps.map(\.fault) == [.bank(ParticipantID(17)), .centralBank])
        #expect(try read(scenario.yaml) == scenario)
        #expect(try read("version: 1\nname: a\nload: {mix: clearing, for: 1s}\n").banks == .usual)
    }

    @Test func aClusterWithSharesAndStoredPayments() throws {
        let scenario = try read(
            "version: 1\nname: a\ncluster: {cpus: 0.25}\nload: {mix: transfers, stored: 5000, for: 1s}\n")
        #expect(scenario.cluster?.cpus == 0.25 && scenario.load.stored == 5_000)
        #expect(try read(scenario.yaml) == scenario)
    }

    @Test func theMainPathIsTheDefault() throws {
        let usual = try read("version: 1\nname: a\ncluster: {}\nfaults: []\n")
        #expect(usual.load.mix == .clearing && usual.load.rate == 5_000 && usual.banks == .usual)
        #expect(usual.subscribers == .bureaus(2) && usual.windows == 2)
        let plain = try read(
            "version: 1\nname: a\ncluster: {}\nload: {mix: transfers, for: 1s}\nsubscribers: none\nwindows: never\n")
        #expect(plain.banks == nil && plain.subscribers == nil && plain.windows == nil)
        #expect(try read(plain.yaml) == plain)
        let existing = try read("version: 1\nname: a\nfaults: []\n")
        #expect(existing.banks == .usual && existing.subscribers == nil && existing.windows == nil)
    }

    @Test func gatewaysAndTheirFaults() throws {
        let head = Self.head + "gateways: {count: 3, rate: 50}\nfaults:\n  - {at: 5s, kill: gateway:3, for: 2s}\n"
        let scenario = try read(head + "  - {at: 6s, kill: gateway:1, for: 1s}\n  - {after: 1, day: next, for: 1s}\n")
        #expect(scenario.gateways?.count == 3 && scenario.gateways?.rate == 50)
        #expect(scenario.steps.map(\.fault) == [.gateway(3), .gateway(1), .day])
        #expect(try read(scenario.yaml) == scenario)
        let wrong = [
            head + "  - {at: 6s, kill: gateway:3}\n": "still affects the same target",
            head + "  - {at: 6s, kill: gateway:4}\n": "no gateway 4",
            head + "  - {at: 6s, day: next, for: 1s}\n  - {after: 2, day: next}\n": "changes twice",
            Self.head + "faults:\n  - {at: 6s, day: next}\n": "nobody pays through a gateway",
        ]
        for (text, problem) in wrong {
            #expect(#expect(throws: ConfigurationError.self) { try read(text) }?.description.contains(problem) == true)
        }
    }

    @Test func nodesComeAndGo() throws {
        let scenario = try read(
            Self.head + """
                faults:
                  - {at: 5s, add-node: beijing}
                  - {at: 5s, add-node: {city: [Wuhan, Shanghai], count: 2, rebalance: false}}
                  - {after: 2, rebalance: all}
                  - {after: 3, decommission: [1, 11]}
                  - {after: 3, wait: 1s, kill: 1, for: 1s}
                  - {after: 4, pause: city:Wuhan, for: 1s}
                  - {after: 6, kill: city:Beijing, for: 1s}
                expect: {add-node: {outage: 300ms}}
                """)
        #expect(
            scenario.steps.prefix(4).map(\.fault) == [
                .addNode(cities: ["Beijing"], rebalance: true),
                .addNode(cities: ["Wuhan", "Wuhan", "Shanghai", "Shanghai"], rebalance: false), .rebalance,
                .decommission(.list([NodeID(1), NodeID(11)])),
            ])
        #expect(scenario.steps.prefix(4).allSatisfy { $0.seconds == 0 })
        #expect(scenario.cluster?.nodes(inCity: "Beijing", adding: scenario.addedCities).map(\.rawValue) == [1, 2, 7])
        #expect(scenario.limits[.addNode] == Scenario.Limit(outage: 0.3))
        #expect(try read(scenario.yaml) == scenario)
    }

    @Test func aFaultWithoutAnEndOutlastsTheOthers() throws {
        let scenario = try read(Self.head + "faults:\n  - {at: 6s, pause: 3}\n  - {at: 8s, kill: 4, for: 2s}\n")
        #expect(scenario.steps.map(\.seconds) == [9, 2])
        #expect(scenario.plannedEnd == 15)
    }

    @Test func stepsKeepTheirNumbersWhenOthersAreLeftOut() throws {
        let steps = "faults:\n  - {at: 6s, kill: 3, for: 1s}\n  - {at: 9s, kill: 4, for: 1s}\n"
        var scenario = try read(Self.head + steps + "  - {after: 2, kill: 5, for: 1s}\n")
        scenario.steps.removeFirst()
        #expect(scenario.yaml.contains("\n- left out\n- {at: 9s, kill: 4, for: 1s}\n"))
        #expect(try read(scenario.yaml) == scenario)
    }

    @Test func aComplaintAsAWhole() {
        let error = #expect(throws: ConfigurationError.self) {
            try read(Self.head + "faults:\n  - {at: 5s, pauze: 3, for: 2s}\n")
        }
        #expect(error?.description == "s.yaml:8:14: there is no fault 'pauze'; did you mean 'pause'?")
    }

    private static let wrongSteps = [
        ("{at: 5s, ▸kil: 3, for: 2s}", "no fault 'kil'", "'kill'"),
        ("{at: 5s, ▸explode: 3, for: 2s}", "no fault 'explode'", "kill, pause, power-off"),
        ("{at: 5s, kill: 3, ▸pause: 4, for: 2s}", "'pause' is a second fault", "line of its own"),
        ("{at: 5s, kill: 3,▸4, for: 2s}", "'4' has no key", "[3, 4]"),
        ("▸{at: 5s, for: 2s}", "no fault is given", "kill: 3"),
        ("▸kill 3", "no fault is given", "kill: 3"),
        // Targets
        ("{at: 5s, kill: ▸everybody, for: 2s}", "'everybody' is no target", "leader:busiest"),
        ("{at: 5s, kill: ▸7, for: 2s}", "no node 7", "1 to 6"),
        ("{at: 5s, kill: ▸[1, 7], for: 2s}", "no node 7", "1 to 6"),
        ("{at: 5s, kill: ▸leader:13, for: 2s}", "no shard 13", "1 to 12"),
        ("{at: 5s, power-off: ▸city:Paris, for: 2s}", "no city 'Paris'", "Beijing, Shanghai"),
        ("{at: 5s, power-off: ▸city:Beijing-A, for: 2s}", "no city 'Beijing-A'", "Beijing, Shanghai"),
        ("{at: 5s, power-off: ▸site:Beijing, for: 2s}", "is no target", "city:NAME"),
        ("{at: 5s, ▸gateway: 1, for: 2s}", "no fault 'gateway'", "kill: gateway:NUMBER"),
        ("{at: 5s, kill: 1, ▸duration: 2s}", "no fault 'duration'", "'for'"),
        ("{at: 5s, power-off: ▸data-centre:7, for: 2s}", "no data centre '7'", "Shenzhen-B"),
        // Times
        ("{at: ▸5, kill: 3, for: 2s}", "at is '5'", "unit"),
        ("{at: ▸-5s, kill: 3, for: 2s}", "at is '-5s'", "above zero"),
        ("{at: 5s, kill: 3, for: ▸soon}", "for is 'soon'", "800ms"),
        ("{at: ▸4s, kill: 3, for: 2s}", "before the steady state of 5s is over", "steady"),
        ("▸{kill: 3, for: 2s}", "needs one beginning", "at: 5s"),
        ("▸{at: 5s, after: 1, kill: 3, for: 2s}", "needs one beginning", "at: 5s"),
        ("{at: 5s, wait: ▸1s, kill: 3, for: 2s}", "'wait' cannot go with 'at'", "leave it out"),
        ("{at: 5s, restart: all, for: ▸2s}", "ends without 'for'", "leave 'for' out"),
        ("{at: 5s, disk: {node: 3, stall: 1s}, for: ▸2s}", "ends without 'for'", "leave 'for' out"),
        // Nodes that come and go
        ("{at: 5s, add-node: ▸3}", "'3' is no city", "count: 2"),
        ("{at: 5s, add-node: ▸[]}", "no city is given", "Beijing"),
        ("{at: 5s, add-node: ▸{city: Wuhan, count: 60}}", "at most 64 nodes", "fewer"),
        ("{at: 5s, add-node: Wuhan, for: ▸2s}", "ends without 'for'", "leave 'for' out"),
        ("{at: 5s, add-node: Wuhan}\n{after: 1, kill: ▸8, for: 1s}", "no node 8", "1 to 7"),
        ("{at: 9s, add-node: Wuhan}\n{at: 6s, kill: ▸7, for: 1s}", "before fault 1 adds node 7", "after: 1"),
        ("{at: 9s, add-node: Wuhan}\n{at: 6s, add-node: ▸Wuhan}", "before fault 1 adds node 7", "after: 1"),
        ("{at: 5s, decommission: ▸all}", "no node would be left", "fewer"),
        ("{at: 5s, decommission: [1, 3]}\n{after: 1, decommission: ▸city:Shenzhen}", "too few nodes", "add-node"),
        ("{at: 5s, decommission: 1}\n{at: 9s, decommission: ▸[1, 3]}", "has decommissioned node 1", "other nodes"),
        (
            "{at: 5s, decommission: 1}\n{after: 1, rebalance: all}\n{after: 2, partition: ▸{from: 3, to: 1}}",
            "has decommissioned node 1", "other nodes"
        ),
        // Steps that do not fit together
        ("{after: ▸1, kill: 3, for: 2s}", "is not listed before", "at: 5s"),
        ("{at: 5s, kill: 3, for: 2s}\n{after: ▸3, kill: 4, for: 2s}\n{at: 9s, kill: 5, for: 1s}", "fault 3", "above"),
        ("{at: 5s, pause: 3}\n{after: ▸1, kill: 4, for: 2s}", "fault 1 has no end", "for: 5s"),
        ("{at: 5s, kill: 3, for: 5s}\n{at: 9s, pause: ▸[2, 3], for: 1s}", "fault 1 still affects", "other nodes"),
        ("{at: 5s, kill: city:Beijing, for: 5s}\n{at: 9s, restart: ▸2}", "fault 1 still affects", "other nodes"),
        (
            "{at: 5s, partition: ring, for: 5s}\n{at: 5s, partition: ▸ring, for: 1s}", "fault 1 still affects",
            "other nodes"
        ),
    ]

    @Test(arguments: wrongSteps)
    func wrongStep(steps: String, problem: String, remedy: String) throws {
        let lines = steps.split(separator: "\n").map { "  - \($0)\n" }
        try check(Self.head + "faults:\n" + lines.joined(), problem, remedy)
    }

    private static let wrongFaults = [
        ("partition: ▸{node: 3, clients: 4}", "not clear which links", "'clients'"),
        ("partition: ▸{node: 3, to: 4}", "not clear which links", "'from' and 'to'"),
        ("partition: ▸{from: 3}", "has no 'to'", "to"),
        ("partition: ▸{from: 3, to: 3}", "both ends are 3", "two different ends"),
        ("partition: ▸all", "no links to others", "ring"),
        ("slow: {▸client: 3}", "unknown key 'client'", "clients"),
        ("lose-response: ▸0", "the count", "1"),
        ("refuse-request: {count: 1, status: ▸500}", "status", "429"),
        ("delay-response: ▸{count: 1}", "has no 'delay'", "delay"),
        ("pause: ▸gateway:2", "no gateway 2", "1 to 1"),
        ("slow: {node: 3, delay: ▸200s}", "64 MiB", "give at most"),
        ("slow: {node: 3, bandwidth: ▸100}", "bandwidth is '100'", "500KB"),
        ("slow: ▸{node: 3}", "how slow", "delay: 50ms"),
        ("disk: ▸{node: 3}", "has 0", "stall: 800ms"),
        ("disk: ▸{node: 3, slow: 20ms, full: true}", "has 2", "stall: 800ms"),
        ("disk: {node: 3, full: ▸false}", "not full", "true"),
        ("kill: ▸bank:some", "'bank:some' is no target", "bank:ID"),
        ("pause: ▸bank:17", "'bank:17' is no target", "a pause gateway:NUMBER"),
        ("clock: ▸{node: 3, ahead: 3s, behind: 1s}", "no skew, or two", "ahead: 3s"),
        ("clock: {node: 3, ahead: ▸3}", "the skew is '3'", "unit"),
    ]

    @Test(arguments: wrongFaults)
    func wrongFault(fault: String, problem: String, remedy: String) throws {
        try check(Self.head + "faults:\n  - {at: 5s, \(fault), for: 2s}\n", problem, remedy)
    }

    @Test func repetitionsPercentagesAndExpectations() throws {
        let scenario = try read(
            """
            version: 1
            name: a
            load: {rate: 60%}
            faults:
              - {at: 5s, every: 3s, times: 3, kill: follower:2, for: 1s}
              - {after: 1, wait: 1s, every: 2s, times: 2, pause: random, for: 1s}
              - {after: 2, kill: follower:directory, for: 1s}
            expect: {availability: 99.95%, p99: 800ms}
            """)
        #expect(scenario.steps.map(\.begins) == [.at(5), .at(8), .at(11), .after(3), .after(3), .after(5)])
        #expect(scenario.steps.map(\.number) == Array(1...6) && scenario.steps.map(\.wait) == [0, 0, 0, 1, 3, 0])
        #expect(scenario.steps[2].fault == .kill(.follower(ShardID(2))) && scenario.steps[3].fault == .pause(.random))
        #expect(scenario.load.rate?.description == "60%" && !scenario.load.isOverload)
        #expect(scenario.leastAvailability == 99.95 && scenario.longestP99 == 0.8)
        #expect(try read(scenario.yaml) == scenario)
        let overload = try read("version: 1\nname: a\nload: {overload: true, for: 1s}\n")
        #expect(try overload.load.isOverload && read(overload.yaml) == overload)
    }

    private static let wrongTops = [
        ("name: a\nload: {▸warmUp: 1s}\nfaults: []", "unknown key 'warmUp'", "did you mean 'warm-up'?"),
        ("name: a\ncluster: {▸sites: 3}\nfaults: []", "unknown key 'sites'", "cities"),
        ("name: a\nfaults: [{at: 5s, ▸powerOff: 1}]", "no fault 'powerOff'", "did you mean 'power-off'?"),
        ("name: a\nload: {rate: ▸1001%}\nfaults: []", "rate is '1001%'", "1%"),
        ("name: a\nexpect: {availability: ▸0.99}\nfaults: []", "availability is '0.99'", "99.9%"),
        ("name: a\nfaults: [{at: 5s, kill: 1, for: 1s, times: ▸3}]", "go together", "every: 3s"),
        ("name: a\nfaults: [{at: 5s, kill: 1, every: ▸1s, times: 3}]", "has not ended", "shorter"),
        ("name: a\ncluster: {}\nfaults: [{at: 5s, kill: ▸follower:13}]", "no shard 13", "1 to 12"),
        ("name: ▸my/test\nfaults: []", "name is 'my/test'", "hyphens"),
        ("name: a\ncluster: {cities: ▸9, shards: 6}\nfaults: []", "cities is '9'", "3x2"),
        ("name: a\ncluster: {latency: ▸101ms}\nfaults: []", "latency is too long", "100ms"),
        ("name: a\ncluster: ▸{nodes: 5, cities: 3x2}\nfaults: []", "6 data centres", "add nodes"),
        ("name: a\ncluster: ▸{nodes: 3, replicas: 5}\nfaults: []", "5 replicas on 3 nodes", "odd number"),
        ("name: a\nload: {mix: ▸all}\nfaults: []", "mix is 'all'", "clearing"),
        ("name: a\nload: {mix: transfers}\nfaults: [{at: 5s, kill: ▸banks}]", "no payment waits", "authorise: always"),
        ("name: a\nwindows: never\nfaults: [{at: 5s, kill: ▸central-bank}]", "nobody settles", "windows: 1s"),
        ("name: a\ncluster: {cpus: ▸0}\nfaults: []", "cpus is '0'", "0.25"),
        ("name: a\ncluster: {}\nload: ▸{stored: 100}\nfaults: []", "without banks", "mix: transfers"),
        ("name: a\nwindows: ▸500ms\nfaults: []", "whole seconds", "1s"),
        ("name: a\nload: {steady: ▸0s}\nfaults: []", "steady is '0s'", "above zero"),
        ("name: a\nexpect: {▸kil: {outage: 1s}}\nfaults: []", "unknown key 'kil'", "'kill'"),
    ]

    @Test(arguments: wrongTops)
    func wrongTop(lines: String, problem: String, remedy: String) throws {
        try check("version: 1\n\(lines)\n", problem, remedy)
    }

    @Test func whatIsMissingComesWithAnExample() throws {
        for text in ["", "version: 1\n", "version: 1\nname: a\n"] {
            let error = try #require(throws: ConfigurationError.self) { try read(text) }
            let example = error.remedy.split(separator: "\n").dropFirst().joined(separator: "\n")
            #expect(try read(example).steps.count == 2, "\(error)")
        }
    }
}
