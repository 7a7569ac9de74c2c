extension Scenario {
    /// Aims the drawn faults that begin together with this step. Nobody knows in advance where the leaders are: a node
    /// that has failed leads nothing for ten seconds. So the nodes are renamed until each fault affects a shard. All
    /// faults get the same renaming, and a city stays a city. So the blast radius stays too.
    ///
    /// - Parameter numbers: the nodes that a target means now.
    /// - Returns: the fixed faults by their numbers. Faults that affect a shard anyway keep their nodes.
    package func aim(
        _ step: Step, at shards: [(leader: UInt32, replicas: [UInt32])], _ numbers: (Target) throws -> [UInt32]
    ) throws -> [Int: Fault] {
        guard seed != nil, let cluster else { return [:] }
        let (round, all) = (steps.filter { $0.awaited == step.awaited }, Array(1...UInt32(cluster.nodes)))
        let choices = try cluster.renamings.map { names in
            try round.map { try $0.fault.fixed { try numbers($0).map { names[$0] ?? $0 }.sorted() } }
        }
        func idle(_ faults: [Fault]) -> Int {
            faults.count { fault in
                !shards.contains { fault.affects(leader: $0.leader, replicas: $0.replicas, of: all) }
            }
        }
        return Dictionary(uniqueKeysWithValues: zip(round.map(\.number), choices.min { idle($0) < idle($1) } ?? []))
    }
}

extension Scenario.Cluster {
    /// The rotations of the cities, with all rotations of the nodes within each city. The first changes nothing.
    fileprivate var renamings: [[UInt32: UInt32]] {
        let cities = Set(places.map(\.city)).sorted().map { nodes(at: $0).map(\.rawValue) }
        return cities.indices.flatMap { turn in
            cities.indices.reduce([[:]]) { (partial: [[UInt32: UInt32]], city) in
                let (old, new) = (cities[city], cities[(city + turn) % cities.count])
                let orders = old.count == new.count ? new.indices.map { Array(new[$0...] + new[..<$0]) } : []
                return partial.flatMap { names in orders.map { names.merging(zip(old, $0)) { $1 } } }
            }
        }
    }
}
