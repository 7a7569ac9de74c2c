import SuanpanAdmin
import SuanpanClearingModel
import SuanpanCommandSupport
import SuanpanFaults
import SuanpanText
import SuanpanWire
import SuanpanWorkspace

extension ActiveFault {
    /// Resolves a fault at this moment: which nodes it affects, and what each node has to do. Injects nothing.
    ///
    /// - Parameter children: the names of the supervisor's children.
    package init(_ fault: Fault, in status: ClusterStatus, children: [String] = []) throws(Failure) {
        switch fault {
        case .kill(let target): self.init(.kill, .kill, of: try target.nodes(in: status))
        case .pause(let target): self.init(.pause, .pause, of: try target.nodes(in: status))
        case .powerOff(let target): self.init(.powerOff, .powerOff, of: try target.nodes(in: status))
        case .wipe(let target): self.init(.wipe, .wipe, of: try target.nodes(in: status))
        case .restart(let target, let program):
            self.init(.restart, .restart, of: try target.nodes(in: status))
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
        case .centralBank: self.init(kind: .centralBank, nodes: [], text: fault.kind.noun, stopsCentralBank: true)
        case .gateway(let number):
            let name = Child.gateway(number).name
            self.init(kind: .gateway, nodes: [], text: "kill of gateway \(number)", action: .kill, holds: [name])
        case .pauseGateway(let number):
            let name = Child.gateway(number).name
            self.init(kind: fault.kind, nodes: [], text: "pause of gateway \(number)", action: .pause, holds: [name])
        case .insideGateways(let inside):
            let delay = inside.delay > 0 ? " (\(duration(seconds: inside.delay)))" : ""
            let text = "\(inside.text(count: inside.count))\(delay) at the gateway"
            self.init(kind: fault.kind, nodes: [], text: text, insideGateways: inside)
        // The experiment changes the day itself.
        case .day: self.init(kind: .day, nodes: [], text: fault.kind.noun)
        // The experiment also executes the command. It may end the processes, as a failing disk does.
        case .command(let target, let command):
            let nodes = try target.nodes(in: status)
            let line = command.run.split(whereSeparator: \.isWhitespace).joined(separator: " ").shortened(to: 60)
            self.init(
                kind: .command, nodes: nodes, text: "command `\(line)` on \(nodes.named)",
                holds: nodes.map { Child.node($0).name })
        case .addNode, .decommission, .rebalance, .recover, .upgrade:
            throw .usage("'\(fault.kind.name)' cannot be healed: type 'suanpan admin \(fault.kind.name)'")
        case .partition(.clients(let target)):
            let links = try FaultyLinks(.clients(target), in: status)
            var faults = NodeFaults()
            faults.areClientsPartitioned = true
            self.init(
                kind: .partition, nodes: links.nodes, text: "partition \(links.text)",
                parts: links.nodes.map { Part(node: $0, faults: faults) })
        case .partition(let meant), .reset(let meant):
            let links = try FaultyLinks(meant, in: status)
            var way = NodeFaults.Way()
            way.isPartitioned = fault.kind == .partition
            way.breaks = fault.kind == .reset
            self.init(
                kind: fault.kind, nodes: links.nodes, text: "\(fault.kind.noun) \(links.text)",
                parts: links.parts(way, isDouble: true))
        case .slow(let meant, let pace):
            let links = try FaultyLinks(meant, in: status)
            var way = NodeFaults.Way()
            way.delayMilliseconds = pace.delayMilliseconds
            way.bytesPerSecond = pace.bytesPerSecond
            self.init(
                kind: .slow, nodes: links.nodes, text: "\(pace.text) \(links.text)",
                parts: links.parts(way, isDouble: false))
        case .disk(let target, let diskFault):
            let nodes = try target.nodes(in: status)
            var faults = NodeFaults()
            faults.disk = diskFault.disk
            self.init(
                kind: .disk, nodes: nodes, text: diskFault.text(of: nodes),
                holds: diskFault.mayEndProcess ? nodes.map { Child.node($0).name } : [],
                parts: nodes.map { Part(node: $0, faults: faults) })
        case .clock(let target, let milliseconds):
            let nodes = try target.nodes(in: status)
            var faults = NodeFaults()
            faults.clockMilliseconds = milliseconds
            let skew = "\(duration(milliseconds.magnitude)) \(milliseconds < 0 ? "behind" : "ahead")"
            self.init(
                kind: .clock, nodes: nodes,
                text: "\(nodes.count == 1 ? "clock" : "clocks") of \(nodes.named) set \(skew)",
                parts: nodes.map { Part(node: $0, faults: faults) })
        }
    }

    /// The fault as a run reports it: `pause of node 1, which led 4 shards, for 3 s`.
    ///
    /// - Parameter led: how many shards its nodes led just before it.
    package func text(lasting seconds: Double, led: Int) -> String {
        var parts = [text]
        if kind.stopsLeaders || kind == .command {
            parts.append("which led \(led == 0 ? "no shard" : led.counted("shard"))")
        }
        // A leader that is paused for a moment only is not replaced. So the reader must know the time.
        if ![.kill, .wipe, .restart, .gateway, .day].contains(kind), insideGateways?.count == nil {
            parts.append("for \(duration(seconds: seconds))")
        }
        return parts.joined(separator: ", ")
    }

    /// A fault of the processes of nodes.
    fileprivate init(_ kind: Fault.Kind, _ action: Action, of nodes: [NodeID]) {
        self.init(kind: kind, nodes: nodes, text: "\(kind.noun) of \(nodes.named)", action: action)
        if action != .restart { holds = nodes.map { Child.node($0).name } }
    }
}

extension Fault.Pace {
    fileprivate var text: String {
        let delay = delayMilliseconds > 0 ? ["latency of \(duration(UInt64(delayMilliseconds)))"] : []
        let rate = bytesPerSecond.map { ["limit of \($0.counted("byte")) a second"] } ?? []
        return (delay + rate).joined(separator: " and ")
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

    fileprivate func text(of nodes: [NodeID]) -> String {
        let disks = "\(nodes.count == 1 ? "disk" : "disks") of \(nodes.named)"
        return switch self {
        case .stall: "stalled \(disks)"
        case .slow(let milliseconds): "slow \(disks) (\(duration(UInt64(milliseconds))) more for each sync)"
        case .full: "full \(disks)"
        case .failWrite(let number): "failing \(disks) (at write number \(number))"
        case .failSync(let number): "failing \(disks) (at sync number \(number))"
        }
    }
}

private func duration(seconds: Double) -> String { duration(UInt64((seconds * 1_000).rounded())) }

/// `2 h`, `3 s`, `1.5 s` or `200 ms`.
private func duration(_ milliseconds: UInt64) -> String {
    guard milliseconds >= 1_000 else { return "\(milliseconds) ms" }
    let units: [(name: String, size: UInt64)] = [("h", 3_600_000), ("min", 60_000), ("s", 1_000)]
    let unit = units.first { milliseconds % $0.size == 0 }
    return unit.map { "\(milliseconds / $0.size) \($0.name)" } ?? "\(Double(milliseconds) / 1_000) s"
}
