import SuanpanClearingModel
import SuanpanFaults

extension Scenario {
    /// The blast radius of a drawn schedule: how much may fail at one time.
    package enum Profile: String, CaseIterable, Sendable {
        /// Any faults, but of one node at a time.
        case minority
        /// One whole city at a time.
        case city
        /// The disk of one node at a time.
        case disk
        /// Any nodes at any time, so that shards may stop until the faults are over. No disk is lost.
        case all
    }

    /// What a draw needs to know about a cluster.
    package struct Layout: Sendable {
        fileprivate var nodes: [(id: NodeID, city: String)]
        fileprivate var kinds: Set<Fault.Kind>

        /// - Parameter kinds: the faults that are possible in the cluster.
        package init(nodes: [(id: NodeID, city: String)], kinds: Set<Fault.Kind>) {
            self.nodes = nodes
            self.kinds = kinds
        }

        fileprivate func nodes(in city: String?) -> [NodeID] { nodes.filter { $0.city == city }.map(\.id) }
    }

    /// Draws a schedule for a new cluster. The same arguments always give the same schedule.
    ///
    /// - Parameter seconds: about when the last fault ends, counted from the beginning of the load.
    package static func drawn(seed: UInt64, profile: Profile, seconds: Double, rate: RateCurve?, cluster: Cluster)
        -> Scenario
    {
        let layout = Layout(
            nodes: zip(1..., cluster.places).map { (NodeID($0), $1.city) },
            kinds: Set(Fault.Kind.allCases).subtracting(cluster.replicas == 1 ? [.wipe] : []))
        var scenario = drawn(seed: seed, profile: profile, seconds: seconds, rate: rate, on: layout)
        scenario.cluster = cluster
        scenario.subscribers = mainPath.subscribers
        // A run compares the books of its last 100 windows.
        scenario.windows = max(2, Int(seconds) / 30)
        return scenario
    }

    /// The same for a cluster that exists. The scenario has no steps if no fault of the profile is possible there.
    package static func drawn(seed: UInt64, profile: Profile, seconds: Double, rate: RateCurve?, on layout: Layout)
        -> Scenario
    {
        var scenario = mainPath
        scenario.name = "seed-\(seed)-\(profile.rawValue)"
        scenario.about = "Drawn from seed \(seed) with the profile \(profile.rawValue)."
        scenario.seed = seed
        scenario.load.rate = rate ?? scenario.load.rate
        scenario.subscribers = nil
        scenario.windows = nil
        var draw = FaultDraw(seed: seed, profile: profile, layout: layout)
        scenario.steps = draw.steps(from: scenario.load.steady, to: seconds)
        return scenario
    }
}

/// Draws faults in rounds. All faults of a round hit the same victim: a node, or a city. The next round waits until the
/// victim has caught up. So the victims of two rounds never fail together.
///
///     baseline ──── partition of node 3 ────── caught up, wait ──── pause of node 1 ──── …
///                      └─ kill of node 3 ─┘
///
/// With the profile `all`, each fault has a victim of its own, which may be any nodes.
private struct FaultDraw {
    /// How long faults last, in milliseconds. After an election timeout of 150 to 600 ms other nodes elect a leader. So
    /// some faults end before that, some meanwhile, and some later.
    private static let lengths = [100...149, 150...600, 601...1_500, 1_501...3_000]
    /// One round in `longEvery` lasts longer, if the schedule has room: beyond the banks' timeout of 3 s and the longest
    /// expected sync, beyond the probation and the payers' deadline of 10 s, or over half a minute.
    private static let longLengths: [ClosedRange<Int>] = [4_100...7_000, 10_500...16_000, 31_000...40_000]
    private static let longEvery: Int = 5
    /// A restart ends by itself. The plan expects this time.
    private static let restartLength = 1_000
    private static let longestRound = 6_000

    /// The kinds that can be drawn. Every seed would give other faults if this list changed.
    private static let known: [Fault.Kind] = [
        .kill, .pause, .powerOff, .partition, .slow, .reset, .disk, .clock, .restart, .wipe,
    ]

    /// About how many milliseconds pass from one round to the next, and the most faults of one round.
    private static let every = 5_000
    private static let atOnce = 2

