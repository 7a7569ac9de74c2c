import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration
import SuanpanFaults
import SuanpanText
import SuanpanWorkspace
import Testing

/// What `fault kill` and its like act on, and small forms around it.
struct TargetTests {
    @Test func forms() {
        let targets: [String: Target] = [
            "3": .node(NodeID(3)), "3,1": .list([NodeID(3), NodeID(1)]), "all": .all, "city:Beijing": .city("Beijing"),
            "leader:7": .leader(ShardID(7)), "leader:directory": .leader(.directory), "leader:busiest": .busiest,
        ]
        for (text, target) in targets {
            #expect(Target(text) == target)
            #expect(target.description == text)
        }
        for text in [
            "", "0", "-1", "city:", "data-centre:", "site:Beijing", "leader:", "leader:x", "everything", "3,", "3,x",
        ] {
            #expect(Target(text) == nil, "\(text)")
        }
    }

    @Test func places() throws {
        let topology = try TopologyPlan(nodes: 6, shards: 2, replicas: 3, cities: "3x2")
            .complete(cluster: ClusterID(high: 1, low: 1), base: 7_400)
        let status = ClusterStatus.of(topology, processes: [:], replies: [:])
        func nodes(_ text: String) throws -> [UInt32] {
            try #require(Target(text)).nodes(in: status).map(\.rawValue)
        }
        #expect(try nodes("city:shanghai") == [3, 4])
        #expect(try nodes("data-centre:Shanghai-B") == [4])
        #expect(try nodes("data-centre:6") == [6])
        #expect(try nodes("3,1") == [3, 1])
        #expect(try nodes("all") == [1, 2, 3, 4, 5, 6])
        #expect(throws: Failure.self) { try nodes("city:Paris") }
        #expect(throws: Failure.self) { try nodes("7") }
        #expect(throws: Failure.self) { try nodes("1,7") }
        #expect(throws: Failure.self) { try nodes("leader:3") }
        // Nobody runs, so nobody leads.
        #expect(throws: Failure.self) { try nodes("leader:1") }
        #expect(status.leaderless.count == 3)
        #expect(status.nodes.allSatisfy { $0.state == .stopped && $0.pid == nil })
        #expect(JSON.text(status).contains("\"admin\":\"http://127.0.0.1:7411\""))
        #expect(JSON.text(status).contains("\"leader\":null") && JSON.text(status).contains("\"pid\":null"))
        #expect(JSON.text(status).contains("127.77.3.1:7403") && status.table(in: Workspace()).contains("Beijing-A"))
    }

    @Test func columns() {
        let table = Table(["node", "city"], rows: [["1", "Beijing"], ["12", "Wuhan"]])
        #expect(table.text == "node  city\n   1  Beijing\n  12  Wuhan\n")
    }
}
