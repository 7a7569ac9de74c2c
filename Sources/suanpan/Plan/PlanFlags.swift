import ArgumentParser
import ClientConnection
import LocalCluster
import Planning

/// What a planner wants to know. `PlanRequirements` reads and checks the values.
struct PlanFlags: ParsableArguments {
    @Option(help: "How quick answers must be. Default: p99=20ms, which means 99% within 20 ms.") var slo: String?
    @Option(help: "How many payments may be declined, or stay without an answer. Default: 0.01%") var errors: String?
    @Option(help: "Payments a second in the busiest hour of a usual day. Without it, there is no forecast.")
    var peak: String?
    @Option(help: "Payments a second over a whole day. Default: a quarter of --peak.") var average: String?
    @Option(help: "The busiest hour of the year has so many times the payments of --peak. Default: 1.6")
    var events: String?
    @Option(help: "Growth in a year, or a low, a middle and a high one. Default: 30%,40%,60%") var growth: String?
    @Option(help: "How many years the machines must be enough. Default: 3") var years: String?
    @Option(
        help: "What the cluster must survive. Default: a city, if the replicas allow it.",
        completion: .list(PlanRequirements.Survival.allCases.map(\.rawValue)))
    var survive: String?
    @Option(help: "A machine that you can buy, and its price an hour: cores=8,memory=64G,disk=16T,price=0.40")
    var machine: String?
    @Option(help: "How long payments are kept after their business day. Default: 2d") var retain: String?
    @Option(help: "How often a machine and a city fall silent in a year. Default: node=1,city=0.1") var faults: String?

    /// - Parameter earlier: the question of an earlier run. It stays where no flag changes it.
    func read(_ earlier: PlanRequirements? = nil) throws(FlagError) -> PlanRequirements {
        try PlanRequirements(
            earlier, date: Clocks.wall().milliseconds, slo: slo, errors: errors, peak: peak, average: average,
            events: events, growth: growth, years: years, survive: survive, machine: machine, retain: retain,
            faults: faults)
    }
}
