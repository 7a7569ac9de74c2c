import SuanpanClearingModel
import SuanpanText

/// One fault, as a scenario, a command or a button injects it. The catalogue is in docs/reference/scenarios.md.
///
/// docs/internals/tools.md#fault-injection says what a new kind of fault needs.
package enum Fault: Codable, Hashable, Sendable {
    /// The processes end at once. They start again when the fault is over.
    case kill(Target)
    /// The processes are paused, and continue when the fault is over. Their connections stay open.
    case pause(Target)
    /// The machines lose power: no connection is closed. Their processes start anew when the fault is over.
    case powerOff(Target)
    /// Nothing passes. Connections stay open.
    case partition(Links)
    /// Everything passes late, or only so many bytes per second.
    case slow(Links, Pace)
    /// Connections break, and break again each time they come back.
    case reset(Links)
    case disk(Target, DiskFault)
    /// The wall clocks are wrong by this time. Positive = ahead.
    case clock(Target, milliseconds: Int64)
    /// The nodes shut down cleanly and start again, one after the other.
    ///
    /// - Parameter program: the path of another build that they run from then on.
    case restart(Target, program: String? = nil)
    /// The disks are lost. The nodes come back with empty ones, and their shards take them in again.
    case wipe(Target)
    /// A simulated bank responds to no authorisation request. `nil` = all banks.
    case bank(ParticipantID?)
    /// The simulated central bank does not reply, so no window is settled.
    case centralBank
    /// The process of the gateway with this number ends at once. It starts again when the fault is over.
    case gateway(Int)
    /// The process of this gateway is paused. Its connections stay open.
    case pauseGateway(Int)
    case insideGateways(GatewayFault)
    /// The gateways' senders begin the next business day. The operator opens it only when the fault is over.
    case day
    /// One new node joins in each of these cities. They get the next numbers. This and the next four are no failures,
    /// but an operator's commands. Each ends by itself, when no replica moves any more.
    ///
    /// - Parameter rebalance: whether replicas move to them at once. Otherwise they are spares.
    case addNode(cities: [String], rebalance: Bool)
    /// The nodes give away their replicas, and leave the cluster.
    case decommission(Target)
    /// Replicas move from the fullest nodes to others.
    case rebalance
    /// An operator recovers the shards that have lost their quorum, and confirms the difference at the central bank.
    ///
    /// - Parameter fromBackup: whether the run keeps a backup from its start, for the disaster recovery to use.
    case recover(fromBackup: Bool)
    /// The cluster activates the version of its nodes' program.
    case upgrade
    /// The user's own tools do something to these nodes. Only a chaos run executes them, if its user allows it.
    case command(Target, Command)

    /// Two command lines for `/bin/sh`.
    package struct Command: Codable, Hashable, Sendable {
        package var run: String
        package var undo: String
        /// After so many seconds, either of them counts as hung, and is killed.
        package var timeout: Double

        package init(run: String, undo: String, timeout: Double?) {
            (self.run, self.undo, self.timeout) = (run, undo, timeout ?? 60)
        }
    }

    /// Where a link fault has an effect.
    package enum Links: Codable, Hashable, Sendable {
        /// All links between these nodes and the others. Clients still reach them.
        case around(Target)
        /// The links between two groups of nodes. `isOneWay`: only what goes from the first to the second.
        case between(Target, Target, isOneWay: Bool)
        /// Every node reaches only its neighbours in the order of their numbers. So all quorums are different.
        case ring
        /// The links between all clients and these nodes.
        case clients(Target)
    }

    /// The delay and bandwidth of a slow link.
    package struct Pace: Codable, Hashable, Sendable {
        /// The delay in one direction.
        package var delayMilliseconds: UInt32
        /// The bandwidth; `nil` = unlimited.
        package var bytesPerSecond: UInt64?
        package init(delayMilliseconds: UInt32 = 0, bytesPerSecond: UInt64? = nil) {
            self.delayMilliseconds = delayMilliseconds
            self.bytesPerSecond = bytesPerSecond
        }
    }

    package enum DiskFault: Codable, Hashable, Sendable {
        /// No operation ends until the fault is over.
        case stall
        /// Every sync takes this much longer.
        case slow(milliseconds: UInt32)
        /// No space is left.
        case full
        /// The n-th write, or the n-th sync, of the log from now on fails. The node's process ends then.
        case failWrite(Int)
        case failSync(Int)
    }

    /// The raw value is the name in stored results and other JSON. People read and write `name`.
    package enum Kind: String, CaseIterable, Codable, CodingKeyRepresentable, Sendable {
        case kill, pause, powerOff, partition, slow, reset, disk, clock, restart, wipe, bank, centralBank, gateway, day
        case pauseGateway, loseResponse, delayResponse, repeatEvents, refuseRequest
        case addNode, decommission, rebalance, recover, upgrade, command

        /// The name in scenarios, commands and reports, as in `power-off` or `kill gateway`.
        package var name: String {
            switch self {
            case .bank, .centralBank, .gateway: "kill \(rawValue.hyphenated)"
            case .pauseGateway: "pause gateway"
            default: rawValue.hyphenated
            }
        }

        /// What a report calls this kind of step where it names no target.
        package var noun: String {
            switch self {
            case .kill, .pause, .powerOff, .partition, .restart, .wipe, .command: name
            case .slow: "slow links"
            case .reset: "connection resets"
            case .disk: "disk fault"
            case .clock: "wrong clock"
            case .bank: "outage of a bank"
            case .centralBank: "outage of the central bank"
            case .gateway: "kill of a gateway"
            case .pauseGateway: "pause of a gateway"
            case .day: "change of the business day"
            case .loseResponse: "lost responses"
            case .delayResponse: "late responses"
            case .repeatEvents: "repeated events"
            case .refuseRequest: "refused requests"
            case .addNode: "addition of nodes"
            case .decommission: "decommissioning"
            case .rebalance: "rebalancing of the replicas"
            case .recover: "recovery"
            case .upgrade: "upgrade of the cluster version"
            }
        }

        /// The key of a step with this fault. If `name` has a second word, the step's target says it.
        package var key: String { String(name.prefix { $0 != " " }) }

        /// What the fault breaks. Two faults of the same part and the same nodes contradict each other.
        package var part: Part {
            switch self {
            case .kill, .pause, .powerOff, .restart, .wipe: .process
            case .partition, .slow, .reset: .links
            case .disk: .disk
            case .clock: .clock
            case .bank, .centralBank, .gateway, .day: .participant
            case .pauseGateway, .loseResponse, .delayResponse, .repeatEvents, .refuseRequest: .participant
            case .addNode, .decommission, .rebalance, .recover, .upgrade: .map
            case .command: .unknown
            }
        }

        /// Whether a node injects it into itself, which needs `allowFaults`.
        package var isInsideNode: Bool { [.links, .disk, .clock].contains(part) }

        /// Whether the fault ends by itself, so that its step takes no `for` key.
        package var endsByItself: Bool { self == .restart || part == .map }

        /// Whether gateways inject it into themselves, which needs `allowFaults` too.
        package var isInsideGateway: Bool {
            [.loseResponse, .delayResponse, .repeatEvents, .refuseRequest].contains(self)
        }

        /// Whether the cluster needs a gateway for it.
        package var needsGateways: Bool { isInsideGateway || [.gateway, .pauseGateway, .day].contains(self) }

        /// Whether the leaders on its nodes are gone at once.
        package var stopsLeaders: Bool { part == .process && self != .restart }
    }

    package enum Part: Sendable {
        case process, links, disk, clock, participant, map
        /// Only the user knows what a command breaks. So it contradicts no other fault.
        case unknown
    }

    /// Where a fault is.
    package enum Scope: Hashable, Sendable {
        case nodes(Target)
        case links(Links)
        /// Outside the cluster.
        case participant
        /// Any shard may move.
        case cluster
    }

    package var kind: Kind { summary.kind }
    package var scope: Scope { summary.scope }

    private var summary: (kind: Kind, scope: Scope) {
        switch self {
        case .kill(let target): (.kill, .nodes(target))
        case .pause(let target): (.pause, .nodes(target))
        case .powerOff(let target): (.powerOff, .nodes(target))
        case .partition(let links): (.partition, .links(links))
        case .slow(let links, _): (.slow, .links(links))
        case .reset(let links): (.reset, .links(links))
        case .disk(let target, _): (.disk, .nodes(target))
        case .clock(let target, _): (.clock, .nodes(target))
        case .restart(let target, _): (.restart, .nodes(target))
        case .wipe(let target): (.wipe, .nodes(target))
        case .bank: (.bank, .participant)
        case .centralBank: (.centralBank, .participant)
        case .gateway: (.gateway, .participant)
        case .pauseGateway: (.pauseGateway, .participant)
        case .insideGateways(let fault): (fault.kind, .participant)
        case .day: (.day, .participant)
        case .addNode: (.addNode, .cluster)
        case .decommission(let target): (.decommission, .nodes(target))
        case .rebalance: (.rebalance, .cluster)
        case .recover: (.recover, .cluster)
        case .upgrade: (.upgrade, .cluster)
        case .command(let target, _): (.command, .nodes(target))
        }
    }

    /// The same fault with other targets.
    func replacingTargets(_ new: (Target) throws -> Target) rethrows -> Fault {
        func replaced(_ links: Links, _ new: (Target) throws -> Target) rethrows -> Links {
            switch links {
            case .around(let target): .around(try new(target))
            case .between(let one, let other, let isOneWay): .between(try new(one), try new(other), isOneWay: isOneWay)
            case .ring: .ring
            case .clients(let target): .clients(try new(target))
            }
        }
        return switch self {
        case .kill(let target): .kill(try new(target))
        case .pause(let target): .pause(try new(target))
        case .powerOff(let target): .powerOff(try new(target))
        case .partition(let links): .partition(try replaced(links, new))
        case .slow(let links, let pace): .slow(try replaced(links, new), pace)
        case .reset(let links): .reset(try replaced(links, new))
        case .disk(let target, let fault): .disk(try new(target), fault)
        case .clock(let target, let milliseconds): .clock(try new(target), milliseconds: milliseconds)
        case .restart(let target, let program): .restart(try new(target), program: program)
        case .wipe(let target): .wipe(try new(target))
        case .decommission(let target): .decommission(try new(target))
        case .command(let target, let command): .command(try new(target), command)
        case .bank, .centralBank, .gateway, .pauseGateway, .insideGateways, .day: self
        case .addNode, .rebalance, .recover, .upgrade: self
        }
    }

    /// The number of the gateway whose process the fault stops.
    package var stoppedGateway: Int? {
        switch self {
        case .gateway(let number), .pauseGateway(let number): number
        default: nil
        }
    }

    /// The targets that the fault names.
    package var targets: [Target] {
        var targets: [Target] = []
        _ = replacingTargets { target in
            targets.append(target)
            return target
        }
        return targets
    }
}

extension Double {
    /// Seconds as `800ms`, `5s` or `12.5s`.
    package var timeText: String {
        let seconds = rounded(places: 3)
        if seconds < 1 { return "\(Int((seconds * 1_000).rounded()))ms" }
        return seconds == seconds.rounded() ? "\(Int(seconds))s" : "\(seconds)s"
    }
}
