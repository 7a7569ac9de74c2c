import Glibc
import SuanpanClearingModel

/// A cluster of machines of one size.
package struct Offer: Codable, Hashable, Sendable {
    package var machine: PlanRequirements.Machine
    /// The same in all years, because a cluster cannot change it.
    package var shards: Int
    /// How many machines it needs today, in a year, and so on. It ends early if no number is enough any more.
    package var machines: [Int]
}

/// Compares the machine sizes, and chooses one.
struct Purchase: Sendable {
    let fleet: Fleet
    /// One for each size of the requirements. If none of them is enough today, a further one follows that is.
    let offers: [Offer]
    /// The offer that suffices for the most planned years; among equals, the cheapest.
    let best: Offer
    /// Whether the offers have the shards of the running cluster, so that it only needs more nodes.
    let keepsCluster: Bool

    var today: Int { best.machines[0] }
    var hasFittingSize: Bool { offers.count == fleet.requirements.machines.count }
    /// When the resources of today's machines end.
    var ends: [(resource: Resource, growth: Double)] { fleet.ends(best.machine, fleet.layout(best), machines: today) }

    /// - Parameter keepsCluster: whether only the shards of the measured cluster are considered.
    init(_ fleet: Fleet, keepsCluster: Bool = false) {
        self.fleet = fleet
        self.keepsCluster = keepsCluster
        // Tries shard counts up to one shard for each machine of the largest possible cluster.
        let counts = keepsCluster ? [fleet.record.cluster.shards] : Array(1...Limits.maximumNodes)
        let layouts = counts.map { Layout(shards: $0, debtors: fleet.record.debtors) }
        var offers = fleet.requirements.machines.map { fleet.offer($0, layouts) }
        if offers.allSatisfy(\.machines.isEmpty) {
            let nearest = offers.max { fleet.limits($0)[0].growth < fleet.limits($1)[0].growth } ?? offers[0]
            offers.append(fleet.offer(fleet.enlarged(nearest), layouts))
        }
        let hasPrices = offers.allSatisfy { $0.machine.price != nil }
        func rank(_ offer: Offer) -> (Int, Double) {
            (-offer.machines.count, Double(offer.machines.reduce(0, +)) * (hasPrices ? offer.machine.price ?? 1 : 1))
        }
        self.offers = offers
        best = offers.min { rank($0) < rank($1) } ?? offers[0]
    }
}

extension Fleet {
    /// The largest cluster with as many machines in each city.
    var mostMachines: Int { Limits.maximumNodes / basis.cities * basis.cities }

    func layout(_ offer: Offer) -> Layout { Layout(shards: offer.shards, debtors: record.debtors) }

    /// The growth at which each resource ends, however many machines there are.
    func limits(_ offer: Offer) -> [(resource: Resource, growth: Double)] {
        ends(offer.machine, layout(offer), machines: mostMachines)
    }

    /// The cluster that lasts longest, and has the fewest machines and then shards.
    fileprivate func offer(_ machine: Machine, _ layouts: [Layout]) -> Offer {
        let counts = stride(from: basis.cities, through: mostMachines, by: basis.cities).filter { $0 >= basis.replicas }
        let smallest = layouts.map { part(.cpu, $0, machines: mostMachines).share }.min() ?? 1
        let offers = layouts.map { layout in
            let growths = counts.map { ends(machine, layout, machines: $0)[0].growth }
            let machines = (0...requirements.years).compactMap { year in
                growths.firstIndex { $0 >= growth(after: year) }.map { counts[$0] }
            }
            // Too few shards would permanently limit growth after the planned years.
            let isLimiting = part(.cpu, layout, machines: mostMachines).share > 1.05 * smallest
            return (
                offer: Offer(machine: machine, shards: layout.shards, machines: machines),
                rank: (-machines.count, isLimiting ? 1 : 0, machines.reduce(0, +))
            )
        }
        return (offers.min { $0.rank < $1.rank } ?? offers[0]).offer
    }

    /// The machine of an offer, with so much more of what it lacks that it is enough today.
    fileprivate func enlarged(_ offer: Offer) -> Machine {
        func least(_ resource: Resource) -> Double {
            need(resource, part(resource, layout(offer), machines: mostMachines), growth: 1)
        }
        /// The next number with two digits that say something, if the size is too small.
        func raised(_ size: Double, to need: Double) -> Double {
            let unit = pow(10, log10(need).rounded(.down) - 1)
            return size > need ? size : ((need / unit + 0.001).rounded(.up) * unit).rounded(places: 6)
        }
        var machine = offer.machine
        let cores = max(least(.cpu), least(.leader))
        if size(.cpu, of: machine) <= cores { machine.cores = max(machine.cores, usableCores.rounded(.up)) }
        machine.speed = raised(machine.speed, to: cores / min(machine.cores, usableCores))
        machine.memoryBytes = raised(machine.memoryBytes, to: least(.memory))
        machine.diskBytes = raised(machine.diskBytes, to: least(.disk))
        machine.price = nil
        return machine
    }
}
