import Faults
import Wire

/// An injected fault that has not ended. `DIR/faults.json` lists all of them, with what is needed to end them.
package struct ActiveFault: Codable, Hashable, Sendable {
    /// The faults that one node injects into itself.
    package struct Part: Codable, Hashable, Sendable {
        package var node: UInt32
        package var faults: NodeFaults
    }

    /// A node that must run again when the fault is over.
    struct Hold: Codable, Hashable, Sendable {
        var node: UInt32
        /// The process that has lost its power. It never continues: the node starts anew.
        var lost: ProcessIdentity?
    }

    /// 1, 2, 3 … in this workspace. No number is used twice.
    package var number = 0
    package var kind: Fault.Kind
    /// The affected nodes.
    package var nodes: [UInt32]
    /// For people: `pause of nodes 1, 2`.
    package var text: String
    /// When it was injected, in microseconds since 1970.
    package var since: UInt64 = 0
    /// The process that has injected it.
    var injector: ProcessIdentity?
    package var parts: [Part] = []
    var holds: [Hold] = []
    /// The command that restarts the nodes, if this is the fault.
    var restart: ProcessIdentity?

    /// How it is injected.
    package var way: String {
        switch kind.part {
        case .process: kind == .restart ? "restart" : "signal"
        case .links: "link gate"
        case .disk: "disk gate"
        case .clock: "clock"
        case .participant: "simulation"
        }
    }

    /// The process that will end the fault; `nil` = it lasts until `cluster heal`.
    package var keeper: ProcessIdentity? { (restart ?? injector).flatMap { $0.isAlive ? $0 : nil } }

    /// A restart is over when its command has ended. All other faults last until somebody ends them.
    var isOver: Bool { kind == .restart && keeper == nil }

    /// Whether the fault keeps nodes from running. A failing disk ends a process, but the node may start again.
    package var stopsNodes: Bool { kind != .disk && !holds.isEmpty }
    func stops(_ node: UInt32) -> Bool { stopsNodes && holds.contains { $0.node == node } }
}

extension [ActiveFault] {
    /// What a node has to inject into itself because of all these faults. Their order does not matter.
    package func faults(of node: UInt32) -> NodeFaults {
        var sum = NodeFaults()
        for part in flatMap(\.parts) where part.node == node { sum.add(part.faults) }
        return sum
    }
}
