import SuanpanClearingModel

/// The nodes that a command or a fault means. The cluster decides which nodes these are at the moment
/// (`Supervisor`, `Target.nodes`).
package enum Target: Codable, Hashable, Sendable, CustomStringConvertible {
    case node(NodeID)
    /// Several nodes, in this order.
    case list([NodeID])
    case all
    case city(String)
    /// A data centre by its name, or by its number: the `d` in the node's address 127.77.d.n.
    case dataCentre(String)
    /// All nodes of a machine.
    case machine(String)
    case leader(ShardID)
    /// The node that leads the most shards.
    case busiest
    /// A running node with a replica of this shard that does not lead it. Of several, the one that leads the fewest.
    case follower(ShardID)
    /// Any one of the running nodes.
    case random

    /// The syntax of a target, as error messages explain it.
    package static let forms =
        "node numbers (3 or 3,4), all, random, city:NAME, data-centre:NAME, machine:NAME, follower:SHARD, "
        + "leader:SHARD, leader:directory or leader:busiest. A kill also takes gateway:NUMBER, bank:ID, banks or "
        + "central-bank, and a pause gateway:NUMBER"

    /// Reads one of the `forms`. Returns `nil` for any other text.
    package init?(_ text: String) {
        let key: Substring = text.firstIndex(of: ":").map { text[...$0] } ?? text[...]
        let name: String = String(text[key.endIndex...])
        let shard: ShardID? = name == "directory" ? .directory : UInt16(name).map { ShardID($0) }
        switch (key, shard) {
        case ("all", _): self = .all
        case ("random", _): self = .random
        case ("city:", _) where !name.isEmpty: self = .city(name)
        case ("data-centre:", _) where !name.isEmpty: self = .dataCentre(name)
        case ("machine:", _) where !name.isEmpty: self = .machine(name.lowercased())
        case ("leader:", _) where name == "busiest": self = .busiest
        case ("leader:", let shard?): self = .leader(shard)
        case ("follower:", let shard?): self = .follower(shard)
        default:
            let numbers = text.split(separator: ",", omittingEmptySubsequences: false).map { UInt32($0) ?? 0 }
            guard !numbers.contains(0) else { return nil }
            self = numbers.count == 1 ? .node(NodeID(numbers[0])) : .list(numbers.map { NodeID($0) })
        }
    }

    /// The form that `init` reads.
    package var description: String {
        switch self {
        case .node(let node): "\(node)"
        case .list(let nodes): nodes.map(\.description).joined(separator: ",")
        case .all: "all"
        case .city(let name): "city:\(name)"
        case .dataCentre(let name): "data-centre:\(name)"
        case .machine(let name): "machine:\(name)"
        case .random: "random"
        case .follower(let shard): "follower:\(shard)"
        case .leader(let shard): "leader:\(shard)"
        case .busiest: "leader:busiest"
        }
    }
}

extension Fault {
    /// A `kill` or `pause` of something other than nodes, as commands and scenarios name it: `gateway:1`, `bank:17`,
    /// `banks` or `central-bank`. Only a gateway can be paused. Returns `nil` for any other text.
    package init?(_ kind: Kind, service: String) {
        let parts = service.split(separator: ":", maxSplits: 1, omittingEmptySubsequences: false)
        let number = parts.count == 2 ? UInt32(parts[1]) ?? 0 : nil
        switch (kind, parts[0], number) {
        case (.kill, "gateway", let number?) where number > 0: self = .gateway(Int(number))
        case (.pause, "gateway", let number?) where number > 0: self = .pauseGateway(Int(number))
        case (.kill, "bank", let number?) where number > 0: self = .bank(ParticipantID(number))
        case (.kill, "banks", nil): self = .bank(nil)
        case (.kill, "central-bank", nil): self = .centralBank
        default: return nil
        }
    }
}
