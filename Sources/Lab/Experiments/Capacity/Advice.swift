import Glibc
import SuanpanClearingModel
import SuanpanText

/// What to buy, and how long it lasts.
package struct Advice: Codable, Hashable, Sendable {
    /// What can run out when payments grow.
    package enum Resource: String, CaseIterable, Codable, Sendable {
        case loop, cores, memory, disk, diskSpeed

        var name: String {
            switch self {
            case .loop: "a node's thread"
            case .cores: "CPU"
            case .memory: "memory"
            case .disk: "disk space"
            case .diskSpeed: "the disk's speed"
            }
        }
    }

    /// When something runs out.
    package struct Limit: Codable, Hashable, Sendable {
        /// The peak in TPS.
        package let rate: Double
        /// `nil` = never, because payments do not grow.
        package let year: Int?

        init(growth: Double, _ requirements: PlanRequirements) {
            rate = growth * requirements.highestRate
            let years = max(0, log(growth)) / log(1 + requirements.growth)
            year = years < 100 ? WallTime(milliseconds: requirements.date + UInt64(years * 365.25 * 864e5)).year : nil
        }

        var text: String { "at a peak of \(rate.rate) TPS" + (year.map { ", in \($0)" } ?? "") }
    }

    /// The smallest cluster that carries today's payments.
    package let cluster: ClusterShape
    package let survival: PlanRequirements.Survival
    /// The machines that are needed if the model is off by the self-check's margin. `nil` = no number is enough.
    package let fewestMachines: Int
    package let mostMachines: Int?
    /// The machines that are needed at the end of the planned years. `nil` = no number is enough.
    package let laterMachines: Int?
    /// What runs out first in `cluster`, and when.
    package let resource: Resource
    package let limit: Limit
    /// The largest shard's share of all payments, and when it fills a node's event loop.
    package let largestShare: Double
    package let largestShard: Limit
    /// Whether that is the shard of the largest debtor alone. Otherwise a cluster with more shards would carry more.
    package let hasEnoughShards: Bool
    /// Whether that shard leaves its event loop less than the planned headroom today.
    package let lacksHeadroom: Bool
    /// The bytes per second between the nodes at today's peak.
    package let networkBytes: Double

    /// - Parameter error: the margin of the self-check, which is below 1.
    init(_ sizing: Sizing, error: Double) throws(NoAdvice) {
        let requirements = sizing.requirements
        let options = sizing.options()
        func machines(for growth: Double) -> Int? { options.first { $0.advisable >= growth }?.cluster.machines }
        largestShare = sizing.shares.max() ?? 1
        largestShard = Limit(growth: sizing.largestShardGrowth, requirements)

        let fewest = options.filter { $0.cluster.machines == machines(for: 1) && $0.advisable >= 1 }
        // Nodes cost no money. So there are enough for the planned years and the error, as far as they clearly help.
        let wanted = min(sizing.plannedGrowth / (1 - error), 0.95 * (fewest.map(\.advisable).max() ?? 0))
        guard let chosen = fewest.first(where: { $0.advisable >= wanted }) else {
            throw Self.shortage(options.max { $0.advisable < $1.advisable }, sizing)
        }
        cluster = chosen.cluster
        survival = sizing.survival
        fewestMachines = machines(for: 1 / (1 + error)) ?? cluster.machines
        mostMachines = machines(for: 1 / (1 - error))
        laterMachines = machines(for: sizing.plannedGrowth)
        resource = chosen.resource
        limit = Limit(growth: chosen.growth, requirements)
        hasEnoughShards = sizing.hasEnoughShards
        lacksHeadroom = chosen.growth < 1
        networkBytes = sizing.networkBytes
    }

    private static func shortage(_ best: Sizing.Option?, _ sizing: Sizing) -> NoAdvice {
        let share = sizing.shares.max() ?? 1
        let resource = best?.lastResource ?? .loop
        let rate = (best?.advisable ?? 0) * sizing.requirements.highestRate
        let remedy =
            switch resource {
            case .loop: sizing.hasEnoughShards ? "measure on faster cores" : "make more shards"
            case .diskSpeed: "measure on a faster disk"
            case .cores, .memory, .disk: "try a larger --machine"
            }
        return NoAdvice(
            .failed, "\(resource.name) runs out; \(remedy).",
            "However many machines there are, that happens at a peak of \(rate.rate) TPS. The busiest shard "
                + "has \(share.wholePercent) of the payments, and cannot be split.")
    }
}

/// Why a plan gives no advice.
struct NoAdvice: Error {
    let verdict: Verdict
    /// The first line says what has failed, and what to try.
    let lines: [String]

    init(_ verdict: Verdict, _ reason: String, _ details: String...) {
        self.verdict = verdict
        lines = ["No advice: \(reason)"] + details
    }
}
