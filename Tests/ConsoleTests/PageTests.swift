import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanConfiguration
import SuanpanConsole
import SuanpanEmbedded
import SuanpanFaults
import SuanpanReports
import SuanpanSupervisor
import SuanpanTestKit
import SuanpanWire
import SuanpanWorkspace
import Testing

/// What people see of the console, section by section.
struct PageTests {
    private static let cities = ["Beijing", "Shanghai", "Shenzhen"]

    /// A healthy cluster. Shard 1 has its replicas on the nodes 2, 3 and 4, and node 2 leads it; and so on.
    private func snapshot(
        nodes count: Int = 6, shards: Int = 24, cities: [String] = Self.cities, accepted: Int = 0, second: UInt64 = 1
    ) throws -> ClusterSnapshot {
        let nodes = (1...count).map { id in
            let city = cities[(id - 1) % cities.count]
            let links = (1...count).filter { $0 != id }.map { #"{"peer":\#($0),"roundTripMs":0.4}"# }
            let times = #"{"limits":[],"counts":[]}"#
            return """
                {"id":\(id),"pid":1,"state":"running","city":"\(city)","dataCentre":"\(city)-\((id - 1) / 3 % 2)",
                "address":"","admin":"","notVoting":[],"accepted":\(accepted),"lag":0,"freeBytes":0,"disk":null,
                "speed":{"commits":\(times),"syncs":\(times),"queued":0,"links":[\(links.joined(separator: ","))]}}
                """
        }
        let groups = (0...shards).map { id in
            let replicas = (0..<min(count, 3)).map { (id + $0) % count + 1 }
            return """
                {"id":\(id),"leader":\(replicas[0]),"term":1,"commit":1,"applied":1,"replicas":\(replicas),
                "directoryVersion":1,"openDays":["20261123","20261123"]}
                """
        }
        let rest = groups.dropFirst().joined(separator: ",")
        let json = #"{"nodes":[\#(nodes.joined(separator: ","))],"shards":[\#(rest)],"directory":\#(groups[0])}"#
        let status = try JSONDecoder().decode(ClusterStatus.self, from: Data(json.utf8))
        return ClusterSnapshot(time: second * 1_000_000_000, status: status, faults: [], allowsFaults: true)
    }

    private func active(_ fault: Fault) throws -> ActiveFault {
        let topology = try TopologyPlan(nodes: 6, shards: 2, replicas: 3)
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        return try ActiveFault(fault, in: .of(topology, processes: [:], replies: [:]))
    }

    private func sections(_ state: ConsoleState, isReadOnly: Bool = false) -> [String: String] {
        let sections = state.sections(isReadOnly: isReadOnly).map { ($0.name, $0.markup.html) }
        return Dictionary(uniqueKeysWithValues: sections)
    }

    private func sections(_ snapshot: ClusterSnapshot, isReadOnly: Bool = false) -> [String: String] {
        var state = ConsoleState()
        state.update(snapshot)
        return sections(state, isReadOnly: isReadOnly)
    }

    /// The drawings of the nodes on the map.
    private func nodes(_ sections: [String: String]) -> [PageTags.Tag] {
        PageTags(sections["map"] ?? "").all.filter { $0.attributes["class"]?.hasPrefix("node ") == true }
    }

    @Test(arguments: [(1, 3), (3, 6), (6, 24), (9, 24), (9, 256)])
    func everyClusterHasAPage(count: Int, shards: Int) throws {
        let sections = sections(try snapshot(nodes: count, shards: shards))
        for (name, html) in sections { #expect(PageTags(html).problems == [], "\(name)") }
        #expect(nodes(sections).count == count)
        #expect(sections["health"]?.contains("replicas in sync") == true)
        #expect(sections["faults"] == "")
    }

    @Test func sectionsAreSmall() throws {
        let limits = ["health": 3_000, "map": 16_000, "shards": 16_000, "charts": 40_000]
        let sections = sections(try snapshot())
        for (name, limit) in limits {
            let size = sections[name]?.utf8.count ?? 0
            #expect((100..<limit).contains(size), "\(name): \(size) bytes")
        }
    }

    @Test("no node hides another one, or stands outside the map", arguments: [1, 2, 3, 5, 9, 40])
    func everyNodeHasAPosition(count: Int) throws {
        let cities = [["Beijing"], Self.cities, (1...8).map { "city \($0)" }]
        for names in cities {
            let sections = sections(try snapshot(nodes: count, cities: names))
            let map = try #require(PageTags(sections["map"] ?? "").all.first?.attributes["viewBox"])
            let size = map.split(separator: " ").compactMap { Double($0) }
            let places = nodes(sections).map { node -> [Double] in
                let numbers = node.attributes["transform"]?.split { " ()".contains($0) } ?? []
                return numbers.compactMap { Double($0) }
            }
            for (number, place) in places.enumerated() {
                #expect((17...size[2] - 17).contains(place[0]) && (17...size[3] - 17).contains(place[1]))
                let isFree = places[..<number].allSatisfy { hypot($0[0] - place[0], $0[1] - place[1]) > 50 }
                #expect(isFree, "\(names.count) cities, node \(number + 1)")
            }
        }
    }

    @Test func textsFromOutsideStayTexts() throws {
        let name = "<script>'&"
        var state = ConsoleState()
        state.update(try snapshot(cities: [name, "Beijing"]))
        var faulty = try snapshot(cities: [name, "Beijing"], second: 2)
        faulty.faults = [try .kill(of: 1, number: 1, text: name)]
        state.update(faulty)
        var all = sections(state)
        #expect(all["map"]?.contains("data-target='city:&lt;script&gt;&#39;&amp;'") == true)
        state.fail(name)
        all.merge(sections(state)) { $0 + $1 }
        for (name, html) in all {
            let tags = PageTags(html)
            #expect(tags.problems == [] && !tags.all.contains { $0.name == "script" }, "\(name)")
        }
    }

    @Test func aNodeThatIsGone() throws {
        var snapshot = try snapshot()
        snapshot.status.nodes[2].state = .stopped
        snapshot.status.nodes[2].pid = nil
        let sections = sections(snapshot)
        #expect(nodes(sections).map { $0.attributes["class"] }.filter { $0 == "node stopped" }.count == 1)
        #expect(sections["health"]?.contains("node 3 is stopped: <code>suanpan cluster restart 3</code>") == true)
        #expect(sections["shards"]?.contains("title='node 3 stopped'") == true)
    }

    @Test func partitionedLinks() throws {
        var snapshot = try snapshot()
        // The nodes 1 and 4 are in Beijing.
        snapshot.faults = [try active(.partition(.around(.list([NodeID(1), NodeID(4)]))))]
        var map = try #require(sections(snapshot)["map"])
        #expect(map.components(separatedBy: "class='link partitioned'").count == 3)
        #expect(map.contains("Beijing and Shanghai: partitioned<") && map.contains("Shanghai and Shenzhen: 0.4 ms<"))
        #expect(map.contains("data-link='1,4 2,5'") && !map.contains("isolated"))

        snapshot.faults = [try active(.partition(.around(.node(NodeID(1)))))]
        map = try #require(sections(snapshot)["map"])
        #expect(
            map.contains("node 1 in Beijing-0: isolated") && map.contains("Beijing and Shanghai: 2 of 4 links down<"))

        snapshot.faults = [try active(.partition(.between(.node(NodeID(1)), .node(NodeID(4)), isOneWay: false)))]
        let tags = PageTags(try #require(sections(snapshot)["map"]))
        #expect(tags.problems == [] && tags.all.filter { $0.attributes["class"] == "bridge" }.count == 1)
    }

    @Test func activeFaultsHaveButtons() throws {
        var snapshot = try snapshot()
        snapshot.faults = [try active(.kill(.node(NodeID(3))))]
        snapshot.faults[0].number = 7
        let bar = try #require(sections(snapshot)["faults"])
        #expect(bar.contains("kill of node 3") && bar.contains("data-heal='7'") && bar.contains("data-heal='all'"))
        let shown = sections(snapshot, isReadOnly: true)
        #expect(shown["faults"]?.contains("kill of node 3") == true)
        for (name, html) in shown { #expect(!html.contains("button"), "\(name)") }
        #expect(sections(snapshot)["controls"]?.contains("data-pay") == true)
    }

    @Test func ofManyShardsOnlyThoseWithAProblemHaveARow() throws {
        var snapshot = try snapshot(shards: 256)
        #expect(sections(snapshot)["shards"]?.contains("<tr") == false)
        snapshot.status.shards[99].leader = nil
        snapshot.status.nodes[2].state = .paused
        let table = try #require(sections(snapshot)["shards"])
        let rows = table.components(separatedBy: "<tr")
        #expect((10...26).contains(rows.count) && rows[2].contains("<th>100</th>"))
        #expect(table.contains("No leader: shard 100."))
    }

    @Test func throughput() throws {
        var state = ConsoleState()
        state.update(try snapshot(accepted: 1_000, second: 1))
        state.update(try snapshot(accepted: 5_000, second: 3))
        // 6 nodes with 2,000 each.
        #expect(sections(state)["health"]?.contains(">12,000<") == true)
    }

    @Test func eventsComeFromComparingPolls() throws {
        var (state, now) = (ConsoleState(), try snapshot())
        state.update(now)
        var missed = now
        (missed.status.nodes[1].state, missed.status.shards[0].leader) = (.unresponsive, nil)
        for poll in [missed, now] { state.update(poll) }
        #expect(state["events"].hasPrefix("Nothing has happened"))
        now.faults = [try active(.kill(.node(NodeID(2))))]
        now.status.nodes[1].state = .stopped
        now.status.shards[0].leader = nil
        state.update(now)
        (now.status.shards[0].leader, now.status.shards[0].term, now.faults) = (3, 2, [])
        state.update(now)
        now.status.shards[0].failoverMs = 41.8
        for _ in 0..<2 { state.update(now) }
        let events = [
            "node 3 is elected to lead shard 1, after 42 ms", "healed: kill of node 2", "no leader in shard 1",
            "node 2 is stopped", "injected: kill of node 2",
        ]
        #expect(state["events"].split(separator: /\s?\d\d:\d\d:\d\d\s/).map { String($0) } == events)
        // Nobody has looked for a minute, so the times of these changes are not known.
        let before = state["events"]
        state.update(try snapshot(second: 61))
        #expect(state["events"] == before)
    }

    @Test func ledgerChecks() throws {
        var snapshot = try snapshot()
        #expect(sections(snapshot)["health"]?.contains(">no mismatch<") == true)
        snapshot.status.stoppedCredits = ["credits from shard 1 to shard 2"]
        #expect(sections(snapshot)["health"]?.contains(">mismatch<") == true)
        snapshot.status.stoppedCredits = nil
        let wrong = #"{"shard":1,"reason":{"why":"\#(NodeStatus.NotVoting.contradiction)","advice":"","stores":false}}"#
        snapshot.status.nodes[2].notVoting = [
            try JSONDecoder().decode(ClusterStatus.NotVoting.self, from: Data(wrong.utf8))
        ]
        #expect(sections(snapshot)["health"]?.contains("state differs from the quorum: node 3") == true)
        snapshot.status.nodes[2].notVoting = []
        for place in snapshot.status.nodes.indices { snapshot.status.nodes[place].accepted = nil }
        #expect(sections(snapshot)["health"]?.contains("no node responds") == true)
    }

    @Test func aFailedPollLeavesTheOldPicture() throws {
        var state = ConsoleState()
        state.update(try snapshot())
        state.fail("cluster.json is damaged")
        #expect(sections(state)["health"]?.contains("cluster.json is damaged") == true)
        #expect(sections(state)["map"]?.hasPrefix("<div class='old'>") == true)
        state.update(try snapshot(second: 2))
        #expect(sections(state)["health"]?.contains("cluster.json") == false)
    }

    @Test func theFilesFitTheSections() {
        let html = Embedded.text("console/console.html")
        for section in ConsoleState().sections(isReadOnly: false) {
            #expect(html.contains("id=\"\(section.name)\""), "\(section.name)")
        }
        #expect(Embedded.folder("console").map(\.text.utf8.count).reduce(0, +) + Page.style.html.utf8.count < 150_000)
    }
}
