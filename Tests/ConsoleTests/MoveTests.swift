import Foundation
import SuanpanAdmin
import SuanpanClearingModel
import SuanpanConsole
import SuanpanReports
import SuanpanTestKit
import SuanpanToolTestKit
import SuanpanWire
import SuanpanWorkspace
import Testing

/// Nodes and replicas that come and go.
struct MoveTests {
    /// A console, and the cluster that it polls.
    private struct Watch {
        var state = ConsoleState()
        var snapshot: ClusterSnapshot
        var census = Census.scripted

        init() throws {
            snapshot = try ScriptedCluster().snapshot()
            poll()
        }

        mutating func poll() {
            snapshot.status.changes = ClusterStatus.Changes(census)
            state.update(snapshot)
        }

        mutating func add(_ id: NodeID, accepted: UInt64 = 0) {
            var node = snapshot.status.nodes[0]
            (node.id, node.accepted) = (id, accepted)
            snapshot.status.nodes.append(node)
            census.map.topology.nodes.append(.scripted(id))
            census.reports.append(NodeReport(replica: .scripted(id), mapNumber: 1))
        }

        /// Node 4 has a quarter of shard 1, which leaves node 3.
        mutating func beginMove() {
            add(4)
            census.map.leaving = [NodeID(3)]
            census.map.topology.placements[1].nodes[2] = NodeID(4)
            census.reports[3].replicas = [ReplicaReport(shard: ShardID(1))]
            census.reports[3].replicas[0].applied = LogIndex(25)
            poll()
        }

        func html(_ section: String, isReadOnly: Bool = false) -> String {
            state.sections(isReadOnly: isReadOnly).first { $0.name == section }?.markup.html ?? ""
        }

        /// The changes that the buttons offer.
        func offered() throws -> [NodeChange] {
            struct Offer: Decodable {
                struct Choice: Decodable { let body: NodeChange }
                let choices: [Choice]
            }
            return try html("moves").matches(of: /data-offer='([^']*)'/).flatMap { match in
                let json = match.1.replacing("&quot;", with: "\"")
                return try JSONDecoder().decode(Offer.self, from: Data(json.utf8)).choices.map(\.body)
            }
        }
    }

    @Test func aMoveIsShownEverywhere() throws {
        var watch = try Watch()
        #expect(watch.state["moves"].hasSuffix("No replica is moving."))
        watch.beginMove()
        #expect(watch.state["moves"].contains("decommissioning node 3; 3 moves left"))
        #expect(watch.state["moves"].hasSuffix("1 node 3 node 4 25%"))
        #expect(watch.html("shards").contains("title='node 4 learner, 25% copied'"))
        #expect(watch.html("map").contains("node 3 in Beijing-A: leaving"))
        #expect(watch.html("map").contains("node 4 in Beijing-A: receiving"))
        #expect(watch.state["events"].hasSuffix("node 4 is added in Beijing-A"))
        for section in ["moves", "shards", "map"] { #expect(PageTags(watch.html(section)).problems == []) }
        watch.snapshot.status.shards[0].replicas = [1, 2, 4]
        watch.poll()
        #expect(watch.state["events"].contains("node 4 has a new replica of shard 1"))
    }

    @Test func whyMovesWait() throws {
        var watch = try Watch()
        watch.beginMove()
        watch.census.reports.removeLast()
        watch.poll()
        #expect(watch.state["moves"].contains("shard 1 waits: node 4 is not connected"))

        watch = try Watch()
        watch.snapshot.status.nodes[2].state = .stopped
        watch.census.reports.removeLast()
        watch.census.dead = [NodeID(3)]
        watch.poll()
        #expect(watch.state["moves"].contains("cannot leave node 3: too few connected nodes"))
        #expect(watch.html("map").contains("node 3 in Beijing-A: dead"))
    }

    @Test func theButtonsOfferWhatFits() throws {
        var watch = try Watch()
        let first: [NodeChange] = [.add(city: "Beijing"), .decommission(node: 1), .decommission(node: 2)]
        #expect(try watch.offered() == first + [.decommission(node: 3), .rebalance])
        watch.census.map.wantsRebalance = true
        watch.beginMove()
        #expect(try watch.offered() == first + [.decommission(node: 4), .keep(node: 3), .cancelRebalance])
        #expect(!watch.html("moves", isReadOnly: true).contains("button"))
        watch.snapshot.status.isElsewhere = true
        watch.poll()
        #expect(try !watch.offered().contains(first[0]))
    }

    @Test func withoutTheDirectoryNothingIsOffered() throws {
        var watch = try Watch()
        watch.snapshot.status.directory.leader = nil
        watch.poll()
        #expect(try watch.offered().isEmpty && watch.state["moves"].hasPrefix("The directory has no leader"))
    }

    @Test func aDroppedNodeLeavesNothingBehind() throws {
        var watch = try Watch()
        watch.snapshot.status.nodes[1].accepted = 1_000
        watch.state = ConsoleState()
        watch.poll()
        // The groups still name it.
        watch.snapshot.status.nodes.remove(at: 1)
        watch.poll()
        #expect(watch.state["events"].hasSuffix(" node 2 has left the cluster"))
        for section in ["map", "shards"] { #expect(!watch.html(section).contains("node 2"), "\(section)") }
        // Its id returns. The counter of the old node says nothing about the new one.
        watch.add(2, accepted: 5_000)
        watch.snapshot.time += 1_000_000_000
        watch.poll()
        #expect(watch.state["health"].hasPrefix("Throughput, accepted TPS 0 "))
        #expect(watch.state["events"].contains("node 2 is added"))
    }
}

extension Census {
    /// That of a `ScriptedCluster`. Each shard has 100 entries and 8 MiB.
    fileprivate static var scripted: Census {
        let ids: [NodeID] = [1, 2, 3]
        let placements = (0...2).map { ShardPlacement(shard: ShardID($0), nodes: ids) }
        let topology = ClusterTopology(
            cluster: ClusterID(high: 1, low: 1), nodes: ids.map(TopologyNode.scripted), placements: placements,
            slots: SlotMap(shardCount: 2), calendar: ClearingCalendar())
        let reports = ids.map { id in
            let replicas = placements.map { placement in
                var replica = ReplicaReport(shard: placement.shard)
                (replica.applied, replica.diskBytes) = (LogIndex(100), 8 << 20)
                if id == 1 { (replica.leadsIn, replica.voters) = (Term(1), ids.map(ReplicaID.scripted)) }
                return replica
            }
            return NodeReport(replica: .scripted(id), mapNumber: 1, replicas: replicas)
        }
        return Census(map: ClusterMap(topology, bootstrapID: 1), reports: reports)
    }
}

extension TopologyNode {
    fileprivate static func scripted(_ id: NodeID) -> TopologyNode {
        TopologyNode(
            id: id, city: "Beijing", dataCentre: "Beijing-A", address: "10.0.0.\(id)", port: 1, adminPort: 2)
    }
}

extension ReplicaID {
    fileprivate static func scripted(_ id: NodeID) -> ReplicaID { ReplicaID(node: id, incarnation: .first) }
}
