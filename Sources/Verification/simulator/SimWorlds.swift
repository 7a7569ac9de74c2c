import SuanpanSimulation

/// The worlds that the user asks for. Their faults come from a script, or are drawn from the seeds.
struct SimWorlds {
    let command: SimCommand

    func parameters(seed: UInt64) -> WorldParameters {
        var world = WorldParameters(seed: seed)
        if command.standard {
            world.rate = Self.usualRate
        } else if command.failing {
            // Two of three disks are lost, and nobody recovers the cluster. The pause does no harm.
            (world.shards, world.rate, world.seconds, world.mayLoseNodes) = (1, 40, 12, false)
            world.scenario = [
                PlannedFault(number: 1, kind: .wipe, at: 5_000_000, lasts: 5_000_000, targets: [0]),
                PlannedFault(number: 2, kind: .wipe, at: 6_000_000, lasts: 5_000_000, targets: [1]),
                PlannedFault(number: 3, kind: .pause, at: 7_000_000, lasts: 1_000_000, node: 2),
            ]
        } else if let script = command.script {
            world = WorldParameters(seed: seed, script: script)
        } else {
            let profile = command.profile ?? WorldProfile(seed: seed)
            world = WorldParameters(seed: seed, profile: profile, seconds: command.seconds)
        }
        if let seconds = command.seconds { world.seconds = seconds }
        return world
    }

    /// Only such a sweep can reach every invariant, fault and rare event.
    var hasAllProfiles: Bool {
        !command.failing && command.profile == nil && command.script == nil && !command.standard
    }

    /// Of 100 actions of the simulated clients, 84 are new payments. So 240 actions a second are about 200 payments.
    private static let usualRate = 240

    /// The command with which the user can repeat a run: it starts the same program again.
    func repeating(seed: UInt64, omitting omitted: [Int] = []) -> String {
        var words = [CommandLine.arguments[0]]
        if command.failing { words.append("--failing") }
        if let profile = command.profile { words.append("--profile \(profile)") }
        if let script = command.script { words.append("--script \(script)") }
        words.append("--seed \(seed)")
        if command.standard { words.append("--standard") }
        if let seconds = command.seconds { words.append("--for \(seconds)s") }
        if !omitted.isEmpty { words.append("--without \(omitted.map { "\($0)" }.joined(separator: ","))") }
        return words.joined(separator: " ")
    }
}
