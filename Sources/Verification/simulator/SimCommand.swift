import ArgumentParser
import SuanpanCommandSupport
import SuanpanSimulation
import SuanpanText

/// Simulates one cluster from a seed, or many clusters from many seeds.
struct SimCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "simulator",
        abstract: "Run the real engine, log, ledger and client in a deterministic world full of faults.",
        discussion: """
            With --seed: one world. The last line on stdout is a hash of all inputs and outputs, and the same seed \
            always gives the same hash. With --count: a sweep over that many seeds, in child processes, so that a \
            crash is reported with its seed like any other violation. The seed decides sizes, speeds and the kinds of \
            faults, within the limits of a profile.

            Exit codes: 0 no violation, 1 a violation, 2 inconclusive, 130 interrupted.
            """)

    @Option(help: "The seed of one world.")
    var seed: UInt64?

    @Option(help: "Only worlds of this profile. Without it, the profiles take turns.")
    var profile: WorldProfile?

    @Option(help: "Worlds in which a script brings about one rare race.")
    var script: WorldScript?

    @Flag(help: .init("Worlds that fail with any seed, to test the reports.", visibility: .hidden))
    var failing = false

    @Option(help: "A sweep: how many seeds, from --from on.")
    var count: UInt64?

    @Option(help: "The first seed of a sweep.")
    var from: UInt64 = 1

    @Flag(help: "Go on with new seeds until Ctrl-C.")
    var forever = false

    @Flag(help: "End a sweep at the first violation.")
    var stopAtFirst = false

    @Option(help: "Child processes of a sweep.")
    var workers: Int = 2

    @Flag(help: "Three nodes, four shards, 200 TPS: the world in which speed is measured.")
    var standard = false

    @Option(
        name: .customLong("for"),
        help: "Simulated time with faults, as in 20s or 5m. Without it, each world has its own.")
    var duration: String?
    /// 0 if `duration` is no duration.
    var seconds: Int? { duration.map { Int(min(Double(seconds: $0) ?? 0, 1e9)) } }

    @Option(
        name: .customLong("without"), help: "Numbers of planned faults to leave out, as in 3,7.", transform: numbers)
    var omitted: [Int] = []

    @Flag(help: "Find a smaller set of faults with which this seed still fails.")
    var shrink = false

    @Flag(help: "With --seed: print every fault, start, stop and log line.")
    var verbose = false

    func validate() throws {
        guard isSweep == (seed == nil) else {
            throw ValidationError("say --seed S for one world, or --count N or --forever for a sweep")
        }
        guard !isSweep || !verbose && !shrink && omitted.isEmpty else {
            throw ValidationError("--verbose, --shrink and --without are for one world: say --seed S")
        }
        guard [profile != nil, script != nil, failing, standard].count(where: { $0 }) <= 1 else {
            throw ValidationError("give only one of --profile, --script and --standard")
        }
        guard (1...64).contains(workers) else { throw ValidationError("--workers: 1 to 64") }
        guard (1...86_400).contains(seconds ?? 1) else { throw ValidationError("--for: give 1s to 24h") }
    }

    private var isSweep: Bool { count != nil || forever }

    func run() throws {
        let worlds = SimWorlds(command: self)
        let code: Int32
        if let seed {
            code = shrink ? SimShrink(worlds: worlds, seed: seed, omitted: omitted).run() : one(seed, of: worlds)
        } else {
            code = SimSweep(command: self, worlds: worlds).run()
        }
        if code != ExitStatus.ok { throw ExitCode(code) }
    }

    private func one(_ seed: UInt64, of worlds: SimWorlds) -> Int32 {
        let parameters = worlds.parameters(seed: seed)
        Terminal.note("seed \(seed): \(parameters.summary)")
        // Run the simulation in a child process. If the simulated system crashes, this command can still report the
        // crash.
        guard let outcome = SimRun.start([parameters], omitting: omitted, verbose: verbose)?.finish(follow: true)
        else {
            Terminal.note("simulator: no process can be started for the simulation")
            return ExitStatus.failed
        }
        if let violation = outcome.violation {
            let explained = verbose ? violation : SimRun.explained(violation, in: parameters, omitting: omitted)
            Terminal.note(explained.report(command: worlds.repeating(seed: seed, omitting: omitted)))
        } else {
            Terminal.note(
                "no violation in \(Double(outcome.simulated) / 1e6) simulated seconds, \(outcome.steps) steps")
            Terminal.note("checked: " + SweepCoverage.text(outcome.coverage.checks))
            Terminal.note("faults injected: " + SweepCoverage.text(outcome.coverage.faults))
            Terminal.note("rare events: " + SweepCoverage.text(outcome.coverage.rareEvents))
            if let lack = outcome.undecided { Terminal.note("undecided: \(lack)") }
        }
        if let hash = outcome.hash { Terminal.out("hash \(hash)") }
        return outcome.exitCode
    }
}

extension WorldProfile: ExpressibleByArgument {}
extension WorldScript: ExpressibleByArgument {}

private func numbers(_ text: String) throws -> [Int] {
    try text.split(separator: ",").map { part in
        guard let number = Int(part), number >= 0 else { throw ValidationError("'\(part)' is no number of a fault") }
        return number
    }
}
