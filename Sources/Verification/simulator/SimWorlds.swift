import SuanpanSimulation
import SuanpanText

/// The worlds that the user asks for. Their faults come from a scenario, or are drawn from the seeds.
struct SimWorlds {
    let command: SimCommand
    let scenario: SimScenario?

    func parameters(seed: UInt64) -> WorldParameters {
        if var world = scenario?.world {
            world.seed = seed
            return world
        }
        var world = command.standard ? WorldParameters(seed: seed) : WorldParameters.drawn(seed: seed)
        world.replicas = min(world.replicas, world.nodes % 2 == 0 ? world.nodes - 1 : world.nodes)
        if command.standard { world.rate = Self.usualRate }
        world.seconds = command.seconds
        return world
    }

    /// Of 100 actions of the simulated clients, 84 are new payments. So 240 actions a second are about 200 payments.
    static let usualRate = 240

    /// The command with which the user can repeat a run: it starts the same program again.
    func repeating(seed: UInt64, omitting omitted: [Int] = []) -> String {
        var words = [CommandLine.arguments[0]]
        if let path = command.scenario { words.append("--scenario \(path.shellWord)") }
        words.append("--seed \(seed)")
        if command.standard { words.append("--standard") }
        if command.seconds != 60 { words.append("--duration \(command.seconds)s") }
        if !omitted.isEmpty { words.append("--without \(omitted.map { "\($0)" }.joined(separator: ","))") }
        return words.joined(separator: " ")
    }
}