    private var kinds: [Fault.Kind]
    private let profile: Scenario.Profile
    private let layout: Scenario.Layout
    private let nodes: [NodeID]
    private var random: SeededRandom
    /// The long lengths have numbers of their own, so that the kinds and victims of a seed do not depend on its duration.
    private var lengthening: SeededRandom

    init(seed: UInt64, profile: Scenario.Profile, layout: Scenario.Layout) {
        self.profile = profile
        self.layout = layout
        nodes = layout.nodes.map(\.id)
        random = SeededRandom(seed: seed)
        lengthening = SeededRandom(seed: ~seed)
        kinds =
            switch profile {
            case .minority, .all: Self.known
            case .city: [.kill, .pause, .powerOff, .partition, .slow, .reset]
            case .disk: [.disk, .wipe]
            }
        kinds = kinds.filter(layout.kinds.contains)
        // Enough replicas of all payments must be left if a victim loses its disks.
        if profile == .all { kinds.removeAll { $0 == .wipe } }
        // A single node has no links.
        if nodes.count == 1 { kinds.removeAll { $0.part == .links } }
    }

    mutating func steps(from steady: Double, to end: Double) -> [Scenario.Step] {
        guard !kinds.isEmpty else { return [] }
        var steps: [Scenario.Step] = []
        var begin = Int((steady * 1_000).rounded(.up)) + number(in: 0...1_000)
        let lastBegin = Int(end * 1_000) - Self.longestRound
        // The step of the last round that ends last.
        var awaited: (number: Int, end: Int)?
        repeat {
            var last = (number: 0, end: 0)
            for hit in lengthened(round(), within: Int(end * 1_000) - 1_000 - begin) {
                let start = begin + hit.delay
                var step = Scenario.Step(
                    steps.count + 1, .at(Double(start) / 1_000), hit.fault, seconds: Double(hit.length) / 1_000)
                if let awaited {
                    step.begins = .after(awaited.number)
                    step.wait = Double(start - awaited.end) / 1_000
                }
                if case .restart = hit.fault { step.seconds = 0 }
                steps.append(step)
                if start + hit.length > last.end { last = (step.number, start + hit.length) }
            }
            awaited = last
            begin = max(last.end, begin + Self.every / 100 * number(in: 50...150))
        } while begin <= lastBegin
        return steps
    }
}

// MARK: - A round

extension FaultDraw {
    /// A fault of a round. It begins `delay` milliseconds after the round.
    private struct Hit {
        var fault: Fault
        var delay: Int
        var length: Int
    }

    private struct Victim {
        var target: Target
        /// Empty = the target is known only when the fault begins.
        var nodes: [NodeID]
    }

    private mutating func round() -> [Hit] {
        let count = kinds.contains(.disk) || kinds.contains(.partition) ? number(in: 1...Self.atOnce) : 1
        var victim = victim(isAlone: count == 1)
        var hits: [Hit] = []
        while hits.count < count {
            // Two faults of one part would contradict each other.
            let free = kinds.filter { kind in !hits.contains { $0.fault.kind.part == kind.part } }
            if free.isEmpty { break }
            let fault = fault(pick(free), victim, isAlone: count == 1)
            // The second fault must find the victim running and leading. So the first one leaves that to an election,
            // and the second begins before the election timeout. Either may end first.
            if hits.count + 1 < count, fault.deposesAtOnce { continue }
            let delay = hits.isEmpty ? 0 : number(in: 30...80)
            let range = fault.needsTime ? Self.lengths[3] : pick(Self.lengths)
            let length = fault.kind == .restart ? Self.restartLength : number(in: range)
            hits.append(Hit(fault: fault, delay: delay, length: length))
            if profile == .all { victim = self.victim(isAlone: false) }
        }
        return hits
    }

    /// Sometimes lets the round's first fault last long, but no more than so many milliseconds.
    private mutating func lengthened(_ round: [Hit], within room: Int) -> [Hit] {
        let ranges: [ClosedRange<Int>] = Self.longLengths.filter { $0.lowerBound <= room }
        guard lengthening.below(UInt64(Self.longEvery)) == 0, !ranges.isEmpty, round[0].fault.kind != .restart else {
            return round
        }
        let range: ClosedRange<Int> = ranges[Int(lengthening.below(UInt64(ranges.count)))]
        var hits: [Hit] = round
        hits[0].length = min(range.lowerBound + Int(lengthening.below(UInt64(range.count))), room)
        return hits
    }

