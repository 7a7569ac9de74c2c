import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanWire
import SuanpanWorkspace

extension ActiveFault {
    /// Resolves a fault at this moment: which nodes it affects, and what each node has to do. Injects nothing.
    ///
    /// - Parameter children: the names of the supervisor's children.
    package init(_ fault: Fault, in status: ClusterStatus, children: [String] = []) throws(Failure) {
        switch fault {
        case .kill(let target): self.init(.kill, .kill, "kill", of: try target.nodes(in: status))
        case .pause(let target): self.init(.pause, .pause, "pause", of: try target.nodes(in: status))
        case .powerOff(let target): self.init(.powerOff, .powerOff, "power-off", of: try target.nodes(in: status))
        case .wipe(let target): self.init(.wipe, .wipe, "wipe", of: try target.nodes(in: status))
        case .restart(let target, let program):
            self.init(.restart, .restart, "restart", of: try target.nodes(in: status))
            self.program = program
            if let program { text += " with \(program)" }
        case .bank(nil):
            let names = Set(children.filter { $0.hasPrefix("bank-") } + [Child.banks().name]).sorted()
            self.init(kind: .bank, nodes: [], text: "outage of all banks", action: .kill, holds: names)
        case .bank(let bank?):
            self.init(kind: .bank, nodes: [], text: "outage of bank \(bank)", bank: bank)
            if children.contains("bank-\(bank)") {
                action = .kill
                holds = ["bank-\(bank)"]
            }
        case .centralBank:
            self.init(kind: .centralBank, nodes: [], text: "outage of the central bank", stopsCentralBank: true)
        case .gateway(let number):
            let name = Child.gateway(number).name
            self.init(kind: .gateway, nodes: [], text: "kill of gateway \(number)", action: .kill, holds: [name])
        case .pauseGateway(let number):
            let name = Child.gateway(number).name
            self.init(kind: fault.kind, nodes: [], text: "pause of gateway \(number)", action: .pause, holds: [name])
        case .insideGateways(let inside):
            let delay = inside.delay > 0 ? ", by \(inside.delay.timeText)" : ""
            let text = "\(inside.text(count: inside.count)) at the gateway\(delay)"
            self.init(kind: fault.kind, nodes: [], text: text, insideGateways: inside)
        // The experiment changes the day itself.
        case .day: self.init(kind: .day, nodes: [], text: "change of the business day")
        case .addNode, .decommission, .rebalance, .recover, .upgrade:
            throw .usage("'\(fault.kind.name)' cannot be healed: type 'suanpan admin \(fault.kind.name)'")
        case .partition(.clients(let target)):
            let links = try FaultyLinks(.clients(target), in: status)
            var faults = NodeFaults()
            faults.areClientsPartitioned = true
            self.init(
                kind: .partition, nodes: links.nodes, text: "partition \(links.text)",
                parts: links.nodes.map { Part(node: $0, faults: faults) })
        case .reset(.clients(let target)):
            let links = try FaultyLinks(.clients(target), in: status)
            var faults = NodeFaults()
            faults.links = [NodeFaults.Link(peer: NodeFaults.clients)]
            faults.links[0].incoming.breaks = true
            self.init(
                kind: .reset, nodes: links.nodes, text: "connection resets \(links.text)",
                parts: links.nodes.map { Part(node: $0, faults: faults) })
        case .slow(.clients, _):
            throw .usage("slow links exist only between nodes: partition the clients instead")
        case .partition(let meant), .reset(let meant):
            let links = try FaultyLinks(meant, in: status)
            var way = NodeFaults.Way()
            way.isPartitioned = fault.kind == .partition
            way.breaks = fault.kind == .reset
            let name = way.breaks ? "connection resets" : "partition"
            self.init(
                kind: fault.kind, nodes: links.nodes, text: "\(name) \(links.text)",
                parts: links.parts(way, isDouble: true))
        case .slow(let meant, let pace):
            let links = try FaultyLinks(meant, in: status)
            var way = NodeFaults.Way()
            way.delayMilliseconds = pace.delayMilliseconds
            way.bytesPerSecond = pace.bytesPerSecond
            self.init(
                kind: .slow, nodes: links.nodes, text: "slow links \(links.text): \(pace.text)",
                parts: links.parts(way, isDouble: false))
        case .disk(let target, let diskFault):
            let nodes = try target.nodes(in: status)
            var faults = NodeFaults()
            faults.disk = diskFault.disk
            self.init(
                kind: .disk, nodes: nodes, text: diskFault.text(of: nodes.named),
                holds: diskFault.mayEndProcess ? nodes.map { Child.node($0).name } : [],
                parts: nodes.map { Part(node: $0, faults: faults) })
        case .clock(let target, let milliseconds):
            let nodes = try target.nodes(in: status)
            var faults = NodeFaults()
            faults.clockMilliseconds = milliseconds
            let skew = "\(duration(milliseconds.magnitude)) \(milliseconds < 0 ? "behind" : "ahead")"
            self.init(
                kind: .clock, nodes: nodes, text: "clock of \(nodes.named) \(skew)",
                parts: nodes.map { Part(node: $0, faults: faults) })
        }
    }
}

extension ActiveFault {
    /// A fault of the processes of nodes.
    fileprivate init(_ kind: Fault.Kind, _ action: Action, _ name: String, of nodes: [NodeID]) {
        self.init(kind: kind, nodes: nodes, text: "\(name) of \(nodes.named)", action: action)
        if action != .restart { holds = nodes.map { Child.node($0).name } }
    }
}

extension Fault.Pace {
    fileprivate var text: String {
        let delay = delayMilliseconds > 0 ? [duration(UInt64(delayMilliseconds)) + " late"] : []
        let rate = bytesPerSecond.map { ["\($0) bytes a second"] } ?? []
        return (delay + rate).joined(separator: ", ")
    }
}

extension Fault.DiskFault {
    fileprivate var disk: NodeFaults.Disk {
        var disk = NodeFaults.Disk()
        switch self {
        case .stall: disk.stalls = true
        case .slow(let milliseconds): disk.syncDelayMilliseconds = milliseconds
        case .full: disk.isFull = true
        case .failWrite(let number): disk.failingWrite = number
        case .failSync(let number): disk.failingSync = number
        }
        return disk
    }

    /// A process ends when its disk fails, and also if it starts while its disk is full.
    fileprivate var mayEndProcess: Bool {
        switch self {
        case .failWrite, .failSync, .full: true
        case .stall, .slow: false
        }
    }

    fileprivate func text(of nodes: String) -> String {
        switch self {
        case .stall: "stalled disk of \(nodes)"
        case .slow(let milliseconds): "slow disk of \(nodes): \(duration(UInt64(milliseconds))) more for each sync"
        case .full: "full disk of \(nodes)"
        case .failWrite(let number): "failing disk of \(nodes): write \(number)"
        case .failSync(let number): "failing disk of \(nodes): sync \(number)"
        }
    }
}

/// `3 s`, or `1500 ms`.
private func duration(_ milliseconds: UInt64) -> String {
    milliseconds % 1_000 == 0 && milliseconds > 0 ? "\(milliseconds / 1_000) s" : "\(milliseconds) ms"
}
