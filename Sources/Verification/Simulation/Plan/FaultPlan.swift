/// All kinds of faults that the simulator injects (see docs/internals/simulation.md). A kind that means the same as one
/// in scenarios has its name (`Fault.Kind`).
package enum FaultKind: String, CaseIterable, Sendable {
    case kill, killAll, powerOff, powerOffAll, crashPoint, tornWrite
    case pause, slowNode, busyNodes
    case isolate, split, ring, oneWay, pair, dataCentre, hunt
    case resetLinks, halfOpen, slow, slowLinks, longLinks, narrowLinks, lossyLinks
    case clock, clocksLeap, clockDrift, clocksBack, clocksWrongAtStart, days, outage
    case diskStall, slowDisk, slowSyncs, slowReads, failWrite, failSync, diskFull
    case damage, lastWrite, runDamage, lostFile, oldImage, wipe, emptied
    case restart, transfer
    case burst, garbage, slowReader
    case addNode, decommission, rebalance, cancel, death, unmount, comeBack
    case lostDisks, newEpoch, copiedBack, lostCities, returningDisk, interruptedRecovery, secondOperator, restore

    /// Only worlds with losses have these faults. The last ones are not planned: they happen during a disaster
    /// recovery.
    static let losses: [FaultKind] = [
        .lostDisks, .newEpoch, .copiedBack, .lostCities, .returningDisk, .interruptedRecovery, .secondOperator,
        .restore,
    ]
    /// Only worlds with spare machines draw these.
    static let growth: [FaultKind] = [.addNode, .decommission, .rebalance, .cancel, .death, .unmount, .comeBack]
    /// The faults that may stay while a world judges liveness. A kind that stands twice is drawn twice as often.
    static let lasting: [FaultKind] = [
        .kill, .kill, .kill, .powerOff, .isolate, .pair, .oneWay, .split, .diskStall, .clock, .slowSyncs, .slowSyncs,
        .slowSyncs, .longLinks, .longLinks, .narrowLinks, .narrowLinks, .narrowLinks, .lossyLinks, .busyNodes,
    ]
    /// Any world may have these.
    static let common = allCases.filter { !(growth + losses).contains($0) }
}

/// A number of faults to draw, each of one of these kinds.
struct FaultGroup: Sendable, CustomStringConvertible {
    var name: String
    var count: Int
    var kinds: [FaultKind]
    /// Whether they begin only in the second half of the time with faults.
    var isLate = false
    /// Whether they begin in the first third of that time, and last for more than a third of it.
    var isLong = false

    var description: String { "\(count) \(name) faults of [\(kinds.map(\.rawValue).joined(separator: " "))]" }
}

/// One planned fault. All its random values are drawn here, so that a run without this fault is otherwise the same.
package struct PlannedFault: Sendable, CustomStringConvertible {
    package var number: Int
    package var kind: FaultKind
    /// Simulated microseconds since the start of the safety phase.
    package var at: UInt64
    package var lasts: UInt64
    /// The position of the first node that it affects.
    package var node: Int
    /// The seed for all other random choices of this fault.
    package var seed: UInt64
    /// The positions of the nodes that a test wants to hit, whatever the fault budget. `nil` = the fault chooses.
    var targets: [Int]?
    /// Whether the fault belongs to the phase of lasting faults. `at` then counts from the start of that phase.
    package var isOfLastingPhase = false

    /// Longer than any phase. The phase ends such a fault.
    static let forGood: UInt64 = 3_600_000_000

    package init(number: Int, kind: FaultKind, at: UInt64, lasts: UInt64, node: Int, seed: UInt64 = 1) {
        self.number = number
        self.kind = kind
        self.at = at
        self.lasts = lasts
        self.node = node
        self.seed = seed
    }

    package init(number: Int, kind: FaultKind, at: UInt64, lasts: UInt64, targets: [Int]) {
        self.init(number: number, kind: kind, at: at, lasts: lasts, node: targets[0])
        self.targets = targets
    }

    package var description: String {
        let start = "#\(number) \(kind) of node \(node + 1) at \(Double(at) / 1e6) s"
        let end = lasts == Self.forGood ? "for good" : "for \(Double(lasts) / 1e6) s"
        return isOfLastingPhase ? "\(start) of the lasting faults, \(end)" : "\(start) \(end)"
    }
}

extension WorldParameters {
    /// The faults of this world: those of its scenario, or else faults drawn from its seed, in order of time.
    package func plan() -> [PlannedFault] {
        if let scenario { return scenario }
        var plan = faultGroups.flatMap(draw)
        plan += (0..<UInt64(min(earlyDays, seconds))).map {
            PlannedFault(number: 0, kind: .days, at: $0 * 1_000_000, lasts: 0, node: 0, seed: draws.hash("day \($0)"))
        }
        plan.sort { ($0.at, $0.seed) < ($1.at, $1.seed) }
        plan += drawLasting()
        for index in plan.indices { plan[index].number = index }
        return plan
    }

    /// Faults that stay, and restarts among them. All begin within five seconds, on any nodes.
    private func drawLasting() -> [PlannedFault] {
        let faults = (0..<lastingFaults + lastingRestarts).map { number in
            let draws = NamedDraws(seed: draws.hash("lasting fault \(number)"))
            let stays = number < lastingFaults
            var fault = PlannedFault(
                number: 0, kind: stays ? draws.pick("kind", FaultKind.lasting) : .kill,
                at: UInt64(draws.number("at", 0...5_000_000)),
                lasts: stays ? PlannedFault.forGood : UInt64(draws.number("lasts", 10_000...2_000_000)),
                node: draws.number("node", 0...nodes - 1), seed: draws.hash("seed"))
            fault.isOfLastingPhase = true
            return fault
        }
        return faults.sorted { ($0.at, $0.seed) < ($1.at, $1.seed) }
    }

    private func draw(_ group: FaultGroup) -> [PlannedFault] {
        let span = seconds * 1_000_000
        return (0..<group.count).map { number in
            let fault = NamedDraws(seed: draws.hash("\(group.name) fault \(number)"))
            // Between 10 milliseconds and 6 seconds. Most are short, so that the cluster works between dense faults.
            let longest = fault.pick("longest", [200_000, 500_000, 1_000_000, 2_000_000, 6_000_000])
            return PlannedFault(
                number: 0, kind: fault.pick("kind", group.kinds),
                at: UInt64(fault.number("at", (group.isLate ? span / 2 : 0)...(group.isLong ? span / 3 : span - 1))),
                lasts: UInt64(fault.number("lasts", group.isLong ? span / 3...span : 10_000...longest)),
                node: fault.number("node", 0...machines - 1),
                seed: fault.hash("seed"))
        }
    }
}
