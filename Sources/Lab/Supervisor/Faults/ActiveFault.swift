import SuanpanClearingModel
import SuanpanFaults
import SuanpanWire

/// An injected fault that has not ended. It says what the supervisor does to begin it, and to end it.
package struct ActiveFault: Codable, Hashable, Sendable {
    /// The faults that one node injects into itself.
    package struct Part: Codable, Hashable, Sendable {
        package var node: NodeID
        package var faults: NodeFaults
    }

    /// What happens to the processes.
    enum Action: Codable, Sendable { case kill, pause, powerOff, wipe, restart }

    /// 1, 2, 3 … since the supervisor has started.
    package var number = 0
    package var kind: Fault.Kind
    /// The affected nodes.
    package var nodes: [NodeID]
    /// For people: `pause of nodes 1, 2`.
    package var text: String
    /// Just before it was injected, and just after it had its effect.
    package var since = WallTime.zero
    package var applied = WallTime.zero
    /// When the supervisor heals it; `nil` = not by itself.
    package var until: WallTime?
    /// The process with which it ends; `nil` = none.
    package var keeper: Int32?
    var action: Action?
    /// The names of the children that must run again when the fault is over.
    package var holds: [String] = []
    package var parts: [Part] = []
    /// The bank that the fault stops, if it stops only one.
    var bank: ParticipantID?
    var stopsCentralBank = false
    package var insideGateways: GatewayFault?
    /// The program that a restart installs.
    package var program: String?

    /// The banks that the process of all banks leaves out.
    var banks: [ParticipantID] { action == nil ? bank.map { [$0] } ?? [] : [] }

    /// How the fault is injected.
    package var way: String {
        switch kind.part {
        case .process: kind == .restart ? "restart" : "signal"
        case .links: "link gate"
        case .disk: "disk gate"
        case .clock: "clock"
        case .participant where action != nil: "signal"
        case .participant: kind.isInsideGateway ? "gateway" : "simulation"
        case .map: "cluster map"
        case .unknown: "command"
        }
    }

    /// Whether the fault keeps a child from running. A failing disk ends a process, but the node may start again.
    func stops(_ name: String) -> Bool { action != nil && holds.contains(name) }
}

extension [ActiveFault] {
    /// What a node has to inject into itself because of all these faults. Their order does not matter.
    package func faults(of node: NodeID) -> NodeFaults {
        var sum = NodeFaults()
        for part in flatMap(\.parts) where part.node == node { sum.add(part.faults) }
        return sum
    }
}
