import SuanpanClearingModel
import SuanpanText

/// What `cluster create` reports about a topology before it is used.
extension ClusterTopology {
    /// The numbers, each node's site and address, and which failures the cluster survives.
    package var summary: String {
        let numbers = [
            ["nodes", "\(nodes.count)"], ["data centres", "\(Set(sites.values).count)"],
            ["shards", "\(shardCount)"], ["replicas", "\(replicas)"],
        ]
        let places = nodes.map { node -> [String] in
            ["\(node.id)", node.city, node.dataCentre] + (namesMachines ? [node.machineName] : []) + [node.address]
        }
        let header = ["node", "city", "data centre"] + (namesMachines ? ["machine"] : []) + ["address"]
        return Table(rows: numbers).text + "\n" + Table(header, rows: places).text + "\n" + survival + "\n"
    }

    /// Says how many nodes, and how many of the largest places, may fail at once while every shard keeps a quorum.
    ///
    /// That follows from the replicas of a shard, and not from the number of nodes, which surprises many people.
    package var survival: String {
        let survived = survivedFailures { "\($0.id)" }
        let places: [(one: String, several: String, count: Int)] = [
            ("city", "cities", survivedFailures(\.city)),
            ("data centre", "data centres", survivedFailures { "\($0.city)/\($0.dataCentre)" }),
            ("machine", "machines", namesMachines ? survivedFailures(\.machineName) : 0),
        ]
        var text = "Each shard has \(replicas.counted("replica")), so "
        text +=
            survived == 0
            ? "payments stop if a node fails"
            : "the cluster survives the failure of any \(survived) of its \(nodes.count) nodes"
        if let place = places.first(where: { $0.count > 0 }) {
            text += ", or of \(place.count == 1 ? "a whole \(place.one)" : "\(place.count) whole \(place.several)")"
        }
        var lines = "\(text).".split(separator: " ").map(String.init).wrapped(indent: "")
        if replicas + 2 <= min(nodes.count, Limits.maximumReplicas), !namesMachines {
            lines.append("To survive any \(survived + 1), create a cluster with --replicas \(replicas + 2).")
        }
        return lines.joined(separator: "\n")
    }

    /// How many failure domains may fail at once, whichever they are, while every Raft group keeps a quorum.
    private func survivedFailures(_ domain: (TopologyNode) -> String) -> Int {
        let survived = placements.map { placement in
            let sizes = Dictionary(grouping: placement.nodes.compactMap(node), by: domain).values.map(\.count)
            var spare = (placement.nodes.count - 1) / 2
            return sizes.sorted(by: >).prefix { size in
                spare -= size
                return spare >= 0
            }.count
        }
        return survived.min() ?? 0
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