    private mutating func victim(isAlone: Bool) -> Victim {
        switch profile {
        case .minority, .disk:
            // The node that leads the most shards has the most to lose.
            if isAlone, number(in: 0...1) == 0 { return Victim(target: .busiest, nodes: []) }
            let node = pick(nodes)
            return Victim(target: .node(node), nodes: [node])
        case .city:
            let city = pick(layout.nodes).city
            return Victim(target: .city(city), nodes: layout.nodes(in: city))
        case .all:
            var some: [NodeID] = []
            for node in nodes where number(in: 0...1) == 0 { some.append(node) }
            if some.isEmpty || some == nodes { return Victim(target: .all, nodes: nodes) }
            return Victim(target: Self.target(some), nodes: some)
        }
    }

    private mutating func fault(_ kind: Fault.Kind, _ victim: Victim, isAlone: Bool) -> Fault {
        let target = victim.target
        switch kind {
        case .kill: return .kill(target)
        case .pause: return .pause(target)
        case .powerOff: return .powerOff(target)
        case .restart: return .restart(target)
        case .wipe: return .wipe(target)
        case .partition: return .partition(links(kind, victim))
        case .reset: return .reset(links(kind, victim))
        case .slow:
            let links = links(kind, victim)
            return .slow(links, Fault.Pace(delayMilliseconds: pick([5, 50, 150, 400])))
        case .clock: return .clock(target, milliseconds: pick([-60_000, -3_000, -700, 300, 3_000, 60_000]))
        case .disk:
            let operation = number(in: 1...20)
            var faults: [Fault.DiskFault] = [.stall, .slow(milliseconds: 20), .full]
            // A failing disk ends the process, so that no other fault finds it.
            if isAlone { faults += [.failWrite(operation), .failSync(operation)] }
            return .disk(target, pick(faults))
        default: preconditionFailure("only the known kinds are drawn")
        }
    }

    private mutating func links(_ kind: Fault.Kind, _ victim: Victim) -> Fault.Links {
        if victim.nodes.isEmpty { return .around(victim.target) }
        let others = nodes.filter { !victim.nodes.contains($0) }
        // No other node is left for the far end of the links.
        if others.isEmpty { return nodes.count > 3 ? .ring : .around(.node(pick(nodes))) }
        let target = victim.target
        let rest = Self.target(others)
        // The nodes of one city share no shard.
        let home = layout.nodes(in: layout.nodes.first { $0.id == victim.nodes[0] }?.city)
        let distant = others.filter { !home.contains($0) }
        let peer = pick(distant.isEmpty ? others : distant)
        var choices: [Fault.Links] = [.around(target), .between(target, .node(peer), isOneWay: false)]
        if kind != .reset {
            choices += [.between(target, rest, isOneWay: true), .between(rest, target, isOneWay: true)]
        }
        if kind == .partition { choices.append(.clients(target)) }
        return pick(choices)
    }

    private static func target(_ nodes: [NodeID]) -> Target { nodes.count == 1 ? .node(nodes[0]) : .list(nodes) }

    private mutating func number(in range: ClosedRange<Int>) -> Int {
        range.lowerBound + Int(random.below(UInt64(range.count)))
    }

    private mutating func pick<Element>(_ list: [Element]) -> Element { list[number(in: 0...list.count - 1)] }
}

extension Fault {
    /// Whether the fault's nodes lose their shards without an election timeout.
    fileprivate var deposesAtOnce: Bool {
        if case .clock(_, let skew) = self { return skew.magnitude * 1_000 > Limits.clockTolerance }
        return kind.part == .process || kind == .reset || needsTime
    }

    /// A node looks at its free space once a second, and the operation that fails may be a later one.
    fileprivate var needsTime: Bool {
        switch self {
        case .disk(_, .full), .disk(_, .failWrite), .disk(_, .failSync): true
        default: false
        }
    }
}
