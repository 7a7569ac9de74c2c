import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanText
import SuanpanWorkspace
import Testing

/// Topology files: what is read, what is written back, and every complaint with its line and column.
struct TopologyFileTests {
    private static let three = """
        version: 1
        shards: 4
        replicas: 3
        nodes:
          - {id: 1, city: Beijing, dataCentre: Beijing-A}
          - {id: 2, city: Shanghai, dataCentre: Shanghai-A}
          - {id: 3, city: Shenzhen, dataCentre: Shenzhen-A}

        """

    private func complaint(_ text: String) -> ConfigurationError? {
        do {
            _ = try TopologyFile.plan(text: text, file: "t.yaml")
            return nil
        } catch {
            return error
        }
    }

    @Test func aPlanIsFilledIn() throws {
        let plan = try TopologyFile.plan(text: Self.three, file: "t.yaml")
        let cluster = ClusterID(high: 1, low: 2)
        let topology = try plan.complete(cluster: cluster, base: 7_400)
        #expect(topology.cluster == cluster)
        #expect(topology.nodes.map(\.address) == ["127.77.1.1", "127.77.2.1", "127.77.3.1"])
        #expect(topology.nodes.map(\.port) == [7_401, 7_402, 7_403])
        #expect(topology.nodes.map(\.adminPort) == [7_411, 7_412, 7_413])
        #expect(topology.shardCount == 4)
        #expect(topology.placements.allSatisfy { $0.nodes.count == 3 })
        #expect(topology.retainedDays == 2)
    }

    @Test func whatIsWrittenIsReadBack() throws {
        var plan = try TopologyPlan(nodes: 6, shards: 12, replicas: 3, cities: "3x2", retainedDays: 5)
        plan.nodes[1].city = "Xi'an \"west\": 2"
        plan.distances = [CityDistance(from: plan.nodes[1].city, to: "Shanghai", milliseconds: 12)]
        plan.calendar = ClearingCalendar(zoneOffsetMinutes: -300, nextDayOpens: 1_385, previousDayCloses: 61)
        let largest = [(ParticipantID(1_001), 0.265), (ParticipantID(1_002), 0.086)]
        let topology = try plan.complete(
            cluster: ClusterID(high: 0xab << 56, low: 7), base: 7_400,
            largest: largest.map { (participant: $0.0, share: $0.1) })
        let read = try TopologyFile.plan(text: TopologyFile.text(topology), file: "t.yaml")
        let again = try read.complete(cluster: ClusterID(high: 9, low: 9), base: 9_000)
        #expect(again == topology)
        #expect(again.slots.pins.count == 2 && again.retainedDays == 5 && again.distances.count == 1)
    }

    @Test func aNodeMayHaveAName() throws {
        let text = Self.three.replacing("id: 3,", with: "id: 3, address: 3com.example.com,")
        let cluster = ClusterID(high: 1, low: 2)
        let topology = try TopologyFile.plan(text: text, file: "t.yaml").complete(cluster: cluster, base: 7_400)
        #expect(topology.nodes.map(\.hasName) == [false, false, true])
        let again = try TopologyFile.plan(text: TopologyFile.text(topology), file: "t.yaml")
        #expect(again.nodes[2].address == "3com.example.com")
        #expect(topology.metricTargets(isHere: false)[2].targets == ["3com.example.com:7421"])
    }

    @Test func citiesThatAreFarApart() throws {
        let latency = """
            latency:
              - {between: [Beijing, Shanghai], milliseconds: 12}
              - {between: [Shenzhen, Beijing], milliseconds: 20}

            """
        let topology = try TopologyFile.plan(text: Self.three + latency, file: "t.yaml")
            .complete(cluster: ClusterID(high: 1, low: 2), base: 7_400)
        func distance(_ one: UInt32, _ other: UInt32) -> Double {
            topology.distance(from: NodeID(one), to: NodeID(other)).milliseconds
        }
        #expect(distance(1, 2) == 12 && distance(2, 1) == 12)
        #expect(distance(1, 3) == 20 && distance(3, 1) == 20)
        #expect(distance(2, 3) == 0 && distance(1, 1) == 0)
        let again = complaint(Self.three + latency + "  - {between: [Shanghai, Beijing], milliseconds: 9}\n")
        #expect(again?.problem == "Shanghai and Beijing are paired twice")
        #expect(again?.line == 11 && again?.column == 15)
    }

