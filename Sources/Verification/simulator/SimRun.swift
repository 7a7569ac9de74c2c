import CSuanpanPlatform
import Glibc
import SuanpanCommandSupport
import SuanpanSimulation
import SuanpanText

/// Runs simulated clusters (worlds) one after the other in a child process, and reads their results.
///
/// Several worlds share a process, because a new process first has to get its memory from the system. This would cost
/// each world a fifth of its time.
struct SimRun {
    /// The seeds, in the order in which their worlds run.
    let seeds: [UInt64]
    let forked: ForkedRun

    /// The result of one world. The child process prints it as a line of JSON.
    struct Outcome: Codable {
        struct Finding: Codable {
            var invariant: String
            var details: String
            /// If the process crashed, what it printed about the crash.
            var trap: [String] = []
            /// The last events before the violation. Empty if the process crashed or hung before it could report them.
            var events: [String] = []

            func report(command: String) -> String {
                var text = "VIOLATION \(invariant): \(details)\n\n"
                if !trap.isEmpty { text += "What the process said:\n  \(trap.joined(separator: "\n  "))\n\n" }
                if !events.isEmpty { text += "The last events before it:\n  \(events.joined(separator: "\n  "))\n\n" }
                return text + "To repeat it:\n  \(command)\n"
            }
        }

        var seed: UInt64
        var hash: String?
        var simulated: UInt64 = 0
        var steps: UInt64 = 0
        var cpuNanoseconds: UInt64 = 0
        var isUnknown = false
        /// See `SimulationResult.undecided`.
        var undecided: String?
        var wasLivenessJudged = false
        var violation: Finding?
        var coverage = SweepCoverage()

        var exitCode: Int32 { violation != nil ? ExitStatus.failed : isUnknown ? ExitStatus.unknown : ExitStatus.ok }
    }

    /// A world hangs if it needs more than this many seconds of CPU time. A paused process or a busy machine uses no
    /// CPU time for the world, so neither is mistaken for a hanging world.
    private static let timeout: UInt32 = 300
    /// The first characters of the lines with an outcome and with an event.
    private static let outcomeMark: Character = "\u{1}"
    private static let eventMark: Character = "\u{2}"
    /// A world keeps the same number of events.
    private static let lastEvents = 50

    /// - Parameter verbose: reports every event when it happens.
    static func start(_ worlds: [WorldParameters], omitting omitted: [Int] = [], verbose: Bool = false) -> SimRun? {
        let forked = ForkedRun(limit: timeout) {
            suanpan_keep_large_allocations()
            for parameters in worlds {
                suanpan_limit_processor_time(timeout)
                Terminal.out("\(outcomeMark)" + JSON.text(run(parameters, omitting: omitted, verbose: verbose)))
            }
            return 0
        }
        return forked.map { SimRun(seeds: worlds.map(\.seed), forked: $0) }
    }

    private static func run(_ parameters: WorldParameters, omitting omitted: [Int], verbose: Bool) -> Outcome {
        let begun = suanpan_process_cpu_nanoseconds()
        let world = World(parameters: parameters, omitting: omitted)
        if verbose { world.watch { Terminal.note("\(eventMark)\($0)") } }
        let result = world.run()
        return Outcome(
            seed: parameters.seed, hash: String(result.hash, radix: 16), simulated: result.simulated,
            steps: result.steps, cpuNanoseconds: suanpan_process_cpu_nanoseconds() - begun,
            isUnknown: result.verdict == .unknown, undecided: result.undecided,
            wasLivenessJudged: result.wasLivenessJudged,
            violation: result.violation.map {
                .init(invariant: "\($0.invariant)", details: "\($0.details) [\($0.rule)]", events: result.latest)
            }, coverage: SweepCoverage(result))
    }

    // MARK: In the parent

    /// Adds the last events to a violation. A process that crashed or hung could not report them. So its world runs
    /// again, and this time reports every event when it happens.
    static func explained(
        _ finding: Outcome.Finding, in world: WorldParameters, omitting omitted: [Int] = []
    ) -> Outcome.Finding {
        guard finding.events.isEmpty else { return finding }
        return start([world], omitting: omitted, verbose: true)?.finish().violation ?? finding
    }

    /// Waits until the run of one world is over. Prints its output during the run, if `follow` is set.
    func finish(follow: Bool = false) -> Outcome {
        var shown = 0
        while true {
            let ended = ForkedRun.wait([forked], milliseconds: 200)
            if follow {
                let lines = forked.text.split(separator: "\n").dropLast(ended.isEmpty ? 1 : 0)
                for line in lines.dropFirst(shown) where line.first != Self.outcomeMark {
                    Terminal.note(String(line.drop { $0 == Self.eventMark }))
                }
                shown = max(shown, lines.count)
            }
            if let first = ended.first { return outcomes(first.end)[0] }
        }
    }

    /// Waits at most `milliseconds`, and returns the runs that have ended. If a world has crashed its process, the
    /// worlds after it have no result.
    static func ended(_ runs: [SimRun], milliseconds: Int32) -> [(run: SimRun, outcomes: [Outcome])] {
        ForkedRun.wait(runs.map(\.forked), milliseconds: milliseconds).compactMap { forked, end in
            runs.first { $0.forked === forked }.map { ($0, $0.outcomes(end)) }
        }
    }

    private func outcomes(_ end: ForkedRun.End) -> [Outcome] {
        var outcomes: [Outcome] = []
        var rest: [Substring] = []
        for line in forked.text.split(separator: "\n") {
            if line.first == Self.outcomeMark, let outcome: Outcome = try? JSON.decode(from: line.dropFirst().utf8) {
                outcomes.append(outcome)
                rest = []
            } else {
                rest.append(line)
            }
        }
        if outcomes.count == seeds.count, end == .exited(0) { return outcomes }
        // The first world without an outcome has ended the process. If all have one, the last world gets the blame.
        if outcomes.count < seeds.count { outcomes.append(Outcome(seed: seeds[outcomes.count])) }
        var finding = Self.finding(end, said: rest.filter { $0.first != Self.eventMark }.map(String.init))
        let events = rest.filter { $0.first == Self.eventMark }
        finding.events = events.suffix(Self.lastEvents).map { String($0.dropFirst()) }
        outcomes[outcomes.count - 1].violation = finding
        return outcomes
    }

    private static func finding(_ end: ForkedRun.End, said lines: [String]) -> Outcome.Finding {
        switch end {
        case .signalled(SIGPROF):
            return .init(invariant: "Progress", details: "still running after \(timeout) s of processor time")
        case .exited(let code):
            return .init(invariant: "NoTrap", details: "the process ended with \(code)", trap: lines.suffix(lastEvents))
        case .signalled(let number):
            // Keep only the useful lines of the crash report, without registers and program files.
            let frames = lines.filter { $0.contains(" in ") && $0.contains(".swift:") || $0.contains("rror") }
            return .init(
                invariant: "NoTrap", details: "the process trapped (signal \(number)): a precondition does not hold",
                trap: frames.isEmpty ? lines.suffix(lastEvents) : Array(frames.prefix(30)))
        }
    }
}
