import ClearingModel
import Configuration
import Faults

extension TopologyPlan {
    /// The shape of a new cluster, as the user gives it in flags: `cluster up --nodes 6 --shards 12 --replicas 3
    /// --sites 3x2`. Nodes with consecutive numbers are in the same data centre.
    ///
    /// - Parameter sites: the number of cities, and the number of data centres in each city. With `nil`, one city for
    ///   each node, but at most three. From six nodes on, each city then has two data centres.
    package init(
        nodes: Int, shards: Int, replicas: Int, sites: String? = nil, retainedDays: Int = Limits.usualRetainedDays
    ) throws(FlagError) {
        var grid = SiteGrid(nodes: nodes)
        if let sites {
            guard let wanted = SiteGrid(sites) else { throw FlagError("--sites '\(sites)': \(SiteGrid.form)") }
            grid = wanted
        }
        guard (1...Limits.maximumNodes).contains(nodes) else {
            throw FlagError("--nodes \(nodes): give 1 to \(Limits.maximumNodes)")
        }
        guard (1...Limits.maximumShards).contains(shards) else {
            throw FlagError("--shards \(shards): give 1 to \(Limits.maximumShards)")
        }
        guard replicas % 2 == 1, (1...Limits.maximumReplicas).contains(replicas) else {
            throw FlagError("--replicas \(replicas): give an odd number from 1 to \(Limits.maximumReplicas)")
        }
        guard Limits.retainedDays.contains(retainedDays) else {
            let (least, most) = (Limits.retainedDays.lowerBound, Limits.retainedDays.upperBound)
            throw FlagError("--retained-days \(retainedDays): give \(least) to \(most)")
        }
        guard nodes >= grid.count else {
            throw FlagError(
                "--sites \(grid) has \(grid.count) data centres but there are only \(nodes) nodes: "
                    + "give every data centre a node, or fewer sites")
        }
        guard replicas <= nodes else {
            throw FlagError(
                "--replicas \(replicas) do not fit on --nodes \(nodes): add nodes or choose fewer replicas")
        }
        let planned = grid.places(nodes: nodes).enumerated().map { index, place in
            PlannedNode(id: NodeID(UInt32(index + 1)), city: place.city, dataCentre: place.dataCentre)
        }
        self.init(shards: shards, replicas: replicas, nodes: planned)
        self.retainedDays = retainedDays
    }
}

extension TopologyPlan {
    /// Gives every node the ports that follow from `--ports BASE`, also if the topology file names others.
    package mutating func setPorts(base: UInt16) throws(FlagError) {
        let block = try PortBlock(flag: base, nodes: nodes.count)
        for index in nodes.indices {
            nodes[index].port = block.port(index)
            nodes[index].adminPort = block.adminPort(index)
        }
    }
}

extension PortBlock {
    /// The block that the user asks for with `--ports`.
    init(flag base: UInt16, nodes: Int) throws(FlagError) {
        self.init(base: base, nodes: nodes)
        let last = Int(UInt16.max) - length
        guard (1_024...last).contains(Int(base)) else { throw FlagError("--ports \(base): give 1024 to \(last)") }
    }
}

/// A flag has an impossible value. Commands exit with code 64.
package struct FlagError: Error, Hashable, Sendable, CustomStringConvertible {
    package let description: String
    package init(_ description: String) { self.description = description }
}