    @Test func generatedSitesAreSpread() throws {
        let plan = try TopologyPlan(nodes: 6, shards: 12, replicas: 3, cities: "3x2")
        #expect(
            plan.sites.map(\.dataCentre) == [
                "Beijing-A", "Beijing-B", "Shanghai-A", "Shanghai-B", "Shenzhen-A", "Shenzhen-B",
            ])
        let topology = try plan.complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        for placement in topology.placements {
            #expect(Set(placement.nodes.map { topology.node($0)!.city }).count == 3)
        }
        let leaders = topology.placements.dropFirst().map(\.preferredLeader)
        for node in topology.nodes { #expect(leaders.filter { $0 == node.id }.count == 2) }
        // Two nodes in one data centre stand beside each other.
        let eight = try TopologyPlan(nodes: 8, shards: 1, replicas: 3, cities: "3x2")
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        #expect(eight.nodes.map(\.address).prefix(3) == ["127.77.1.1", "127.77.1.2", "127.77.2.1"])
    }

    @Test func aDataCentreThatStopsPaymentsIsToldInWords() throws {
        func warning(_ nodes: Int, _ replicas: Int, _ cities: String? = nil) throws -> String? {
            let plan = try TopologyPlan(nodes: nodes, shards: 4, replicas: replicas, cities: cities)
            return try NewCluster(plan: plan, participants: 0).topology().warning
        }
        #expect(try warning(3, 3, "1x1")?.hasPrefix("3 nodes in one data centre: ") == true)
        #expect(try warning(4, 3, "2x1")?.hasPrefix("4 of 4 shards have a quorum of their replicas in one") == true)
        // The usual plans are quiet.
        for nodes in 3...9 { #expect(try warning(nodes, 3) == nil, "\(nodes) nodes") }
        #expect(try warning(5, 5) == nil)
        for nodes in 1...2 { #expect(try warning(nodes, 1) == nil, "\(nodes) nodes") }
    }

    @Test(arguments: [
        (3, 3, nil, "the failure of any 1 of its 3 nodes, or of a whole city."),
        (5, 3, nil, "any 1 of its 5 nodes, or of a whole city. To survive any 2, create a cluster with --replicas 5."),
        (5, 5, nil, "the failure of any 2 of its 5 nodes, or of a whole city."),
        (5, 5, "5x1", "the failure of any 2 of its 5 nodes, or of 2 whole cities."),
        (3, 3, "1x3", "the failure of any 1 of its 3 nodes, or of a whole data centre."),
        (4, 3, "2x1", "the failure of any 1 of its 4 nodes."),
        (2, 1, nil, "payments stop if a node fails."),
    ])
    func theSurvivedFailuresAreTold(nodes: Int, replicas: Int, cities: String?, ending: String) throws {
        let plan = try TopologyPlan(nodes: nodes, shards: 4, replicas: replicas, cities: cities)
        let text = try NewCluster(plan: plan, participants: 0).topology().survival
        #expect(text.split(separator: "\n").joined(separator: " ").hasSuffix(ending), "\(text)")
    }

    @Test func portsThatTheUserChooses() throws {
        var plan = try TopologyPlan(nodes: 3, shards: 1, replicas: 3)
        plan.nodes[0].port = 9_000
        try plan.setPorts(base: 7_600)
        let topology = try plan.complete(cluster: ClusterID(high: 1, low: 2), base: 7_400)
        #expect(topology.nodes.map(\.port) == [7_601, 7_602, 7_603])
        #expect(topology.nodes.map(\.adminPort) == [7_611, 7_612, 7_613])
        for base: UInt16 in [0, 1_023, 65_535] { expectFailure(.usage) { try plan.setPorts(base: base) } }
    }

    @Test func prometheusFindsTheNodes() throws {
        var plan = try TopologyFile.plan(text: Self.three, file: "t.yaml")
        func targets(isHere: Bool) throws -> [String] {
            let topology = try plan.complete(cluster: ClusterID(high: 1, low: 2), base: 7_400)
            #expect(topology.isOneMachine == isHere)
            return topology.metricTargets(isHere: isHere).flatMap(\.targets)
        }
        #expect(try targets(isHere: true)[2] == "127.0.0.1:7413")
        for (index, address) in ["10.77.0.1", "10.77.0.2", "2001:db8::3"].enumerated() {
            plan.nodes[index].address = address
        }
        let elsewhere = try targets(isHere: false)
        #expect(elsewhere[0] == "10.77.0.1:7421")
        #expect(elsewhere[2].contains("[2001:db8::3"))
    }

    /// Prometheus looks for the metrics where the nodes serve them.
    @Test func metricsHaveAPortOfTheirOwn() throws {
        var plan = try TopologyPlan(nodes: 12, shards: 1, replicas: 3)
        func addresses() throws -> [String?] {
            let topology = try plan.complete(cluster: ClusterID(high: 1, low: 2), base: 7_400)
            return topology.nodes.prefix(4).map { topology.metricsAddress(of: $0) }
        }
        #expect(try addresses() == [nil, nil, nil, nil])
        for place in plan.nodes.indices { plan.nodes[place].address = "10.0.0.\(place + 1)" }
        plan.nodes[1].address = "10.0.0.1"
        plan.nodes[2].address = "2001:db8::3"
        plan.nodes[3].address = "node-4"
        // With twelve nodes, the first ports from 7421 on are admin ports.
        #expect(try addresses() == ["10.0.0.1:7433", "10.0.0.1:7434", "[2001:db8::3]:7433", "0.0.0.0:7433"])
    }

    @Test func flagsThatCannotBe() throws {
        for (nodes, replicas, cities) in [
            (4, 3, "3x2"), (3, 2, "3x1"), (3, 5, "3x1"), (6, 3, "3x"), (6, 3, "0x2"), (6, 3, "3x"), (6, 3, "3x2x1"),
        ] {
            expectFailure(.usage, "\(nodes) \(replicas) \(cities)") {
                try TopologyPlan(nodes: nodes, shards: 1, replicas: replicas, cities: cities)
            }
        }
        for days in [0, 31] {
            expectFailure(.usage, "\(days)") {
                try TopologyPlan(nodes: 3, shards: 1, replicas: 3, retainedDays: days)
            }
        }
        #expect(try TopologyPlan(nodes: 2, shards: 1, replicas: 1).sites.count == 2)
        #expect(try TopologyPlan(nodes: 6, shards: 1, replicas: 3).sites.count == 6)
    }

    @Test func unknownKey() {
        let error = complaint(Self.three.replacing("id: 2, city", with: "id: 2, cty"))
        #expect(error?.line == 6 && error?.column == 13)
        #expect(error?.description == "t.yaml:6:13: unknown key 'cty' in a node; did you mean 'city'?")
    }

    @Test(arguments: [
        ("shards: 4", "shards: many", 2, 9, "shards is 'many'"),
        ("shards: 4", "shards: 300", 2, 9, "shards is '300'"),
        ("replicas: 3", "replicas: 2", 3, 11, "2 replicas survive no more"),
        ("replicas: 3", "replicas: 5", 3, 11, "5 replicas do not fit on 3 nodes"),
        ("version: 1", "version: 2", 1, 10, "version 2 is not known"),
        ("id: 3,", "id: 2,", 7, 10, "two nodes have id 2"),
        ("id: 3,", "id: 3, address: node_3,", 7, 22, "'node_3' is neither an IP address nor a host name: it has '_'"),
        ("id: 3,", "id: 3, address: \"node3:7401\",", 7, 22, "it has ':'"),
        ("id: 3,", "id: 3, address: 10.77.0.300,", 7, 22, "its last label is a number"),
        ("id: 3,", "id: 3, address: node3.,", 7, 22, "it has an empty label"),
        ("id: 3,", "id: 3, address: node3-.example,", 7, 22, "a label begins or ends with '-'"),
        ("id: 3,", "id: 3, address: \(String(repeating: "a", count: 64)),", 7, 22, "and 63 between two dots"),
        ("replicas: 3", "replicas: 3\ncluster: 12", 4, 10, "32 hexadecimal"),
        ("replicas: 3", "replicas: 3\nretainedDays: 0", 4, 15, "retainedDays is '0'"),
        ("replicas: 3", "replicas: 3\nretainedDays: 31", 4, 15, "retainedDays is '31'"),
        ("replicas: 3", "replicas: 3\nshards: 5", 2, 1, "key 'shards' stands here and again"),
        ("replicas: 3", "replicas: [3", 4, 6, "did not find expected"),
        ("replicas: 3", "replicas: 3\ncalendar: {nextDayOpens: \"25:00\"}", 4, 26, "nextDayOpens is '25:00'"),
    ])
    func faults(old: String, new: String, line: Int, column: Int, text: String) throws {
        let error = try #require(complaint(Self.three.replacing(old, with: new)))
        #expect(error.problem.contains(text))
        #expect(error.line == line, "\(error)")
        #expect(error.column == column, "\(error)")
        #expect(!error.remedy.isEmpty)
    }

    @Test(arguments: [
        ("[Beijing, Wuhan], milliseconds: 5", 31, "no node is in 'Wuhan'"),
        ("[Beijing], milliseconds: 5", 21, "'between' does not name two cities"),
        ("[Beijing, Shanghai], milliseconds: 0", 56, "milliseconds is '0'"),
        ("[Beijing, Shanghai], milliseconds: 101", 56, "milliseconds is '101'"),
    ])
    func distancesThatCannotBe(text: String, column: Int, problem: String) throws {
        let error = try #require(complaint(Self.three + "latency: [{between: \(text)}]\n"))
        #expect(error.problem == problem)
        #expect(error.line == 8 && error.column == column, "\(error)")
    }

    @Test(arguments: [
        ("", "the file is empty"), ("shards: 4\n", "the topology has no 'version', 'replicas', 'nodes'"),
    ])
    func whatIsMissingComesWithAnExample(text: String, problem: String) throws {
        let error = try #require(complaint(text))
        #expect(error.problem == problem)
        let example = error.remedy.split(separator: "\n").dropFirst().joined(separator: "\n")
        #expect(complaint(example) == nil, "\(error)")
    }

    /// Also if one of the ports comes from `cluster create`, as the port 7402 of node 2.
    @Test(arguments: [
        ("address: 127.0.0.1, port: 7401", "address: 127.0.0.1, port: 7401", "port of node 1 and also the port"),
        ("address: pay.example, port: 7402", "address: Pay.example", "pay.example:7402 is the port of node 1"),
        ("adminPort: 7450", "address: 127.0.0.2, adminPort: 7450", "127.0.0.1:7450 is the adminPort of node 1"),
        ("address: 10.0.0.1, port: 7450, adminPort: 7450", "address: 10.0.0.2", "also the adminPort of node 1"),
    ])
    func portsWithTwoUses(first: String, second: String, problem: String) throws {
        let text = Self.three.replacing("Beijing-A", with: "Beijing-A, \(first)")
            .replacing("Shanghai-A", with: "Shanghai-A, \(second)")
        let request = try NewCluster(plan: TopologyFile.plan(text: text, file: "t.yaml"), participants: 0)
        let error = #expect(throws: Failure.self) { try request.topology() }
        #expect(error?.code == .configuration && error?.description.contains(problem) == true, "\(error as Any)")
    }

    @Test func twoMachinesMayUseOnePort() throws {
        var plan = try TopologyFile.plan(text: Self.three, file: "t.yaml")
        for place in plan.nodes.indices {
            plan.nodes[place].address = "10.0.0.\(place + 1)"
            (plan.nodes[place].port, plan.nodes[place].adminPort) = (7_401, 7_411)
        }
        let topology = try NewCluster(plan: plan, participants: 0).topology()
        #expect(topology.nodes.map(\.port) == [7_401, 7_401, 7_401])
    }

    @Test func placementsMustFitTheSites() {
        let base = """
            version: 1
            shards: 1
            replicas: 3
            nodes:
              - {id: 1, city: Beijing, dataCentre: A}
              - {id: 2, city: Beijing, dataCentre: B}
              - {id: 3, city: Shanghai, dataCentre: A}
              - {id: 4, city: Shenzhen, dataCentre: A}
            placements:
              - {shard: 0, nodes: [1, 3, 4]}

            """
        #expect(complaint(base + "  - {shard: 1, nodes: [2, 3, 4]}\n") == nil)
        let crowded = complaint(base + "  - {shard: 1, nodes: [1, 2, 3]}\n")
        #expect(crowded?.line == 11)
        #expect(crowded?.problem.contains("too many replicas of shard 1") == true)
        #expect(complaint(base + "  - {shard: 1, nodes: [1, 3, 7]}\n")?.problem == "there is no node 7")
        #expect(complaint(base + "  - {shard: 1, nodes: [1, 3, 3]}\n")?.problem == "node 3 appears twice")
        #expect(complaint(base)?.problem.contains("1 placements") == true)
    }

    @Test func anOpenPlanIsNoTopology() throws {
        let directory = try TemporaryDirectory()
        let path = directory.write("my file.yaml", Self.three)
        let error = #expect(throws: ConfigurationError.self) { try TopologyFile.topology(path: path) }
        #expect(error?.remedy.contains("--topology \"\(path)\"") == true)
        #expect(throws: ConfigurationError.self) { try TopologyFile.plan(path: directory.path + "/none.yaml") }
    }
}
