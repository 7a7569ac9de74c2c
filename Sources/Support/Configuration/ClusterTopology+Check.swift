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
        let places = nodes.map { node -> [String] in
            ["\(node.id)", node.city, node.dataCentre] + (namesMachines ? [node.machineName] : []) + [node.address]
        }
        let header = ["node", "city", "data centre"] + (namesMachines ? ["machine"] : []) + ["address"]
        return Table(rows: numbers).text + "\n" + Table(header, rows: places).text
    }

    package var namesMachines: Bool { nodes.contains { $0.machine != nil } }

    /// A warning if nodes seem to be on one machine, and the topology does not say so. Otherwise `nil`.
    package var machineWarning: String? {
        for node in nodes where !isOneMachine && replicas > 1 {
            guard let other = nodes.first(where: { $0.address == node.address && !$0.sharesMachine(with: node) })
            else { continue }
            return "nodes \(node.id) and \(other.id) have the address \(node.address), but not the same 'machine': "
                + "both may get a replica of one shard"
        }
        return nil
    }

    /// A warning if payments stop when one machine or data centre fails, although there are several nodes.
    package var warning: String? {
        if let machineWarning { return machineWarning }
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
            var places = [
                ("\(address):\(node.port)", "port"), ("\(machine):\(node.adminPort)", "adminPort"),
            ]
            // The nodes of a machine may have different addresses, and still listen on all of them.
            for (port, key) in [(node.port, "port"), (node.adminPort, "adminPort")] where namesMachines {
                places.append(("port \(port) of machine \(node.machineName)", key))
            }
            for (place, key) in places {
                let use = "\(key) of node \(node.id)"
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
