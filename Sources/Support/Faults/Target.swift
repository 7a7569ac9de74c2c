import SuanpanClearingModel

/// The nodes that a command or a fault means. The cluster decides which nodes these are at the moment
/// (`LocalCluster`, `Target.nodes`).
package enum Target: Codable, Hashable, Sendable, CustomStringConvertible {
    case node(NodeID)
    /// Several nodes, in this order.
    case list([NodeID])
    case all
    /// A city, a data centre, or the number of a data centre: the `s` in the node's address 127.77.s.n.
    case site(String)
    case leader(ShardID)
    /// The node that leads the most shards.
    case busiest

    /// For error messages.
    package static let forms =
        "node numbers (3 or 3,4), all, site:NAME, site:NUMBER, leader:SHARD, leader:directory or leader:busiest"

    /// Reads one of the `forms`. Returns `nil` for any other text.
    package init?(_ text: String) {
        let numbers = text.split(separator: ",", omittingEmptySubsequences: false).map { UInt32($0) ?? 0 }
        if text == "all" {
            self = .all
        } else if text == "leader:busiest" {
            self = .busiest
        } else if text == "leader:directory" {
            self = .leader(.directory)
        } else if text.hasPrefix("site:"), text.count > 5 {
            self = .site(String(text.dropFirst(5)))
        } else if text.hasPrefix("leader:"), let shard = UInt16(text.dropFirst(7)) {
            self = .leader(ShardID(shard))
        } else if !numbers.contains(0) {
            self = numbers.count == 1 ? .node(NodeID(numbers[0])) : .list(numbers.map { NodeID($0) })
        } else {
            return nil
        }
    }

    /// The form that `init` reads.
    package var description: String {
        switch self {
        case .node(let node): "\(node)"
        case .list(let nodes): nodes.map(\.description).joined(separator: ",")
        case .all: "all"
        case .site(let name): "site:\(name)"
        case .leader(.directory): "leader:directory"
        case .leader(let shard): "leader:\(shard)"
        case .busiest: "leader:busiest"
        }
    }
}
