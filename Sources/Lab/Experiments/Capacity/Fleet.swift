import Glibc
import SuanpanClearingModel

/// What runs out first when payments grow.
enum Resource: CaseIterable, Sendable {
    case cpu
    /// The CPU of the machine that leads the largest shard.
    case leader
    case memory
    case disk

    var name: String {
        switch self {
        case .cpu: "CPU"
        case .leader: "the leader's CPU"
        case .memory: "memory"
        case .disk: "disk"
        }
    }
}

/// What machines need for their shards, and how much growth they take.
///
/// Growth is a multiple of the payments at the date of the requirements: 1.4 = 40% more. A share is a part of all
/// payments. A shard cannot be split, so each of its replicas must fit one machine.
struct Fleet: Sendable {
    typealias Machine = PlanRequirements.Machine

    /// Machines are planned to do only this part of what was measured, and to fill this part of their memory and disk.
    static let usableSpeed = 0.7
    static let usableSpace = 0.8
    /// Around midnight, this many business days are open.
    static let openDays = 2

    let record: PlanRecord
    let requirements: PlanRequirements
    let basis: Basis

    /// Payments per second in the busiest hour of the busiest day, and over a whole day.
    var peak: Double { requirements.peak * requirements.events }
    var average: Double { requirements.average ?? requirements.peak / 4 }
    /// One thread does most of the work of a node. So more than one core counts only if it was measured.
    var usableCores: Double { max(record.coresPerNode, 1) }

    /// What a machine needs for its shards, with headroom: in measured cores, or in bytes.
    func need(_ resource: Resource, _ part: Layout.Part, growth: Double) -> Double {
        let daily = growth * average * 86_400
        let rows = part.refunds * daily * StorageCost.refunds * Double(Limits.refundDays)
        switch resource {
        case .cpu, .leader:
            let rate = resource == .cpu ? basis.nodeRate : basis.leaderRate
            return part.share * growth * peak / rate * record.coresPerNode / Self.usableSpeed
        case .memory:
            let open = part.share * daily * Double(Self.openDays)
            return StorageCost.memory(openIDs: open, refundRows: rows, replicas: part.shards) / Self.usableSpace
        case .disk:
            let kept = part.share * daily * Double(requirements.retainedDays + Self.openDays)
            return StorageCost.disk(keptIDs: kept, refundRows: rows, log: record.logBytes) / Self.usableSpace
        }
    }

    /// What a machine has, in the units of `need`.
    func size(_ resource: Resource, of machine: Machine) -> Double {
        switch resource {
        case .cpu, .leader: min(machine.cores, usableCores) * machine.speed
        case .memory: machine.memoryBytes
        case .disk: machine.diskBytes
        }
    }

    /// The shards for which the fullest of so many machines needs a resource.
    func part(_ resource: Resource, _ layout: Layout, machines: Int) -> Layout.Part {
        if resource == .leader { return layout.largest }
        return layout.fullest(of: machines, replicas: basis.replicas, cities: basis.cities)
    }

    /// The growth at which each resource ends, the first one first.
    func ends(_ machine: Machine, _ layout: Layout, machines: Int) -> [(resource: Resource, growth: Double)] {
        Resource.allCases.map { resource in
            let part = part(resource, layout, machines: machines)
            let fixed = need(resource, part, growth: 0)
            let today = need(resource, part, growth: 1)
            return (resource: resource, growth: (size(resource, of: machine) - fixed) / (today - fixed))
        }.sorted { $0.growth < $1.growth }
    }

    /// The middle growth after so many years.
    func growth(after years: Int) -> Double { pow(1 + requirements.growth.middle, Double(years)) }

    /// - Parameter rate: the growth in a year.
    func peak(after years: Double, rate: Double) -> Double { peak * pow(1 + rate, years) }

    /// Years until payments have grown so much. 0 = they have already.
    static func years(until growth: Double, rate: Double) -> Double {
        if growth <= 1 { return 0 }
        return rate > 0 ? log(growth) / log(1 + rate) : .infinity
    }
}
