import Foundation
import SuanpanAdmin

extension ClusterStatus {
    /// A healthy cluster, read from JSON as `cluster status --json` prints it. Shard 1 has its replicas on the nodes 2,
    /// 3 and 4, and node 2 leads it; shard 2 has them on the nodes 3, 4 and 5; and so on.
    static func sample(nodes count: Int = 3, shards: Int = 3) throws -> ClusterStatus {
        let cities = ["Beijing", "Shanghai", "Shenzhen"]
        let nodes = (1...count).map { id in
            let city = cities[(id - 1) % 3]
            return """
                {"id":\(id),"pid":\(4_000 + id),"state":"running","city":"\(city)","dataCentre":"\(city)-A",
                "address":"","admin":"http://127.0.0.1:\(7_410 + id)","notVoting":[],"accepted":0,"lag":0,
                "freeBytes":\(100 << 30),"disk":null}
                """
        }
        let groups = (0...shards).map { id in
            let replicas = (0..<3).map { (id + $0) % count + 1 }
            let days = id == 0 ? "null" : #"["20261123","20261123"]"#
            return """
                {"id":\(id),"leader":\(replicas[0]),"term":1,"commit":1,"applied":1,"replicas":\(replicas),
                "directoryVersion":1,"openDays":\(days)}
                """
        }
        let rest = groups.dropFirst().joined(separator: ",")
        let json = #"{"nodes":[\#(nodes.joined(separator: ","))],"shards":[\#(rest)],"directory":\#(groups[0])}"#
        return try JSONDecoder().decode(ClusterStatus.self, from: Data(json.utf8))
    }

    /// The process of a node has ended.
    mutating func stop(_ node: Int) {
        nodes[node - 1].state = .stopped
        nodes[node - 1].pid = nil
        nodes[node - 1].accepted = nil
        nodes[node - 1].freeBytes = nil
    }

    /// A running node is not voting in some shards.
    mutating func putOut(_ node: Int, of shards: [Int], why: String, advice: String, stores: Bool = false) throws {
        let outs = shards.map {
            #"{"shard":\#($0),"reason":{"why":"\#(why)","advice":"\#(advice)","stores":\#(stores)}}"#
        }
        nodes[node - 1].notVoting += try JSONDecoder().decode(
            [NotVoting].self, from: Data("[\(outs.joined(separator: ","))]".utf8))
    }
}
