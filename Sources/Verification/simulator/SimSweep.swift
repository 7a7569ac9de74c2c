import Glibc
import SuanpanCommandSupport
import SuanpanSimulation
import SuanpanText
import Synchronization

/// Simulates many seeds, several at a time, in child processes. Continues after a violation unless the user has chosen
/// otherwise. Reports everything at the end.
struct SimSweep {
    let command: SimCommand
    let worlds: SimWorlds

    private struct Sum {
        var seeds: UInt64 = 0
        var simulated: UInt64 = 0
        var steps: UInt64 = 0
        var cpu: UInt64 = 0
        var unknown: [UInt64] = []
        /// Seeds without a decision, in whose worlds more failed than the system promises to survive.
        var unknownBeyond: [UInt64] = []
        var livenessJudged: UInt64 = 0
        var failed: [SimRun.Outcome] = []
        var coverage = SweepCoverage()

        mutating func add(_ outcome: SimRun.Outcome, isBeyondBudget: Bool) {
            seeds += 1
            simulated += outcome.simulated
            steps += outcome.steps
            cpu += outcome.cpuNanoseconds
            if outcome.wasLivenessJudged { livenessJudged += 1 }
            if outcome.violation != nil {
                failed.append(outcome)
            } else if outcome.isUnknown || outcome.undecided != nil {
                // A shard that no disk has any more cannot confirm its outcomes either, so such a world may be both.
                if isBeyondBudget || outcome.undecided != nil {
                    unknownBeyond.append(outcome.seed)
                } else {
                    unknown.append(outcome.seed)
                }
            }
            coverage.add(outcome.coverage)
        }

        var hours: Double { (Double(simulated) / 3.6e9).rounded(places: 2) }
        /// How much faster than real time the simulation runs on one core.
        var speed: UInt64 { cpu == 0 ? 0 : UInt64(Double(simulated) * 1e3 / Double(cpu)) }
        var stepsPerSecond: UInt64 { cpu == 0 ? 0 : UInt64(Double(steps) * 1e9 / Double(cpu)) }
    }

    /// A small number, so that at the end of a sweep no single process runs much longer than the others. A process
    /// reports when it ends, so a sweep that stops at the first violation has one world in each.
    private var worldsOfProcess: UInt64 { command.stopAtFirst ? 1 : 8 }

    func run() -> Int32 {
        Self.catchInterrupts()
        var sum = Sum()
        var next = command.from
        /// Seeds that did not run, because an earlier world ended their process.
        var again: [UInt64] = []
        let end = command.forever ? UInt64.max : command.from &+ (command.count ?? 0)
        var running: [SimRun] = []
        var observed = time(nil)
        while !isInterrupted, next < end || !again.isEmpty || !running.isEmpty, !isOver(sum) {
            while next < end || !again.isEmpty, running.count < command.workers, !isInterrupted {
                var seeds = again
                again = []
                if seeds.isEmpty {
                    let share = (end - next - 1) / UInt64(command.workers) + 1
                    seeds = Array(next..<next + min(share, worldsOfProcess))
                    next += UInt64(seeds.count)
                }
                guard let run = SimRun.start(seeds.map(worlds.parameters)) else {
                    Terminal.note("simulator: no process can be started for the simulation")
                    return ExitStatus.failed
                }
                running.append(run)
            }
            for (run, outcomes) in SimRun.ended(running, milliseconds: 500) {
                running.removeAll { $0.forked === run.forked }
                again += run.seeds.dropFirst(outcomes.count)
                for outcome in outcomes where !isOver(sum) {
                    let world = worlds.parameters(seed: outcome.seed)
                    sum.add(outcome, isBeyondBudget: world.isBeyondBudget)
                    if let violation = outcome.violation {
                        Terminal.note("seed \(outcome.seed): \(world.summary)")
                        let explained = SimRun.explained(violation, in: world)
                        Terminal.note(explained.report(command: worlds.repeating(seed: outcome.seed)))
                    }
                }
            }
            if time(nil) >= observed + 10 {
                observed = time(nil)
                Terminal.note(
                    "\(sum.seeds) seeds, \(sum.hours) simulated hours, \(sum.speed) times real time, "
                        + "\(sum.failed.count) violations")
            }
        }
        for run in running { run.forked.kill() }
        return report(sum)
    }

    private static let interrupted = Atomic(false)
    private var isInterrupted: Bool { Self.interrupted.load(ordering: .relaxed) }

    /// After Ctrl-C or SIGTERM, the sweep reports what it has. It forks, so no other thread may wait for signals.
    private static func catchInterrupts() {
        // Use the flag once now, so that Swift does not create it inside a signal handler.
        interrupted.store(false, ordering: .relaxed)
        for number in [SIGINT, SIGTERM] { signal(number) { _ in SimSweep.interrupted.store(true, ordering: .relaxed) } }
    }

    private func isOver(_ sum: Sum) -> Bool { command.stopAtFirst && !sum.failed.isEmpty }

    private func report(_ sum: Sum) -> Int32 {
        Build.warnIfDebug()
        Terminal.out(
            "\(sum.seeds) seeds, \(sum.hours) simulated hours, \(sum.speed) times real time on one core, "
                + "\(sum.stepsPerSecond) steps a second")
        Terminal.out("faults injected      " + SweepCoverage.text(sum.coverage.faults))
        Terminal.out("checks               " + SweepCoverage.text(sum.coverage.checks))
        Terminal.out("rare events          " + SweepCoverage.text(sum.coverage.rareEvents.filter { $0.value > 0 }))
        for line in sum.coverage.missed { Terminal.out(line) }
        for outcome in sum.failed {
            let again = worlds.repeating(seed: outcome.seed)
            Terminal.out("VIOLATION seed \(outcome.seed): \(outcome.violation!.invariant)   \(again)")
        }
        let undecided = UInt64(sum.unknown.count + sum.unknownBeyond.count)
        Terminal.out("liveness judged      \(sum.livenessJudged) of \(sum.seeds), while faults stayed")
        Terminal.out("undecided worlds     \(undecided) of \(sum.seeds)")
        if !sum.unknownBeyond.isEmpty {
            Terminal.out("beyond the budget, and undecided   seeds " + Self.list(sum.unknownBeyond))
        }
        if !sum.unknown.isEmpty { Terminal.out("undecided            seeds " + Self.list(sum.unknown)) }
        if !sum.failed.isEmpty { return ExitStatus.failed }
        if isInterrupted, !command.forever { return ExitStatus.interrupted }
        if worlds.hasAllProfiles, sum.coverage.isTooLittle(for: sum.seeds) {
            Terminal.out(
                "a sweep of this size checks every invariant, has every rare event and every kind of fault: these "
                    + "seeds prove less than they should")
            return ExitStatus.failed
        }
        if worlds.hasAllProfiles, SweepCoverage.areTooMany(undecided: undecided, of: sum.seeds) {
            Terminal.out("more than 3% of the worlds are undecided: such excuses may hide a shard that is stuck")
            return ExitStatus.failed
        }
        if !sum.unknown.isEmpty { return ExitStatus.unknown }
        Terminal.out("no violation")
        return ExitStatus.ok
    }

    private static func list(_ seeds: [UInt64]) -> String { seeds.map { "\($0)" }.joined(separator: ", ") }
}
