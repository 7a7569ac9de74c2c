import ClearingModel
import Glibc

/// What runs out first when payments grow.
enum Resource: CaseIterable, Sendable {
    case throughput
    case memory
    case disk
    /// The shard of the largest debtor. More machines do not make it faster.
    case debtor

    var name: String {
        switch self {
        case .throughput: "throughput"
        case .memory: "memory"
        case .disk: "disk"
        case .debtor: "the largest debtor's shard"
        }
    }
}

/// How much growth so many machines take, and how many machines some growth needs.
///
/// Growth is a multiple of the payments at the date of the requirements: 1.4 = 40% more.
struct Fleet: Sendable {
    /// Machines are planned to do only this part of what was measured, and to fill this part of their memory and disk.
    static let usableSpeed = 0.7
    static let usableSpace = 0.8
    /// Nobody knows what a machine with many more cores than a measured node does. So at most this many times as many
    /// count.
    private static let mostCores = 2.0
    /// Around midnight, this many business days are open.
    static let openDays = 2

    let record: PlanRecord
    let requirements: PlanRequirements
    let survival: PlanRequirements.Survival
    /// Payments per second in the busiest hour of the busiest day.
    let peak: Double
    /// Payments per second over a whole day.
    let average: Double
    /// The cores of a machine that count.
    let cores: Double
    /// How many times as fast as a measured node such a machine is.
    let speed: Double
    /// Payments per second that one machine may get.
    private let ratePerMachine: Double

    /// `nil` if no forecast is wanted, or the run has found no rate.
    init?(_ record: PlanRecord, _ requirements: PlanRequirements, _ survival: PlanRequirements.Survival) {
        guard let peak = requirements.peak, let rate = record.ratePerNode(after: survival.measured) else { return nil }
        self.record = record
        self.requirements = requirements
        self.survival = survival
        self.peak = peak * requirements.events
        average = requirements.average ?? peak / 4
        let measured = record.coresPerNode
        // One thread does most of the work of a node. So more than one core counts only if it was measured.
        cores = min(requirements.machine.cores ?? measured, max(measured, 1), measured * Self.mostCores)
        speed = cores / measured
        ratePerMachine = rate * speed * Self.usableSpeed / record.imbalance
    }

    /// The growth at which a resource ends. `nil` = nobody knows it.
    func growth(_ resource: Resource, machines: Int) -> Double? {
        switch resource {
        case .throughput:
            let left = survival.machinesLeft(of: machines, cities: record.cluster.cities)
            return Double(left) * ratePerMachine / peak
        case .memory: return space(requirements.machine.memoryBytes, record.memoryBytesPerPayment, machines)
        case .disk: return space(requirements.machine.diskBytes, record.diskBytesPerPayment, machines)
        case .debtor: return record.debtor.map { $0.shardRate * speed / $0.share / peak }
        }
    }

    private func space(_ size: Double?, _ bytesPerPayment: Double?, _ machines: Int) -> Double? {
        guard let size, let bytesPerPayment else { return nil }
        return size * Self.usableSpace / (bytesPerPayment * paymentsKept(machines: machines, growth: 1))
    }

    /// Payments that the fullest machine keeps.
    func paymentsKept(machines: Int, growth: Double) -> Double {
        let days = Double(requirements.retainedDays + Self.openDays)
        let copies = average * growth * 86_400 * days * Double(record.cluster.replicas)
        return copies * record.imbalance / Double(machines)
    }

    /// When each known resource ends, the first one first.
    func ends(machines: Int) -> [(resource: Resource, growth: Double)] {
        Resource.allCases.compactMap { resource in
            growth(resource, machines: machines).map { (resource: resource, growth: $0) }
        }.sorted { $0.growth < $1.growth }
    }

    /// The sizes that a cluster can have: as many machines in each city, and one for each replica.
    private var sizes: [Int] {
        stride(from: record.cluster.cities, through: Limits.maximumNodes, by: max(record.cluster.cities, 1))
            .filter { $0 >= record.cluster.replicas }
    }

    /// The fewest machines that take some growth. `nil` = no cluster is so large.
    ///
    /// - Parameter resources: only these count.
    func machines(for growth: Double, _ resources: [Resource] = [.throughput, .memory, .disk]) -> Int? {
        sizes.first { size in
            resources.allSatisfy { (self.growth($0, machines: size) ?? .infinity) >= growth }
        }
    }

    /// The machines to buy: enough until the end of the planned years, or as many as a cluster can have.
    var planned: Int { machines(for: growth(after: requirements.years)) ?? sizes.last ?? record.cluster.nodes }

    /// The middle growth after so many years.
    func growth(after years: Int) -> Double { pow(1 + requirements.growth.middle, Double(years)) }

    /// - Parameter rate: the growth in a year.
    func peak(after years: Double, rate: Double) -> Double { peak * pow(1 + rate, years) }

    /// Years until payments have grown so much. 0 = they have already.
    static func years(until growth: Double, rate: Double) -> Double {
        if growth <= 1 { return 0 }
        return rate > 0 ? log(growth) / log(1 + rate) : .infinity
    }

    /// The price of a million payments.
    func price(ofMillion machines: Int, growth: Double) -> Double? {
        requirements.machine.price.map { Double(machines) * $0 / (3_600 * average * growth) * 1e6 }
    }
}
