import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanConfiguration

extension TopologyPlan {
    /// The shape of a new cluster, as the user gives it in flags: `cluster up --nodes 6 --shards 12 --replicas 3
    /// --cities 3x2`. Nodes with consecutive numbers are in the same data centre.
    ///
    /// - Parameter cities: the number of cities, and the number of data centres in each city. With `nil`, one city for
    ///   each machine, but at most three. From six machines on, each city then has two data centres.
    package init(
        nodes: Int, shards: Int, replicas: Int, cities: String? = nil, retainedDays: Int = Limits.usualRetainedDays,
        nodesPerMachine: Int = 1
    ) throws(Failure) {
        try require("--nodes-per-machine", nodesPerMachine, in: 1...Limits.maximumNodes)
        let machines = nodes / nodesPerMachine
        var grid = SiteGrid(nodes: machines)
        if let cities {
            guard let wanted = SiteGrid(cities) else { throw Failure.usage("--cities '\(cities)': \(SiteGrid.form)") }
            grid = wanted
        }
        try require("--nodes", nodes, in: 1...Limits.maximumNodes)
        try require("--shards", shards, in: 1...Limits.maximumShards)
        try require("--retained-days", retainedDays, in: Limits.retainedDays)
        guard replicas % 2 == 1, (1...Limits.maximumReplicas).contains(replicas) else {
            throw Failure.usage("--replicas \(replicas): give an odd number from 1 to \(Limits.maximumReplicas)")
        }
        guard nodes >= grid.count else {
            throw Failure.usage(
                "--cities \(grid) has \(grid.count) data centres but there are only \(nodes) nodes: "
                    + "give every data centre a node, or choose fewer")
        }
        guard replicas <= nodes else {
            throw Failure.usage(
                "--replicas \(replicas) do not fit on --nodes \(nodes): add nodes or choose fewer replicas")
        }
        if case let needed = max(replicas, grid.count), machines < needed || nodes % nodesPerMachine != 0 {
            throw Failure.usage(
                "--nodes \(nodes) counts the nodes of all machines, and each replica and data centre needs a machine: "
                    + "give a multiple of \(nodesPerMachine), at least \(needed * nodesPerMachine)")
        }
        let names = SiteGrid.machines(nodes: nodes, perMachine: nodesPerMachine)
        let planned = grid.places(nodes: nodes, perMachine: nodesPerMachine).enumerated().map { index, place in
            PlannedNode(
                id: NodeID(UInt32(index + 1)), city: place.city, dataCentre: place.dataCentre, machine: names[index])
        }
        self.init(shards: shards, replicas: replicas, nodes: planned)
        self.retainedDays = retainedDays
    }

    /// Gives every node the ports that follow from `--ports BASE`, also if the topology file names others.
    package mutating func setPorts(base: UInt16) throws(Failure) {
        let block = try PortBlock(flag: base, nodes: nodes.count)
        for index in nodes.indices {
            nodes[index].port = block.port(index)
            nodes[index].adminPort = block.adminPort(index)
        }
    }
}

extension PortBlock {
    /// The block that the user asks for with `--ports`.
    init(flag base: UInt16, nodes: Int) throws(Failure) {
        self.init(base: base, nodes: nodes)
        try require("--ports", Int(base), in: 1_024...Int(UInt16.max) - length)
    }
}

/// Throws an error if the value of a flag is out of its range.
private func require(_ flag: String, _ value: Int, in range: ClosedRange<Int>) throws(Failure) {
    if !range.contains(value) { throw .usage("\(flag) \(value): give \(range.lowerBound) to \(range.upperBound)") }
}
