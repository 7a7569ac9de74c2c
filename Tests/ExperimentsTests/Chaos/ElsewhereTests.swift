import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanScenarios
import SuanpanVerdicts
import SuanpanWire
import Testing

@Suite("A chaos run on other machines")
struct ElsewhereTests {
    /// All nodes run, and allow faults.
    private func cluster(nodes: Int = 3, replicas: Int = 3, cities: String? = nil) throws -> ClusterStatus {
        let topology = try TopologyPlan(nodes: nodes, shards: 3, replicas: replicas, cities: cities)
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        var status = ClusterStatus.of(topology, processes: nil, replies: [:])
        for position in status.nodes.indices {
            status.nodes[position].state = .running
            status.nodes[position].accepted = 0
            status.nodes[position].faults = NodeFaultReport()
        }
        return status
    }

    private func builtIn(_ name: String) throws -> Scenario { try #require(Scenario.builtIn.first { $0.name == name }) }

    private func written(_ text: String) throws -> Scenario {
        try ScenarioFile.read("version: 1\nname: own\n\(text)", file: "own.yaml")
    }

    private func refusal(_ scenario: Scenario, _ status: ClusterStatus) -> Failure? {
        do { _ = try scenario.fitted(toElsewhere: status) } catch { return error }
        return nil
    }

    @Test func eachBuiltInScenarioFitsOrSaysWhyNot() throws {
        let refused = [
            "'wipe' needs control": ["all-cities-lost", "disk-wiped", "three-disks-replaced", "two-disks-lost"],
            "'power-off' needs control": [
                "all-nodes-killed", "busiest-night", "city-power-loss-at-peak", "city-returns-at-peak",
                "machine-power-loss",
            ],
            "'pause' needs control": ["leader-paused"], "add --without 2,3,4": ["leader-faults"],
            "'restart' needs control": ["rolling-restart-under-load"], "settlement agent": ["central-bank-outage"],
            "would change it permanently": ["city-moves", "decommission-while-a-node-dies", "growth-at-peak"],
            "'gateways' would add": ["gateways-killed"], "traps for a program": ["integration"],
            "5 nodes with 5 replicas, not 3 with 3": ["ring-partition"],
        ]
        let status = try cluster()
        for scenario in Scenario.builtIn {
            if let why = refused.first(where: { $0.value.contains(scenario.name) })?.key {
                #expect(refusal(scenario, status)?.description.contains(why) == true, "\(scenario.name)")
                continue
            }
            let (fitted, remark) = try scenario.fitted(toElsewhere: status)
            #expect(fitted.cluster == nil && fitted.windows == nil && fitted.steps == scenario.steps)
            #expect(remark?.hasSuffix("shards, 3 replicas), 'windows' (2 s), 'subscribers'") == true)
            // The file that a run writes repeats it.
            let again = try ScenarioFile.read(fitted.yaml, file: "scenario.yaml").fitted(toElsewhere: status)
            #expect(again.scenario == fitted && again.remark == nil)
        }
    }

    @Test func everyNodeMustAllowFaults() throws {
        var status = try cluster()
        status.nodes[2].faults = nil
        #expect(Scenario.builtIn.allSatisfy { refusal($0, status)?.code == .faultsDisabled })
        status.nodes[2].accepted = nil
        #expect(refusal(try builtIn("overload"), status)?.code == .nodeUnreachable)
    }

    @Test func aScenarioMustMeanTheSame() throws {
        func why(_ scenario: Scenario, _ status: ClusterStatus) -> String {
            refusal(scenario, status)?.description ?? "fits"
        }
        #expect(try why(builtIn("ring-partition"), cluster(nodes: 5, replicas: 5)) == "fits")
        #expect(try why(builtIn("flapping-link"), cluster(nodes: 6)) == "fits")
        #expect(try why(builtIn("network-faults"), cluster(nodes: 6)).hasSuffix("add --without 1"))
        #expect(try why(builtIn("leader-killed-under-load"), cluster(replicas: 1)).contains("not 3 with 1"))
        #expect(try why(builtIn("city-partitioned"), cluster(cities: "1x3")).contains("one of 3 cities"))
        #expect(try !why(builtIn("leader-paused"), cluster()).contains("--without"))
        for (text, reason) in [
            ("faults: [{at: 5s, kill: 4, for: 1s}]", "no node 4"),
            ("faults: [{at: 5s, kill: 'city:Oslo', for: 1s}]", "no city 'Oslo'"),
            ("faults: [{at: 5s, kill: 'leader:9', for: 1s}]", "no shard 9"),
            ("cluster: {latency: 30ms}\nload: {for: 9s}", "'latency'"), ("windows: 1s\nload: {for: 9s}", "'windows'"),
        ] {
            #expect(try why(written(text), cluster()).contains(reason))
        }
    }

    /// A run that kills nodes 1, 2 … at 5 s. They respond again after these times.
    private func run(for planned: String, back: [Double]) throws -> RunRecord {
        var kill = EvaluationSample.fault()
        kill.end = nil
        kill.downtimes = back.indices.map { .init(of: NodeID(UInt32($0 + 1))) }
        var status = try cluster()
        for seconds in stride(from: 0.5, through: 10, by: 0.5) {
            for node in back.indices { status.nodes[node].state = seconds < back[node] ? .stopped : .starting }
            kill.measureDowntimes(status, at: kill.begin + seconds)
        }
        var run = EvaluationSample.run([kill])
        run.scenario.steps = try written("faults: [{at: 5s, kill: 1, for: \(planned)}]").steps
        return run
    }

    @Test(arguments: ["500ms", "8s"]) func theDowntimeIsMeasured(planned: String) throws {
        let run = try run(for: planned, back: [2, 3.5])
        let evaluation = Evaluation(run)
        #expect(run.faults[0].end == 8.5 && evaluation.verdict == .valid)
        for text in [evaluation.text(in: "run"), ReportPage.html(run, evaluation)] {
            #expect(text.contains("1 was down for 2.0 s") && text.contains("2 was down for 3.5 s"))
        }
    }

    @Test func aNodeThatStaysDownEndsNoFault() throws {
        let run = try run(for: "1s", back: [2, .infinity])
        #expect(run.faults[0].end == nil && Evaluation(run).text(in: "run").contains("node 2 was still down"))
    }

    @Test func anotherDowntimeMayLeaveSomethingUntested() throws {
        func verdict(for planned: String, back: Double, partitionAt begin: Double) throws -> Verdict {
            var run = try run(for: planned, back: [back])
            run.faults.append(EvaluationSample.fault(2, .partition, at: begin))
            return Evaluation(run).verdict
        }
        #expect(try verdict(for: "6s", back: 2, partitionAt: 9) == .inconclusive)
        #expect(try verdict(for: "6s", back: 2, partitionAt: 11) == .valid)
        #expect(try verdict(for: "1s", back: 2, partitionAt: 5.5) == .valid)
        #expect(try verdict(for: "1s", back: 4, partitionAt: 5.5) == .inconclusive)
        #expect(try verdict(for: "1s", back: 4, partitionAt: 8) == .inconclusive)
        for (planned, verdict) in [("8s", Verdict.inconclusive), ("1s", .valid)] {
            var run = try run(for: planned, back: [2, 2])
            run.withoutQuorum = [.init(of: ShardID(1), value: "no quorum", begin: 5, end: 7)]
            #expect(Evaluation(run).verdict == verdict)
        }
    }
}
