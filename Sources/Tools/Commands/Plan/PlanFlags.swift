import ArgumentParser
import Experiments
import LocalCluster
import SuanpanClient

/// The requirements of a plan. `PlanRequirements` reads and checks the values.
struct PlanFlags: ParsableArguments {
    @Option(help: "The latency objective. Default: p99=20ms, which means 99% within 20 ms.") var slo: String?
    @Option(help: "The error budget: the share of payments that are refused or time out. Default: 0.01%") var errors:
        String?
    @Option(help: "The TPS in the busiest hour of a usual day. Without it, there is no forecast.")
    var peak: String?
    @Option(help: "The mean TPS of a day. Default: a quarter of --peak.") var average: String?
    @Option(help: "The peak of the busiest day of the year, as a multiple of --peak. Default: 1.6")
    var events: String?
    @Option(help: "Growth in a year, or a low, a middle and a high one. Default: 30%,40%,60%") var growth: String?
    @Option(help: "The planning horizon, in years. Default: 3") var years: String?
    @Option(
        help: "What the cluster must survive. Default: a city, if the replicas allow it.",
        completion: .list(PlanRequirements.Survival.allCases.map(\.rawValue)))
    var survive: String?
    @Option(help: "A machine that you can buy, and its price an hour: cores=8,memory=64G,disk=16T,price=0.40")
    var machine: String?
    @Option(help: "The retention of payments after their business day. Default: 2d") var retain: String?
    @Option(help: "The failures of a machine and of a city per year. Default: node=1,city=0.1") var faults: String?

    /// - Parameter earlier: the requirements of an earlier run. They stay where no flag changes them.
    func read(_ earlier: PlanRequirements? = nil) throws(FlagError) -> PlanRequirements {
        try PlanRequirements(
            earlier, date: Clocks.wall().milliseconds, slo: slo, errors: errors, peak: peak, average: average,
            events: events, growth: growth, years: years, survive: survive, machine: machine, retain: retain,
            faults: faults)
    }
}
