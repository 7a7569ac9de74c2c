import CPlatform
import CommandSupport
import Glibc
import Simulation

/// Runs simulated clusters (worlds) one after the other in a child process, and reads their results.
///
/// Several worlds share a process, because a new process first has to get its memory from the system. This would cost
/// each world a fifth of its time.
struct SimRun {
    /// The seeds, in the order in which their worlds run.
    let seeds: [UInt64]
    let forked: ForkedRun
    private let follow: Bool

    /// The result of one world, read from the output of the child process.
    struct Outcome {
        struct Finding {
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
        var violation: Finding?
        var coverage = SweepCoverage()
        /// Numbers of a scenario's faults that had no effect, or never began.
        var idle: [Int] = []

        var exitCode: Int32 { violation != nil ? ExitStatus.failed : isUnknown ? ExitStatus.unknown : ExitStatus.ok }
    }

    /// A world hangs if it needs more than this many seconds of CPU time. A paused process or a busy machine uses no
    /// CPU time for the world, so neither is mistaken for a hanging world.
    private static let timeout: UInt32 = 300
    private static let mark = "\u{1}"
    /// A world keeps the same number of events.
    private static let lastEvents = 50

    /// - Parameters:
    ///   - verbose: reports every event when it happens.
    ///   - follow: prints the output of the child process during the run. Otherwise only the last events are kept.
    static func start(
        _ worlds: [WorldParameters], omitting omitted: [Int] = [], verbose: Bool = false, follow: Bool = false
    ) -> SimRun? {
        let forked = ForkedRun(limit: timeout) {
            suanpan_keep_large_allocations()
            for parameters in worlds {
                suanpan_limit_processor_time(timeout)
                Terminal.out("\(mark)seed \(parameters.seed)")
                let begun = suanpan_process_cpu_nanoseconds()
                let world = World(parameters: parameters, omitting: omitted)
                if verbose { world.watch { Terminal.note(follow ? $0 : "\(mark)event \($0)") } }
                let result = world.run()
                tell(result, cpu: suanpan_process_cpu_nanoseconds() - begun)
            }
            return 0
        }
        return forked.map { SimRun(seeds: worlds.map(\.seed), forked: $0, follow: follow) }
    }

    private static func tell(_ result: SimulationResult, cpu: UInt64) {
        var lines = [
            "hash \(String(result.hash, radix: 16))", "simulated \(result.simulated)", "steps \(result.steps)",
            "cpu \(cpu)", "verdict \(result.verdict.rawValue)",
        ]
        lines += result.coverage.rows.map { "check \($0.invariant) \($0.checks)" }
        lines += result.rareEvents.map { "rare \($0.name) \($0.count)" }
        lines += result.faults.map { "fault \($0.name) \($0.count)" }
        lines += result.idle.map { "idle \($0)" }
        if let violation = result.violation {
            lines.append("violation \(violation.invariant) \(violation.details) [\(violation.rule)]")
            lines += result.latest.map { "event \($0)" }
        }
        Terminal.out(lines.map { mark + $0 }.joined(separator: "\n"))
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

    /// Waits until the run of one world is over. Prints its output during the run, if `follow` was set.
    func finish() -> Outcome {
        var shown = 0
        while true {
            let ended = ForkedRun.wait([forked], milliseconds: 200)
            if follow {
                let lines = forked.text.split(separator: "\n").dropLast(ended.isEmpty ? 1 : 0)
                for line in lines.dropFirst(shown) where !line.hasPrefix(Self.mark) { Terminal.note(String(line)) }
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
        var texts: [[Substring]] = []
        for line in forked.text.split(separator: "\n") {
            if line.hasPrefix(Self.mark + "seed ") {
                texts.append([])
            } else if !texts.isEmpty {
                texts[texts.count - 1].append(line)
            }
        }
        if texts.isEmpty { texts = [[]] }
        return texts.enumerated().map { place, lines in
            // All worlds before the last one have ended normally. Only the last one can have ended the process.
            outcome(of: seeds[place], lines, place + 1 < texts.count ? .exited(0) : end)
        }
    }

    private func outcome(of seed: UInt64, _ lines: [Substring], _ end: ForkedRun.End) -> Outcome {
        var outcome = Outcome(seed: seed)
        var other: [String] = []
        var events: [String] = []
        for line in lines {
            guard line.hasPrefix(Self.mark) else {
                other.append(String(line))
                continue
            }
            let words = line.dropFirst(Self.mark.count).split(separator: " ", maxSplits: 2).map(String.init)
            guard words.count >= 2 else { continue }
            let number = UInt64(words[words.count - 1]) ?? 0
            switch words[0] {
            case "hash": outcome.hash = words[1]
            case "simulated": outcome.simulated = number
            case "steps": outcome.steps = number
            case "cpu": outcome.cpuNanoseconds = number
            case "verdict": outcome.isUnknown = words[1] == Verdict.unknown.rawValue
            case "check": outcome.coverage.checks.append((words[1], number))
            case "rare": outcome.coverage.rareEvents.append((words[1], number))
            case "fault": outcome.coverage.faults.append((words[1], number))
            case "idle": outcome.idle.append(Int(number))
            case "violation":
                outcome.violation = .init(invariant: words[1], details: words.count > 2 ? words[2] : "")
                events = []
            case "event": events.append(words.dropFirst().joined(separator: " "))
            default: break
            }
        }
        switch end {
        case .exited(0) where outcome.hash != nil: break
        case .signalled(SIGPROF):
            outcome.violation = .init(
                invariant: "Progress", details: "still running after \(Self.timeout) s of processor time")
        case .exited(let code):
            outcome.violation = .init(
                invariant: "NoTrap", details: "the process ended with \(code)", trap: other.suffix(Self.lastEvents))
        case .signalled(let number):
            // Keep only the useful lines of the crash report, without registers and program files.
            let frames = other.filter { $0.contains(" in ") && $0.contains(".swift:") || $0.contains("rror") }
            outcome.violation = .init(
                invariant: "NoTrap", details: "the process trapped (signal \(number)): a precondition does not hold",
                trap: frames.isEmpty ? other.suffix(Self.lastEvents) : Array(frames.prefix(30)))
        }
        outcome.violation?.events = events.suffix(Self.lastEvents)
        return outcome
    }
}
