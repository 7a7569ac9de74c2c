import SuanpanClearingModel

/// Where Prometheus finds the metrics of a node, and the labels that it gives them. This is the form of
/// `static_configs` and of files for `file_sd_configs`.
package struct MetricTarget: Encodable {
    package let targets: [String]
    package let labels: [String: String]

    package init(targets: [String], labels: [String: String]) {
        self.targets = targets
        self.labels = labels
    }
}

extension ClusterTopology {
    /// Whether no other machine reaches the nodes.
    package var isOneMachine: Bool { nodes.contains { $0.address.hasPrefix("127.") || $0.address == "::1" } }

    /// - Parameter isHere: whether Prometheus runs on the machine of the nodes, and reaches their admin ports. On other
    ///   machines, each `node.yaml` needs its `metricsAddress`.
    package func metricTargets(isHere: Bool) -> [MetricTarget] {
        nodes.map { node in
            let targets = [isHere ? "127.0.0.1:\(node.adminPort)" : "\(node.host):\(metricsPort(of: node))"]
            var labels = [
                "cluster": cluster.description, "node": node.id.description, "city": node.city,
                "data_centre": node.dataCentre,
            ]
            if namesMachines { labels["machine"] = node.machineName }
            return MetricTarget(targets: targets, labels: labels)
        }
    }

    /// The value of `metrics` in `node.yaml`. `nil` if no other machine reaches the nodes.
    package func metricsAddress(of node: TopologyNode) -> String? {
        isOneMachine ? nil : "\(node.listenHost):\(metricsPort(of: node))"
    }

    /// Usually 7421. If that is a port of the cluster, or if another node has the same address, a later one.
    ///
    /// A node that names its machine takes its admin port plus 1,000, which stays when other nodes come and go there.
    private func metricsPort(of node: TopologyNode) -> UInt16 {
        let taken = Set(nodes.flatMap { [$0.port, $0.adminPort] })
        if node.machine != nil, let port = UInt16(exactly: Int(node.adminPort) + 1_000), !taken.contains(port) {
            return port
        }
        let before = nodes.prefix { $0.id != node.id }.count {
            $0.address == node.address || $0.sharesMachine(with: node)
        }
        return (7_421...7_999).filter { !taken.contains($0) }[before]
    }
}

extension TopologyNode {
    /// The address as it is written before a port.
    fileprivate var host: String { address.contains(":") ? "[\(address)]" : address }
    /// The address behind a name may change, so such a node listens on all addresses of its machine.
    var listenHost: String { hasName ? "0.0.0.0" : host }
}
