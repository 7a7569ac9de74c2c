import ClearingModel
import LocalCluster
import Workload

/// The settings of a benchmark run. They are checked when the plan is made.
package struct BenchPlan: Hashable, Sendable {
    package var cases: [BenchCase]
    /// The length of each measurement in seconds, except for cases that end by themselves.
    package var seconds: Double
    package var kills: Int
    package var shards: Int

    package static let fullKills = 10

    package init(cases: [String], duration: String, kills: Int, shards: Int) throws(FlagError) {
        self.cases = try BenchCase.chosen(cases)
        guard let time = LoadPlan.seconds(duration), time >= 1, time <= 3_000 else {
            throw FlagError("--duration '\(duration)': give 1s to 50m")
        }
        guard (1...100).contains(kills) else { throw FlagError("--kills \(kills): give 1 to 100") }
        guard (1...Limits.maximumShards).contains(shards) else {
            throw FlagError("--shards \(shards): give 1 to \(Limits.maximumShards)")
        }
        self.seconds = time
        self.kills = kills
        self.shards = shards
    }

    /// The reasons why the figures of a case are less reliable than in a standard run.
    package func shortcomings(of one: BenchCase) -> [String] {
        switch one.offer {
        case .payments: []
        case .kills: kills < Self.fullKills ? ["only \(kills) kills: \(Self.fullKills) are the standard"] : []
        default:
            seconds < BenchCase.fullSeconds
                ? ["measured for \(Figure.text(seconds)) s only: \(Int(BenchCase.fullSeconds)) s are the standard"] : []
        }
    }
}
