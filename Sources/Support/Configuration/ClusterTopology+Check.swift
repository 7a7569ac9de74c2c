import SuanpanClearingModel
import SuanpanText

/// What `cluster create` reports about a topology before it is used.
extension ClusterTopology {
    /// The numbers, and each node's site and address.
    package var summary: String {
        let numbers = [
            ["nodes", "\(nodes.count)"], ["data centres", "\(Set(sites.values).count)"],
            ["shards", "\(shardCount)"], ["replicas", "\(replicas)"],
        ]
        let places = nodes.map { ["\($0.id)", $0.city, $0.dataCentre, $0.address] }
        return Table(rows: numbers).text + "\n" + Table(["node", "city", "data centre", "address"], rows: places).text
    }

    /// A warning if payments stop when one data centre fails, although there are several nodes. Otherwise `nil`.
    package var warning: String? {
        let remedy = "Three data centres survive the loss of one"
        let sites = sites
        guard nodes.count > 1 else { return nil }
        guard Set(sites.values).count > 1 else {
            return "\(nodes.count) nodes in one data centre: if it fails, all payments wait until it is back. \(remedy)"
        }
        // With one replica, every failure stops shards, wherever the nodes are.
        guard replicas > 1 else { return nil }
        let crowded = placements.dropFirst().filter { placement in
            let places = placement.nodes.map { sites[$0] }
            return places.contains { place in places.filter { $0 == place }.count > replicas / 2 }
        }
        guard !crowded.isEmpty else { return nil }
        return
            "\(crowded.count) of \(shardCount) shards have a quorum of their replicas in one data centre: if it fails, "
            + "their payments wait until it is back. \(remedy)"
    }

    /// Says which port of a machine has two uses. `nil` = there is none.
    package var portConflict: String? {
        var uses: [String: String] = [:]
        for node in nodes {
            let address = node.address.lowercased()
            // Nodes on one machine share 127.0.0.1 for their admin ports.
            let machine = address.hasPrefix("127.") ? "127.0.0.1" : address
            for (place, use) in [
                ("\(address):\(node.port)", "port of node \(node.id)"),
                ("\(machine):\(node.adminPort)", "adminPort of node \(node.id)"),
            ] {
                guard let other = uses.updateValue(use, forKey: place) else { continue }
                return "\(place) is the \(other) and also the \(use)"
            }
        }
        return nil
    }

    private var replicas: Int { placements[0].nodes.count }

    private var sites: [NodeID: Site] {
        Dictionary(uniqueKeysWithValues: nodes.map { ($0.id, Site(city: $0.city, dataCentre: $0.dataCentre)) })
    }
}
