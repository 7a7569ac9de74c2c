import Glibc
import SuanpanClearingModel
import SuanpanRunner
import SuanpanVerdicts

/// What to buy, and how long it lasts.
package struct Advice: Codable, Hashable, Sendable {
    /// A cluster, and the machines for it.
    package struct Purchase: Codable, Hashable, Sendable {
        package let cluster: ClusterShape
        /// What each machine has: as `--machine` says, or else as much as it needs.
        package let sizes: [Resource: Double]
        /// What the busiest machine uses at the peak, after the worst loss.
        package let used: [Resource: Double]

        /// The cores of all machines.
        package var cores: Int { cluster.machines * Int(sizes[.cores] ?? 0) }
    }

    /// Why the busiest node cannot get a smaller share of the payments.
    package enum Ceiling: String, Codable, Sendable {
        case debtor, shards, nodes

        func text(share: Double) -> String {
            let part = "\(share.wholePercent) of the payments"
            return switch self {
            case .debtor: "the largest debtor's shard has \(part), and cannot be split"
            case .shards: "this cluster's busiest shard has \(part), and only a new cluster can have more shards"
            case .nodes: "a cluster has at most \(Limits.maximumNodes) nodes, so each holds \(part)"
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

    /// The TPS that the advice is for: `--peak` times `--events`.
    package let peak: Double
    /// The cores of the whole order, for nodes and gateways.
    package let cores: Int
    /// The machines with the fewest cores that carry today's payments.
    package let today: Purchase
    /// The same if the model is too low by the self-check's margin, and at the end of the planned years. `nil` = no
    /// cluster is enough.
    package let atWorst: Purchase?
    package let later: Purchase?
    package let survival: PlanRequirements.Survival
    /// What runs out of headroom first on today's machines, and when. Sizes that were chosen to fit the load do not
    /// count, because rounding would decide which of them is first. `nil` = `--machine` names no size.
    package let resource: Resource?
    package let limit: Limit?
    /// Whether the trials limit a node before its CPU time is used up, so that it may carry more.
    package let isLowerBound: Bool
    /// The least share of all payments that the busiest node can have, why, and when it fills that node.
    package let largestShare: Double
    package let ceiling: Ceiling
    package let largestShard: Limit
    /// Whether that share leaves its node less than the planned headroom today.
    package let lacksHeadroom: Bool
    /// The bytes per second between the nodes at today's peak.
    package let networkBytes: Double
    /// `nil` = no payment comes over HTTPS, or no gateway was measured.
    package let gateways: GatewayAdvice?

    package var cluster: ClusterShape { today.cluster }

    /// - Parameter error: the margin of the self-check. `nil` = the self-check has failed.
    init(_ sizing: Sizing, error: Double?) throws(NoAdvice) {
        let requirements = sizing.requirements
        let options = sizing.options()
        // Of options with as many cores, the first has the fewest machines, and then the fewest nodes.
        func cheapest(for growth: Double) -> (option: Sizing.Option, purchase: Purchase)? {
            options.filter { $0.advisable >= growth }.map { (option: $0, purchase: sizing.purchase($0, for: growth)) }
                .min { $0.purchase.cores < $1.purchase.cores }
        }
        guard let (chosen, purchase) = cheapest(for: 1) else {
            throw Self.shortage(options.max { $0.advisable < $1.advisable }, sizing)
        }
        peak = requirements.highestRate
        today = purchase
        atWorst = error.flatMap { cheapest(for: 1 / (1 - $0))?.purchase }
        later = cheapest(for: sizing.plannedGrowth)?.purchase
        survival = sizing.survival
        let first = requirements.machine.sizes.isEmpty ? nil : sizing.ends(of: chosen.loads)[0]
        resource = first?.resource
        limit = first.map { Limit(growth: $0.growth, requirements) }
        isLowerBound = sizing.node.isSetByTrials
        largestShare = sizing.largestShare
        ceiling = sizing.ceiling
        largestShard = Limit(growth: sizing.largestShardGrowth, requirements)
        lacksHeadroom = chosen.growth < 1
        networkBytes = sizing.networkBytes
        gateways = sizing.record.gateway.flatMap { GatewayAdvice($0, requirements, sizing.survival) }
        cores = purchase.cores + (gateways?.cores ?? 0)
    }

    private static func shortage(_ best: Sizing.Option?, _ sizing: Sizing) -> NoAdvice {
        let peak = sizing.requirements.highestRate
        func refusal(_ resource: Resource, at growth: Double, _ remedy: String) -> NoAdvice {
            let when = growth * peak < 1 ? "even without payments" : "at a peak of \((growth * peak).rate) TPS"
            var reason = ": \(sizing.ceiling.text(share: sizing.largestShare))"
            if growth * peak < 1 {
                reason = ""
            } else if sizing.isFilledByRefunds(resource, at: growth) {
                reason =
                    ": one machine may have to keep \(Limits.refundDays) days of all refunds, which are assumed to be "
                    + "\(StorageCost.refunds.wholePercent) of the payments"
            } else if sizing.ceiling == .debtor, sizing.requirements.largestDebtor == nil {
                reason += ". That share is the test load's: give yours with --largest-debtor"
            }
            if resource == .node, !sizing.node.isSetByTrials { reason += ". This assumes \(StorageCost.assumption)" }
            let events = peak > sizing.requirements.peak ? " (--peak times --events)" : ""
            if resource == .node, sizing.node.isSetByTrials {
                let curve = sizing.record.curve(sizing.record.loss, sizing.requirements.slo)
                let remedy =
                    curve.isEndedByLatency
                    ? "relax --slo, or \(remedy)" : curve.end == nil ? "measure again with this --slo" : remedy
                return NoAdvice(
                    .unknown,
                    "the trials do not show that any cluster carries \(peak.rate) TPS\(events) within "
                        + "\(sizing.requirements.slo.name); \(remedy).",
                    "Their lower bound for any number of machines is a peak of \((growth * peak).rate) TPS\(reason).")
            }
            return NoAdvice(
                .failed, "\(resource.name) runs out before \(peak.rate) TPS\(events); \(remedy).",
                "However many machines there are, that happens \(when)\(reason).")
        }
        // A larger machine would not help if the node of the largest shard is full too.
        guard let best, best.lastResource != .node, sizing.largestShardGrowth >= 1 else {
            let growth = best.flatMap { $0.lastResource == .node ? $0.advisable : nil } ?? sizing.largestShardGrowth
            let hardware = sizing.record.cpus == nil ? "on faster hardware" : "with a higher CPU limit"
            return refusal(.node, at: growth, sizing.ceiling == .shards ? "make more shards" : "measure \(hardware)")
        }
        let remedy =
            best.lastResource == .diskSpeed
            ? "measure on a faster disk" : "try a --machine with \(sizing.lacking(in: best).text)"
        return refusal(best.lastResource, at: best.advisable, remedy)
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
